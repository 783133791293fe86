package txn

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/node/strategy"
)

// slowRead is the duration after which an attempt that finds its keys changed is not repeated. Another would leave the writers as much
// time to change them again, so it would only triple the delay that a slow node causes.
const slowRead = 100 * time.Millisecond

// read carries out strategy.Read. It takes one round, and another if a key has changed recently; twophase.Snapshot explains why.
func (t *txn) read() (again bool) {
	plan, from := t.plan, t.requester()
	beganAt := t.svc.rt.Clock.Monotonic()
	from.noTouch = t.call.NoTouch
	requests := make([]twophase.Request, len(plan.Participants))
	for i, at := range plan.Participants {
		requests[i] = plan.ReadSince(at, t.svc.stamps.latest(at.Partition))
	}
	results := t.readRound(from, requests)
	if t.outgrewRead() {
		return true
	}
	snapshots, failed := make([]twophase.Snapshot, len(results)), -1
	for i, at := range plan.Participants {
		s, ok := t.parseSnapshot(at.Partition, results[i])
		if !ok || !plan.SetReads(at, s.Replies) {
			if failed < 0 {
				failed = i
			}
			continue
		}
		snapshots[i] = s
		for _, o := range from.observers { // even if a watched key aborts the call, or the client's cache would count as outdated
			o.Executed(at.Partition, command.Revisions{Before: s.Stamp.Revision, Seen: s.Stamp.Revision, After: s.Stamp.Revision})
		}
	}
	if failed >= 0 {
		return t.abort(results[failed])
	}
	if again, ok := t.confirm(from, snapshots, beganAt); !ok {
		return again
	}
	plan.PlanWrites() // a read has no writes, but this joins the replies
	t.succeed()
	return false
}

// confirm runs the second round, if the participants' snapshots need one. If ok is false, the attempt has ended.
func (t *txn) confirm(from *requester, snapshots []twophase.Snapshot, beganAt int64) (again, ok bool) {
	hasChanged := func(s twophase.Snapshot) bool { return s.HasChanged }
	first := slices.IndexFunc(snapshots, hasChanged)
	if first < 0 {
		return false, true
	}
	isOnly := !slices.ContainsFunc(snapshots[first+1:], hasChanged)
	var requests []twophase.Request
	for i, at := range t.plan.Participants {
		if i != first || !isOnly {
			requests = append(requests, t.plan.Confirm(at, snapshots[i].Stamp))
		}
	}
	t.svc.stats.Confirmations.Add(1)
	for i, r := range t.readRound(from, requests) {
		switch s, ok := t.parseSnapshot(requests[i].Partition, r); {
		case !ok:
			return t.abort(r), false
		case s.HasChanged:
			again = true
		}
	}
	if !again {
		return false, true
	}
	t.svc.countRetry(RetryChanged)
	if t.svc.since(beganAt) >= slowRead {
		t.facts.Reads = strategy.MaxReads
	}
	return true, false
}

// parseSnapshot is like twophase.ParseSnapshot, and keeps the stamp for later reads.
func (t *txn) parseSnapshot(partition uint32, r twophase.Result) (s twophase.Snapshot, ok bool) {
	if s, ok = twophase.ParseSnapshot(r); ok {
		t.svc.stamps.learn(partition, s.Stamp)
	}
	return s, ok
}

// readRound sends requests that take no locks.
func (t *txn) readRound(from *requester, requests []twophase.Request) []twophase.Result {
	defer t.creditRound(t.svc.rt.Clock.Monotonic())
	return t.round(from, t.due.At(), requests...)
}

// creditRound gives a read such as MGET, which would take one round without atomicity, the time of the round that has just ended.
func (t *txn) creditRound(startedAt int64) {
	if t.facts.Atomic {
		t.due.Extend(t.svc.since(startedAt))
	}
}

// outgrewRead reports whether the call is an XREAD whose partitions have returned more than its reply can hold, and more than there is
// memory for. Each of them fills a whole reply, whereas a workspace reads only the entries that the client gets.
func (t *txn) outgrewRead() bool {
	size, _, deferred := t.call.Deferred()
	isLong := deferred && size > command.MaxStreamReadBytes && t.call.Spec.Merge == command.MergeFound
	return isLong && t.learn(strategy.LongReply) == strategy.Workspace
}
