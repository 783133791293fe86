package stall

import (
	"maps"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

const (
	// Max is the time after which a stall is treated as a failure.
	Max = time.Minute
	// maxReport bounds one report. More time between two reports means that the whole process was stopped.
	maxReport = 500 * time.Millisecond
)

// Tracker accounts for the time that the nodes spend in long commands, splits, merges and backlogs. It is safe for concurrent use.
type Tracker struct {
	clock replica.Clock
	// interval is the time between reports; 0 disables them, as in simulations.
	interval    time.Duration
	callTimeout time.Duration
	notify      func(peer.Notice, []byte)

	commands counter
	pauses   atomic.Pointer[map[uint32]*counter] // by partition, and for AnyPartition; the map is never modified
}

// counter adds up reported time. Time that several nodes report counts once.
type counter struct {
	mu    sync.Mutex
	last  int64 // monotonic time of the latest report; guarded by mu
	total atomic.Int64
}

// add accounts for a period that lasted for d until now.
func (c *counter) add(clock replica.Clock, d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := clock.Monotonic()
	d = min(d, maxReport, time.Duration(now-c.last))
	c.last = now
	c.total.Add(d.Nanoseconds())
}

// NewTracker returns a Tracker that receives the reports of peers from mux, and sends its own with notifyAll. The body of a
// report is the duration in milliseconds, followed by the partitions if it is a pause.
func NewTracker(rt *service.Runtime, mux *peer.Mux, notifyAll func(peer.Notice, []byte)) *Tracker {
	s := &Tracker{clock: rt.Clock, callTimeout: rt.CallTimeout, notify: notifyAll}
	if !rt.IsSimulated() {
		s.interval = time.Duration(rt.Timing.HeartbeatTicks) * rt.Timing.Tick
	}
	mux.HandleNotice(peer.StallReport, s.onReport)
	return s
}

// Elapsed returns the nanoseconds during which some node was stalled or a partition was paused, since this node started. The partition
// may be AnyPartition.
func (t *Tracker) Elapsed(partition uint32) int64 {
	if paused := t.pauses.Load(); paused != nil && (*paused)[partition] != nil {
		return t.InCommands() + (*paused)[partition].total.Load()
	}
	return t.InCommands()
}

// InCommands is like Elapsed without the pauses.
func (t *Tracker) InCommands() int64 { return t.commands.total.Load() }

// Report reports that a long command has lasted for d until now.
func (t *Tracker) Report(d time.Duration) { t.report(d, nil) }

// ReportPause reports that a split or merge has delayed the calls of some partitions for d until now. Unlike a stall, that does not
// postpone the recovery of transactions, which the pause may be waiting for.
func (t *Tracker) ReportPause(d time.Duration, partitions []uint32) {
	if d > 0 && len(partitions) > 0 {
		t.report(d, partitions)
	}
}

func (t *Tracker) report(d time.Duration, paused []uint32) {
	if t.interval == 0 {
		return
	}
	d = min(d, maxReport)
	t.add(d, paused)
	body := strconv.AppendInt(nil, d.Milliseconds(), 10)
	for _, p := range paused {
		body = strconv.AppendUint(append(body, ' '), uint64(p), 10)
	}
	t.notify(peer.StallReport, body)
}

// add accounts for a stall, or for a pause of the given partitions, that lasted for d until now.
func (t *Tracker) add(d time.Duration, paused []uint32) {
	if len(paused) == 0 {
		t.commands.add(t.clock, d)
		return
	}
	t.pausesOf(AnyPartition).add(t.clock, d)
	for _, p := range paused {
		t.pausesOf(p).add(t.clock, d)
	}
}

// pausesOf returns the counter of a partition, and creates it if necessary.
func (t *Tracker) pausesOf(partition uint32) *counter {
	for {
		known, more := t.pauses.Load(), map[uint32]*counter{partition: new(counter)}
		if known != nil {
			if c := (*known)[partition]; c != nil {
				return c
			}
			maps.Copy(more, *known)
		}
		t.pauses.CompareAndSwap(known, &more)
	}
}

// onReport accounts for a peer's report.
func (t *Tracker) onReport(_ cluster.NodeID, body []byte) {
	var numbers []uint32
	for field := range strings.SplitSeq(string(body), " ") {
		n, err := strconv.ParseUint(field, 10, 16)
		if err != nil {
			return
		}
		numbers = append(numbers, uint32(n))
	}
	t.add(time.Duration(numbers[0])*time.Millisecond, numbers[1:])
}

// Watch returns a running watchdog. onStall, which may be nil, is called with each report.
func (t *Tracker) Watch(onStall func(since int64)) *Watchdog {
	w := &Watchdog{stalls: t, onStall: onStall}
	w.Reset()
	return w
}

// Watchdog reports a stall whenever two intervals have passed without a call of Reset, and then once per interval.
type Watchdog struct {
	stalls  *Tracker
	onStall func(since int64)

	mu              sync.Mutex
	timer           *time.Timer
	since, reported int64 // monotonic times of the latest reset and report
	stopped         bool
}

// Reset records progress.
func (w *Watchdog) Reset() {
	s := w.stalls
	if s.interval == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.since = s.clock.Monotonic()
	w.reported = w.since
	if w.timer == nil {
		w.timer = time.AfterFunc(2*s.interval, w.fire)
	} else {
		w.timer.Reset(2 * s.interval)
	}
}

// Stop ends the reports.
func (w *Watchdog) Stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stopped = true; w.timer != nil {
		w.timer.Stop()
	}
}

func (w *Watchdog) fire() {
	s := w.stalls
	w.mu.Lock()
	now, since := s.clock.Monotonic(), w.since
	if stalled := time.Duration(now - since); w.stopped || stalled > Max {
		w.mu.Unlock()
		return
	} else if stalled < 2*s.interval { // the timer does not follow the node's clock
		w.timer.Reset(2*s.interval - stalled)
		w.mu.Unlock()
		return
	}
	d := min(time.Duration(now-w.reported), maxReport)
	w.reported = now
	w.timer.Reset(s.interval)
	w.mu.Unlock()

	if w.onStall != nil {
		w.onStall(since)
	}
	s.Report(d)
}
