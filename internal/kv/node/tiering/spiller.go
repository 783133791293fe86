package tiering

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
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
	floor int64
	// restsAt is the memory use at which the spiller rests, or 0. Above floor, it has left the values that are in use or that a snapshot pins.
	restsAt                int64
	restsUntil, failsUntil int64 // monotonic
	hadSpaceAt             int64 // when the files were last below their limit
}

// step spills one batch if that is needed and possible, and reports whether it did.
func (s *spiller) step() (more bool) {
	m, now := s.config.Ledger.Spill(), s.config.Runtime.Clock.Monotonic()
	s.floor = min(s.floor, m.Used)
	s.restsAt = min(s.restsAt, m.Used)
	if s.files.Bytes()+s.cleaner.pendingBytes()+s.cleaner.shared >= s.limit.Load() {
		return s.stop(!s.cleaner.isDue || now-s.hadSpaceAt > cleaningPause)
	}
	switch s.hadSpaceAt = now; {
	case m.Limit == 0 || m.Used <= m.Target:
		return s.stop(false)
	case now < s.failsUntil:
		return s.stop(true)
	case now < s.restsUntil && s.mayKeepResting(m):
		return s.rest(s.restsAt)
	}
	s.restsUntil, s.restsAt = 0, 0
	s.report(false)
	all := s.targets()
	isExhausted := len(all) == 0 || s.passes >= allPasses
	if isExhausted {
		s.floor = m.Used
	}
	if isExhausted || (s.passes >= gentlePasses && m.Used < m.Urgent) {
		s.restsUntil = now + restPeriod
		return s.rest(m.Used)
	}
	next := s.slowest(all)
	force := s.passes >= gentlePasses
	if _, err := s.spill(next, force); err != nil {
		s.config.Runtime.Logger.Error("failed to move values to the volume; they stay in memory", "error", err)
		s.failsUntil = now + errorPause
		return s.stop(true)
	}
	s.hands[next.replica.Partition()] += s.transfer.Progress
	s.passes += s.transfer.Progress / float64(len(all))
	if !force { // one step can skip a whole pass, which must not be the one with force
		s.passes = min(s.passes, gentlePasses)
	}
	if s.freed += s.transfer.Bytes(); s.freed >= m.Limit/fruitShare {
		s.passes, s.freed = 0, 0
	}
	return true
}

// mayKeepResting reports whether another attempt would end like the last one.
func (s *spiller) mayKeepResting(m capacity.Spill) bool {
	if s.restsAt == 0 || m.Used > s.restsAt+m.Limit/growthShare {
		return false
	}
	return s.restsAt == s.floor || m.Used < m.Urgent
}

// stop ends spilling at its target, or because the volume takes no values. It returns false.
func (s *spiller) stop(isFull bool) bool {
	s.passes, s.freed = 0, 0
	s.floor, s.restsAt = 0, 0
	s.report(isFull)
	return false
}

// rest ends spilling above its target. It returns false.
func (s *spiller) rest(used int64) bool {
	s.passes, s.freed = 0, 0
	s.restsAt = used
	s.report(false)
	return false
}

func (s *spiller) report(isFull bool) {
	s.isFull.Store(isFull)
	s.config.Ledger.SetSpillFloor(s.floor, isFull)
	s.config.Ledger.SetSpillRest(s.restsAt)
}

// slowest returns the target whose hand is furthest behind.
func (s *spiller) slowest(all []target) target {
	best := all[0]
	for _, t := range all {
		if s.hands[t.replica.Partition()] < s.hands[best.replica.Partition()] {
			best = t
		}
	}
	if behind := s.hands[best.replica.Partition()]; behind > 0 || s.hands == nil {
		hands := make(map[uint32]float64, len(all))
		for _, t := range all {
			hands[t.replica.Partition()] = s.hands[t.replica.Partition()] - behind
		}
		s.hands = hands
	}
	return best
}

// spill spills one batch of a store, and reports whether its hand has completed a pass.
func (s *spiller) spill(t target, force bool) (complete bool, err error) {
	t.state.Update(func(st *store.Store) { complete = st.Tiering.CollectUnused(&s.transfer, force) })
	if s.transfer.Bytes() == 0 {
		return complete, nil
	}
	if err := s.transfer.Write(); err != nil && s.isCurrent(t) {
		return false, err
	}
	s.metrics.spilled.Add(uint64(s.transfer.Bytes()))
	s.install(t)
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
func (rc *recaller) step() (more bool) {
	if !rc.mayRecall(0) {
		return false
	}
	if rc.current.replica == nil || !rc.isCurrent(rc.current) {
		rc.current, rc.cursor = target{}, store.Cursor{}
		all := rc.targets()
		for range all {
			if rc.last = (rc.last + 1) % len(all); all[rc.last].state.HasCold() {
				rc.current = all[rc.last]
				break
			}
		}
		if rc.current.replica == nil {
			return false
		}
	}
	t, complete := rc.current, false
	t.state.Update(func(st *store.Store) {
		complete = st.Tiering.CollectCold(&rc.transfer, &rc.cursor, func(uint32) bool { return true })
	})
	if rc.transfer.Read() == nil { // otherwise the replica quarantines itself
		rc.install(t)
	}
	if complete {
		rc.current = target{}
	}
	return !complete
}
