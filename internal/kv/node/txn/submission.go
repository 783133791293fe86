package txn

import (
	"encoding/binary"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// SubmitRequest is the name of the request with which a node sends calls to a sequencer:
//
//	RINGKV.SUBMIT header call [call ...]
//
//	+---------+----------+---------+
//	| primary | earliest | locking |   the header, little endian
//	+---------+----------+---------+
//	     4          4         1
//
// The request's ID identifies the submission. Its timeout is the time that the youngest call has left, and earliest is the time that the
// oldest has left, in milliseconds. The reply is a twophase.Receipt.
const SubmitRequest = "RINGKV.SUBMIT"

const submitHeaderBytes = 9

// epochKind is what the submissions of an epoch have in common.
type epochKind struct {
	// primary is the partition that stores the receipt. The submitting node chooses it, because that must know where to ask.
	primary uint32
	locking locking
}

// locking is how an epoch takes its locks.
type locking uint8

const (
	// takeFree leaves out the calls whose keys are locked.
	takeFree locking = iota
	// The others wait for their locks, for calls that have been left out several times. Those that add data have their own epochs, so that a
	// full node does not refuse a delete along with them.
	waitAndGrow
	waitWithoutGrowth
)

func (k epochKind) waits() bool { return k.locking != takeFree }

// submissionHeader is the part of a SubmitRequest that is not a call.
type submissionHeader struct {
	epochKind
	earliest, latest time.Duration
}

func (h submissionHeader) request(id uint64, calls [][]byte) *transport.ForwardRequest {
	header := binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(nil, h.primary), uint32(h.earliest.Milliseconds()))
	args := append([][]byte{[]byte(SubmitRequest), append(header, byte(h.locking))}, calls...)
	return &transport.ForwardRequest{ID: id, Proto: 2, TimeoutMs: uint32(h.latest.Milliseconds()), Args: args}
}

// parseSubmission undoes submissionHeader.request, and returns false if the request is malformed.
func parseSubmission(req *transport.ForwardRequest) (h submissionHeader, calls []twophase.SharedCall, ok bool) {
	if len(req.Args) < 3 || len(req.Args[1]) != submitHeaderBytes {
		return h, nil, false
	}
	header := req.Args[1]
	h.primary, h.locking = binary.LittleEndian.Uint32(header), locking(header[8])
	h.earliest = time.Duration(binary.LittleEndian.Uint32(header[4:])) * time.Millisecond
	h.latest = time.Duration(req.TimeoutMs) * time.Millisecond
	calls, ok = twophase.ParseSharedCalls(req.Args[2:])
	return h, calls, ok
}

// recordID returns the name of the commit record of a transaction or submission.
func recordID(id uint64) []byte { return binary.LittleEndian.AppendUint64(nil, id) }
