package txn

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

// A call in one partition has the whole command timeout for one round trip. A group needs many, and waits for earlier groups,
// so work and successful round trips extend the deadlines of all calls in its lane.

// maxRoundCredit is how much of one round trip is credited. A longer one has probably waited for a leader.
const maxRoundCredit = 500 * time.Millisecond

func (g *commitGroup) round(from *requester, deadline int64, requests ...twophase.Request) []twophase.Result {
	startedAt := g.svc.rt.Clock.Monotonic()
	from.onResult = g.progress.onResult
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
