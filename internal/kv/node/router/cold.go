package router

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// coldReads holds the reads that wait for cold values. A read of the disk cannot be canceled, so if that stalls, the call is taken away
// from the goroutine that waits, and sent to another node.
type coldReads struct {
	isDiskStalled atomic.Bool

	mu         sync.Mutex
	waiting    map[uint64]*replica.Request // by ticket; guarded by mu
	lastTicket uint64                      // guarded by mu
}

// add registers a read that has missed. Its caller may use the request again only if claim succeeds.
func (c *coldReads) add(req *replica.Request) (ticket uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waiting == nil {
		c.waiting = map[uint64]*replica.Request{}
	}
	c.lastTicket++
	c.waiting[c.lastTicket] = req
	return c.lastTicket
}

// claim ends a wait, and reports whether the request is still the caller's.
func (c *coldReads) claim(ticket uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, ok := c.waiting[ticket]
	delete(c.waiting, ticket)
	return ok
}

// takeAway ends the waits of the matching reads, and returns them without their values, oldest first.
func (c *coldReads) takeAway(match func(*replica.Request) bool) (taken []*replica.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, ticket := range slices.Sorted(maps.Keys(c.waiting)) {
		req := c.waiting[ticket]
		if match(req) {
			delete(c.waiting, ticket)
			req.Call.Loads = nil // the waiting goroutine releases them
			taken = append(taken, req)
		}
	}
	return taken
}

// SetDiskStalled records whether this node's disk is stalled. If so, it retries the reads that wait for it, as far as other nodes lead
// their partitions.
func (r *Router) SetDiskStalled(isStalled bool) {
	r.coldReads.isDiskStalled.Store(isStalled)
	v := r.view.Load()
	if !isStalled || v == nil {
		return
	}
	hasOtherLeader := func(req *replica.Request) bool { return v.Leaders.Leader(req.Partition) != r.rt.ID }
	for _, req := range r.coldReads.takeAway(hasOtherLeader) {
		r.Reject(req)
	}
}

// offload makes attempts at a read that is long or has missed, in the background, until one does not miss. Before each attempt it fetches
// the cold values that the last one has missed. done gets the last result of try, and false if a value cannot be read.
func (r *Router) offload(req *replica.Request, try func() bool, done func(answered bool)) {
	attempt := func() {
		answered := try()
		if !answered && req.Call.Missed() {
			r.offload(req, try, done)
			return
		}
		done(answered)
	}
	if !req.Call.Missed() {
		r.rt.Background(attempt)
		return
	}
	loads := req.Call.Loads
	ticket := r.coldReads.add(req)
	loads.Schedule(r.rt.Background, func() {
		loads.Reserve()
		err := loads.Fetch()
		switch {
		case !r.coldReads.claim(ticket):
			loads.Release()
		case err != nil:
			done(false)
		default:
			attempt()
		}
	})
}

// readAny serves a read from the local replica, and reports whether it has taken over the call.
func (r *Router) readAny(local *replica.Replica, req *replica.Request) bool {
	switch {
	case local.ReadAny(req):
		r.reply(req)
	case req.Call.Missed() && req.Call.Loads.Err() == nil && !r.coldReads.isDiskStalled.Load():
		r.offload(req, func() bool { return local.ReadAny(req) }, func(answered bool) {
			if answered {
				r.reply(req)
			} else {
				req.Call.DropLoads()
				r.send(req, notRetried)
			}
		})
	default:
		return false
	}
	return true
}
