package command

import (
	"bytes"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
)

// ErrMerged is the reply to a part of a call whose partition has merged since the call was routed. The router starts the
// whole call again, so clients do not see it.
const ErrMerged = "TRYAGAIN partitions have merged"

// MergeStep is a log entry of a partition merge; see replica/merge.go.
type MergeStep string

// The steps of a merge.
const (
	MergeFreeze  MergeStep = "freeze"  // the child stops serving its keys, permanently
	MergeDecline MergeStep = "decline" // the child will never freeze for this merge
	MergeAbsorb  MergeStep = "absorb"  // the parent takes over the keys and slots of its copy of the child
)

// MergeRequest holds the arguments of RINGKV.MERGE step number child.
type MergeRequest struct {
	Step MergeStep
	// Number identifies the merge; see ring.Split.Merge.
	Number uint64
	Child  uint32
}

var mergeSpec = &Spec{
	Name: "ringkv.merge", Arity: 4, Format: formats.Merges, Flags: Write | Internal, Scope: OnePartition,
	Run: func(c *Context, args [][]byte, r *Reply) {
		if c.Merge = parseMerge(args); c.Merge == nil {
			r.Error(ErrSyntax)
			return
		}
		r.OK()
	},
}

// Args returns the command for m.
func (m MergeRequest) Args() [][]byte {
	return [][]byte{
		[]byte(mergeSpec.Name), []byte(m.Step), strconv.AppendUint(nil, m.Number, 10), strconv.AppendUint(nil, uint64(m.Child), 10),
	}
}

// parseMerge undoes MergeRequest.Args. It returns nil if args is malformed.
func parseMerge(args [][]byte) *MergeRequest {
	if len(args) != 4 {
		return nil
	}
	step := MergeStep(args[1])
	number, err := strconv.ParseUint(string(args[2]), 10, 64)
	child, childErr := strconv.ParseUint(string(args[3]), 10, 32)
	if err != nil || childErr != nil || number == 0 || step != MergeFreeze && step != MergeDecline && step != MergeAbsorb {
		return nil
	}
	return &MergeRequest{Step: step, Number: number, Child: uint32(child)}
}

// mergePrefix starts the commands of a batch that is a step of a merge. Such a batch contains no other command.
var mergePrefix = batch.AppendArgs([]byte{4}, [][]byte{[]byte("ringkv.merge")})

// IsMergeEntry reports whether an encoded batch is a step of a merge.
func IsMergeEntry(payload []byte) bool {
	return bytes.HasPrefix(batch.Body(payload, formats.Merges), mergePrefix)
}

// MergeOf returns the step of a merge that a batch holds, or nil.
func MergeOf(b batch.Batch) *MergeRequest {
	if !bytes.HasPrefix(b.Remaining(), mergePrefix) {
		return nil
	}
	args, _ := b.Next(nil)
	return parseMerge(args)
}
