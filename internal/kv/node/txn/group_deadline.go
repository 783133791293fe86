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

// round sends requests in parallel and returns their replies.
func (g *commitGroup) round(send stepSender, deadline int64, requests ...twophase.Request) [][]byte {
	startedAt := g.svc.rt.Clock.Monotonic()
	replies := g.task.sendAll(g.progress.watching(send), deadline, requests...)
	g.creditRound(startedAt, replies...)
	return replies
}

// creditRound extends the deadlines by the duration of a round trip, unless it has failed.
func (g *commitGroup) creditRound(startedAt int64, replies ...[]byte) {
	if !slices.ContainsFunc(replies, hasFailed) {
		g.lane.credit.Add(min(g.svc.since(startedAt), maxRoundCredit))
	}
}

// deadline returns the earliest deadline of a member.
func (g *commitGroup) deadline() int64 {
	earliest := g.members[0].txn.deadline.At()
	for _, m := range g.members[1:] {
		earliest = min(earliest, m.txn.deadline.At())
	}
	return earliest
}

func (g *commitGroup) latestDeadline() (latest int64) {
	for _, m := range g.members {
		latest = max(latest, m.txn.deadline.At())
	}
	return latest
}

func (g *commitGroup) finishDeadline() int64 {
	if deadline := g.latestDeadline(); g.svc.canRetry(deadline) {
		return deadline
	}
	return g.svc.cleanupDeadline()
}
