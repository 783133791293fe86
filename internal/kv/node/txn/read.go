package txn

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/node/strategy"
)

// read reads all keys twice without locks. If none has changed in between, the values form a consistent snapshot.
func (t *txn) read() (again bool) {
	plan, startedAt := t.plan, t.svc.rt.Clock.Monotonic()
	t.facts.Reads++
	requests := make([]twophase.Request, len(plan.Participants))
	for i, at := range plan.Participants {
		requests[i] = plan.ReadVersions(at)
	}
	for i, versions := range t.step(requests...) {
		var ok bool
		if requests[i], ok = plan.ValidatedRead(plan.Participants[i], versions); !ok {
			return t.abort(versions)
		}
	}
	startedAt = t.creditRound(startedAt)
	t.call.Allowance().Restart() // a deferred call has reserved memory only for its values
	from := t.requester()
	from.isRead, from.noTouch = true, t.call.NoTouch
	results := t.exchange(from, t.due.At(), requests...)
	if t.creditRound(startedAt); t.hasLongReply() && t.learn(strategy.LongReply) == strategy.Workspace {
		return true
	}
	for i, r := range results {
		switch {
		case r.Status == twophase.Changed:
			t.svc.countRetry(RetryChanged)
			return true
		case !plan.SetReads(plan.Participants[i], r):
			return t.abort(r)
		}
	}
	if _, ok := plan.PlanWrites(); !ok {
		return true
	}
	t.succeed()
	return false
}

// hasLongReply reports whether the call is an XREAD whose partitions have returned more than its reply can hold, and more than there is
// memory for. Each of them fills a whole reply, whereas a workspace reads only the entries that the client gets.
func (t *txn) hasLongReply() bool {
	size, _, deferred := t.call.Deferred()
	return deferred && size > command.MaxStreamReadBytes && t.call.Spec.Merge == command.MergeFound
}

// creditRound gives a read such as MGET, which could run in one round, the time of the round that has just ended. It returns the
// monotonic time.
func (t *txn) creditRound(startedAt int64) int64 {
	now := t.svc.rt.Clock.Monotonic()
	if t.facts.Atomic {
		t.due.Extend(time.Duration(now - startedAt))
	}
	return now
}
