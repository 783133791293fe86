package tracking

import (
	"slices"
	"time"
)

// ownWrites identifies the changes that a NOLOOP client made itself. A write's revisions are known only when it
// completes; until then, a change may be the client's own or another's.
type own struct {
	writing int // writes in flight
	spans   []span
	open    []openChange
}

// span is the range of revisions (after, until] that a call produced in a partition.
type span struct {
	partition    uint32
	after, until uint64
}

type openChange struct {
	partition uint32
	key       string // stored name
	revision  uint64
	heard     time.Duration
}

func (o *own) has(partition uint32, revision uint64) bool {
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
		c.own.open = append(c.own.open, openChange{p.number, key, revision, c.tracker.now()})
	}
	return c.own.writing > 0
}

// endWrite records the revisions of a completed write.
func (c *Client) wrote(calls []seen) {
	o := &c.own
	o.spans = slices.DeleteFunc(o.spans, func(s span) bool {
		p := c.tracker.partitions[s.partition]
		return p == nil || p.position >= s.until // all changes in the span have arrived
	})
	for _, s := range calls {
		o.spans = append(o.spans, span{s.partition, s.Before, s.After})
	}
	if o.writing--; o.writing == 0 {
		c.tellOpen()
	}
}

// flushPending sends the postponed invalidations for changes that other clients made.
func (c *Client) tellOpen() {
	open := c.own.open
	c.own.open = nil
	for _, change := range open {
		if !c.own.has(change.partition, change.revision) {
			c.Tell([]string{name(change.key)})
		}
	}
}

// flushOverdue sends the postponed invalidations if a slow write has delayed them for too long.
func (c *Client) tellOverdue(now time.Duration) {
	if open := c.own.open; len(open) > 0 && now-open[0].heard > patience/2 {
		c.tellOpen()
	}
}
