package command

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// A partition hands half of its slots to a child partition through an entry in its log; see replica/split.go. A router
// may not know of the split yet, so each call carries the split count known to its router, and a replica executes the
// call only if the count matches. Internal commands are checked by their keys instead.

// SplitRequest holds the arguments of RINGKV.SPLIT.
type SplitRequest struct {
	Into   uint32 // the child partition
	Splits int    // the parent's split count before this split
}

var splitSpec = &Spec{
	Name: "ringkv.split", Arity: 3, Format: formats.Splits, Flags: Write | Internal, Scope: OnePartition,
	Run: func(c *Context, args [][]byte, r *Reply) {
		into, err := strconv.ParseUint(string(args[1]), 10, 32)
		splits, err2 := strconv.Atoi(string(args[2]))
		if err != nil || err2 != nil {
			r.Error(ErrNotInteger)
			return
		}
		c.Split = &SplitRequest{Into: uint32(into), Splits: splits}
		r.OK()
	},
}

// SplitCommands lists the internal commands that split a partition.
var SplitCommands = []*Spec{splitSpec}

// Split returns the command that splits a partition.
func Split(s SplitRequest) [][]byte {
	return [][]byte{[]byte(splitSpec.Name), strconv.AppendUint(nil, uint64(s.Into), 10), strconv.AppendInt(nil, int64(s.Splits), 10)}
}

// maxSplitBatch is an upper bound on the size of a batch that splits a partition. Such a batch contains no other
// command.
const maxSplitBatch = 100

// SplitChild returns the child partition that the batch creates, or false if the batch is not a split.
func (b Batch) SplitChild() (partition uint32, ok bool) {
	if len(b.rest) > maxSplitBatch {
		return 0, false
	}
	args, ok := b.Next(nil)
	if !ok || string(args[0]) != splitSpec.Name || len(args) != splitSpec.Arity {
		return 0, false
	}
	into, err := strconv.ParseUint(string(args[1]), 10, 32)
	return uint32(into), err == nil
}

// ChecksSplits reports whether calls of the command carry their partition's split count.
func (s *Spec) ChecksSplits() bool { return s.Flags&(Internal|Nestable) == 0 || s.TargetsPartition }

// IsWrongPartition reports whether a split may have moved some of the call's keys out of this partition. The caller must hold
// the store's read lock.
func (c *Call) IsWrongPartition(st *store.Store) bool {
	splits := st.Splits()
	if c.Spec.ChecksSplits() {
		return c.Splits != splits
	}
	return splits > 0 && c.Spec.AnyKey(c.Args, func(key []byte) bool {
		if ring.IsWholePartitionKey(key) {
			return ring.SplitsOf(key) != splits
		}
		return !st.Owns(key)
	})
}
