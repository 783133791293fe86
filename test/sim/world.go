// Package sim is a deterministic simulation of whole clusters, driven by one goroutine and one seed. It runs the real
// node, including its log, replicas, routing and wire encodings, and the real coordinator. Only the clock, network and
// disk are simulated, so hours pass in minutes, faults can strike at any point, and every failure is reproducible.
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
	"strconv"
	"time"
)

// world is the state of a simulation, driven by a queue of events in order of simulated time.
type world struct {
	config     Config
	replicas   int   // the desired replication factor
	now        int64 // simulated nanoseconds since the start
	events     events
	ordinal    uint64
	trace      hash.Hash64
	count      int // events executed
	countAtNow int // value of count when time last advanced
	streams    map[string]*mrand.Rand

	machines    []*machine
	network     *network
	clients     *clients
	watchers    *watchers
	users       *users
	snapshotter *snapshotter // nil unless Config.Cuts is set
	blocking    *blockingLoad
	mixed       *mixedLoad
	oracle      *oracle
	operators   []*operator
	store       *recordStore
	backup      *memBackup // nil unless Config.Restored is set
	faults      int        // faults that took effect
	pauses      int        // process pauses in the middle of an event
	// membersChanged, if not nil, runs once when a membership change has been applied.
	membersChanged func()
	// The range of wall clock offsets that any machine has had, in milliseconds.
	minClockOffset, maxClockOffset int64

	task    *task // the running coroutine, if any
	inPause bool  // a process is paused in the middle of an event
	failure *Failure
	log     io.Writer // human-readable event log; may be nil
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

// random returns the random source for a purpose. Separate sources keep one part of the simulation from changing the
// numbers that another part draws.
func (w *world) random(purpose string) *mrand.Rand {
	r := w.streams[purpose]
	if r == nil {
		h := fnv.New64a()
		_, _ = io.WriteString(h, purpose) // never fails
		r = mrand.New(mrand.NewPCG(w.config.Seed, h.Sum64()))
		w.streams[purpose] = r
	}
	return r
}

// clientRandom returns a client's random source.
func (w *world) clientRandom(client int) *mrand.Rand {
	return w.random("client " + strconv.Itoa(client))
}

// seededReader replaces crypto/rand.Reader, the source of node IDs, salts and election timeouts.
type seededReader struct{ random *mrand.Rand }

// Read implements io.Reader.
func (s seededReader) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = byte(s.random.Uint32())
	}
	return len(p), nil
}

// seedCryptoRand makes crypto/rand deterministic and returns a function that restores it.
func (w *world) seedCryptoRand() (restore func()) {
	was := rand.Reader
	rand.Reader = seededReader{w.random("secrets")}
	return func() { rand.Reader = was }
}

// at schedules fn for time t. If p is not nil, fn runs as that process.
func (w *world) at(t int64, p *process, fn func()) {
	w.ordinal++
	heap.Push(&w.events, &event{at: max(t, w.now), ordinal: w.ordinal, process: p, fn: fn})
}

func (w *world) after(d time.Duration, p *process, fn func()) { w.at(w.now+int64(d), p, fn) }

// between returns a random duration in [a, b].
func between(r *mrand.Rand, a, b time.Duration) time.Duration {
	return a + time.Duration(r.Int64N(int64(b-a)+1))
}

// runUntil executes events up to time t or until the run fails.
func (w *world) runUntil(t int64) {
	for w.failure == nil && len(w.events) > 0 && w.events[0].at <= t {
		e := heap.Pop(&w.events).(*event)
		p := e.process
		switch {
		case p == nil:
			w.step(e)
		case p.dead:
		case p.pausedUntil >= e.at:
			w.at(p.pausedUntil+1, p, e.fn)
		default:
			w.step(e)
		}
	}
	w.now = max(w.now, t)
}

// maxEventsPerInstant detects loops that never advance time. It is far above what a correct run reaches.
const maxEventsPerInstant = 1_000_000

func (w *world) step(e *event) {
	if e.at > w.now {
		w.now, w.countAtNow = e.at, w.count
	}
	w.count++
	if w.count-w.countAtNow > maxEventsPerInstant {
		w.fail("time stands still: %d events at once", maxEventsPerInstant)
		return
	}
	w.addToTrace(uint64(w.now), e.ordinal)
	if e.process != nil {
		e.process.run(e.fn)
	} else {
		e.fn()
	}
}

// addToTrace mixes numbers into the trace hash, which is used to check that two runs are identical.
func (w *world) addToTrace(numbers ...uint64) {
	var b [8]byte
	for _, n := range numbers {
		binary.LittleEndian.PutUint64(b[:], n)
		w.trace.Write(b[:])
	}
}

func (w *world) logf(format string, args ...any) {
	if w.log != nil {
		fmt.Fprintf(w.log, "%10.4f  %s\n", time.Duration(w.now).Seconds(), fmt.Sprintf(format, args...))
	}
}

// fail records an invariant violation, which ends the run. Only the first is kept.
func (w *world) fail(format string, args ...any) {
	if w.failure == nil {
		w.failure = &Failure{At: time.Duration(w.now), Message: fmt.Sprintf(format, args...)}
		w.logf("FAILURE: %s", w.failure.Message)
	}
}
