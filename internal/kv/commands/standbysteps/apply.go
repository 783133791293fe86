package standbysteps

import (
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// The data of a Stage step is a sequence of log entries of the primary:
//
//	+-------+--------+-------+
//	| index | length | batch | ...     index and length are unsigned varints
//	+-------+--------+-------+

// BlockBytes is the size at which the data of a Stage step is complete, and about how much one Apply step executes.
const BlockBytes = 256 << 10

// AppendEntry adds an entry to the data of a Stage step.
func AppendEntry(block []byte, index uint64, batch []byte) []byte {
	return append(binary.AppendUvarint(binary.AppendUvarint(block, index), uint64(len(batch))), batch...)
}

// NextEntry returns the first entry of the data of a Stage step, and the data after it. ok is false if there is no complete entry.
func NextEntry(block []byte) (index uint64, batch, rest []byte, ok bool) {
	index, n := binary.Uvarint(block)
	length, m := binary.Uvarint(block[max(n, 0):])
	if n <= 0 || m <= 0 || length > uint64(len(block)-n-m) {
		return 0, nil, nil, false
	}
	return index, block[n+m:][:length], block[n+m:][length:], true
}

// Reshape is an entry that changes a partition's slots. The zero value means none.
type Reshape struct {
	Child uint32 `json:"child"`
	// Merge is the number of the merge that freezes or absorbs the child, or 0 for the split that creates it.
	Merge uint64 `json:"merge,omitempty"`
}

// ReshapeOf returns the change of slots that a batch holds, if any.
func ReshapeOf(b batch.Batch) Reshape {
	if child, ok := command.SplitChild(b); ok {
		return Reshape{Child: child}
	}
	m := command.MergeOf(b)
	if m != nil && m.Step != command.MergeDecline {
		return Reshape{Child: m.Child, Merge: m.Number}
	}
	return Reshape{}
}

func stagedOf(owner uint32) string { return fmt.Sprintf("%s%08x/", store.BlockPrefix, owner) }

// stage stores entries. A partition that does not exist yet inherits its entries from the ancestor in which they are staged.
func (p *partition) stage(s *Step, block []byte) {
	if len(block) > 0 {
		p.Store.PutBlock(fmt.Sprintf("%s%016x", stagedOf(s.Owner), s.Index), block)
	}
	if s.Hold {
		p.Store.SetAccess(store.Advancing)
	}
}

// release drops the staged blocks whose names match, and lets reads continue unless the step holds them.
func (p *partition) release(s *Step, drop func(name string) bool) {
	for name := range p.Store.BlockNames(store.BlockPrefix) {
		if drop(name) {
			p.Store.PutBlock(name, nil)
		}
	}
	if !s.Hold {
		p.Store.SetAccess(store.Following)
	}
}

func (p *partition) discard(s *Step) { p.release(s, func(string) bool { return true }) }

func (p *partition) apply(s *Step) (refusal string) {
	if p.Store.Slots.Extent() == store.Frozen {
		return ""
	}
	own, executed := stagedOf(p.Partition), 0
	for name := range p.Store.BlockNames(own) {
		if p.progress.More = executed >= BlockBytes; p.progress.More {
			return ""
		}
		block, err := p.Store.Block(name)
		if err != nil {
			p.FailReplica(err)
			return "ERR " + err.Error()
		}
		complete, err := p.applyBlock(s, block)
		if err != nil {
			return "ERR cannot apply the log of the primary: " + err.Error()
		}
		if !complete {
			break
		}
		executed += len(block)
		p.Store.PutBlock(name, nil)
	}
	if !p.progress.More && p.progress.Next == (Reshape{}) {
		p.release(s, func(name string) bool { return !strings.HasPrefix(name, own) }) // all children have inherited theirs
	}
	return ""
}

// applyBlock executes the entries of a block that are due, and reports whether none remains.
func (p *partition) applyBlock(s *Step, block []byte) (complete bool, err error) {
	for len(block) > 0 {
		index, payload, rest, ok := NextEntry(block)
		if !ok {
			return false, batch.ErrMalformed
		}
		if block = rest; index <= p.state.Index {
			continue
		}
		if index > s.Index {
			return false, nil
		}
		if p.progress.More = s.Pause != 0 && index > s.Pause; p.progress.More {
			return false, nil
		}
		if done, err := p.applyEntry(s, index, payload); !done || err != nil {
			return false, err
		}
		p.state.Index = index
	}
	return true, nil
}

// applyEntry executes an entry, and reports whether the step can continue after it.
func (p *partition) applyEntry(s *Step, index uint64, payload []byte) (done bool, err error) {
	if isPiece(index, payload) {
		return true, p.Store.Reload(payload[1:])
	}
	b, err := batch.Decode(payload)
	if err != nil {
		return false, err
	}
	if ReshapeOf(b) != (Reshape{}) {
		return p.reshape(s, index, b), nil
	}
	return true, p.ReplayPrimary(b)
}

// reshape handles an entry that changes the slots, and reports whether the step can continue after it. The replica makes the change
// when the step has ended. It skips a split during a membership change, so only the next step sees whether that is done.
func (p *partition) reshape(s *Step, index uint64, b batch.Batch) (done bool) {
	split, next := command.SplitOf(b), ReshapeOf(b)
	switch {
	case split != nil && p.Store.Slots.Extent() != split.Extent:
		return true
	case next != s.Allow:
		p.progress.Next = next
	case split != nil:
		p.Split, p.progress.More, p.progress.Next = split, true, next
	default:
		p.Merge = command.MergeOf(b)
		p.progress.More = true
		p.state.Index = index
	}
	return false
}
