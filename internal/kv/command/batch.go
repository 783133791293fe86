package command

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/formats"
)

// The batch is what one log entry carries: commands that one leader proposed
// together.
//
//	+--------+----------+--------+---------+
//	| format | proposer |  seq   |   now   |   header, 25 bytes, little endian
//	+--------+----------+--------+---------+
//	| argc | len | arg | len | arg | ... |     per command; argc and len are
//	+------+-----+-----+-----+-----+-----+     unsigned varints, argc at least 1
//
// The batch ends with its payload. All formats are alike; a later one has commands that
// builds do not know which read up to an earlier one. So they stop before it, where they
// would otherwise go on without what the others did.
const batchHeader = 1 + 8 + 8 + 8

// ErrBadBatch is wrapped by errors that mean that a payload is no batch.
var ErrBadBatch = errors.New("malformed command batch")

// ErrLaterFormat is wrapped by errors of DecodeBatch that mean that a later build wrote
// the batch.
var ErrLaterFormat = errors.New("written by a newer version")

// AppendBatchHeader begins a batch of format 1. Proposer and seq name it for the replica that
// waits for it; nowMs is the time at which its commands run, in milliseconds since
// the Unix epoch.
func AppendBatchHeader(dst []byte, proposer, seq uint64, nowMs int64) []byte {
	dst = append(dst, 1)
	dst = binary.LittleEndian.AppendUint64(dst, proposer)
	dst = binary.LittleEndian.AppendUint64(dst, seq)
	return binary.LittleEndian.AppendUint64(dst, uint64(nowMs))
}

// SetFormat gives a batch the format that its commands need.
func SetFormat(batch []byte, format int) { batch[0] = byte(format) }

// NeededFormat returns the lowest format of a batch that may have the command with these
// arguments, whose arity has been checked. It is never below 1, and for a read it says
// which builds can answer it.
func (s *Spec) NeededFormat(args [][]byte) int {
	needed := max(s.Format, 1)
	if s.LaterFormat != nil {
		needed = max(needed, s.LaterFormat(args))
	}
	if s.Program != nil {
		s.eachIn(args, func(s *Spec, args [][]byte) { needed = max(needed, s.NeededFormat(args)) })
	}
	return needed
}

// AppendCommand adds a command to a batch. The arguments are copied; the first is
// the name.
func AppendCommand(dst []byte, args [][]byte) []byte {
	return appendArgs(binary.AppendUvarint(dst, uint64(len(args))), args)
}

func appendArgs(dst []byte, args [][]byte) []byte {
	for _, a := range args {
		dst = binary.AppendUvarint(dst, uint64(len(a)))
		dst = append(dst, a...)
	}
	return dst
}

// CommandSize is an upper bound of the bytes that AppendCommand adds.
func CommandSize(args [][]byte) int { //nolint:revive // the size of a command, where Size would be anything's
	n := binary.MaxVarintLen32
	for _, a := range args {
		n += binary.MaxVarintLen32 + len(a)
	}
	return n
}

// Batch walks through the commands of a payload.
type Batch struct {
	Proposer, Seq uint64
	Now           int64
	rest          []byte
}

// DecodeBatch checks a whole payload and returns its batch, which aliases it.
// Errors wrap ErrBadBatch or ErrLaterFormat.
func DecodeBatch(payload []byte) (Batch, error) {
	if len(payload) == 0 || payload[0] <= formats.Latest && len(payload) < batchHeader {
		return Batch{}, fmt.Errorf("%d bytes, but the header needs %d: %w", len(payload), batchHeader, ErrBadBatch)
	}
	if payload[0] > formats.Latest {
		return Batch{}, fmt.Errorf("batch has format %d, but this version supports up to %d: %w", payload[0], formats.Latest, ErrLaterFormat)
	}
	if payload[0] == 0 {
		return Batch{}, fmt.Errorf("format %d: %w", payload[0], ErrBadBatch)
	}
	b := Batch{
		Proposer: binary.LittleEndian.Uint64(payload[1:]),
		Seq:      binary.LittleEndian.Uint64(payload[9:]),
		Now:      int64(binary.LittleEndian.Uint64(payload[17:])),
		rest:     payload[batchHeader:],
	}
	if _, err := countCommands(b.rest); err != nil {
		return Batch{}, err
	}
	return b, nil
}

// countCommands checks commands as AppendCommand writes them and returns how many
// there are. Its error wraps ErrBadBatch.
func countCommands(rest []byte) (n int, err error) {
	for ; len(rest) > 0; n++ {
		argc, size := binary.Uvarint(rest)
		// An argument takes a byte at least, which bounds the loop below.
		if size <= 0 || argc == 0 || argc > uint64(len(rest)-size) {
			return n, fmt.Errorf("command %d: argument count: %w", n, ErrBadBatch)
		}
		rest = rest[size:]
		for i := uint64(0); i < argc; i++ {
			length, size := binary.Uvarint(rest)
			if size <= 0 || length > uint64(len(rest)-size) {
				return n, fmt.Errorf("command %d, argument %d: length: %w", n, i, ErrBadBatch)
			}
			rest = rest[size+int(length):]
		}
	}
	return n, nil
}

// Next appends the arguments of the next command to args[:0]. They alias the
// payload. It returns false at the end.
func (b *Batch) Next(args [][]byte) ([][]byte, bool) {
	args = args[:0]
	if len(b.rest) == 0 {
		return args, false
	}
	argc, size := binary.Uvarint(b.rest)
	rest := b.rest[size:]
	for ; argc > 0; argc-- {
		length, size := binary.Uvarint(rest)
		end := size + int(length)
		args = append(args, rest[size:end:end])
		rest = rest[end:]
	}
	b.rest = rest
	return args, true
}
