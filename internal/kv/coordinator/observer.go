package coordinator

import (
	"context"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// observer polls the member slots and tracks how long each has been up or down.
type observer struct {
	dial    func(Seat) cluster.Admin
	clock   func() time.Time
	timeout time.Duration
	// sequential polls one slot at a time.
	sequential bool

	mu    sync.Mutex
	known map[string]presence // by member slot
}

// maxProbeGap is the longest gap between probes across which liveness history is kept. After a longer gap, the node may
// have been up without being seen.
const watchGap = 30 * time.Second

// liveness is the state kept for a member slot between probes.
type presence struct {
	asked   time.Time
	node    cluster.NodeID
	started cluster.Millis
	up      time.Time // when the current process first responded; zero while down
	away    time.Time // when the slot stopped responding; zero while up
}

// observe polls all slots concurrently and returns when all have responded or the timeout expires.
func (o *observer) observe(ctx context.Context, seats []Seat) Observation {
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	answers := make([]Answer, len(seats))
	var wg sync.WaitGroup
	for i, seat := range seats {
		wg.Go(func() {
			answers[i].At = o.clock() // before the call, so the status is at least this recent
			answers[i].Status, answers[i].Err = o.dial(seat).Status(ctx)
		})
		if o.sequential {
			wg.Wait()
		}
	}
	wg.Wait()
	out := make(Observation, len(seats))
	o.mu.Lock()
	defer o.mu.Unlock()
	for i, seat := range seats {
		out[seat.Name] = o.remember(seat.Name, answers[i])
	}
	return out
}

// trackLiveness updates the slot's history and sets UpSince or DownSince. The caller must hold mu.
func (o *observer) remember(seat string, a Answer) Answer {
	was := o.known[seat]
	if a.At.Sub(was.asked) > watchGap {
		was = presence{}
	}
	was.asked = a.At
	if a.Err != nil || a.Status == nil {
		if was.away.IsZero() {
			was = presence{asked: a.At, away: a.At}
		}
		o.known[seat] = was
		a.Status, a.AwaySince = nil, was.away
		return a
	}
	if was.up.IsZero() || was.node != a.Status.Node || was.started != a.Status.Started {
		was = presence{asked: a.At, node: a.Status.Node, started: a.Status.Started, up: a.At}
	}
	o.known[seat] = was
	a.UpSince = was.up
	return a
}
