package command

import (
	"bytes"
	"cmp"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A partition hands some of its slots to a child partition through an entry in its log; see replica/split.go. A router
// may not know of the split yet, so each call carries the extent known to its router, and a replica executes the
// call only if that is its own. Internal commands are checked by their keys instead, unless they are for all partitions.

// SplitRequest holds the arguments of RINGKV.SPLIT.
type SplitRequest struct {
	Into   uint32      // the child partition
	Extent ring.Extent // of the parent, before the split
	At     int         // the child's first slot; 0 means the middle. Any other needs formats.Ranges
}

// Cut returns the slots of the parent and of the child.
func (s *SplitRequest) Cut(parent ring.Range) (lower, upper ring.Range) {
	return parent.Cut(cmp.Or(s.At, parent.Middle()))
}

var splitSpec = &Spec{
	Name: splitName, Arity: -3, Format: formats.Splits, Flags: Write | Internal, Scope: OnePartition,
	Run: func(c *Context, args [][]byte, r *Reply) {
		if c.Split = parseSplit(args); c.Split == nil {
			r.Error(ErrNotInteger)
			return
		}
		r.OK()
	},
}

const splitName = "ringkv.split"

func parseSplit(args [][]byte) *SplitRequest {
	if len(args) < 3 || len(args) > 4 || string(args[0]) != splitName {
		return nil
	}
	var numbers [3]uint64
	for i, arg := range args[1:] {
		var err error
		if numbers[i], err = strconv.ParseUint(string(arg), 10, 31); err != nil {
			return nil
		}
	}
	return &SplitRequest{Into: uint32(numbers[0]), Extent: ring.Extent(numbers[1]), At: int(numbers[2])}
}

// SplitCommands lists the internal commands that split and merge partitions.
var SplitCommands = []*Spec{splitSpec, mergeSpec, copySpecs[0], copySpecs[1]}

// Split returns the command that splits a partition.
func Split(s SplitRequest) [][]byte {
	args := [][]byte{[]byte(splitName), strconv.AppendUint(nil, uint64(s.Into), 10), strconv.AppendInt(nil, int64(s.Extent), 10)}
	if s.At != 0 {
		args = append(args, strconv.AppendInt(nil, int64(s.At), 10))
	}
	return args
}

// maxSplitBatch is an upper bound on the size of a batch that splits a partition. Such a batch contains no other
// command.
const maxSplitBatch = 100

// splitPrefix follows the argument count in a batch that splits a partition.
var splitPrefix = batch.AppendArgs(nil, [][]byte{[]byte(splitName)})

// IsSplitEntry reports whether an encoded batch splits a partition.
func IsSplitEntry(payload []byte) bool {
	body := batch.Body(payload, formats.Splits)
	return len(body) > 0 && bytes.HasPrefix(body[1:], splitPrefix)
}

// SplitOf returns the split that a batch holds, or nil.
func SplitOf(b batch.Batch) *SplitRequest {
	if len(b.Remaining()) > maxSplitBatch {
		return nil
	}
	args, _ := b.Next(nil)
	return parseSplit(args)
}

// SplitChild returns the child partition that a batch creates, or false if the batch is not a split.
func SplitChild(b batch.Batch) (partition uint32, ok bool) {
	s := SplitOf(b)
	if s != nil {
		return s.Into, true
	}
	return 0, false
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
	extent := st.Slots.Extent()
	if c.ChecksSplits() {
		return c.Extent != extent
	}
	if extent == store.Frozen {
		// Commit records must stay accessible: the parent cannot absorb the partition while a lock waits for one.
		return !c.Spec.IsForCommitRecords()
	}
	return c.Spec.AnyKey(c.Args, func(key []byte) bool {
		if ring.IsWholePartitionKey(key) {
			return ring.ExtentOf(key) != extent
		}
		return st.Slots.Range().Len() > 0 && !st.Slots.Owns(key)
	})
}
