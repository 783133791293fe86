package resp

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// CLIENT TRACKING and CLIENT CACHING inside MULTI run after the keyed commands, like all connection commands. But reads must be
// registered before they are executed, so EXEC first works out which of them will be tracked.

// changesTracking reports whether a queued command affects which reads are tracked.
func changesTracking(q queuedCommand) bool {
	return q.spec.FullName == "client|tracking" || q.spec.FullName == "client|caching"
}

// trackTransaction registers the call of a transaction that changes the tracking state.
func (c *conn) trackTransaction(t *transaction, call *command.Call) {
	var state *trackingState // as it will be at the current position in the queue
	if c.tracking != nil {
		state = c.tracking.clone()
	}
	var reads trackedReads
	next, enabling := 0, -1
	advanceTo := func(keyed int) {
		for ; next < len(t.queue) && t.queue[next].keyedBefore <= keyed; next++ {
			if q := t.queue[next]; changesTracking(q) {
				wasOff := state == nil
				if state = c.trackingAfter(state, q); wasOff != (state == nil) {
					reads, enabling = trackedReads{}, next // turning it off forgets the keys
				}
			}
		}
	}
	keyed := 0
	t.keyed.Each(func(spec *command.Spec, args [][]byte) bool {
		if advanceTo(keyed); state != nil && state.tracksReads() {
			reads.add(spec, args)
		}
		keyed++
		return true
	})
	if advanceTo(keyed); state == nil {
		return
	}
	if enabling >= 0 {
		state.client = c.server.tracker.Add(state.clientOptions())
		c.nextTracker, t.queue[enabling].enablesTracking = state.client, true
	}
	state.register(call, reads)
}

// trackingAfter returns the tracking state after a queued command, where nil is off. It may modify state.
func (c *conn) trackingAfter(state *trackingState, q queuedCommand) *trackingState {
	if q.spec.FullName == "client|caching" {
		if state != nil && (state.optIn && is(q.args[2], "YES") || state.optOut && is(q.args[2], "NO")) {
			state.cachingSet = true
		}
		return state
	}
	o, isOn, errMsg := c.checkTracking(q.args, state)
	switch {
	case errMsg != "":
		return state
	case !isOn || o.broadcast: // BCAST fails inside MULTI, and turns tracking off
		return nil
	}
	return c.newTrackingState(&o, state)
}

// clone returns a copy of the state's options.
func (t *trackingState) clone() *trackingState {
	return &trackingState{
		conn: t.conn, client: t.client, prefixes: slices.Clone(t.prefixes), redirect: t.redirect,
		broadcast: t.broadcast, optIn: t.optIn, optOut: t.optOut, noLoop: t.noLoop, cachingSet: t.cachingSet,
	}
}

// useNextTracker replaces the new tracking client with the one that has the transaction's reads.
func (c *conn) useNextTracker() {
	if t := c.tracking; t != nil {
		t.client.Remove()
		t.client, c.nextTracker = c.nextTracker, nil
		t.client.SetOptions(t.clientOptions())
	}
}

// dropNextTracker removes the tracking client that trackTransaction has added, if the transaction did not get to use it.
func (c *conn) dropNextTracker() {
	if c.nextTracker != nil {
		c.nextTracker.Remove()
		c.nextTracker = nil
	}
}
