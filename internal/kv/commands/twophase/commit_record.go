package twophase

import (
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// CommitRecord records the outcome of a cross-partition transaction. It is stored in the primary partition, in the metadata
// namespace store.CommitRecords, under the transaction ID. Integers are little endian.
//
//	+--------+------+--------------+-------+-------------+
//	| status | time | reply length | reply | secondaries |
//	+--------+------+--------------+-------+-------------+
//	    1       8          4
type CommitRecord struct {
	Status TxnStatus
	// Time is the timestamp of the log entry that wrote the record, in milliseconds since the Unix epoch.
	Time int64
	// Reply is the reply sent to the coordinating node. It is empty if the reply was too long to store.
	Reply []byte
	// Secondaries holds the commands for the other participants, encoded as in a batch.
	Secondaries []byte
}

// TxnStatus is the state of a transaction in its CommitRecord.
type TxnStatus uint8

// The transaction states.
const (
	TxnAborted TxnStatus = iota + 1
	TxnCommitted
	TxnFinished // committed, and all participants have finished
)

const commitRecordHeader = 13

func (r *CommitRecord) encode() []byte {
	reply := r.Reply
	if len(reply) > command.MaxStoredReply {
		reply = nil
	}
	b := append(make([]byte, 0, commitRecordHeader+len(reply)+len(r.Secondaries)), byte(r.Status))
	b = binary.LittleEndian.AppendUint64(b, uint64(r.Time))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(reply)))
	return append(append(b, reply...), r.Secondaries...)
}

// ParseCommitRecord decodes a commit record. It returns false if b is empty or malformed.
func ParseCommitRecord(b []byte) (d CommitRecord, ok bool) {
	if len(b) < commitRecordHeader {
		return d, false
	}
	length := binary.LittleEndian.Uint32(b[9:])
	if uint64(length) > uint64(len(b)-commitRecordHeader) {
		return d, false
	}
	rest := b[commitRecordHeader:]
	written := int64(binary.LittleEndian.Uint64(b[1:]))
	return CommitRecord{Status: TxnStatus(b[0]), Time: written, Reply: rest[:length], Secondaries: rest[length:]}, true
}

// SecondaryCommands returns the commands that the other participants must execute.
func (r *CommitRecord) SecondaryCommands() [][][]byte { return batch.DecodeCommands(r.Secondaries) }
