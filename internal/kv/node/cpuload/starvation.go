package cpuload

import (
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

const (
	// A process is starved if, of probeCount timers of probeInterval in a row, more than half are at least lateProbe late, and it has
	// got less than a starvedShare-th of a CPU meanwhile. One that gets more is merely busy, as its successor would be.
	probeCount, probeInterval, lateProbe, starvedShare = 8, 10 * time.Millisecond, 30 * time.Millisecond, 10
	// recovery is how long a process counts as recovering. It bounds how often leadership can move between starved nodes.
	recovery = 30 * time.Second
)

// starvation notices that the process gets too little CPU time to lead. It is safe for concurrent use.
type starvation struct {
	clock   clock
	cpuTime func() time.Duration

	isProbing, isStarved atomic.Bool
	recoveredAt          atomic.Int64 // monotonic
}

// clock has the functions of a service.Runtime that starvation uses.
type clock struct {
	now       func() int64 // monotonic
	afterFunc func(time.Duration, func())
}

// series is the progress of probeCount probes.
type series struct {
	beganAt      int64
	cpuTime      time.Duration // at that time
	probes, late int
}

// suspect starts probing, which continues for as long as the process is starved.
func (s *starvation) suspect() {
	if s.cpuTime != nil && s.isProbing.CompareAndSwap(false, true) {
		s.begin()
	}
}

func (s *starvation) begin() { s.probe(series{beganAt: s.clock.now(), cpuTime: s.cpuTime()}) }

func (s *starvation) probe(p series) {
	due := s.clock.now() + probeInterval.Nanoseconds()
	s.clock.afterFunc(probeInterval, func() {
		p.probes++
		if time.Duration(s.clock.now()-due) >= lateProbe {
			p.late++
		}
		if p.probes < probeCount {
			s.probe(p)
		} else {
			s.judge(p)
		}
	})
}

func (s *starvation) judge(p series) {
	now := s.clock.now()
	used := s.cpuTime() - p.cpuTime
	isStarved := p.late > probeCount/2 && used < time.Duration(now-p.beganAt)/starvedShare
	s.isStarved.Store(isStarved)
	if !isStarved {
		s.isProbing.Store(false)
		return
	}
	s.recoveredAt.Store(now + recovery.Nanoseconds())
	s.begin()
}

func (s *starvation) condition(now int64) cluster.DiskCondition {
	switch {
	case s.isStarved.Load():
		return cluster.DiskSlow
	case now < s.recoveredAt.Load():
		return cluster.DiskRecovering
	}
	return cluster.DiskFine
}
