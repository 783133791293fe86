package command

import (
	"errors"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// CopyStep is a change to the copy that a parent builds of a child partition; see replica/merge.go.
type CopyStep string

// The steps of a copy.
const (
	CopyQuery    CopyStep = "status"   // changes nothing
	CopyReset    CopyStep = "reset"    // discards the copy
	CopyFragment CopyStep = "fragment" // Data is a part of a piece of a store.Exporter
	CopyPiece    CopyStep = "piece"    // Data is the rest of that piece
	CopyEntries  CopyStep = "entries"  // Data holds the next entries of the child's log
)

// CopyRequest holds the arguments of RINGKV.COPY step from to [data ...]. The command does nothing unless the copy has the status
// From, so requests may be lost, repeated or reordered. The reply is the resulting status. A step that fails discards the copy.
type CopyRequest struct {
	Step     CopyStep
	From, To store.CopyStatus
	Data     [][]byte
}

// copySpecs holds the command without and with DenyOOM.
var copySpecs = [2]*Spec{copySpec("ringkv.copy", 0), copySpec("ringkv.copymore", DenyOOM)}

func copySpec(name string, flags Flags) *Spec {
	return &Spec{Name: name, Arity: -4, Format: formats.Merges, Flags: Write | Internal | flags, Scope: OnePartition, Run: runCopy}
}

// Command returns the command for r. If mayRefuse is set, it fails when the parent lacks memory.
func (r *CopyRequest) Command(mayRefuse bool) (*Spec, [][]byte) {
	spec := copySpecs[0]
	if mayRefuse {
		spec = copySpecs[1]
	}
	return spec, append([][]byte{[]byte(spec.Name), []byte(r.Step), r.From.Encode(), r.To.Encode()}, r.Data...)
}

// ContinuesMerge reports whether a call may be needed to complete the merge of a frozen child. Until then the child's keys are
// unavailable, so such a call must pass even if the cluster refuses the writes of clients.
func (c *Call) ContinuesMerge() bool {
	if c.Spec != copySpecs[0] {
		return false
	}
	to, _ := store.DecodeCopyStatus(c.Args[3])
	return to.Merge != 0 || CopyStep(c.Args[1]) == CopyQuery
}

// ParseCopyReply decodes the reply to a CopyRequest. It returns false if the reply is an error.
func ParseCopyReply(reply []byte) (store.CopyStatus, bool) {
	text, _ := Text(reply)
	return store.DecodeCopyStatus(text)
}

func runCopy(c *Context, args [][]byte, r *Reply) {
	from, fromOK := store.DecodeCopyStatus(args[2])
	to, toOK := store.DecodeCopyStatus(args[3])
	if !fromOK || !toOK {
		r.Error(ErrSyntax)
		return
	}
	// The child's own log may have late steps of an earlier merge.
	if step := CopyStep(args[1]); step != CopyQuery && from == c.Store.Incoming.Status() && !c.Store.IsChildCopy() {
		err := applyCopyStep(c, step, args[4:])
		if err == nil {
			err = c.Store.Incoming.SetStatus(to)
		}
		if err != nil {
			c.Store.Incoming.Discard()
			r.Error("ERR cannot copy the partition: " + err.Error())
			return
		}
		c.CopyFrozen = to.Frozen
	}
	r.Bulk(c.Store.Incoming.Status().Encode())
}

func applyCopyStep(c *Context, step CopyStep, data [][]byte) error {
	status := c.Store.Incoming.Status()
	switch {
	case step == CopyReset:
		c.Store.Incoming.Discard()
		return nil
	case (step == CopyFragment || step == CopyPiece) && len(data) == 1 && status.Merge != 0 && status.Index == 0:
		return c.Store.Incoming.AddFragment(data[0], step == CopyPiece)
	case step == CopyEntries && status.Index != 0 && c.ReplayChild != nil:
		return c.ReplayChild(data)
	}
	return errors.New("unexpected step")
}
