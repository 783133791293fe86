package coordinator

import (
	"context"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// observer polls the member slots and tracks how long each has been up or down.
type observer struct {
	dial    func(MemberSlot) cluster.Admin
	clock   func() time.Time
	timeout time.Duration
	// sequential polls one slot at a time.
	sequential bool
	// timedOut has the error of each member slot whose last probe has timed out.
	timedOut sync.Map

	mu    sync.Mutex
	known map[string]liveness // by member slot
}

// maxProbeGap is the longest gap between probes across which liveness history is kept. After a longer gap, the node may
// have been up without being seen.
const maxProbeGap = 30 * time.Second

// liveness is the state kept for a member slot between probes.
type liveness struct {
	lastProbe time.Time
	node      cluster.NodeID
	started   cluster.Millis
	upSince   time.Time // when the current process first responded; zero while down
	downSince time.Time // when the slot stopped responding; zero while up
}

// observe polls all slots concurrently and returns when all have responded or the timeout expires.
func (o *observer) observe(ctx context.Context, memberSlots []MemberSlot) Observation {
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	answers := make([]Probe, len(memberSlots))
	var wg sync.WaitGroup
	for i, slot := range memberSlots {
		wg.Go(func() {
			if last, isSilent := o.timedOut.Load(slot.Name); isSilent && !o.sequential {
				answers[i] = o.probeSilent(ctx, slot, last.(error))
			} else {
				answers[i] = o.probe(ctx, slot)
			}
		})
		if o.sequential {
			wg.Wait()
		}
	}
	wg.Wait()
	out := make(Observation, len(memberSlots))
	o.mu.Lock()
	defer o.mu.Unlock()
	for i, slot := range memberSlots {
		out[slot.Name] = o.trackLiveness(slot.Name, answers[i])
	}
	return out
}

func (o *observer) probe(ctx context.Context, slot MemberSlot) Probe {
	p := Probe{At: o.clock()} // before the call, so the status is at least this recent
	start := time.Now()
	if p.Status, p.Err = o.dial(slot).Status(ctx); p.Err != nil && time.Since(start) > o.timeout/4 { // the dial can time out first
		o.timedOut.Store(slot.Name, p.Err)
	} else {
		o.timedOut.Delete(slot.Name)
	}
	return p
}

// probeSilent waits only briefly for a node whose last probe has timed out, because it would otherwise delay every pass. The call
// still has the whole timeout, and if the node responds within that, the next pass waits for it again.
func (o *observer) probeSilent(ctx context.Context, slot MemberSlot, last error) Probe {
	at, answer := o.clock(), make(chan Probe, 1)
	go func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), o.timeout)
		defer cancel()
		answer <- o.probe(ctx, slot)
	}()
	select {
	case p := <-answer:
		return p
	case <-time.After(o.timeout / 10):
		return Probe{At: at, Err: last}
	}
}

// trackLiveness updates the slot's history and sets UpSince or DownSince. The caller must hold mu.
func (o *observer) trackLiveness(slot string, a Probe) Probe {
	was := o.known[slot]
	if a.At.Sub(was.lastProbe) > maxProbeGap {
		was = liveness{}
	}
	was.lastProbe = a.At
	if a.Err != nil || a.Status == nil {
		if was.downSince.IsZero() {
			was = liveness{lastProbe: a.At, downSince: a.At}
		}
		o.known[slot] = was
		a.Status, a.DownSince = nil, was.downSince
		return a
	}
	if was.upSince.IsZero() || was.node != a.Status.Node || was.started != a.Status.Started {
		was = liveness{lastProbe: a.At, node: a.Status.Node, started: a.Status.Started, upSince: a.At}
	}
	o.known[slot] = was
	a.UpSince = was.upSince
	return a
}
