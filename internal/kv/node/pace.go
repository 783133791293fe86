package node

import "time"

const (
	// workSlice is for how long work in the background goes on without a rest. Go's
	// scheduler would let it have a processor for 10 ms at a time.
	workSlice = time.Millisecond
	// longestRest bounds a rest after a piece that took long.
	longestRest = 50 * time.Millisecond
)

// pace makes work in the background rest for as long as it worked, or several times as long,
// waiting for the disk included: half a processor and half of the disk's time are left to others,
// or more, and nobody waits for longer than a slice.
type pace struct {
	times int          // as long
	now   func() int64 // monotonic, nanoseconds
	sleep func(time.Duration)
	hurry func() bool // no rest: the work is what everybody waits for
	since int64       // when the slice began
}

func (p *pace) rest() {
	worked := time.Duration(p.now() - p.since)
	if worked < workSlice {
		return
	}
	if !p.hurry() {
		p.sleep(min(worked*time.Duration(p.times), longestRest))
	}
	p.since = p.now()
}

// Pace implements replica.Host.
func (s *shard) Pace(times int) (rest func()) { return s.node.restFor(times) }

// restFor returns a function that makes work rest so many times as long as it worked. A simulation has
// nobody who would have to wait.
func (n *Node) restFor(times int) (rest func()) {
	if n.opts.Driver != nil {
		return func() {}
	}
	hurry := func() bool { return n.admission.ledger.SnapshotsShouldHurry() || n.isStopping() }
	p := &pace{times: times, now: n.clock.Monotonic, sleep: time.Sleep, hurry: hurry}
	p.since = p.now()
	return p.rest
}

// BeginCompaction implements replica.Host.
func (s *shard) BeginCompaction() bool {
	return s.node.admission.ledger.MaySnapshot() && s.node.compacting.CompareAndSwap(false, true)
}

// EndCompaction implements replica.Host.
func (s *shard) EndCompaction() { s.node.compacting.Store(false) }
