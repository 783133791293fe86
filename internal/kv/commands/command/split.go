package command

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A partition hands half of its slots to a child partition through an entry in its log; see replica/split.go. A router
// may not know of the split yet, so each call carries the split count known to its router, and a replica executes the
// call only if the count matches. Internal commands are checked by their keys instead, unless they are for all partitions.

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

// SplitCommands lists the internal commands that split and merge partitions.
var SplitCommands = []*Spec{splitSpec, mergeSpec, copySpecs[0], copySpecs[1]}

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

// ChecksSplits reports whether the call is rejected after any split of its partition, even if its keys have not moved. That
// includes every call of a pipeline, which would otherwise overtake an earlier call that the split rejected.
func (c *Call) ChecksSplits() bool {
	s := c.Spec
	return c.Ordered || s.Flags&(Internal|Nestable) == 0 || s.TargetsPartition || s.Scope == Partitions
}

// IsTxnRequest reports whether the coordinator of a cross-partition transaction sends the command to a participant that
// it has chosen. Such a call cannot follow its keys to another partition; the transaction starts over instead.
func (s *Spec) IsTxnRequest() bool {
	return s.Flags&Nestable != 0 && (s.Step != NoStep || !s.IsWrite())
}

// IsForCommitRecords reports whether the command reads or deletes commit records, and accesses no keys.
func (s *Spec) IsForCommitRecords() bool { return s.Flags&Priority != 0 && s.Scope == OnePartition }

// IsWrongPartition reports whether a split or merge may have changed which of the call's keys are in this partition.
// The caller must hold the store's read lock.
func (c *Call) IsWrongPartition(st *store.Store) bool {
	splits := st.Slots.Splits()
	if c.ChecksSplits() {
		return c.Splits != splits
	}
	if splits == store.Frozen {
		// Commit records must stay accessible: the parent cannot absorb the partition while a lock waits for one.
		return !c.Spec.IsForCommitRecords()
	}
	return c.Spec.AnyKey(c.Args, func(key []byte) bool {
		if ring.IsWholePartitionKey(key) {
			return ring.SplitsOf(key) != splits
		}
		return splits > 0 && !st.Slots.Owns(key)
	})
}

// SplitRequest returns the split that the batch holds, or nil.
func (b Batch) SplitRequest() *SplitRequest {
	into, ok := b.SplitChild()
	if !ok {
		return nil
	}
	args, _ := b.Next(nil)
	splits, _ := strconv.Atoi(string(args[2]))
	return &SplitRequest{Into: into, Splits: splits}
}
