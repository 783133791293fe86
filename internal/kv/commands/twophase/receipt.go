package twophase

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Receipt tells a node what has become of the calls that it has submitted together. The sequencer replies with it. The commit also stores
// it, without the replies, under the submission's ID. So a node that loses its sequencer sends Resolve for that ID to the primary, and
// either gets the receipt, or knows that none of the calls will ever be executed.
//
//	receipt: epoch calls refusal ... part ...
//	part:    partition first replies reply ...
type Receipt struct {
	epoch    []byte   // its ID
	refusals [][]byte // an error reply for each call, or nothing if it has committed
	parts    []receiptPart
}

// receiptPart locates the replies to a submission's commands in one partition.
type receiptPart struct {
	partition uint32
	first     int      // the index of the first command in the partition's program
	replies   [][]byte // nil if they are unknown or not needed
}

// skipped is the refusal of a call that may succeed in a later epoch.
var skipped = Refusal(command.ErrAborted).Reply

// Skipped returns the receipt for calls that are in no epoch.
func Skipped(calls int) *Receipt { return &Receipt{refusals: slices.Repeat([][]byte{skipped}, calls)} }

// Encode returns the argument for ParseReceipt.
func (r *Receipt) Encode() []byte {
	b := appendNumbers(appendString(make([]byte, 0, 256), r.epoch), uint64(len(r.refusals)))
	for _, refusal := range r.refusals {
		b = appendString(b, refusal)
	}
	for _, p := range r.parts {
		b = appendNumbers(b, uint64(p.partition), uint64(p.first), uint64(len(p.replies)))
		for _, reply := range p.replies {
			b = appendString(b, reply)
		}
	}
	return b
}

// ParseReceipt decodes the receipt for a number of calls. It returns nil if that is malformed.
func ParseReceipt(encoded []byte, calls int) *Receipt {
	d := decoder{rest: encoded}
	r := &Receipt{epoch: d.bytes(), refusals: make([][]byte, calls)}
	if d.number() != uint64(calls) {
		return nil
	}
	for i := range r.refusals {
		r.refusals[i] = d.bytes()
	}
	for d.more() {
		p := receiptPart{partition: uint32(d.number()), first: int(uint32(d.number()))}
		for n := d.number(); n > 0 && !d.failed; n-- {
			p.replies = append(p.replies, d.bytes())
		}
		r.parts = append(r.parts, p)
	}
	if d.failed {
		return nil
	}
	return r
}

// HasCommitted reports whether any call has, so that the primary has stored the receipt.
func (r *Receipt) HasCommitted() bool {
	return slices.ContainsFunc(r.refusals, func(refusal []byte) bool { return len(refusal) == 0 })
}

// Outcome is what has become of a SharedCall.
type Outcome struct {
	// Result is OK if the call has been executed, and Unknown if its replies are still missing. Otherwise it has had no effect.
	Result
	// Replies is the argument for Plan.SetShared.
	Replies [][][]byte
}

// Outcomes returns the outcome of each call of the submission, and a request for each partition whose replies are missing. Pass its result
// to AddReplies. It fails until the partition has finished the epoch.
func (r *Receipt) Outcomes(calls []SharedCall, primary uint32) (outcomes []Outcome, missing []Request) {
	outcomes, used := make([]Outcome, len(calls)), make([]int, len(r.parts))
	for i, c := range calls {
		o := &outcomes[i]
		if len(r.refusals[i]) > 0 {
			o.Result = Decode(r.refusals[i])
			continue
		}
		o.Status, o.Replies = OK, make([][][]byte, len(c.Shares))
		for n, s := range c.Shares {
			at := r.indexOf(s.Partition)
			if at >= 0 {
				if used[at] += s.Count; used[at] <= len(r.parts[at].replies) {
					o.Replies[n] = r.parts[at].replies[used[at]-s.Count : used[at]]
				}
			}
			if s.NeedsReplies && o.Replies[n] == nil {
				if o.Status = Unknown; !slices.ContainsFunc(missing, func(m Request) bool { return m.Partition == s.Partition }) {
					missing = append(missing, r.askForReplies(s.Partition, primary))
				}
			}
		}
	}
	return outcomes, missing
}

func (r *Receipt) askForReplies(partition, primary uint32) Request {
	if partition == primary {
		return Resolve(partition, r.epoch)
	}
	return Resolve(partition, replyID(r.epoch, partition))
}

func (r *Receipt) indexOf(partition uint32) int {
	return slices.IndexFunc(r.parts, func(p receiptPart) bool { return p.partition == partition })
}

// AddReplies records the result of a request from Outcomes.
func (r *Receipt) AddReplies(partition uint32, result Result) {
	replies, _ := command.Elements(result.Reply)
	if at := r.indexOf(partition); at >= 0 && r.parts[at].first < len(replies) {
		r.parts[at].replies = replies[r.parts[at].first:]
	}
}

// AddRepliesOf records the replies in another receipt for the same submission, and reports whether any were missing.
func (r *Receipt) AddRepliesOf(other *Receipt) (added bool) {
	for _, p := range other.parts {
		at := r.indexOf(p.partition)
		if at >= 0 && r.parts[at].replies == nil && p.replies != nil {
			r.parts[at].replies, added = p.replies, true
		}
	}
	return added
}
