package command

import "encoding/binary"

// Decision records the outcome of a cross-partition transaction. It is stored in the primary partition, in the metadata
// namespace store.CommitRecords, under the transaction ID. Integers are little endian.
//
//	+--------+------+--------------+-------+-------------+
//	| status | time | reply length | reply | secondaries |
//	+--------+------+--------------+-------+-------------+
//	    1       8          4
type Decision struct {
	Kind DecisionKind
	// Time is the timestamp of the log entry that wrote the record, in milliseconds since the Unix epoch.
	Time int64
	// Reply is the reply sent to the coordinating node. It is empty if the reply was too long to store.
	Reply []byte
	// Others holds the commands for the other participants, encoded as in a batch.
	Others []byte
}

// DecisionKind is the state of a transaction in its CommitRecord.
type DecisionKind uint8

// The transaction states.
const (
	GivenUp DecisionKind = iota + 1
	Decided
	Ended // committed, and all participants have finished
)

const (
	decisionHeader = 13
	keptReply      = 64 << 10
)

func (d *Decision) encode() []byte {
	reply := d.Reply
	if len(reply) > keptReply {
		reply = nil
	}
	b := append(make([]byte, 0, decisionHeader+len(reply)+len(d.Others)), byte(d.Kind))
	b = binary.LittleEndian.AppendUint64(b, uint64(d.Time))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(reply)))
	return append(append(b, reply...), d.Others...)
}

// ParseDecision decodes a commit record. It returns false if b is empty or malformed.
func ParseDecision(b []byte) (d Decision, ok bool) {
	if len(b) < decisionHeader {
		return d, false
	}
	length := binary.LittleEndian.Uint32(b[9:])
	if uint64(length) > uint64(len(b)-decisionHeader) {
		return d, false
	}
	rest := b[decisionHeader:]
	return Decision{Kind: DecisionKind(b[0]), Time: int64(binary.LittleEndian.Uint64(b[1:])), Reply: rest[:length], Others: rest[length:]}, true
}

// Orders returns the commands that the other participants must execute.
func (d *Decision) Orders() (orders [][][]byte) {
	if _, err := countCommands(d.Others); err != nil {
		return nil
	}
	for b := (Batch{rest: d.Others}); ; {
		args, more := b.Next(nil)
		if !more {
			return orders
		}
		orders = append(orders, args)
	}
}
