package resp

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
)

// The commands of one connection take effect in order. On the cluster port, and after CLIENT NO-ORDER ON, that holds only within each
// partition. A pipeline is still executed in groups, because waiting for each command in turn would cost a disk sync or a network
// round trip apiece:
//
//   - A group has either reads or writes, and starts when the previous group is complete.
//   - The backend executes the writes of a group in order, and orders calls for different partitions if they are Sequential.
//   - A command that may touch any key is a group by itself. Only scripts can share one, because the backend orders those.
//   - A transaction that uses only the keys that it names is a read or a write like any other.
//   - A single-key read that follows a write joins the group as a write: it is executed at its position in the log.
//   - Reads run concurrently and almost always in order. Each reports the revision that it saw. If one saw an older state
//     than an earlier read of the same partition, it and the reads after it are executed again.

// maxLoggedReads bounds the consecutive reads that join a group of writes. More are cheaper in a group of their own.
const maxLoggedReads = 16

// mayRunAhead lists the common local commands that neither observe nor affect earlier commands. The others wait for them.
var mayRunAhead = map[string]bool{
	"ping": true, "echo": true, "select": true, "multi": true, "discard": true, "unwatch": true, "asking": true,
	"client|caching": true, "client|reply": true, "wait": true, "waitaof": true,
}

// ordering is the part of a group that keeps its commands in order.
type ordering struct {
	writes      bool // the group's calls go through the log
	barrier     bool // a command of the group may touch any key
	onlyScripts bool // all commands of the group are scripts that write
	loggedReads int  // logged reads since the last write
	// published is set if the group contains a PUBLISH. publishesToSelf is set if the client is subscribed and runs a
	// script that may publish.
	published, publishesToSelf bool
	values                     int // logged calls that may return stored values; see isReplyBudgetFull
	// newest holds, per partition, the highest revision that a collected read has seen.
	newest []command.Position
	// rerouted is set if the last collected call was sent again after a split, so that the next may have overtaken it.
	rerouted bool
	// repeated is the first call of the last batch of repeated reads. It started after all earlier calls had completed.
	repeated *command.Call
}

// asLoggedRead converts a read that follows writes into a command that goes through the log, if possible.
func (c *conn) asLoggedRead(spec *command.Spec, args [][]byte) (*command.Spec, [][]byte) {
	o := &c.group.ordering
	if spec.IsWrite() {
		o.loggedReads = 0
	}
	tracks := c.tracking != nil && (!c.tracking.optIn || c.tracking.cachingSet)
	if spec.Flags&command.ReadOnly == 0 || !o.writes || o.barrier || o.loggedReads >= maxLoggedReads || tracks || c.readAny {
		return spec, args
	}
	o.loggedReads++
	return command.LoggedRead(spec, args)
}

// conflicts reports whether a command must wait for the current group to complete.
func (c *conn) conflicts(spec *command.Spec, args [][]byte) bool {
	g := &c.group
	if len(g.remote) == 0 {
		return false
	}
	mayJoin := g.onlyScripts && isWritingScript(spec) || !g.barrier && g.writes == spec.IsWrite() && !c.isBarrier(spec, args)
	return !mayJoin || c.isReplyBudgetFull() || c.runsAlone(spec, args)
}

// localConflicts is like conflicts for a command that the connection handles itself.
func (c *conn) localConflicts(spec *command.Spec) bool {
	g := &c.group
	switch {
	case len(g.remote) == 0:
		return false
	case c.isOrdinaryExec(spec):
		return g.writes != c.multi.writes || g.barrier || c.isReplyBudgetFull()
	}
	return !mayRunAhead[spec.FullName]
}

func isWritingScript(spec *command.Spec) bool { return spec.IsWrite() && scripts.IsScriptCall(spec) }

// order adds the group's newest call to its ordering.
func (c *conn) order(call *command.Call) {
	g := &c.group
	isFirst := len(g.remote) == 1
	g.writes, g.barrier = call.Spec.IsWrite(), !isFirst && g.barrier || c.isBarrier(call.Spec, call.Args)
	g.sealed = g.sealed || isFirst && c.runsAlone(call.Spec, call.Args)
	g.onlyScripts = (isFirst || g.onlyScripts) && isWritingScript(call.Spec)
	if g.writes && c.server.returnsValues[call.Spec.ID] {
		g.values++
	}
	g.publishesToSelf = g.publishesToSelf || c.isSubscribed() && c.mayPublish(call.Spec, call.Args)
	acrossPartitions := !c.port.cluster && !c.attrs.noOrder && (g.writes || !c.readAny)
	call.Atomic = acrossPartitions && call.Spec.IsAtomicOnRequest(call.Args)
	if len(g.remote) > 1 {
		call.Ordered, call.Sequential = true, acrossPartitions
		g.remote[0].Sequential = call.Sequential
		if !g.writes {
			g.remote[0].Ordered = true // the others are compared with its revision
		}
	}
}

// isOutOfOrder reports whether a completed read saw an older state than an earlier read of the group.
func (o *ordering) isOutOfOrder(call *command.Call) bool {
	if o.rerouted && call.Sequential && !o.writes && call != o.repeated {
		return true
	}
	o.rerouted = call.Rerouted
	at := call.ReadAt
	if !call.Ordered || !at.Known || call.ReadAny {
		return false
	}
	for i := range o.newest {
		if newest := &o.newest[i]; newest.Partition == at.Partition {
			if at.Revision < newest.Revision && call != o.repeated {
				return true
			}
			newest.Revision = at.Revision
			return false
		}
	}
	o.newest = append(o.newest, at)
	return false
}

// repeatReads executes a read and all later reads again, once they have all completed.
func (c *conn) repeatReads(from *command.Call) need {
	g := &c.group
	if c.inFlight.Load() == 0 {
		calls := g.remote[slices.Index(g.remote, from) : len(g.remote)-len(c.backpressure.stale)] // the stale ones follow later
		for _, call := range calls {
			call.Allowance().Restart()
			call.Repeat()
			call.Charge(&c.backpressure.account, true)
		}
		g.repeated = from
		c.submit(calls)
	}
	return c.flushThen(needCalls)
}
