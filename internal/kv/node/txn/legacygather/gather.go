// Package legacygather runs scripts, RENAME and other calls that combine the values of several partitions, in a cluster whose batch
// format is older than formats.Workspaces. Only a rolling upgrade, or a format that is held back, needs it.
//
// It locks all keys, copies their whole values into a temporary store, runs the call there, and logs the values that have changed. A
// script that uses any other key starts again with that key too. Call.Attempt is the only entry point, and the participants' side is in
// twophase/legacy_gather.go.
package legacygather

import (
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// maxListed limits the undeclared or pattern-matched keys of a command, all of which are locked while it runs.
const maxListed = 100_000

// Coordinator is the transaction that gathers. Its methods may wait.
type Coordinator interface {
	// Run reads or commits the plan, and reports whether the call needs another attempt. WillLock reports whether Run would take locks.
	Run() (again bool)
	WillLock() bool
	// Round sends requests in parallel and returns their results.
	Round(...twophase.Request) []twophase.Result
	// Aside calls start on another goroutine, and returns when done has been called.
	Aside(start func(done func()))
	// Offload moves the caller to a goroutine that may be slow.
	Offload()
	// Submit starts a call as if a client had sent it.
	Submit(*command.Call)
	CopyScripts(to *store.Store)
	IsFull(partition uint32) bool
	IsExpired() bool
	// Reject ends the call with an error.
	Reject(twophase.Result)
}

// Call is a client's call, with the state that it keeps across attempts.
type Call struct {
	*command.Call
	// Now, Micros and Seed are the same in all attempts, so that a script that derives key names from them derives the same ones.
	Now, Micros int64
	Seed        uint64

	undeclared [][]byte        // the keys that scripts were found to need
	listed     map[string]bool // the patterns whose keys are among them
	queries    command.ServerQueries
	hadDryRun  bool
}

// Attempt runs the call with a new plan that Combines, and reports whether it needs another attempt.
func (c *Call) Attempt(by Coordinator, plan *twophase.Plan) (again bool) {
	if c.listed == nil {
		c.listed = map[string]bool{}
		if c.Spec.MayAccessUndeclared && !c.Spec.AnyKey(c.Args, func([]byte) bool { return true }) {
			c.undeclared = [][]byte{{}} // a transaction needs at least one participant
		}
	}
	x := &execution{call: c, by: by, plan: plan, known: map[string]bool{}}
	_, x.commands, _ = c.Commands()
	keys, ok := x.keys()
	if !ok {
		return x.refuse("ERR SWAPDB must be the only command in its transaction")
	}
	if reads := c.ReadSet(); reads != nil && reads.Expect != nil {
		reads.Reset()
		reads.Expect(c.undeclared) // a script that needs any other key restarts the transaction
	}
	plan.Gather(keys, x.run)
	// A script may still delete on a full node. The coordinator refuses it if it has added data.
	plan.SkipMemoryCheck = c.Spec.WhenFull != nil &&
		slices.ContainsFunc(plan.Participants, func(at *twophase.Participant) bool { return by.IsFull(at.Partition) })

	if c.Spec.MayAccessUndeclared && !c.hadDryRun && by.WillLock() {
		x.dryRun()
		c.hadDryRun = !x.isIncomplete || by.IsExpired()
		return !x.isIncomplete || x.addMissing()
	}
	switch again = by.Run(); {
	case !again || !x.isIncomplete:
		return again
	case by.IsExpired():
		return x.refuse(command.ClusterDown + " the script accesses too many undeclared keys: it was not executed")
	}
	return x.addMissing()
}

// keys returns the keys to gather besides the watched ones. It returns false if a command needs more than keys.
func (x *execution) keys() (keys [][]byte, ok bool) {
	keys = slices.Clone(x.call.undeclared)
	for _, c := range x.commands {
		for _, k := range c.Spec.KeyArgs(c.Args) {
			keys = append(keys, c.Args[k.Index])
		}
	}
	for _, c := range x.commands {
		_, lists := c.Spec.KeyPattern(c.Args)
		for _, p := range x.plan.Router.AffectedPartitions(c.Spec, c.Args) {
			if isBroadcast(c) {
				keys = append(keys, x.plan.Router.PartitionLockKey(p))
			} else if !lists {
				return nil, false
			}
		}
	}
	if len(keys)+len(x.plan.Participants) == 0 {
		keys = [][]byte{nil}
	}
	return keys, true
}

// dryRun runs a script on unlocked copies of its keys, which finds the other keys that it needs sooner than an attempt with locks.
func (x *execution) dryRun() {
	var reads []twophase.Request
	for _, at := range x.plan.Participants {
		reads = append(reads, x.plan.UnvalidatedRead(at))
	}
	for i, r := range x.by.Round(reads...) {
		if !x.plan.SetReads(x.plan.Participants[i], r) {
			return // the error will recur in the real attempt
		}
	}
	x.plan.PlanWrites()
}

// addMissing gives the call what an incomplete execution has lacked, and reports whether it can start again. A key that is created after
// its pattern has been listed is ordered after the transaction.
func (x *execution) addMissing() (again bool) {
	c := x.call
	if len(x.missing) > maxListed {
		return x.refuse(fmt.Sprintf("ERR the command accesses more than %d undeclared keys: use a single-partition database (SELECT 1)",
			maxListed))
	}
	if c.undeclared = append(c.undeclared, x.missing...); c.queries.HasPending() {
		x.by.Aside(func(done func()) {
			c.queries.Answer(c.Client)
			done()
		})
	}
	for _, pattern := range x.unlisted {
		list := c.Spec.Table().ListKeys(pattern)
		x.by.Aside(func(done func()) {
			list.OnComplete = func(*command.Call) { done() }
			x.by.Submit(list)
		})
		names, ok := command.ListedKeys(ring.Spread, pattern, list.Out.Buf)
		switch {
		case !ok:
			x.by.Reject(twophase.ResultOf(list))
			return false
		case len(names) > maxListed:
			return x.refuse(command.TooManyMatches(pattern, maxListed))
		}
		c.undeclared, c.listed[string(pattern)] = append(c.undeclared, names...), true
	}
	return true
}

func (x *execution) refuse(message string) (again bool) {
	x.by.Reject(twophase.Refusal(message))
	return false
}
