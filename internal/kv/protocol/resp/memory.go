package resp

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// A client that holds stalledBytes of the budget, and has neither sent nor read anything for Options.StallTimeout, is
// disconnected while memory is short.
const stalledBytes = 64 << 10

// minShedBytes is the size of all unread messages below which no subscriber is disconnected.
const minShedBytes = 1 << 20

// initBudget attaches a new connection to the memory budget.
func (c *conn) initBudget() {
	b := c.server.options.Budget
	c.backpressure.account.Init(b, budget.Replies)
	c.requests.input.Init(b, budget.Requests)
	c.requests.queue.Init(b, budget.Requests)
	c.requests.watched.Init(b, budget.Requests)
	c.ahead.input.account.Init(b, budget.Requests)
	c.ahead.replies.account.Init(b, budget.Replies)
	c.pushes.slots.Init(b, budget.Backlog)
}

// releaseBudget releases the memory of a closed connection.
func (c *conn) releaseBudget() {
	c.server.pipelines.leave(&c.group)
	c.backpressure.account.Close()
	c.server.keptReplies.Add(-c.backpressure.kept)
	c.requests.input.Close()
	c.requests.queue.Close()
	c.requests.watched.Close()
	c.ahead.close()
	c.pushes.close()
}

// releaseGroup releases the memory of a finished group.
func (c *conn) releaseGroup() {
	c.server.pipelines.leave(&c.group)
	c.releaseReplies()
	if c.multi == nil {
		c.requests.queue.ReleaseAll()
	}
}

// isStalled reports whether the client holds memory while neither reading nor sending. Any goroutine may call it.
func (c *conn) isStalled(now time.Time) bool {
	since, held := c.writingSince.Load(), c.requests.input.Reserved()+c.requests.queue.Reserved()+c.requests.watched.Reserved()
	held += c.ahead.reserved()
	if since != 0 {
		held += c.backpressure.account.Reserved() + c.pushes.backlog()
	} else if c.awaitingInput.Load() || c.ahead.reserved() > 0 && c.client.IsBlocked() {
		since = c.lastActive.Load()
	}
	return since != 0 && held >= stalledBytes && now.Sub(time.Unix(0, since)) > c.server.options.StallTimeout
}

// closeStalled disconnects stalled clients while others wait for memory or the budget is overdrawn.
func (s *Server) closeStalled(now time.Time) {
	b := s.options.Budget
	if b.RetryWaiters(); b.Waiting() == 0 && b.Available() >= 0 {
		return
	}
	for _, c := range s.connections() {
		if c.isStalled(now) {
			s.options.Logger.Warn("closing a stalled client: other clients need its memory", "client", c.id, "address", c.remote)
			s.stats.outputLimit.Add(1)
			b.CountRefusal()
			go c.close() // closing a TLS connection may block
		}
	}
}

// backlogLimit returns how much memory unread messages may take: half of the budget, or less if replies and requests need it.
func (s *Server) backlogLimit() int64 {
	b := s.options.Budget
	capacity := b.Capacity()
	return min(capacity/2, max(capacity/8, capacity-b.Used()+b.UsedFor(budget.Backlog)))
}

// shedBacklog disconnects the clients with the most unread messages until the total backlog is below its limit.
func (s *Server) shedBacklog() {
	b := s.options.Budget
	used := b.UsedFor(budget.Backlog)
	if used < minShedBytes || used <= s.backlogLimit() || !s.shedding.TryLock() {
		return
	}
	defer s.shedding.Unlock()
	type candidate struct {
		*conn
		backlog int64
	}
	var candidates []candidate
	excess := used - s.backlogLimit()/8*7
	for _, c := range s.connections() {
		if backlog := c.pushes.backlog(); c.pushes.isClosed() {
			excess -= backlog // about to be released
		} else if backlog > 0 {
			candidates = append(candidates, candidate{c, backlog})
		}
	}
	slices.SortStableFunc(candidates, func(a, b candidate) int { return cmp.Compare(b.backlog, a.backlog) })
	for _, d := range candidates {
		if excess <= 0 {
			return
		}
		excess -= d.backlog
		b.CountRefusal()
		d.disconnect("closing the client with the most unread messages: the node's memory budget is exhausted")
	}
}

// scriptLimits returns the limits for a script that is sent now.
func (s *Server) scriptLimits() scripts.Limits {
	headroom := int64(budget.Unlimited)
	if s.options.DataHeadroom != nil {
		headroom = s.options.DataHeadroom()
	}
	return scripts.LimitsFor(headroom, s.options.Budget.Capacity())
}

// budgetInfo returns the fields of INFO about the budget.
func (s *Server) budgetInfo() []InfoField {
	b := s.options.Budget
	fields := []InfoField{numberField("mem_budget", b.Limit()), numberField("mem_budget_used", b.Used())}
	for kind := range budget.Kind(budget.Kinds) {
		fields = append(fields, numberField("mem_budget_"+kind.String(), b.UsedFor(kind)))
	}
	return append(fields, numberField("mem_budget_waiting", b.Waiting()), numberField("mem_budget_refusals", b.Refusals()))
}
