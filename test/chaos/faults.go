//go:build linux

package chaos

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// fault is one entry in a round's schedule. The meaning of n depends on the kind.
type fault struct {
	at       time.Duration // offset from the start of the round
	kind     *faultKind
	machine  int // index into the current machines, modulo their number
	peer     int
	duration time.Duration
	n        int
}

func (f fault) String() string {
	return fmt.Sprintf("%v %s machine %d peer %d for %v n %d", f.at, f.kind.name, f.machine, f.peer, f.duration, f.n)
}

// faultKind describes a type of fault: its relative frequency and how to inject it.
type faultKind struct {
	name   string
	weight int
	// inject injects the fault and returns after undoing it. It may call wait, which blocks for the fault's duration.
	// It returns an error if the fault could not be injected or undone.
	inject func(c *chaos, f fault, m *machine, over func()) error
	// supported reports whether the host can inject the fault. If nil, every host can.
	supported func(*capabilities) bool
	// soakSafe faults do not restart nodes, so a soak test can detect leaks.
	soakSafe bool
	// soakOnly faults hit the bucket or the standby, which only a soak test has.
	soakOnly bool
}

// kinds lists the faults that may occur at any time. allKinds adds those that occur only at the start of a round.
var (
	kinds    = slices.Concat(processKinds, networkKinds, diskKinds, scaleKinds, standbyKinds)
	allKinds = slices.Concat(kinds, dataLossKinds)
)

// processKinds are the faults that kill or pause processes.
var processKinds = []*faultKind{
	{name: "kill -9", weight: 8, inject: func(_ *chaos, _ fault, m *machine, wait func()) error {
		return m.restart(syscall.SIGKILL, wait)
	}},
	{name: "graceful restart", weight: 4, inject: func(_ *chaos, _ fault, m *machine, wait func()) error {
		return m.restart(syscall.SIGTERM, wait)
	}},
	{name: "rolling restart", weight: 1, inject: func(c *chaos, _ fault, _ *machine, _ func()) error {
		for _, m := range c.currentMachines() {
			if err := m.restart(syscall.SIGTERM, func() {}); err != nil {
				return err
			}
		}
		return nil
	}},
	{name: "stop", weight: 4, soakSafe: true, inject: func(_ *chaos, _ fault, m *machine, wait func()) error {
		defer m.pause()()
		wait()
		return nil
	}},
	{name: "stop of a leader for longer than its lease", weight: 6, soakSafe: true,
		inject: func(c *chaos, f fault, m *machine, wait func()) error {
			defer c.leaderOf(uint32(f.n%partitions), m).pause()()
			wait()
			return nil
		}},
	{name: "kill -9 of the coordinator", weight: 3, soakSafe: true, inject: func(c *chaos, _ fault, _ *machine, wait func()) error {
		release, err := c.coordinator.hold(syscall.SIGKILL)
		if err != nil {
			return err
		}
		wait()
		return release()
	}},
	{name: "stop of the coordinator", weight: 1, soakSafe: true, inject: func(c *chaos, _ fault, _ *machine, wait func()) error {
		defer c.coordinator.pause()()
		wait()
		return nil
	}},
}

// restart stops the machine's process with a signal and starts it again when wait returns.
func (m *machine) restart(signal syscall.Signal, wait func()) error {
	release, err := m.hold(signal)
	if err != nil {
		_ = release() // restart it anyway, and report the first error
		return err
	}
	wait()
	return release()
}

// peerOf returns a machine other than m.
func (c *chaos) peerOf(f fault, m *machine) *machine {
	machines := slices.DeleteFunc(c.currentMachines(), func(x *machine) bool { return x == m })
	return machines[f.peer%len(machines)]
}

// leaderOf returns the machine that claims to lead a partition in the highest term, or other if none does.
func (c *chaos) leaderOf(partition uint32, other *machine) *machine {
	var leader *machine
	var term uint64
	for _, m := range c.currentMachines() {
		s, err := m.status()
		if err != nil {
			continue
		}
		for _, r := range s.Replicas {
			if r.Partition == partition && r.Role == cluster.RoleLeader && r.Term >= term {
				leader, term = m, r.Term
			}
		}
	}
	if leader == nil {
		return other
	}
	c.logf("%s leads partition %d", leader.name, partition)
	return leader
}

// schedule generates the faults of a round. It favors the pending kinds, which have not occurred yet in this run.
func schedule(seed uint64, round int, length time.Duration, m *capabilities, soak bool, pending []*faultKind) []fault {
	random := rand.New(rand.NewPCG(seed, uint64(round)))
	pending = slices.Clone(pending)
	random.Shuffle(len(pending), func(i, j int) { pending[i], pending[j] = pending[j], pending[i] })
	var faults []fault
	for at := time.Second; at < length; at += between(random, time.Second, 5*time.Second) {
		from, preferPending := kinds, random.IntN(3) > 0
		if len(faults) == 0 && !soak && (random.IntN(3) > 0 || slices.ContainsFunc(pending, losesData)) {
			from, preferPending = dataLossKinds, true // the cluster is healthy at the start of a round
		}
		choice := weightedKinds(from, m, soak)
		k := choice[random.IntN(len(choice))]
		if i := slices.IndexFunc(pending, func(x *faultKind) bool { return slices.Contains(from, x) }); i >= 0 && preferPending {
			k = pending[i]
			pending = slices.Delete(pending, i, i+1)
		}
		f := fault{at: at, kind: k, machine: random.IntN(1 << 16), peer: random.IntN(1 << 16), n: random.IntN(1 << 20)}
		f.duration = between(random, 200*time.Millisecond, 5*time.Second)
		if random.IntN(4) == 0 {
			f.duration += 8 * time.Second // longer than any client or server timeout
		}
		faults = append(faults, f)
	}
	return faults
}

func losesData(k *faultKind) bool { return slices.Contains(dataLossKinds, k) }

// enabled reports whether this run can inject faults of kind k.
func (k *faultKind) enabled(m *capabilities, soak bool) bool {
	return (k.supported == nil || k.supported(m)) && (k.soakSafe || !soak) && (!k.soakOnly || soak)
}

// weightedKinds returns the enabled kinds, each repeated according to its weight.
func weightedKinds(from []*faultKind, m *capabilities, soak bool) []*faultKind {
	var choice []*faultKind
	for _, k := range from {
		if k.enabled(m, soak) {
			for range k.weight {
				choice = append(choice, k)
			}
		}
	}
	return choice
}

// pendingKinds returns the enabled kinds that have not occurred yet.
func (c *chaos) pendingKinds() []*faultKind {
	c.mu.Lock()
	defer c.mu.Unlock()
	var pending []*faultKind
	for _, k := range allKinds {
		if k.enabled(c.caps, c.soak != nil) && c.counts[k.name] == 0 {
			pending = append(pending, k)
		}
	}
	return pending
}

func between(random *rand.Rand, from, to time.Duration) time.Duration {
	return (from + time.Duration(random.Int64N(int64(to-from)))).Round(time.Millisecond)
}
