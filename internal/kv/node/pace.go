package node

import "time"

const (
	// workSlice is how long background work runs between pauses. The Go scheduler would let it run for 10 ms at a time.
	workSlice = time.Millisecond
	// maxPacerSleep bounds the pause after a long step.
	maxPacerSleep = 50 * time.Millisecond
)

// pacer throttles background work by sleeping for a multiple of the time worked, including disk waits. This leaves at
// least half of a CPU and of the disk's time to other work, which is delayed by at most one slice.
type pacer struct {
	ratio  int          // sleep time per unit of work time
	now    func() int64 // monotonic, nanoseconds
	sleep  func(time.Duration)
	urgent func() bool // reports whether to skip the pause because clients are waiting for the work
	since  int64       // start of the current slice
}

func (p *pacer) pause() {
	worked := time.Duration(p.now() - p.since)
	if worked < workSlice {
		return
	}
	if !p.urgent() {
		p.sleep(min(worked*time.Duration(p.ratio), maxPacerSleep))
	}
	p.since = p.now()
}

// Pace implements replica.Host.
func (s *shard) Pace() (pause func()) { return s.node.newPacer(1) }

// AwaitFor implements replica.Host.
func (s *shard) AwaitFor(job func(), limit time.Duration) bool { return s.node.rt.AwaitFor(job, limit) }

// newPacer returns a function that sleeps for the given multiple of the time worked since its last pause. In a
// simulation it does nothing.
func (n *Node) newPacer(ratio int) (pause func()) {
	if n.opts.Driver != nil {
		return func() {}
	}
	urgent := func() bool { return n.admission.ledger.SnapshotsAreUrgent() || n.rt.IsStopping() }
	p := &pacer{ratio: ratio, now: n.clock.Monotonic, sleep: time.Sleep, urgent: urgent}
	p.since = p.now()
	return p.pause
}

// BeginCompaction implements replica.Host.
func (s *shard) BeginCompaction() bool { return s.node.compactor.begin() }

// EndCompaction implements replica.Host.
func (s *shard) EndCompaction() { s.node.compactor.end() }
