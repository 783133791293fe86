package sim

import (
	"math/rand/v2"
	"slices"
	"time"
)

// workload is an optional group of clients. Older regression schedules enable none, because an extra client changes the
// timing of everything else.
type workload struct {
	name    string
	clients int
	// next runs a client's next operation and calls scheduleNext when it is done.
	next func(c *clients, client int, random *rand.Rand, p *process, again func())
}

var workloads = []workload{
	{"once", 2, (*clients).nextIdempotentWrite},
	{"versions", 2, (*clients).nextVersion},
	{"any", 2, (*clients).nextStaleRead},
	{"expiry", 2, (*clients).nextExpiry},
	{"users", 3, (*clients).nextUsers},
	{"collections", 3, (*clients).nextCollection},
	{"waiting", 6, (*clients).nextBlocking},
	{"wide", 3, (*clients).nextCrossPartition},
}

// startWorkloads starts the clients of the workloads enabled for this run.
func (c *clients) startWorkloads() {
	if c.w.config.Cache {
		c.nextCacheWrite(0)
	}
	client := clientCount + transactorCount
	for _, l := range workloads {
		for range l.clients {
			if id := client; slices.Contains(c.w.config.Loads, l.name) {
				c.w.after(time.Duration(id)*time.Millisecond, nil, func() { c.nextOf(l, id) })
			}
			client++
		}
	}
}

// nextOf runs the next operation of one of l's clients on a random node.
func (c *clients) nextOf(l workload, client int) {
	if c.stopped {
		return
	}
	random := c.w.clientRandom(client)
	scheduleNext := func() {
		c.w.after(between(random, time.Millisecond, 60*time.Millisecond), nil, func() { c.nextOf(l, client) })
	}
	p := c.w.machines[random.IntN(len(c.w.machines))].process
	if p == nil || p.node == nil {
		scheduleNext()
		return
	}
	l.next(c, client, random, p, scheduleNext)
}
