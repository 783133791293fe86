package diskwatch

import (
	"runtime"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

const (
	// Samples are minInterval to maxInterval apart. After a longer time, the process has not been running.
	minInterval, maxInterval = 80 * time.Millisecond, 150 * time.Millisecond
	// An operation takes several turns of the scheduler. Up to schedulerTurns of them do not count as a delay.
	schedulerTurns = 8
	// idleProbe is the time without syncs after which the log is probed, so that a hang is found before a client meets it.
	idleProbe = 5 * time.Second
	// A condition other than fine is sent again after reportInterval, and peers forget it after reportTTL.
	reportInterval, reportTTL = 500 * time.Millisecond, 2 * time.Second
)

// Log is the node's write-ahead log.
type Log interface {
	Progress() wal.Progress
	Full() bool
	Append(...*wal.Write)
}

// CPU rates the CPU time that the node gets.
type CPU interface {
	Condition(now int64) cluster.DiskCondition
}

// Monitor knows the condition of this node's disk and its peers' disks. It is safe for concurrent use.
type Monitor struct {
	service.Base
	rt    *service.Runtime
	mux   *peer.Mux
	log   Log
	reads *Reads
	cpu   CPU

	mu     sync.Mutex
	status cluster.DiskStatus        // guarded by mu
	own    cluster.DiskCondition     // see Condition; guarded by mu
	peers  map[cluster.NodeID]report // guarded by mu

	// The following fields are owned by Tick. Durations are times at which running had that value.

	sampledAt            int64         // monotonic
	running              time.Duration // how long the process has been seen running
	writes               writes
	gauge                gauge
	synced               uint64 // wal.Progress.Synced at the last sample
	syncedAt, reportedAt time.Duration
}

// report is the condition that a peer has sent, and the monotonic time of its arrival.
type report struct {
	condition cluster.DiskCondition
	at        int64
}

// New returns a Monitor, and registers its notice with the Mux.
func New(rt *service.Runtime, mux *peer.Mux, log Log, reads *Reads, cpu CPU) *Monitor {
	m := &Monitor{rt: rt, mux: mux, log: log, reads: reads, cpu: cpu, peers: map[cluster.NodeID]report{}}
	mux.HandleNotice(peer.DiskReport, m.receive)
	return m
}

// Status describes this node's disk.
func (m *Monitor) Status() cluster.DiskStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.status
}

// IsStalled reports whether this node's disk is stalled.
func (m *Monitor) IsStalled() bool { return m.Status().Condition == cluster.DiskStalled }

// Condition returns how promptly any node stores entries, which is the worse of the conditions of its disk and its CPU time. It is fine
// if the node has reported nothing else.
func (m *Monitor) Condition(node cluster.NodeID) cluster.DiskCondition {
	m.mu.Lock()
	defer m.mu.Unlock()
	if node == m.rt.ID {
		return m.own
	}
	return m.peers[node].condition
}

// Tick implements service.Service.
func (m *Monitor) Tick(now int64) {
	elapsed := min(time.Duration(now-m.sampledAt), maxInterval)
	if elapsed < minInterval {
		return
	}
	m.sampledAt = now
	m.running += elapsed
	progress := m.log.Progress()
	m.gauge.add(m.sample(progress, elapsed))
	m.publish(m.gauge.status(), now)
	m.probe(progress)
}

func (m *Monitor) sample(progress wal.Progress, elapsed time.Duration) sample {
	s := sample{elapsed: elapsed, write: m.writes.age(progress, m.running), read: m.reads.age(m.running), synced: progress.Synced != m.synced}
	if s.synced {
		m.synced = progress.Synced
		m.syncedAt = m.running
	}
	if m.log.Full() { // it may be waiting for space, which is reported as such
		s.write = 0
	}
	age := max(s.write, s.read)
	if age > 0 && age < schedulerTurns*m.schedulerTurn() {
		s.write, s.read = 0, 0
	}
	return s
}

// schedulerTurn measures how long a goroutine that is ready to run has to wait.
func (m *Monitor) schedulerTurn() time.Duration {
	start := m.rt.Clock.Monotonic()
	runtime.Gosched()
	return time.Duration(m.rt.Clock.Monotonic() - start)
}

// probe makes an idle log sync. It does so at once to see whether the disk has recovered, and while a peer's is becoming slow: that peer
// may be about to count on this one.
func (m *Monitor) probe(progress wal.Progress) {
	interval := idleProbe
	if m.gauge.debt > 0 || m.hasLaggingPeer() {
		interval = minInterval
	}
	// On a file system that copies on write, even overwriting needs space.
	if progress.Accepted == progress.Completed && m.running-m.syncedAt >= interval && !m.log.Full() {
		m.log.Append(&wal.Write{ForceSync: true})
	}
}

func (m *Monitor) hasLaggingPeer() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range m.peers {
		if r.condition == cluster.DiskLagging {
			return true
		}
	}
	return false
}

// publish makes a status known to this node and its peers.
func (m *Monitor) publish(status cluster.DiskStatus, now int64) {
	own := max(status.Condition, m.cpu.Condition(now))
	m.mu.Lock()
	before, ownBefore := m.status, m.own
	m.status, m.own = status, own
	for id, r := range m.peers {
		if time.Duration(now-r.at) > reportTTL {
			delete(m.peers, id)
		}
	}
	m.mu.Unlock()
	isDue := own != cluster.DiskFine && m.running-m.reportedAt >= reportInterval
	if isDue || own != ownBefore {
		m.reportedAt = m.running
		for _, id := range m.mux.Peers() {
			m.mux.Notify(id, peer.DiskReport, []byte{byte(own)})
		}
	}
	switch {
	case status.Condition.IsSick() && !before.Condition.IsSick():
		m.rt.Logger.Warn("the disk is slow or does not respond: leaving leadership to nodes with faster disks")
	case before.Condition.IsSick() && !status.Condition.IsSick():
		m.rt.Logger.Info("the disk responds promptly again", "after", time.Duration(before.SickMillis)*time.Millisecond)
	case own.IsSick() && !ownBefore.IsSick():
		m.rt.Logger.Warn("the node gets less than a tenth of a CPU and needs more: leaving leadership to other nodes")
	}
}

// receive handles a peer's report. Later versions may append to it.
func (m *Monitor) receive(from cluster.NodeID, body []byte) {
	if len(body) == 0 {
		return
	}
	now := m.rt.Clock.Monotonic()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.peers[from] = report{cluster.DiskCondition(body[0]), now}
}
