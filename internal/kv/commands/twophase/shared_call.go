package twophase

import (
	"cmp"
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
)

// SharedCall is a call that its node has divided by partition, so that a sequencer can put it into an Epoch without knowing its commands.
// Its encoding consists of unsigned varints, and of strings that begin with their length:
//
//	call:  grows layoutChanges share ...
//	share: partition needsReplies count commands reads keys key ...
type SharedCall struct {
	Grows         bool // it may add data
	LayoutChanges int  // see command.LayoutState
	Shares        []Share
}

// Share is what a SharedCall does in one partition.
type Share struct {
	Partition    uint32
	NeedsReplies bool   // see routing.Fanout.NeedsReplies
	Count        int    // of the commands
	Commands     []byte // as in a program
	// Keys has the keys of each command. The first Reads of them are those whose values it may return.
	Keys  [][]byte
	Reads int
}

// program returns the commands of a plan that has Shape.Divides.
func (p *Plan) program() *routing.Fanout { return cmp.Or(p.writes, p.reads) }

// Share returns the call of a plan that has Shape.Divides, and its encoding. The result lacks the keys and commands.
func (p *Plan) Share(layoutChanges int) (c SharedCall, encoded []byte) {
	c = SharedCall{Grows: p.call.NeedsCapacity(), LayoutChanges: layoutChanges, Shares: make([]Share, len(p.Participants))}
	encoded = appendNumbers(make([]byte, 0, 64+batch.CommandSize(p.call.Args)*3/2), asNumber(c.Grows), uint64(layoutChanges))
	for i, at := range p.Participants {
		calls := p.program().Calls(at.Partition)
		c.Shares[i] = Share{Partition: at.Partition, NeedsReplies: p.program().NeedsReplies(at.Partition), Count: len(calls)}
		encoded = appendNumbers(encoded, uint64(at.Partition), asNumber(c.Shares[i].NeedsReplies), uint64(len(calls)))
		encoded = appendString(encoded, p.program().Commands(at.Partition))

		var buf [2][16][]byte
		read, others := buf[0][:0], buf[1][:0]
		for _, call := range calls {
			read, others = appendKeys(read, others, call)
		}
		encoded = appendNumbers(encoded, uint64(len(read)), uint64(len(read)+len(others)))
		for _, key := range append(read, others...) {
			encoded = appendString(encoded, key)
		}
	}
	return c, encoded
}

// appendKeys appends the keys whose values a call may return to read, and its other keys to others.
func appendKeys(read, others [][]byte, c *command.Call) (_, _ [][]byte) {
	isBlind := c.Spec.IgnoresValues(c.Args)
	for k := range c.Spec.KeySpecs {
		first, last, step := c.Spec.KeySpecs[k].Find(c.Args)
		for i := first; i <= last; i += step {
			if !isBlind && c.Spec.KeySpecs[k].Flags&command.KeyAccess != 0 {
				read = append(read, c.Args[i])
			} else {
				others = append(others, c.Args[i])
			}
		}
	}
	return read, others
}

// SetShared records the replies to each share of a call that an epoch has executed. Those that it does not need may be nil.
func (p *Plan) SetShared(replies [][][]byte) {
	for i, at := range p.Participants {
		p.program().SetElements(at.Partition, replies[i])
	}
}

// ParseSharedCalls decodes calls that Plan.Share has encoded, and returns false if one is malformed. They alias the input.
func ParseSharedCalls(encoded [][]byte) (calls []SharedCall, ok bool) {
	// A slice that outgrows its array leaves the earlier calls with the old one.
	calls, shares, keys := make([]SharedCall, len(encoded)), make([]Share, 0, 3*len(encoded)), make([][]byte, 0, 16*len(encoded))
	for i := range calls {
		d, firstShare := decoder{rest: encoded[i]}, len(shares)
		calls[i].Grows, calls[i].LayoutChanges = d.number() != 0, int(d.number())
		for d.more() {
			s := Share{Partition: uint32(d.number()), NeedsReplies: d.number() != 0}
			count, commands, reads, firstKey := d.number(), d.bytes(), d.number(), len(keys)
			for n := d.number(); n > 0 && !d.failed; n-- {
				keys = append(keys, d.bytes())
			}
			s.Count, s.Commands, s.Keys, s.Reads = int(count), commands, keys[firstKey:], int(reads)
			d.failed = d.failed || count > uint64(len(commands)) || reads > uint64(len(s.Keys)) || len(s.Keys) == 0
			shares = append(shares, s)
		}
		if calls[i].Shares = shares[firstShare:]; d.failed || len(shares) == firstShare {
			return nil, false
		}
	}
	return calls, true
}

func appendString(b, s []byte) []byte { return append(binary.AppendUvarint(b, uint64(len(s))), s...) }

func asNumber(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}
