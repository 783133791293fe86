package resp

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/budget"
	"github.com/ringkv/ringkv/internal/kv/types/scripts"
)

// A client that holds stalledBytes of the budget, and has neither sent nor read anything for Options.StallTimeout, is
// disconnected while others wait for memory.
const stalledBytes = 1 << 20

// initBudget attaches a new connection to the memory budget.
func (c *conn) openHolds() {
	b := c.server.options.Budget
	c.backpressure.account.Init(b, budget.Replies)
	c.requests.input.Init(b, budget.Requests)
	c.requests.queue.Init(b, budget.Requests)
	c.pushed.slots.Init(b, budget.Backlog)
}

// releaseBudget releases the memory of a closed connection.
func (c *conn) closeHolds() {
	c.backpressure.account.Close()
	c.server.keptReplies.Add(-c.backpressure.kept)
	c.requests.input.Close()
	c.requests.queue.Close()
	c.pushed.close()
}

// releaseGroup releases the memory of a finished group.
func (c *conn) releaseGroup() {
	c.settleReplies()
	if c.multi == nil {
		c.requests.queue.ReleaseAll()
	}
}

// isStalled reports whether the client holds memory while neither reading nor sending. Any goroutine may call it.
func (c *conn) isStalled(now time.Time) bool {
	since, held := c.writingSince.Load(), c.requests.input.Held()+c.requests.queue.Held()
	if since != 0 {
		held += c.backpressure.account.Held() + c.pushed.backlog()
	} else if c.waiting.Load() {
		since = c.active.Load()
	}
	return since != 0 && held >= stalledBytes && now.Sub(time.Unix(0, since)) > c.server.options.StallTimeout
}

// closeStalled disconnects stalled clients while others wait for memory.
func (s *Server) closeStalled(now time.Time) {
	b := s.options.Budget
	if b.Review(); b.Waiting() == 0 {
		return
	}
	for _, c := range s.connections() {
		if c.isStalled(now) {
			s.options.Logger.Warn("closing a stalled client: other clients are waiting for its memory", "client", c.id, "address", c.remote)
			s.stats.outputLimit.Add(1)
			b.CountRefusal()
			go c.wire.Close() // closing a TLS connection may block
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
	if used < stalledBytes || used <= s.backlogLimit() || !s.shedding.TryLock() {
		return
	}
	defer s.shedding.Unlock()
	type debtor struct {
		*conn
		backlog int64
	}
	var debtors []debtor
	excess := used - s.backlogLimit()/8*7
	for _, c := range s.connections() {
		if backlog := c.pushed.backlog(); c.pushed.isOver() {
			excess -= backlog // about to be released
		} else if backlog > 0 {
			debtors = append(debtors, debtor{c, backlog})
		}
	}
	slices.SortStableFunc(debtors, func(a, b debtor) int { return cmp.Compare(b.backlog, a.backlog) })
	for _, d := range debtors {
		if excess <= 0 {
			return
		}
		excess -= d.backlog
		b.CountRefusal()
		d.cutOff("closing the client with the most unread messages: the node's memory budget is exhausted")
	}
}

// scriptLimits returns the limits for a script that is sent now.
func (s *Server) scriptLimits() scripts.Limits {
	room := int64(budget.Unlimited)
	if s.options.Room != nil {
		room = s.options.Room()
	}
	return scripts.LimitsFor(room, s.options.Budget.Capacity())
}

// budgetInfo returns the fields of INFO about the budget.
func (s *Server) budgetInfo() []InfoField {
	b := s.options.Budget
	fields := []InfoField{number("mem_budget", b.Limit()), number("mem_budget_used", b.Used())}
	for kind := range budget.Kind(budget.Kinds) {
		fields = append(fields, number("mem_budget_"+kind.String(), b.UsedFor(kind)))
	}
	return append(fields, number("mem_budget_waiting", b.Waiting()), number("mem_budget_refusals", b.Refusals()))
}
