package tracking

import (
	"slices"
	"time"
)

// ownWrites identifies the changes that a NOLOOP client made itself. A write's revisions are known only when it
// completes; until then, a change may be the client's own or another's.
type ownWrites struct {
	writing int // writes in flight
	spans   []span
	pending []pendingChange
}

// span is the range of revisions (after, until] that a call produced in a partition.
type span struct {
	partition    uint32
	after, until uint64
}

type pendingChange struct {
	partition uint32
	key       string // stored name
	revision  uint64
	received  time.Duration
}

func (o *ownWrites) has(partition uint32, revision uint64) bool {
	return slices.ContainsFunc(o.spans, func(s span) bool { return s.partition == partition && s.after < revision && revision <= s.until })
}

// isOwn reports whether the invalidation for a change is suppressed or postponed because the client may have made it.
func (c *Client) isOwn(p *partition, key string, revision uint64) bool {
	if !c.NoLoop {
		return false
	}
	if c.own.has(p.number, revision) {
		return true
	}
	if c.own.writing > 0 {
		c.own.pending = append(c.own.pending, pendingChange{p.number, key, revision, c.tracker.now()})
	}
	return c.own.writing > 0
}

// endWrite records the revisions of a completed write.
func (c *Client) endWrite(calls []partitionRevisions) {
	o := &c.own
	o.spans = slices.DeleteFunc(o.spans, func(s span) bool {
		p := c.tracker.partitions[s.partition]
		return p == nil || p.position >= s.until // all changes in the span have arrived
	})
	for _, s := range calls {
		o.spans = append(o.spans, span{s.partition, s.Before, s.After})
	}
	if o.writing--; o.writing == 0 {
		c.flushPending()
	}
}

// flushPending sends the postponed invalidations for changes that other clients made.
func (c *Client) flushPending() {
	pending := c.own.pending
	c.own.pending = nil
	for _, change := range pending {
		if !c.own.has(change.partition, change.revision) {
			c.Invalidate([]string{userKey(change.key)})
		}
	}
}

// flushOverdue sends the postponed invalidations if a slow write has delayed them for too long.
func (c *Client) flushOverdue(now time.Duration) {
	if pending := c.own.pending; len(pending) > 0 && now-pending[0].received > syncTimeout/2 {
		c.flushPending()
	}
}
