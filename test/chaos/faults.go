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
	at      time.Duration // offset from the start of the round
	kind    *kind
	machine int // index into the current machines, modulo their number
	peer    int
	lasts   time.Duration
	n       int
}

func (f fault) String() string {
	return fmt.Sprintf("%v %s machine %d peer %d for %v n %d", f.at, f.kind.name, f.machine, f.peer, f.lasts, f.n)
}

// faultKind describes a type of fault: its relative frequency and how to inject it.
type kind struct {
	name   string
	weight int
	// inject injects the fault and returns after undoing it. It may call wait, which blocks for the fault's duration.
	// It returns an error if the fault could not be injected or undone.
	inject func(c *chaos, f fault, m *machine, over func()) error
	// supported reports whether the host can inject the fault. If nil, every host can.
	possible func(*means) bool
	// soakSafe faults do not restart nodes, so a soak test can detect leaks.
	gentle bool
}

// kinds lists the faults that may occur at any time. allKinds adds those that occur only at the start of a round.
var (
	kinds    = slices.Concat(processKinds, networkKinds, diskKinds, scaleKinds)
	allKinds = slices.Concat(kinds, losingKinds)
)

// processKinds are the faults that kill or pause processes.
var processKinds = []*kind{
	{name: "kill -9", weight: 8, inject: func(_ *chaos, _ fault, m *machine, over func()) error {
		return m.down(syscall.SIGKILL, over)
	}},
	{name: "graceful restart", weight: 4, inject: func(_ *chaos, _ fault, m *machine, over func()) error {
		return m.down(syscall.SIGTERM, over)
	}},
	{name: "rolling restart", weight: 1, inject: func(c *chaos, _ fault, _ *machine, _ func()) error {
		for _, m := range c.list() {
			if err := m.down(syscall.SIGTERM, func() {}); err != nil {
				return err
			}
		}
		return nil
	}},
	{name: "stop", weight: 4, gentle: true, inject: func(_ *chaos, _ fault, m *machine, over func()) error {
		defer m.pause()()
		over()
		return nil
	}},
	{name: "stop of a leader for longer than its lease", weight: 6, gentle: true, inject: func(c *chaos, f fault, m *machine, over func()) error {
		defer c.leaderOf(uint32(f.n%partitions), m).pause()()
		over()
		return nil
	}},
	{name: "kill -9 of the coordinator", weight: 3, gentle: true, inject: func(c *chaos, _ fault, _ *machine, over func()) error {
		release, err := c.coordinator.hold(syscall.SIGKILL)
		if err != nil {
			return err
		}
		over()
		return release()
	}},
	{name: "stop of the coordinator", weight: 1, gentle: true, inject: func(c *chaos, _ fault, _ *machine, over func()) error {
		defer c.coordinator.pause()()
		over()
		return nil
	}},
}

// restart stops the machine's process with a signal and starts it again when wait returns.
func (m *machine) down(signal syscall.Signal, over func()) error {
	release, err := m.hold(signal)
	if err != nil {
		_ = release() // restart it anyway, and report the first error
		return err
	}
	over()
	return release()
}

// peerOf returns a machine other than m.
func (c *chaos) peerOf(f fault, m *machine) *machine {
	machines := slices.DeleteFunc(c.list(), func(x *machine) bool { return x == m })
	return machines[f.peer%len(machines)]
}

// leaderOf returns the machine that claims to lead a partition in the highest term, or other if none does.
func (c *chaos) leaderOf(partition uint32, other *machine) *machine {
	var leader *machine
	var term uint64
	for _, m := range c.list() {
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
func schedule(seed uint64, round int, length time.Duration, m *means, gentle bool, owed []*kind) []fault {
	random := rand.New(rand.NewPCG(seed, uint64(round)))
	owed = slices.Clone(owed)
	random.Shuffle(len(owed), func(i, j int) { owed[i], owed[j] = owed[j], owed[i] })
	var faults []fault
	for at := time.Second; at < length; at += between(random, time.Second, 5*time.Second) {
		from, debt := kinds, random.IntN(3) > 0
		if len(faults) == 0 && !gentle && (random.IntN(3) > 0 || slices.ContainsFunc(owed, losing)) {
			from, debt = losingKinds, true // the cluster is healthy at the start of a round
		}
		choice := choose(from, m, gentle)
		k := choice[random.IntN(len(choice))]
		if i := slices.IndexFunc(owed, func(x *kind) bool { return slices.Contains(from, x) }); i >= 0 && debt {
			k = owed[i]
			owed = slices.Delete(owed, i, i+1)
		}
		f := fault{at: at, kind: k, machine: random.IntN(1 << 16), peer: random.IntN(1 << 16), n: random.IntN(1 << 20)}
		f.lasts = between(random, 200*time.Millisecond, 5*time.Second)
		if random.IntN(4) == 0 {
			f.lasts += 8 * time.Second // longer than any client or server timeout
		}
		faults = append(faults, f)
	}
	return faults
}

func losing(k *kind) bool { return slices.Contains(losingKinds, k) }

// enabled reports whether this run can inject faults of kind k.
func (k *kind) mayCome(m *means, gentle bool) bool {
	return (k.possible == nil || k.possible(m)) && (k.gentle || !gentle)
}

// weightedKinds returns the enabled kinds, each repeated according to its weight.
func choose(from []*kind, m *means, gentle bool) []*kind {
	var choice []*kind
	for _, k := range from {
		if k.mayCome(m, gentle) {
			for range k.weight {
				choice = append(choice, k)
			}
		}
	}
	return choice
}

// pendingKinds returns the enabled kinds that have not occurred yet.
func (c *chaos) owed() []*kind {
	c.mu.Lock()
	defer c.mu.Unlock()
	var owed []*kind
	for _, k := range allKinds {
		if k.mayCome(c.means, c.gentle) && c.counts[k.name] == 0 {
			owed = append(owed, k)
		}
	}
	return owed
}

func between(random *rand.Rand, from, to time.Duration) time.Duration {
	return (from + time.Duration(random.Int64N(int64(to-from)))).Round(time.Millisecond)
}
