package txn

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

// A call in one partition has the whole command timeout for one round trip. A group needs many, and waits for earlier groups,
// so work and successful round trips extend the deadlines of all calls in its lane.

const (
	// maxRoundCredit is how much of one round trip is credited. A longer one has probably waited for a leader.
	maxRoundCredit = 500 * time.Millisecond
	// reportEvery is how often a group reports the time that it has kept other calls waiting.
	reportEvery = 100 * time.Millisecond
	// shortHold is how long a group may hold locks before it counts as a long command.
	shortHold = 200 * time.Millisecond
)

func (g *commitGroup) round(from *requester, deadline int64, requests ...twophase.Request) []twophase.Result {
	startedAt := g.svc.rt.Clock.Monotonic()
	from.onResult = g.reportProgress
	results := g.exchange(from, deadline, requests...)
	g.creditRound(startedAt, results...)
	return results
}

// query is like step for requests that neither count as progress nor extend the deadlines.
func (g *commitGroup) query(requests ...twophase.Request) []twophase.Result {
	return g.exchange(g.requester(), g.deadline(), requests...)
}

// creditRound extends the deadlines by the duration of a round trip, unless it has failed.
func (g *commitGroup) creditRound(startedAt int64, results ...twophase.Result) {
	if !slices.ContainsFunc(results, twophase.Result.HasFailed) {
		g.lane.credit.Add(min(g.svc.since(startedAt), maxRoundCredit))
	}
}

func (g *commitGroup) deadline() int64 {
	earliest := g.members[0].txn.due.At()
	for _, m := range g.members[1:] {
		earliest = min(earliest, m.txn.due.At())
	}
	return earliest
}

func (g *commitGroup) latestDeadline() (latest int64) {
	for _, m := range g.members {
		latest = max(latest, m.txn.due.At())
	}
	return latest
}

// reportProgress makes a group count as a long command (see package stall) from its first lock, for as long as its requests succeed. Calls
// on its keys then wait as they would in one partition, and recovery leaves its locks alone. A watchdog would also count the wait for a
// partition that is down. It is safe for concurrent use.
func (g *commitGroup) reportProgress(step twophase.Request, r twophase.Result) {
	if r.HasFailed() {
		return
	}
	if step.Spec.Step == command.StepLock {
		g.reportedAt.CompareAndSwap(0, g.svc.rt.Clock.Monotonic()+shortHold.Nanoseconds())
	}
	last := g.reportedAt.Load()
	if d := g.svc.since(last); last != 0 && d >= reportEvery && g.reportedAt.CompareAndSwap(last, last+d.Nanoseconds()) {
		g.svc.stalls.Report(d)
	}
}
