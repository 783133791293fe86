package resp

import (
	"bytes"
	"math/bits"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// latencyBuckets is the number of buckets in a latency histogram. Bucket i counts latencies in [2^(i-1), 2^i)
// microseconds, and the last bucket counts everything above 4 seconds.
const latencyBuckets = 24

// stats holds the server's counters. Hot counters are sharded so that connections on different CPUs do not contend for
// cache lines.
type stats struct {
	shards []statsShard

	connections     atomic.Uint64
	rejected        atomic.Uint64
	protocolErrors  atomic.Uint64
	outputLimit     atomic.Uint64
	evictedBase     atomic.Uint64 // the backend's evicted keys at the last reset
	keys            [2]keyspace   // for the plain port and the cluster port
	lastHTTPWarning atomic.Int64  // Unix nanoseconds

	// Clients that disconnected without logging in, in the current and the previous minute.
	anonymousLeft, anonymousLeftBefore atomic.Int64
	minute                             time.Time // start of the current minute; owned by the monitor

	mu      sync.Mutex
	errors  map[string]uint64 // by kind; guarded by mu
	samples []rateSample      // recent samples, oldest first; guarded by mu
}

// rateSample is a snapshot of the counters from which rates are computed.
type rateSample struct {
	at time.Time
	totals
}

// rateSamples is the number of samples over which rates are computed: two seconds' worth.
const rateSamples = int(2*time.Second/monitorInterval) + 1

type statsShard struct {
	bytesIn, bytesOut atomic.Uint64
	hits, misses      atomic.Uint64  // keys that GET and MGET found and did not find
	commands          []commandStats // by spec ID
	_                 [64]byte
}

type commandStats struct {
	calls, failed atomic.Uint64
	refused       atomic.Uint64 // rejected before execution
	nanoseconds   atomic.Uint64
	latency       [latencyBuckets]atomic.Uint64
}

func (s *stats) init() {
	n := 1
	for n < runtime.GOMAXPROCS(0) && n < 32 {
		n *= 2
	}
	s.shards = make([]statsShard, n)
	for i := range s.shards {
		s.shards[i].commands = make([]commandStats, catalog.Commands.NumSpecs())
	}
	s.errors = map[string]uint64{}
}

func (s *stats) shard(id uint64) *statsShard { return &s.shards[id&uint64(len(s.shards)-1)] }

// statsBatch accumulates consecutive calls of the same command, so that the shared counters are updated once.
type statsBatch struct {
	shard         *statsShard
	took          time.Duration
	spec          *command.Spec
	calls, failed uint64
	hits, misses  uint64
}

// add counts a call that was answered with reply.
func (b *statsBatch) add(spec *command.Spec, reply []byte) {
	if spec != b.spec {
		b.flush()
		b.spec, b.calls, b.failed, b.hits, b.misses = spec, 0, 0, 0, 0
	}
	b.calls++
	switch {
	case spec == nil || len(reply) == 0: // unknown command or empty reply
	case reply[0] == '-':
		if b.failed++; spec.Flags&command.CountsHits != 0 && command.IsWrongType(reply) {
			b.hits++
		}
	case spec.Flags&command.CountsHits == 0:
	case reply[0] != '*':
		b.countLookup(reply)
	default:
		_, values, _ := bytes.Cut(reply, []byte("\r\n"))
		for len(values) > 0 {
			b.countLookup(values)
			size, ok := command.ReplySize(values)
			if !ok {
				return
			}
			values = values[size:]
		}
	}
}

// countRejected counts a rejected command. It ignores unknown commands.
func (s *statsShard) countRejected(args [][]byte) {
	spec := catalog.Commands.Lookup(args[0])
	if spec != nil && len(args) > 1 {
		if sub := spec.Subcommand(args[1]); sub != nil {
			spec = sub
		}
	}
	if spec != nil {
		s.commands[spec.ID].refused.Add(1)
	}
}

// countLookup counts a miss if reply starts with a null, and a hit otherwise.
func (b *statsBatch) countLookup(reply []byte) {
	if reply[0] == '_' || reply[1] == '-' { // _ or $-1
		b.misses++
	} else {
		b.hits++
	}
}

func (b *statsBatch) flush() {
	if b.spec == nil || b.calls == 0 {
		return
	}
	c := &b.shard.commands[b.spec.ID]
	c.calls.Add(b.calls)
	c.nanoseconds.Add(b.calls * uint64(b.took))
	if b.failed > 0 {
		c.failed.Add(b.failed)
	}
	if b.hits > 0 {
		b.shard.hits.Add(b.hits)
	}
	if b.misses > 0 {
		b.shard.misses.Add(b.misses)
	}
	bucket := min(bits.Len64(uint64(b.took.Microseconds())), latencyBuckets-1)
	c.latency[bucket].Add(b.calls)
}

// maxErrorKinds bounds the number of distinct error codes that are counted.
const maxErrorKinds = 128

// countError counts an error reply by its kind, the first word.
func (s *stats) countError(reply []byte) {
	kind, _, _ := bytes.Cut(bytes.TrimSpace(reply[1:]), []byte{' '})
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.errors[string(kind)]; known || len(s.errors) < maxErrorKinds {
		s.errors[string(kind)]++
	}
}

// sample takes a snapshot of the counters for rates.
func (s *stats) sample(now time.Time) {
	if now.Sub(s.minute) >= time.Minute {
		s.minute = now
		s.anonymousLeftBefore.Store(s.anonymousLeft.Swap(0))
	}
	m := rateSample{now, s.totals()}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.samples) == rateSamples {
		s.samples = s.samples[:copy(s.samples, s.samples[1:])]
	}
	s.samples = append(s.samples, m)
}

// rates returns commands, bytes received and bytes sent per second.
func (s *stats) rates() (commands, in, out float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.samples) < 2 {
		return 0, 0, 0
	}
	first, last := &s.samples[0], &s.samples[len(s.samples)-1]
	elapsed := last.at.Sub(first.at).Seconds()
	rate := func(from, to uint64) float64 { return float64(to-min(from, to)) / elapsed } // they may have been reset
	return rate(first.commands, last.commands), rate(first.bytesIn, last.bytesIn), rate(first.bytesOut, last.bytesOut)
}

// totals are sums over all shards.
type totals struct {
	commands, bytesIn, bytesOut, hits, misses uint64
}

func (s *stats) totals() (t totals) {
	for i := range s.shards {
		h := &s.shards[i]
		t.bytesIn += h.bytesIn.Load()
		t.bytesOut += h.bytesOut.Load()
		t.hits += h.hits.Load()
		t.misses += h.misses.Load()
		for j := range h.commands {
			t.commands += h.commands[j].calls.Load()
		}
	}
	return t
}

// CommandStats holds the statistics of one command.
type CommandStats struct {
	Spec          *command.Spec
	Calls, Failed uint64
	// Refused counts requests rejected for their arguments or permissions. They are not included in Calls.
	Refused uint64
	// Time is the total time from reading a command until its reply is ready. Each pipelined command counts the time of
	// the whole pipeline.
	Time time.Duration
	// Latency is a histogram. Bucket i counts the calls that took less than 2^i microseconds and are not in an earlier
	// bucket. The last bucket counts the rest.
	Latency []uint64
}

// Quantile returns an upper bound on the q-quantile of the latency.
func (c *CommandStats) Quantile(q float64) time.Duration {
	left := q * float64(c.Calls)
	for i, n := range c.Latency {
		if left -= float64(n); left <= 0 {
			return time.Duration(1<<i) * time.Microsecond
		}
	}
	return time.Duration(1<<latencyBuckets) * time.Microsecond
}

// commandStats returns the statistics of the commands that were called, in command table order. If refused is set, it
// includes commands that were only rejected.
func (s *stats) commandStats(refused bool) []CommandStats {
	var out []CommandStats
	for id := range catalog.Commands.NumSpecs() {
		if !s.hasSeen(id) {
			continue
		}
		c := CommandStats{Spec: catalog.Commands.ByID(id), Latency: make([]uint64, latencyBuckets)}
		for i := range s.shards {
			h := &s.shards[i].commands[id]
			c.Calls += h.calls.Load()
			c.Failed += h.failed.Load()
			c.Refused += h.refused.Load()
			c.Time += time.Duration(h.nanoseconds.Load())
			for b := range h.latency {
				c.Latency[b] += h.latency[b].Load()
			}
		}
		if c.Calls > 0 || refused && c.Refused > 0 {
			out = append(out, c)
		}
	}
	return out
}

// hasSeen reports whether a command has been executed or refused.
func (s *stats) hasSeen(id int) bool {
	for i := range s.shards {
		c := &s.shards[i].commands[id]
		if c.calls.Load() > 0 || c.refused.Load() > 0 {
			return true
		}
	}
	return false
}

// reset clears the counters that CONFIG RESETSTAT covers.
func (s *stats) reset() {
	for i := range s.shards {
		h := &s.shards[i]
		h.bytesIn.Store(0)
		h.bytesOut.Store(0)
		h.hits.Store(0)
		h.misses.Store(0)
		for j := range h.commands {
			c := &h.commands[j]
			c.calls.Store(0)
			c.failed.Store(0)
			c.refused.Store(0)
			c.nanoseconds.Store(0)
			for b := range c.latency {
				c.latency[b].Store(0)
			}
		}
	}
	s.connections.Store(0)
	s.rejected.Store(0)
	s.protocolErrors.Store(0)
	s.outputLimit.Store(0)
	for i := range s.keys {
		s.keys[i].reset()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.errors = map[string]uint64{}
	s.samples = nil
}
