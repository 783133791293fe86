package node

import (
	"math/rand/v2"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/router"
	"github.com/ringkv/ringkv/internal/kv/node/service"
)

// announceInterval is the minimum time between repeated announcements. The actual time is up to twice as long.
const announceInterval = 5 * time.Second

// announcer tells other nodes which partitions this one leads: all peers when a replica becomes the leader, a peer when it
// connects, and all members from time to time, in case an announcement was lost.
type announcer struct {
	service.Base
	self      cluster.NodeID
	transport Transport
	router    *router.Router
	replicas  service.Replicas

	random *rand.Rand // owned by Tick, as is next
	next   int64      // monotonic time of the next repetition; 0 before the first Tick
}

// announce tells all peers of a new leadership.
func (a *announcer) announce(l cluster.Leadership) {
	a.transport.SendLeaderships("", []cluster.Leadership{l})
}

// announceTo tells one peer of all leaderships.
func (a *announcer) announceTo(to cluster.NodeID) {
	var updates []cluster.Leadership
	for _, r := range a.replicas.All() {
		if l, leading := r.Leadership(); leading {
			updates = append(updates, l)
		}
	}
	if len(updates) > 0 {
		a.transport.SendLeaderships(to, updates)
	}
}

// Tick implements service.Service.
func (a *announcer) Tick(now int64) {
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
