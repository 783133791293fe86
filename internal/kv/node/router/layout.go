package router

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
)

// A node learns that the layout of database 0 has changed from its own replicas, from the cluster map, or from a partition that
// rejects a call. It converts the calls that its servers made for the old layout, and sends the rejected ones again.

const (
	// layoutRetry is the delay before a call is sent again to a partition that has not applied the change yet.
	layoutRetry = 5 * time.Millisecond
	// layoutSettling is how long after a change the calls of cluster clients are forwarded instead of redirected. A node that does
	// not know of the change yet would redirect them back.
	layoutSettling = 2 * time.Second

	errLayoutChanging = command.ClusterDown + " the layout of database 0 is changing: the command was not executed"
)

// Layout returns the latest change that the node knows. It must have joined a cluster.
func (r *Router) Layout() ring.LayoutChange { return r.view.Load().Layout }

// LearnLayout updates the view if change is later than the one that it has.
func (r *Router) LearnLayout(change ring.LayoutChange) {
	if v := r.view.Load(); v == nil || change.Count <= v.Layout.Count {
		return
	}
	r.viewMu.Lock()
	defer r.viewMu.Unlock()
	next := *r.view.Load()
	r.setLayout(&next, change)
	r.view.Store(&next)
}

// setLayout applies a change, unless it is outdated, to a view that is not published yet.
func (r *Router) setLayout(v *View, change ring.LayoutChange) {
	if change.Count > v.Layout.Count {
		v.Layout, v.layoutSettlesAt = change, r.rt.Clock.Monotonic()+layoutSettling.Nanoseconds()
	}
	v.Keys.Databases = v.Layout.Or(v.Map.Databases)
}

// isLayoutSettling reports whether other nodes may still disagree about the layout.
func (r *Router) isLayoutSettling(v *View) bool {
	return v.Layout.Count > 0 && r.rt.Clock.Monotonic() < v.layoutSettlesAt
}

// Adapt prepares a new call, made for any layout, to run in the current one, and to be retried if that changes. A long poll is
// neither converted nor retried, because its partitions depend on the layout: its owner gets the layout error.
func (r *Router) Adapt(c *command.Call) { r.adapt(r.view.Load(), c) }

func (r *Router) adapt(v *View, c *command.Call) {
	c.Layout = command.LayoutState{Changes: v.Layout.Count, OnRejected: r.onWrongLayout, Converted: c.Layout.Converted}
	if v.Layout.Count > 0 && c.Spec.LongPoll == nil {
		c.ConvertTo(v.Keys.Databases)
	}
	forwardGrouped(v, c)
}

// forwardGrouped makes a cluster client's call an ordinary one if it has a key in a key group. The client cannot compute that key's slot,
// so a redirect would mislead it, and keys that share a slot by its reckoning may be in several partitions. That includes the
// undeclared key k of a script that declares {k}x.
func forwardGrouped(v *View, c *command.Call) {
	layout := v.Keys.Databases
	if !c.Cluster || !layout.HasKeyGroups() {
		return
	}
	meetsGroup := func(key []byte) bool {
		return ring.IsGrouped(key) || c.Spec.MayAccessUndeclared && layout.Group(ring.Tag(key)) != nil
	}
	if c.Spec.AnyKey(c.Args, meetsGroup) && (hasOneSlot(c, ring.ClientSlot) || hasOneSlot(c, ring.Slot)) {
		c.Cluster, c.Atomic = false, c.Spec.IsAtomicOnRequest(c.Args)
	}
}

func hasOneSlot(c *command.Call, slotOf func([]byte) uint16) bool {
	first := -1
	return !c.Spec.AnyKey(c.Args, func(key []byte) bool {
		if first < 0 {
			first = int(slotOf(key))
		}
		return int(slotOf(key)) != first
	})
}

// retryWrongLayout implements command.LayoutState.OnRejected. The rejected writes of a client start again one at a time, in order.
func (r *Router) retryWrongLayout(c *command.Call) bool {
	change, ok := command.ParseLayoutError(c.Out.Buf)
	if !ok {
		return false
	}
	if r.LearnLayout(change); c.Spec.LongPoll != nil {
		return false
	}
	c.Out.Reset()
	c.ReadAt, c.FirstTried = command.Position{}, 0
	now, delay := r.rt.Clock.Monotonic()-r.stalls.Elapsed(stall.AnyPartition), layoutRetry
	if change.Count > c.Layout.Changes {
		c.Layout.GiveUpAt, delay = 0, 0
	} else if c.Layout.GiveUpAt == 0 {
		c.Layout.GiveUpAt = now + r.rt.CallTimeout.Nanoseconds()
	}
	if r.rt.IsStopping() || c.Layout.GiveUpAt != 0 && now > c.Layout.GiveUpAt {
		c.Out.Error(errLayoutChanging)
		return false
	}
	start := func() { r.rt.AfterFunc(delay, func() { r.restartInLayout(c) }) }
	// A call that a split has rerouted is already at the head of its client's queue.
	isHead := c.Layout.Queued || c.Rerouted && r.rerouted.isRunning(c)
	if c.Rerouted = true; isHead || !c.Spec.IsWrite() || c.Spec.MayBlock(c.Args) {
		start()
		return true
	}
	c.Layout.Queued = true
	r.rerouted.add(c, start)
	return true
}

func (r *Router) restartInLayout(c *command.Call) {
	v := r.view.Load()
	c.Layout.Changes = v.Layout.Count
	c.ConvertTo(v.Keys.Databases)
	forwardGrouped(v, c)
	r.startAlone(v, c, r.deadlineOf(c, r.rt.Clock.Monotonic()))
}

// retryPartsAlone makes the parts of a write handle a change of layout themselves, because others may have been executed.
func (r *Router) retryPartsAlone(c *command.Call, parts []routing.Part) {
	if len(parts) < 2 || c.Spec.Scope != command.Keys || !c.Spec.IsWrite() {
		return
	}
	queued := c.Layout.Queued || c.Rerouted && r.rerouted.isRunning(c)
	for _, p := range parts {
		p.Call.Layout.OnRejected, p.Call.Layout.Queued = c.Layout.OnRejected, queued
	}
}
