package node

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/router"
	"github.com/ringkv/ringkv/internal/kv/node/service"
)

// announceInterval is the minimum time between repeated announcements. The actual time is up to twice as long.
const announceInterval = 5 * time.Second

// announcer tells other nodes which partitions this one leads: all peers when a replica becomes the leader, a peer when it
// connects, and all members from time to time, in case an announcement was lost.
//
// If it has stepped down and has no successor, as after the loss of its followers, it announces that too. Nodes without a replica would
// otherwise keep relying on it, as their sequencer for instance.
type announcer struct {
	service.Base
	self      cluster.NodeID
	transport Transport
	router    *router.Router
	replicas  service.Replicas

	mu  sync.Mutex
	led map[uint32]*tenure // by partition, until another leader is known; guarded by mu

	random *rand.Rand // owned by Tick, as is next
	next   int64      // monotonic time of the next repetition; 0 before the first Tick
}

// resignAfter is how long a former leader waits for a successor, whose announcement says more than its own would.
const resignAfter = 300 * time.Millisecond

// tenure is a term in which this node has led a partition.
type tenure struct {
	resignation cluster.Leadership // of that term, without a leader
	endedAt     int64              // monotonic; 0 while it lasts
	isResigned  bool
}

// announce tells all peers of a new leadership.
func (a *announcer) announce(l cluster.Leadership) {
	t := &tenure{resignation: l}
	t.resignation.Leader = cluster.Replica{}
	a.mu.Lock()
	a.led[l.Partition] = t
	a.mu.Unlock()
	a.transport.SendLeaderships("", []cluster.Leadership{l})
}

// announceTo tells one peer of all leaderships.
func (a *announcer) announceTo(to cluster.NodeID) {
	updates := a.resignations(func(t *tenure) bool { return t.isResigned })
	for _, r := range a.replicas.All() {
		if l, leading := r.Leadership(); leading {
			updates = append(updates, l)
		}
	}
	if len(updates) > 0 {
		a.transport.SendLeaderships(to, updates)
	}
}

// resignations returns the resignation of each tenure that matches. match runs with a.mu held, and may change or delete it.
func (a *announcer) resignations(match func(*tenure) bool) (updates []cluster.Leadership) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range slices.Sorted(maps.Keys(a.led)) {
		t := a.led[p]
		if match(t) {
			updates = append(updates, t.resignation)
		}
	}
	return updates
}

// resignIfDue reports whether the time has just come to announce the end of a tenure. a.mu must be held.
func (a *announcer) resignIfDue(t *tenure, now int64) bool {
	var current cluster.Leadership
	r := a.replicas.Get(t.resignation.Partition) // the router may not know a new partition yet
	if r != nil {
		current, _ = r.Leadership()
	}
	switch {
	case current.Leader.Node == a.self:
	case current.Leader.Node != "" || r == nil:
		delete(a.led, t.resignation.Partition)
	case t.endedAt == 0:
		t.endedAt = now
	case !t.isResigned && now-t.endedAt >= resignAfter.Nanoseconds():
		t.isResigned = true
		return true
	}
	return false
}

// Tick implements service.Service.
func (a *announcer) Tick(now int64) {
	due := a.resignations(func(t *tenure) bool { return a.resignIfDue(t, now) })
	if len(due) > 0 {
		a.transport.SendLeaderships("", due)
	}
	if now < a.next {
		return
	}
	first := a.next == 0
	a.next = now + announceInterval.Nanoseconds() + a.random.Int64N(announceInterval.Nanoseconds())
	if m := a.router.Map(); m != nil && !first {
		for _, member := range m.Members {
			if member.ID != a.self {
				a.announceTo(member.ID)
			}
		}
	}
}
