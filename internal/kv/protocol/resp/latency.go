package resp

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// latencySamples is the number of samples kept per event, as in Redis.
const latencySamples = 160

// latencyMonitor records when commands exceeded its threshold. Its events are "command" and, for commands that Redis
// flags as fast, "fast-command".
type latencyMonitor struct {
	threshold atomic.Int64 // nanoseconds; 0: off

	mu     sync.Mutex
	events map[string]*latencyEvent // guarded by mu
}

type latencyEvent struct {
	samples   []latencySample // at most one per second, oldest first
	maxMillis int64           // all-time maximum
}

type latencySample struct{ at, millis int64 } // at is in Unix seconds

// isSlow reports whether a duration reaches the threshold.
func (l *latencyMonitor) isSlow(elapsed time.Duration) bool {
	t := l.threshold.Load()
	return t > 0 && int64(elapsed) >= t
}

func (l *latencyMonitor) add(spec *command.Spec, elapsed time.Duration) {
	name := "command"
	if spec.Flags&command.Fast != 0 {
		name = "fast-command"
	}
	now, millis := time.Now().Unix(), elapsed.Milliseconds()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.events == nil {
		l.events = map[string]*latencyEvent{}
	}
	e := l.events[name]
	if e == nil {
		e = &latencyEvent{}
		l.events[name] = e
	}
	e.maxMillis = max(e.maxMillis, millis)
	if n := len(e.samples); n > 0 && e.samples[n-1].at == now {
		e.samples[n-1].millis = max(e.samples[n-1].millis, millis)
		return
	}
	e.samples = append(e.samples, latencySample{now, millis})
	if len(e.samples) > latencySamples {
		e.samples = append(e.samples[:0:0], e.samples[1:]...)
	}
}

// LATENCY LATEST
func latencyLatest(c *conn, _ [][]byte, r *command.Reply) {
	l := &c.server.latency
	l.mu.Lock()
	defer l.mu.Unlock()
	r.Array(len(l.events))
	for _, name := range slices.Sorted(maps.Keys(l.events)) {
		e := l.events[name]
		last := e.samples[len(e.samples)-1]
		r.Array(4)
		r.BulkString(name)
		r.Int(last.at)
		r.Int(last.millis)
		r.Int(e.maxMillis)
	}
}

// LATENCY HISTORY event
func latencyHistory(c *conn, args [][]byte, r *command.Reply) {
	l := &c.server.latency
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.events[string(args[2])]
	if e == nil {
		r.Array(0)
		return
	}
	r.Array(len(e.samples))
	for _, s := range e.samples {
		r.Array(2)
		r.Int(s.at)
		r.Int(s.millis)
	}
}

// LATENCY RESET [event ...]
func latencyReset(c *conn, args [][]byte, r *command.Reply) {
	l := &c.server.latency
	l.mu.Lock()
	defer l.mu.Unlock()
	before := len(l.events)
	if len(args) == 2 {
		clear(l.events)
	}
	for _, name := range args[2:] {
		delete(l.events, string(name))
	}
	r.Int(int64(before - len(l.events)))
}

// LATENCY DOCTOR
func latencyDoctor(c *conn, _ [][]byte, r *command.Reply) {
	l := &c.server.latency
	if l.threshold.Load() == 0 {
		r.Verbatim("Latency monitoring is disabled: latency-monitor-threshold is 0.\n" +
			"Use CONFIG SET latency-monitor-threshold MILLISECONDS to record slower commands on this node.\n")
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(l.events)) {
		e := l.events[name]
		sum := int64(0)
		for _, s := range e.samples {
			sum += s.millis
		}
		fmt.Fprintf(&b, "%s: %d seconds with latency spikes, average %d ms, maximum %d ms.\n",
			name, len(e.samples), sum/int64(len(e.samples)), e.maxMillis)
	}
	if b.Len() == 0 {
		b.WriteString("No command took longer than latency-monitor-threshold.\n")
	} else {
		b.WriteString("A write completes when a majority of replicas have its log entry on disk; a leader election adds about a second.\n" +
			"See SLOWLOG GET for the commands, and INFO latencystats for the distribution.\n")
	}
	r.Verbatim(b.String())
}

// LATENCY HISTOGRAM [command ...]
func latencyHistogram(c *conn, args [][]byte, r *command.Reply) {
	all := c.server.stats.commandStats(false)
	if len(args) > 2 {
		wanted := map[string]bool{}
		for _, a := range args[2:] {
			if spec := lookupCommand(a); spec != nil {
				wanted[spec.FullName] = true
				for _, sub := range spec.Subcommands {
					wanted[sub.FullName] = true
				}
			}
		}
		all = slices.DeleteFunc(all, func(s CommandStats) bool { return !wanted[s.Spec.FullName] })
	}
	r.Map(len(all))
	for _, s := range all {
		r.BulkString(s.Spec.FullName)
		r.Map(2)
		r.BulkString("calls")
		r.Int(int64(s.Calls))
		r.BulkString("histogram_usec")
		filled := 0
		for _, n := range s.Latency {
			if n > 0 {
				filled++
			}
		}
		r.Map(filled)
		below := uint64(0)
		for i, n := range s.Latency {
			if below += n; n > 0 {
				r.Int(int64(1) << i)
				r.Int(int64(below))
			}
		}
	}
}

// LATENCY GRAPH event
func latencyGraph(c *conn, args [][]byte, r *command.Reply) {
	const lines, width = 20, 40
	l := &c.server.latency
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.events[string(args[2])]
	if e == nil {
		r.Error("ERR No samples available for event '" + string(args[2]) + "'")
		return
	}
	high, low := int64(0), int64(math.MaxInt64)
	for _, s := range e.samples {
		high, low = max(high, s.millis), min(low, s.millis)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s - high %d ms, low %d ms (all time high %d ms)\n", args[2], high, low, e.maxMillis)
	now := time.Now().Unix()
	for _, s := range e.samples[max(0, len(e.samples)-lines):] {
		fmt.Fprintf(&b, "%6d s ago %6d ms %s\n", now-s.at, s.millis, strings.Repeat("#", int(max(1, s.millis*width/max(high, 1)))))
	}
	r.Verbatim(b.String())
}
