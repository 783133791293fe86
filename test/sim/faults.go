package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
)

// Fault is one entry of a fault schedule. The meaning of the fields depends on Kind.
type Fault struct {
	At      time.Duration `json:"at"`
	Kind    string        `json:"kind"`
	Machine int           `json:"machine"`
	Peer    int           `json:"peer,omitempty"`
	For     time.Duration `json:"for,omitempty"`
	N       int           `json:"n,omitempty"`
	// Merge, if not 0, delays the fault until the next merge has reached that stage; see mergeStage.
	Merge mergeStage `json:"merge,omitempty"`
	// With two clusters, OnStandby selects the one that is not the primary at the time, and Step is for stepCrash.
	OnStandby bool   `json:"onStandby,omitempty"`
	Step      string `json:"step,omitempty"`
}

// String formats the fault as a line of a schedule.
func (f Fault) String() string {
	return fmt.Sprintf("%v %s machine %d peer %d for %v n %d", f.At, f.Kind, f.Machine, f.Peer, f.For, f.N)
}

// faultKind describes a type of fault: its relative frequency and how to inject it.
type faultKind struct {
	name   string
	weight int
	inject func(w *world, f Fault, m *machine)
	// losesData is set if the fault permanently destroys acknowledged data. Such faults are injected one at a time and
	// only while all replicas are healthy, because a majority must keep what it acknowledged.
	losesData bool
	// dropsUnsynced is set if the fault may discard unsynced writes.
	dropsUnsynced bool
}

var faultKinds = []faultKind{
	{"crash", 8, func(w *world, f Fault, m *machine) {
		if m.process != nil {
			m.process.crash(float64(f.N%3) / 2)
		}
		w.restart(m, f.For)
	}, false, true},
	{"crash at a disk operation", 8, func(w *world, f Fault, m *machine) { w.crashAfterOperations(m, f.N%40, f.For) }, false, true},
	{"power loss of all", 2, func(w *world, f Fault, _ *machine) {
		if f.N%2 == 0 {
			w.losePower(f)
			return
		}
		w.membersChanged = func() { w.losePower(f) }
	}, false, false},
	// With sync: Interval this loses the node's most recently acknowledged writes, which other replicas still have.
	// Random schedules omit it because they could lose those replicas too.
	{"power loss of one", 0, func(w *world, f Fault, m *machine) {
		if m.process != nil {
			m.process.crash(float64(f.N%3) / 2)
		}
		w.restart(m, f.For)
	}, true, false},
	{"kill", 6, func(w *world, f Fault, m *machine) {
		if m.process != nil {
			m.process.kill()
		}
		w.restart(m, f.For)
	}, false, false},
	{"failing sync", 2, func(w *world, f Fault, m *machine) {
		m.fs.Fail(crashfs.OpSync, "", 1+f.N%10, syscall.EIO)
		w.restart(m, f.For)
	}, false, true},
	{"full disk", 2, func(w *world, f Fault, m *machine) {
		m.tiering.wasFull = true
		m.fs.SetSize(int64(4+f.N%8) * w.config.Segment)
		w.after(f.For, nil, func() { m.fs.SetSize(unlimitedDisk) })
	}, false, false},
	{hungDisk, 0, func(w *world, f Fault, m *machine) { m.hungUntil = w.now + int64(f.For) }, false, false},
	{hungReads, 0, func(w *world, f Fault, m *machine) { m.readsHangUntil = w.now + int64(f.For) }, false, false},
	{throttled, 0, (*world).throttle, false, false},
	{slowDisk, 3, func(w *world, f Fault, m *machine) {
		m.diskSlowdown = int64(10 + f.N%200)
		w.after(f.For, nil, func() { m.diskSlowdown = 1 })
	}, false, false},
	{"one-way cut", 4, func(w *world, f Fault, m *machine) { w.blockLink(m.name, w.peerOf(f).name, f.For) }, false, false},
	{"cut", 4, func(w *world, f Fault, m *machine) {
		w.blockLink(m.name, w.peerOf(f).name, f.For)
		w.blockLink(w.peerOf(f).name, m.name, f.For)
	}, false, false},
	{"isolation", 5, func(w *world, f Fault, m *machine) {
		for _, o := range w.machines {
			if f.N%3 != 0 {
				w.blockLink(m.name, o.name, f.For)
			}
			if f.N%3 != 1 {
				w.blockLink(o.name, m.name, f.For)
			}
		}
	}, false, false},
	{"loss", 3, func(w *world, f Fault, m *machine) {
		w.network.dropRate = float64(f.N%40) / 100
		w.after(f.For, nil, func() { w.network.dropRate = 0 })
	}, false, false},
	{"disorder", 3, func(w *world, f Fault, m *machine) {
		w.network.reorderRate = float64(f.N%40) / 100
		w.after(f.For, nil, func() { w.network.reorderRate = 0 })
	}, false, false},
	{"stop", 8, func(w *world, f Fault, m *machine) {
		if m.process != nil {
			m.process.pauseCountdown, m.process.pauseFor, m.process.pauseAfterClockRead = 1+f.N%50, f.For, f.N%2 == 0
		}
	}, false, false},
	{"stop in a read", 4, func(w *world, f Fault, _ *machine) { w.pauseInRead(f, false) }, false, false},
	{"sleep in a read", 2, func(w *world, f Fault, _ *machine) { w.pauseInRead(f, true) }, false, false},
	{"wall clock jump", 2, func(w *world, f Fault, m *machine) {
		m.clockOffset += int64(f.N%7200-3600) * 1000
		w.recordClockOffset(m)
	}, false, false},
	{"hand-over", 5, func(w *world, f Fault, m *machine) {
		if m.process == nil || m.running() == nil {
			return
		}
		p := m.process
		w.after(0, p, func() {
			for _, s := range w.leaderships(p) {
				to := s.Config.Voters[f.N%len(s.Config.Voters)].ID
				_ = p.node.TransferLeader(context.Background(), cluster.TransferLeader{
					ClusterID: w.store.record.ClusterID, Partition: s.Partition, To: to,
				}) // the transfer may be rejected
			}
		})
	}, false, false},
	{"upgrade", 0, func(w *world, f Fault, m *machine) {
		if m.process != nil {
			m.process.kill()
		}
		m.oldVersion = false
		w.restart(m, f.For)
	}, false, false},
	{"graceful restart", 3, func(w *world, f Fault, m *machine) {
		if m.running() == nil {
			return
		}
		p := m.process
		w.after(0, p, func() {
			ctx, cancel := context.WithCancel(context.Background())
			cancel()
			_ = p.node.Drain(ctx) // starts draining, which continues in the background
		})
		w.after(500*time.Millisecond, p, func() {
			if p.hungReads > 0 { // it could not stop within its grace period
				p.kill()
				return
			}
			if err := p.node.Close(); err != nil && !p.m.fs.Stopped() {
				w.fail("%s does not stop: %v", m.name, err)
			}
			p.kill()
		})
		w.restart(m, time.Second+f.For)
	}, false, false},
	{"lost volume", 1, func(w *world, f Fault, m *machine) {
		if m.process != nil {
			m.process.crash(0)
		}
		m.fs = crashfs.New()
		w.restart(m, f.For)
	}, true, true},
	{"rot", 2, func(w *world, f Fault, m *machine) {
		if m.process != nil {
			m.process.crash(1)
		}
		w.corruptFile(m, f)
		w.restart(m, f.For)
	}, true, true},
	{scaleUp, 1, func(w *world, f Fault, _ *machine) {
		if len(w.machines) < w.config.Machines+3 {
			w.addMachine().start()
		}
	}, false, false},
	{scaleDown, 1, func(w *world, f Fault, m *machine) {
		stay := 0
		for _, o := range w.machines {
			if !o.leaving {
				stay++
			}
		}
		if stay > w.replicas {
			m.leaving = true
		}
	}, false, false},
	{replicationFactor, 1, func(w *world, f Fault, _ *machine) {
		stay := 0
		for _, o := range w.machines {
			if !o.leaving {
				stay++
			}
		}
		if wanted := 1 + f.N%5; wanted <= stay && w.oracle.unhealthyReason() == "" {
			w.replicas = wanted
		}
	}, false, false},
	{"coordinator crash", 3, func(w *world, f Fault, _ *machine) {
		for _, o := range slices.Clone(w.operators) {
			o.crash()
		}
		w.after(f.For, nil, func() {
			if len(w.operators) == 0 {
				w.startOperator(fmt.Sprintf("operator-%d", w.ordinal))
			}
		})
	}, false, false},
	{"second coordinator", 1, func(w *world, f Fault, _ *machine) {
		if len(w.operators) < 2 {
			o := w.startOperator(fmt.Sprintf("operator-%d", w.ordinal))
			w.after(f.For, nil, func() {
				if len(w.operators) > 1 {
					o.crash()
				}
			})
		}
	}, false, false},
	{fileCrash, 0, func(_ *world, f Fault, m *machine) { m.tiering.trap = &f }, false, true},
	{valueFileDamage, 0, (*world).damageValueFile, true, true},
	{tieringSwitching, 0, (*world).switchTiering, false, false},
}

// generateSchedule derives a fault schedule from c.Seed.
func generateSchedule(c Config) []Fault {
	random := rand.New(rand.NewPCG(c.Seed, 0x5c4ed))
	total := 0
	for _, k := range faultKinds {
		total += k.weight
	}
	var out []Fault
	for at := warmUp; at < c.Duration; at += between(random, 50*time.Millisecond, 2*c.FaultEvery) {
		n := random.IntN(total)
		i := 0
		for ; n >= faultKinds[i].weight; i++ {
			n -= faultKinds[i].weight
		}
		f := Fault{At: at, Kind: faultKinds[i].name, Machine: random.IntN(16), Peer: random.IntN(16), N: random.IntN(1 << 20)}
		f.For = between(random, 50*time.Millisecond, 4*time.Second)
		if random.IntN(8) == 0 {
			f.For *= 4
		}
		if c.Merges && random.IntN(6) > 0 {
			f.Merge = mergeStarted + mergeStage(random.IntN(int(mergeAbsorbed)))
		}
		out = append(out, f)
	}
	addHalfFailures(out)
	if c.Scaling {
		addScalingFaults(c.Seed, out)
	}
	if c.Tiering {
		addTieringFaults(&c, out)
	}
	if c.Standby != nil {
		spreadFaults(c.Seed, out)
	}
	return out
}

// warmUp is the fault-free period at the start of a run.
const warmUp = 3 * time.Second

func (w *world) inject(f Fault) {
	m := w.machines[f.Machine%len(w.machines)]
	for _, k := range faultKinds {
		if k.name != f.Kind {
			continue
		}
		if m.removed || k.dropsUnsynced && w.config.Interval || k.losesData && w.replicas < 3 && !w.config.Beyond {
			return
		}
		if k.losesData && !w.config.Beyond {
			if why := w.oracle.unhealthyReason(); why != "" || w.otherVolumeLost(m) {
				return
			}
		}
		w.faults++
		w.logf("FAULT %v (%s)", f, m.name)
		if k.losesData {
			w.oracle.allowQuarantine, w.oracle.damaged = true, true
			if w.config.Beyond {
				// An acknowledged write may now be in a log that no replica can apply, and never reach a watcher.
				w.oracle.sawAllEntries, w.watchers.mayLoseWrites = false, true
			}
		}
		k.inject(w, f, m)
		return
	}
	w.fail("unknown fault %q", f.Kind)
}

// crashAfterOperations stops m's disk after n more changes, and restarts the machine after d.
func (w *world) crashAfterOperations(m *machine, n int, d time.Duration) {
	m.fs.StopAfter(n)
	w.after(d, nil, func() {
		if m.process != nil && m.fs.Stopped() {
			m.process.exit()
		}
		m.fs.StopAfter(1 << 40)
		m.killAtStop = false
		m.start()
	})
}

// otherVolumeLost reports whether a machine other than m is waiting for its volume to be replaced.
func (w *world) otherVolumeLost(m *machine) bool {
	for _, o := range w.machines {
		if o != m && o.wipe {
			return true
		}
	}
	return false
}

// pauseInRead pauses a leader during its next read. If sleeps is set, the whole machine is suspended.
func (w *world) pauseInRead(f Fault, sleeps bool) {
	for _, m := range w.machines {
		if p := m.process; p != nil && p.node != nil && len(w.leaderships(p)) > 0 {
			p.pauseInRead, p.pauseFor, p.pauseSuspends = true, 2*time.Second+f.For, sleeps
			return
		}
	}
}

// losePower cuts the power to all machines at once. They restart at different times.
func (w *world) losePower(f Fault) {
	w.membersChanged = nil
	if w.config.Interval && !w.oracle.preparePowerLoss() {
		return
	}
	random := w.random("power")
	for _, m := range w.machines {
		keep := float64(f.N/2%3) / 2
		if f.N/6%2 == 0 {
			keep = 0 // every disk reverts to its last sync, with no torn writes
		}
		switch {
		case m.removed:
			continue
		case m.process != nil:
			m.process.crash(keep)
		default: // a killed process may have left unsynced writes
			m.fs = m.fs.Crash(keep, random.Uint64())
		}
		w.restart(m, between(random, 50*time.Millisecond, f.For+50*time.Millisecond))
	}
}

func (w *world) restart(m *machine, d time.Duration) {
	w.after(d, nil, func() {
		if m.process != nil && m.process.dead {
			m.process = nil
		}
		m.start()
	})
}

func (w *world) blockLink(from, to string, d time.Duration) {
	k := [2]string{from, to}
	w.network.blockedUntil[k] = max(w.network.blockedUntil[k], w.now+int64(d))
}

func (w *world) peerOf(f Fault) *machine { return w.machines[f.Peer%len(w.machines)] }

// leaderships returns the status of every replica on p that is a leader.
func (w *world) leaderships(p *process) []cluster.ReplicaStatus {
	var out []cluster.ReplicaStatus
	for _, r := range p.node.Replicas() {
		if s := r.Status(); s.Role == cluster.RoleLeader && len(s.Config.Voters) > 0 {
			out = append(out, s)
		}
	}
	return out
}

// corruptFile damages synced data on m: a random part of a log segment, the tail of the log, or a snapshot.
func (w *world) corruptFile(m *machine, f Fault) {
	dir := dataDir + "/log"
	if f.N%4 == 0 {
		dir = dataDir + "/snapshots"
	}
	names, err := m.fs.List(dir)
	if err != nil {
		return
	}
	var files []string
	for _, n := range names {
		if strings.HasSuffix(n, ".wal") || strings.HasSuffix(n, ".snap") {
			files = append(files, n)
		}
	}
	if len(files) == 0 {
		return
	}
	name := dir + "/" + files[f.N/4%len(files)]
	if f.N%4 == 1 {
		name = dir + "/" + files[len(files)-1]
	}
	b, err := m.fs.ReadFile(name)
	if err != nil || len(b) == 0 {
		return
	}
	end := len(b)
	for end > 1 && b[end-1] == 0 {
		end--
	}
	at, zero := f.N/64%end, f.N%4 == 2
	if f.N%4 == 1 {
		at, zero = max(0, end-1-f.N/64%60), f.N/64%2 == 0 // in the last record
	}
	if zero {
		from := at / sectorBytes * sectorBytes
		to := min(from+sectorBytes, end)
		err = m.fs.Zero(name, int64(from), int64(to-from))
		w.logf("%s: bytes %d to %d of %s are zero (it ends at %d)", m.name, from, to, name, end)
	} else {
		err = m.fs.Flip(name, int64(at), uint(f.N))
		w.logf("%s: bit %d of byte %d of %s is flipped (it ends at %d)", m.name, f.N&7, at, name, end)
	}
	if err != nil {
		w.fail("%s cannot be damaged: %v", name, err)
	}
}

// sectorBytes is the unit that a disk writes or loses atomically.
const sectorBytes = 512
