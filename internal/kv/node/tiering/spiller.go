package tiering

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/state"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// target is the state that a replica had when some work began.
type target struct {
	replica *replica.Replica
	state   *state.Store
}

// targets returns the replicas whose values can be read.
func (s *Service) targets() (all []target) {
	for _, r := range s.config.Replicas.All() {
		if st := r.State(); st.Failure() == nil {
			all = append(all, target{r, st})
		}
	}
	return all
}

// isCurrent reports whether the node still uses the state.
func (s *Service) isCurrent(t target) bool {
	return s.config.Replicas.Get(t.replica.Partition()) == t.replica && t.replica.State() == t.state && t.state.Failure() == nil
}

const (
	// The first pass of the clock hands may only clear the marks of use. After the second, the spiller rests or takes used values too.
	gentlePasses, allPasses = 2, 3
	// Passes count as fruitless until they have freed 1/fruitShare of the memory limit.
	fruitShare = 200
	// A resting spiller tries again when memory use has grown by 1/growthShare of the limit, or after restPeriod.
	growthShare = 100
	restPeriod  = int64(10 * time.Second)
	// errorPause is the delay after a failed write.
	errorPause = int64(time.Second)
	// cleaningPause is how long writes wait for the cleaner before the files count as full.
	cleaningPause = int64(2 * time.Second)
)

// spiller moves unused values to files. The clock hands of all stores advance at the same pace, so a value stays in memory equally long
// whichever partition has it.
type spiller struct {
	*Service
	hands map[uint32]float64 // by partition: how many passes its hand is ahead of the slowest
	// passes counts the passes since the spiller last freed much, and freed is what it has freed since.
	passes float64
	freed  int64
	// floor is the memory use that spilling could not reduce, or 0.
	floor                  int64
	restsUntil, failsUntil int64 // monotonic
	hadSpaceAt             int64 // when the files were last below their limit
}

// step spills one batch if that is needed and possible, and reports whether it did.
func (p *spiller) step() (more bool) {
	m, now := p.config.Ledger.Spill(), p.config.Runtime.Clock.Monotonic()
	p.floor = min(p.floor, m.Used)
	if p.files.Bytes()+p.cleaner.pendingBytes() >= p.limit.Load() {
		return p.stop(0, !p.cleaner.isDue || now-p.hadSpaceAt > cleaningPause)
	}
	switch p.hadSpaceAt = now; {
	case m.Limit == 0 || m.Used <= m.Target:
		return p.stop(0, false)
	case now < p.failsUntil:
		return p.stop(0, true)
	case now < p.restsUntil && p.floor > 0 && m.Used <= p.floor+m.Limit/growthShare:
		return p.stop(p.floor, false)
	}
	p.restsUntil = 0
	p.setFloor(p.floor, false)
	all := p.targets()
	if len(all) == 0 || p.passes >= allPasses || p.passes >= gentlePasses && m.Used < m.Urgent {
		p.restsUntil = now + restPeriod
		return p.stop(m.Used, false)
	}
	next := p.slowest(all)
	if _, err := p.spill(next, p.passes >= gentlePasses); err != nil {
		p.config.Runtime.Logger.Error("failed to move values to the volume; they stay in memory", "error", err)
		p.failsUntil = now + errorPause
		return p.stop(0, true)
	}
	p.hands[next.replica.Partition()] += p.transfer.Progress
	p.passes += p.transfer.Progress / float64(len(all))
	if p.freed += p.transfer.Bytes(); p.freed >= m.Limit/fruitShare {
		p.passes, p.freed = 0, 0
	}
	return true
}

// stop tells the ledger why spilling has ended: at its target, at a floor, or because the volume is full. It returns false.
func (p *spiller) stop(floor int64, isFull bool) bool {
	p.passes, p.freed = 0, 0
	p.setFloor(floor, isFull)
	return false
}

func (p *spiller) setFloor(floor int64, isFull bool) {
	p.floor = floor
	p.isFull.Store(isFull)
	p.config.Ledger.SetSpillFloor(floor, isFull)
}

// slowest returns the target whose hand is furthest behind.
func (p *spiller) slowest(all []target) target {
	best := all[0]
	for _, t := range all {
		if p.hands[t.replica.Partition()] < p.hands[best.replica.Partition()] {
			best = t
		}
	}
	if behind := p.hands[best.replica.Partition()]; behind > 0 || p.hands == nil {
		hands := make(map[uint32]float64, len(all))
		for _, t := range all {
			hands[t.replica.Partition()] = p.hands[t.replica.Partition()] - behind
		}
		p.hands = hands
	}
	return best
}

// spill spills one batch of a store, and reports whether its hand has completed a pass.
func (p *spiller) spill(t target, force bool) (complete bool, err error) {
	t.state.Update(func(st *store.Store) { complete = st.CollectUnused(&p.transfer, force) })
	if p.transfer.Bytes() == 0 {
		return complete, nil
	}
	if err := p.transfer.Write(); err != nil && p.isCurrent(t) {
		return false, err
	}
	p.metrics.spilled.Add(uint64(p.transfer.Bytes()))
	p.install(t)
	return complete, nil
}

// recaller brings values back into memory on a node whose tiering has been switched off.
type recaller struct {
	*Service
	current target
	cursor  store.Cursor
	last    int // index of the last target
}

// step recalls one batch if there is memory for it, and reports whether it did.
func (c *recaller) step() (more bool) {
	if !c.mayRecall(0) {
		return false
	}
	if c.current.replica == nil || !c.isCurrent(c.current) {
		c.current, c.cursor = target{}, store.Cursor{}
		all := c.targets()
		for range all {
			if c.last = (c.last + 1) % len(all); all[c.last].state.HasCold() {
				c.current = all[c.last]
				break
			}
		}
		if c.current.replica == nil {
			return false
		}
	}
	t, complete := c.current, false
	t.state.Update(func(st *store.Store) {
		complete = st.CollectCold(&c.transfer, &c.cursor, func(uint32) bool { return true })
	})
	if c.transfer.Read() == nil { // otherwise the replica quarantines itself
		c.install(t)
	}
	if complete {
		c.current = target{}
	}
	return !complete
}
