package sim

import (
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// The faults that cause no errors.
const (
	slowDisk  = "slow disk"
	hungDisk  = "hung disk"
	hungReads = "hung reads of cold values"
	throttled = "a twentieth of the CPU"
)

// hangPoll is how soon a hung disk continues after its fault has ended.
const hangPoll = 50 * time.Millisecond

// addHalfFailures replaces most of the slow disks in a schedule with hung disks and throttled nodes.
func addHalfFailures(faults []Fault) {
	for i, f := range faults {
		switch {
		case f.Kind != slowDisk:
		case f.N%2 == 1:
			faults[i].Kind = hungDisk
		case f.N%4 == 2:
			faults[i].Kind = throttled
		}
	}
}

// valueFile is a file whose reads can hang.
type valueFile struct {
	vfs.File
	p *process
}

// ReadAt implements vfs.File.
func (f valueFile) ReadAt(b []byte, offset int64) (int, error) {
	f.p.awaitReads()
	return f.File.ReadAt(b, offset)
}

// awaitReads suspends the calling task while reads hang. An event loop cannot be suspended, so its read stops the whole process.
func (p *process) awaitReads() {
	w, m := p.w, p.m
	switch {
	case w.now >= m.readsHangUntil:
	case p.depth == 0 || !canUnwind(): // a check, or the download of a backup
	case w.task == nil || w.task.p != p:
		w.logf("%s waits for a cold value in an event loop", m.name)
		p.pausedUntil = max(p.pausedUntil, m.readsHangUntil)
	default:
		p.hungReads++
		for w.now < m.readsHangUntil {
			p.Sleep(hangPoll)
		}
		p.hungReads--
	}
}

// A throttled process runs for cpuSlice of every cpuPeriod.
const cpuSlice, cpuPeriod = 5 * time.Millisecond, 100 * time.Millisecond

// throttle makes a machine wait for its CPU. Computing takes no simulated time, so a slice is enough for all the work that has piled up.
// Only real processes can show an overload; see test/chaos.
func (w *world) throttle(f Fault, m *machine) {
	isThrottled := w.now < m.throttledUntil
	m.throttledUntil = w.now + int64(f.For)
	if !isThrottled {
		m.endSlice()
	}
}

func (m *machine) endSlice() {
	w := m.w
	if w.now >= m.throttledUntil {
		return
	}
	if m.running() != nil {
		w.oracle.inspectProcess(m.process) // its periodic inspections can miss every slice
	}
	if p := m.process; p != nil {
		p.pausedUntil = max(p.pausedUntil, w.now+int64(cpuPeriod-cpuSlice))
	}
	w.after(cpuPeriod, nil, m.endSlice)
}

// responds reports whether the process runs, or only waits for its next slice.
func (p *process) responds() bool {
	now := p.w.now
	isBetweenSlices := now < p.m.throttledUntil && p.pausedUntil < now+int64(cpuPeriod)
	return !p.dead && (p.pausedUntil < now || isBetweenSlices)
}

// healthReport is what the health model finds in the statuses that the coordinator has received.
type healthReport struct {
	nodes    []health.Node
	findings []string // all that it has ever had
}

func (h *healthReport) observe(name string, s *cluster.NodeStatus) {
	h.nodes = slices.DeleteFunc(h.nodes, func(n health.Node) bool { return n.Name == name })
	h.nodes = append(h.nodes, health.Node{Name: name, Status: s})
	for _, f := range health.Check(health.Observation{Nodes: h.nodes}, health.Commands{}) {
		if !slices.Contains(h.findings, f.Message) {
			h.findings = append(h.findings, f.Message)
		}
	}
}

// Availability is how well the cluster has served the calls that began after the warm-up.
type Availability struct {
	// Failures has the replies of the calls that timed out.
	Failures []string
	// Slowest is the duration of the slowest call that succeeded.
	Slowest time.Duration
	// Term is the last term of partition 0.
	Term uint64
	// Findings has the messages of the health model, one to a line.
	Findings string
}

func (w *world) availability() (a Availability) {
	a.Findings = strings.Join(w.health.findings, "\n")
	for _, o := range w.clients.ops {
		switch {
		case o.call < int64(warmUp), strings.Contains(o.reply, "not part of a cluster yet"): // such a node is not ready
		case o.outcome == answered:
			a.Slowest = max(a.Slowest, time.Duration(o.ret-o.call))
		case o.outcome == unknown || strings.HasPrefix(o.reply, "-CLUSTERDOWN"):
			a.Failures = append(a.Failures, time.Duration(o.call).String()+" "+strings.Join(o.args, " ")+": "+o.reply)
		}
	}
	for _, m := range w.machines {
		n := m.running()
		if n != nil && len(n.Replicas()) > 0 && n.Replicas()[0].Partition() == 0 {
			a.Term = max(a.Term, n.Replicas()[0].Status().Term)
		}
	}
	return a
}
