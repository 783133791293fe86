package sim

import (
	"container/heap"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"hash"
	"hash/fnv"
	"io"
	mrand "math/rand/v2"
	"sync"
	"time"
)

// engine runs a queue of events in order of simulated time. All clusters of a run share it.
type engine struct {
	seed       uint64
	now        int64 // simulated nanoseconds since the start
	events     events
	ordinal    uint64
	trace      hash.Hash64
	count      int // events executed
	countAtNow int // value of count when time last advanced
	streams    map[string]*mrand.Rand
	// The range of wall clock offsets that any machine has had, in milliseconds.
	minClockOffset, maxClockOffset int64
	timeError                      time.Duration // see Result

	bridge  *bridge // nil unless Config.Standby is set
	task    *task   // the running coroutine, if any
	inPause bool    // a process is paused in the middle of an event
	failure *Failure
	log     io.Writer // human-readable event log; may be nil
}

func newEngine(c *Config) *engine {
	return &engine{seed: c.Seed, trace: fnv.New64a(), streams: map[string]*mrand.Rand{}, log: c.Log}
}

// event is a function scheduled for a simulated time. Events of a dead process are dropped, and events of a paused
// process are deferred.
type event struct {
	at      int64
	ordinal uint64
	process *process
	fn      func()
}

type events []*event

func (q events) Len() int { return len(q) }
func (q events) Less(i, j int) bool {
	return q[i].at < q[j].at || q[i].at == q[j].at && q[i].ordinal < q[j].ordinal
}
func (q events) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *events) Push(x any)   { *q = append(*q, x.(*event)) }
func (q *events) Pop() any {
	old := *q
	e := old[len(old)-1]
	old[len(old)-1] = nil
	*q = old[:len(old)-1]
	return e
}

// stream returns the random source for a purpose. Separate sources keep one part of the simulation from changing the
// numbers that another part draws.
func (e *engine) stream(purpose string) *mrand.Rand {
	r := e.streams[purpose]
	if r == nil {
		h := fnv.New64a()
		_, _ = io.WriteString(h, purpose) // never fails
		r = mrand.New(mrand.NewPCG(e.seed, h.Sum64()))
		e.streams[purpose] = r
	}
	return r
}

// trueTime returns the simulated time as a perfect clock shows it.
func (e *engine) trueTime() time.Time { return time.UnixMilli(epoch).Add(time.Duration(e.now)) }

// seededReader replaces crypto/rand.Reader, the source of node IDs, salts and election timeouts.
type seededReader struct {
	mu     sync.Mutex
	random *mrand.Rand
}

// Read implements io.Reader.
func (s *seededReader) Read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range p {
		p[i] = byte(s.random.Uint32())
	}
	return len(p), nil
}

// seedCryptoRand makes crypto/rand deterministic and returns a function that restores it.
func (e *engine) seedCryptoRand() (restore func()) {
	was := rand.Reader
	rand.Reader = &seededReader{random: e.stream("secrets")}
	return func() { rand.Reader = was }
}

// at schedules fn for time t. If p is not nil, fn runs as that process.
func (e *engine) at(t int64, p *process, fn func()) {
	e.ordinal++
	heap.Push(&e.events, &event{at: max(t, e.now), ordinal: e.ordinal, process: p, fn: fn})
}

func (e *engine) after(d time.Duration, p *process, fn func()) { e.at(e.now+int64(d), p, fn) }

// between returns a random duration in [a, b].
func between(r *mrand.Rand, a, b time.Duration) time.Duration {
	return a + time.Duration(r.Int64N(int64(b-a)+1))
}

// runUntil executes events up to time t or until the run fails.
func (e *engine) runUntil(t int64) {
	for e.failure == nil && len(e.events) > 0 && e.events[0].at <= t {
		next := heap.Pop(&e.events).(*event)
		p := next.process
		switch {
		case p == nil:
			e.step(next)
		case p.dead:
		case p.pausedUntil >= next.at:
			e.at(p.pausedUntil+1, p, next.fn)
		default:
			e.step(next)
		}
	}
	e.now = max(e.now, t)
}

// maxEventsPerInstant detects loops that never advance time. It is far above what a correct run reaches.
const maxEventsPerInstant = 1_000_000

func (e *engine) step(next *event) {
	if next.at > e.now {
		e.now, e.countAtNow = next.at, e.count
	}
	e.count++
	if e.count-e.countAtNow > maxEventsPerInstant {
		e.fail("livelock: %d events at the same instant", maxEventsPerInstant)
		return
	}
	e.addToTrace(uint64(e.now), next.ordinal)
	if next.process != nil {
		next.process.run(next.fn)
	} else {
		next.fn()
	}
}

// addToTrace mixes numbers into the trace hash, which is used to check that two runs are identical.
func (e *engine) addToTrace(numbers ...uint64) {
	var b [8]byte
	for _, n := range numbers {
		binary.LittleEndian.PutUint64(b[:], n)
		e.trace.Write(b[:])
	}
}

func (e *engine) logf(format string, args ...any) {
	if e.log != nil {
		fmt.Fprintf(e.log, "%10.4f  %s\n", time.Duration(e.now).Seconds(), fmt.Sprintf(format, args...))
	}
}

// fail records an invariant violation, which ends the run. Only the first is kept.
func (e *engine) fail(format string, args ...any) {
	if e.failure == nil {
		e.failure = &Failure{At: time.Duration(e.now), Message: fmt.Sprintf(format, args...)}
		e.logf("FAILURE: %s", e.failure.Message)
	}
}
