package command

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// The layout of database 0 can change while a call is on its way; see docs/inside/transactions.md. A partition rejects a call that
// was made for another layout, without executing it. The client's node then converts the call and sends it again.

// LayoutState is the part of a Call that lets it survive a change of layout.
type LayoutState struct {
	// Changes is the number of layout changes that the client's node knew when it sent the call. It is 0 for the calls of
	// services, which are checked only by their keys.
	Changes int
	// OnRejected, if set, is called by Finish if the reply is a layout error. If it returns true, it has taken the call over.
	OnRejected func(*Call) bool
	// Converted reports that Spec or Args were replaced.
	Converted bool
	// Queued and GiveUpAt are for the use of OnRejected.
	Queued   bool
	GiveUpAt int64
	// BlockedAt and BlockedUntil are the start and the timeout of a blocking command, which another attempt keeps.
	BlockedAt, BlockedUntil int64
}

// LayoutHooks describes a command that refers to database 0 by more than its keys.
type LayoutHooks struct {
	// ForLayout, if set, replaces the conversion of the keys; see Spec.Convert. It must not modify args.
	ForLayout func(s *Spec, args [][]byte, layout ring.Layout) (*Spec, [][]byte)
	// NeedsLayout, if set, reports whether a call is valid only in the layout for which it was made, whatever its keys.
	NeedsLayout func(args [][]byte) bool
}

// layoutErrorPrefix has a line feed, which Reply.Error never writes, so a script cannot return this error. No client receives it.
const layoutErrorPrefix = "-LAYOUT\n"

// LayoutError adds the rejection by a partition whose latest change of layout is the given one.
func (r *Reply) LayoutError(c ring.LayoutChange) {
	r.Buf = fmt.Appendf(r.Buf, "%s%d %s %d", layoutErrorPrefix, c.Count, c.Layout.WithoutKeyGroups(), c.Revision)
	if c.HasKeyGroups() {
		r.Buf = fmt.Appendf(r.Buf, " %q %q", string(c.Layout), string(c.Previous))
	}
	r.Buf = append(r.Buf, "\r\n"...)
}

// IsLayoutError reports whether a reply comes from Reply.LayoutError.
func IsLayoutError(reply []byte) bool {
	return len(reply) > len(layoutErrorPrefix) && string(reply[:len(layoutErrorPrefix)]) == layoutErrorPrefix
}

// ParseLayoutError undoes Reply.LayoutError. It returns false for any other reply.
func ParseLayoutError(reply []byte) (c ring.LayoutChange, ok bool) {
	if !IsLayoutError(reply) {
		return c, false
	}
	var name, layout, previous string
	n, _ := fmt.Sscanf(string(reply[len(layoutErrorPrefix):]), "%d %s %d %q %q", &c.Count, &name, &c.Revision, &layout, &previous)
	if n == 5 {
		c.Layout, c.Previous = ring.Layout(layout), ring.Layout(previous)
		return c, c.Layout.IsKnown() && c.Previous.IsKnown()
	}
	return c, n == 3 && c.Layout.Set(name) == nil
}

// IsWrongLayout reports whether a partition whose latest change is the given one must reject the call. initial is the layout
// with which the cluster was created.
func (c *Call) IsWrongLayout(change ring.LayoutChange, initial ring.Layout) bool {
	known := c.Layout.Changes
	if known == 0 && change.Count == 0 {
		return false
	}
	switch s := c.Spec; {
	case s.Step == StepCommit, s.Step == StepFinish: // its locks keep the layout from changing
		return false
	case known != change.Count && c.needsLayout():
		return true
	case known > change.Count+1: // the names of its keys may fit by chance
		return s.AnyKey(c.Args, func(key []byte) bool { return ring.Database(key) == 0 })
	case known < change.Count && c.Ordered && s.IsWrite(): // it must not overtake an earlier write that was rejected
		return true
	}
	return c.Spec.AnyKey(c.Args, change.Or(initial).IsForeign)
}

// needsLayout reports whether the call's effect depends on the layout in a way that its keys do not show.
func (c *Call) needsLayout() bool {
	s := c.Spec
	switch {
	case s.NeedsLayout != nil:
		return s.NeedsLayout(c.Args)
	case s.Step == StepLock, s.Step == StepDecide:
		return slices.ContainsFunc(c.Args[4:], ring.IsWholePartitionKey)
	}
	return s.Scope == Slot || s.Flags&(DatabaseWide|Internal) == DatabaseWide
}

// ConvertTo rewrites a client's call, made for any layout, for the given one. It does not modify the old arguments.
func (c *Call) ConvertTo(layout ring.Layout) {
	spec, args := c.Spec.Convert(c.Args, layout, c.Cluster)
	if spec != c.Spec {
		c.Spec, c.Layout.Converted = spec, true
	}
	if &args[0] != &c.Args[0] {
		c.Args, c.Layout.Converted = args, true
	}
}

// Convert returns the equivalent of a command in the given layout, or the same command if it needs no change. cluster is as in Call.
func (s *Spec) Convert(args [][]byte, layout ring.Layout, cluster bool) (*Spec, [][]byte) {
	switch {
	case s.ForLayout != nil:
		return s.ForLayout(s, args, layout)
	case s.Flags&(DatabaseWide|Internal) == DatabaseWide && layout.IsSinglePartition(0) && !cluster:
		return InDatabase(0, s, args)
	case !s.NodeCoordinated && !s.AnyKey(args, layout.IsForeign):
		return s, args
	case s.Program != nil:
		return s.convertTransaction(args, layout, cluster)
	case isDatabaseWrapper(s) && Is(args[2], "FLUSHDB"): // by itself, it would clear all databases
		flush := append([][]byte{[]byte("ringkv.flushdb")}, args[3:]...)
		return s.table.Executable(flush), flush
	case isDatabaseWrapper(s):
		return s.table.Executable(args[2:]), args[2:]
	}
	converted := slices.Clone(args)
	for _, k := range s.KeyArgs(args) {
		converted[k.Index] = layout.Convert(args[k.Index])
	}
	return s, converted
}

// convertTransaction converts the commands and watched keys of an EXEC. The tokens stay valid, because a moved key keeps its version,
// and any later version is above all revisions of the old layout.
func (s *Spec) convertTransaction(args [][]byte, layout ring.Layout, cluster bool) (*Spec, [][]byte) {
	watched, commands, ok := (&Call{Spec: s, Args: args}).Commands()
	if !ok || s.Flags&Nestable != 0 {
		return s, args
	}
	t := Transaction{OneSlot: cluster}
	for _, c := range commands {
		spec, converted := c.Spec.Convert(c.Args, layout, cluster)
		t.Add(spec, converted, c.Out.Proto)
	}
	for i, w := range watched {
		watched[i].Key = layout.Convert(w.Key)
	}
	if spec, converted := t.Command(watched); !slices.EqualFunc(args, converted, bytes.Equal) {
		return spec, converted
	}
	return s, args
}

// A scan of database 0 starts over when the layout changes, because keys move to partitions that it has passed. Its cursors
// therefore carry a stamp for the number of changes, in bits that the store's cursor does not use.
const (
	layoutStampShift = 27 // see store.CursorEnd
	layoutStamps     = 1<<(CursorBits-layoutStampShift) - 1
	// LayoutStampMask selects the stamp of a cursor.
	LayoutStampMask = layoutStamps << layoutStampShift
)

// LayoutStamp returns the bits that a cursor has after the given number of layout changes.
func LayoutStamp(changes int) uint64 {
	if changes == 0 {
		return 0
	}
	return uint64(1+(changes-1)%layoutStamps) << layoutStampShift
}
