//go:build linux

package chaos

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/clients"
)

// The initial shape of the cluster. The last node joins once the load is running, which causes partitions to split and move.
const (
	nodes      = 5
	replicas   = 3
	partitions = 16
	// compaction is the number of operations between snapshots. It is low so that each partition takes one every few
	// seconds.
	compaction = 300
	// mixedPause is the mean time between two requests of a client of the mixed workload.
	mixedPause = 25 * time.Millisecond
)

// chaos is the state of one run.
type chaos struct {
	seed      uint64
	dir       string // holds all files of the run
	binaries  string
	caps      *capabilities
	network   *network   // nil without a sandbox
	basePort  int        // used only without a sandbox
	volumes   volumeKind // of all machines, or "" for the rotation of kindOf
	startTime time.Time
	print     func(string)

	coordinator process
	load        *clients.Load
	mixed       *clients.Mixed
	soak        *soak // nil unless this is a soak test, whose initial nodes are never restarted or removed

	mu             sync.Mutex
	machines       []*machine          // guarded by mu
	starting       int                 // machines being created; guarded by mu
	numbers        map[int]bool        // machine numbers in use; guarded by mu
	problems       []string            // invariant violations; guarded by mu
	counts         map[string]int      // event counts for the report; guarded by mu
	states         map[stateKey]string // state hashes; guarded by mu
	compared       int                 // state comparisons made; guarded by mu
	mostPartitions int                 // the highest number of partitions; guarded by mu
}

type stateKey struct {
	partition uint32
	revision  uint64
	metadata  string
}

func (c *chaos) now() time.Duration { return time.Since(c.startTime) }

func (c *chaos) logf(format string, args ...any) {
	c.print(fmt.Sprintf("%8.2fs  %s", c.now().Seconds(), fmt.Sprintf(format, args...)))
}

// problem records an invariant violation.
func (c *chaos) problem(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	c.logf("PROBLEM %s", text)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.problems = append(c.problems, fmt.Sprintf("%.2fs: %s", c.now().Seconds(), text))
}

func (c *chaos) count(what string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts[what]++
}

// currentMachines returns a copy of the machine list.
func (c *chaos) currentMachines() []*machine {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]*machine(nil), c.machines...)
}

// addresses returns the addresses of the current machines.
func (c *chaos) addresses() (all []localcluster.Addresses) {
	for _, m := range c.currentMachines() {
		all = append(all, m.addrs)
	}
	return all
}

// addMachine starts a new machine without adding it to the cluster.
func (c *chaos) addMachine() (*machine, error) {
	number := c.allocateNumber()
	m, err := c.newMachine(number)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	c.machines = append(c.machines, m)
	c.mu.Unlock()
	return m, nil
}

// allocateNumber returns the smallest unused machine number. A new machine reuses the network link of a removed one.
func (c *chaos) allocateNumber() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	number := 1
	for c.numbers[number] {
		number++
	}
	c.numbers[number] = true
	return number
}

// start creates the cluster and waits until it is healthy.
func (c *chaos) start(ctx context.Context, nodes, partitions int) error {
	var seeds []string
	for range nodes {
		m, err := c.addMachine()
		if err != nil {
			return err
		}
		seeds = append(seeds, m.name+"="+m.addrs.Peer)
	}
	dir := filepath.Join(c.dir, "coordinator")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	c.coordinator = process{
		name: "coordinator", logFile: filepath.Join(dir, "output.log"), launch: func(start func() error) error { return start() },
		args: []string{
			filepath.Join(c.binaries, "kvctl"), "coordinate", "--dir", dir, "--seeds", strings.Join(seeds, ","),
			"--replication-factor", fmt.Sprint(replicas), "--partitions", fmt.Sprint(partitions), "--compaction-operations", fmt.Sprint(compaction),
			"--protected-mode", "no",
		},
	}
	if c.soak != nil {
		c.coordinator.args = append(c.coordinator.args, c.soak.coordinatorFlags()...)
	}
	c.coordinator.onUnexpectedExit = func(how string) {
		c.problem("the coordinator exited unexpectedly (%s): %s", how, lastLines(c.coordinator.logFile, 3))
	}
	if err := c.coordinator.run(); err != nil {
		return err
	}
	return c.awaitHealthy(ctx)
}

// control returns a client for the coordinator.
func (c *chaos) control() (*localcluster.Client, error) {
	return localcluster.Connect(filepath.Join(c.dir, "coordinator"))
}

// callCoordinator calls ask with a client for the coordinator. It returns an error if the coordinator is down.
func (c *chaos) callCoordinator(ask func(context.Context, *localcluster.Client) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	control, err := c.control()
	if err != nil {
		return err
	}
	return ask(ctx, control)
}

// recoveryTimeout is how long the cluster may take to recover after the faults end. It allows for replicas to be
// rebuilt one at a time.
const recoveryTimeout = 3 * time.Minute

// awaitHealthy waits until the cluster is in its desired state. On a timeout, the error says what is missing.
func (c *chaos) awaitHealthy(ctx context.Context) error {
	since := time.Now()
	ctx, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	for {
		why := c.unhealthyReason(ctx, since)
		if why == "" {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("not healthy %v after the faults ended: %s", recoveryTimeout, why)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// maxLag is the number of entries that a replica may lag under load and still count as caught up.
const maxLag = 50

// unhealthyReason returns why the cluster is not in its desired state, or "" if it is. It ignores a coordinator status
// observed before since.
func (c *chaos) unhealthyReason(ctx context.Context, since time.Time) string {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	control, err := c.control()
	if err != nil {
		return err.Error()
	}
	status, err := control.Status(ctx)
	switch {
	case err != nil:
		return "the coordinator: " + err.Error()
	case !status.ObservedAt.After(since):
		// An idle coordinator refreshes its status only on a change, so trigger a pass.
		return fmt.Sprintf("the coordinator has not observed the cluster yet (wake-up error: %v)", control.Rebalance(ctx))
	case !status.Ready():
		return fmt.Sprintf("the coordinator: available %v, settled %v; %s", status.Available, status.Settled,
			strings.Join(append(status.Blocked, status.Notes...), "; "))
	}
	if err := c.removeDecommissioned(&status); err != nil {
		c.problem("%v", err)
	}
	hosted := map[uint32]bool{} // merges leave gaps in the numbers
	leaders, applied := map[uint32]*cluster.ReplicaStatus{}, map[cluster.Replica]map[uint32]uint64{}
	for _, m := range c.currentMachines() {
		s, err := m.admin.Status(ctx)
		if err != nil {
			return m.name + ": " + err.Error()
		}
		for _, r := range s.Replicas {
			if r.State != cluster.ReplicaRunning {
				return fmt.Sprintf("replica %d of partition %d on %s is %s: %s", r.ID, r.Partition, m.name, r.State, r.Reason)
			}
			key := cluster.Replica{ID: r.ID, Node: s.Node}
			if applied[key] == nil {
				applied[key] = map[uint32]uint64{}
			}
			applied[key][r.Partition], hosted[r.Partition] = r.AppliedIndex, true
			if r.Role == cluster.RoleLeader && len(r.Progress) > 0 && (leaders[r.Partition] == nil || leaders[r.Partition].Term < r.Term) {
				leaders[r.Partition] = &r
			}
		}
	}
	c.mu.Lock()
	c.mostPartitions = max(c.mostPartitions, len(hosted))
	c.mu.Unlock()
	record, err := coordinator.NewFileStore(filepath.Join(filepath.Dir(c.coordinator.logFile), "coordinator.json")).Load(ctx)
	if err != nil {
		return err.Error()
	}
	if expected := record.Map.SlotMap().Partitions(); len(hosted) != expected {
		return fmt.Sprintf("the nodes have %d partitions, but the cluster map has %d", len(hosted), expected)
	}
	for p := range hosted {
		l := leaders[p]
		switch {
		case l == nil:
			return fmt.Sprintf("partition %d has no leader", p)
		case len(l.Config.Voters) != status.ReplicationFactor || l.Config.Joint() || len(l.Config.Learners) > 0:
			return fmt.Sprintf("partition %d has the configuration %+v", p, l.Config)
		}
		for _, v := range l.Config.Voters {
			if applied[v][p]+maxLag < l.AppliedIndex {
				return fmt.Sprintf("replica %d of partition %d is behind", v.ID, p)
			}
		}
	}
	return ""
}

// hostedPartitions returns the partitions that have a replica on some machine.
func (c *chaos) hostedPartitions(ctx context.Context) (map[uint32]bool, error) {
	hosted := map[uint32]bool{}
	for _, m := range c.currentMachines() {
		s, err := m.admin.Status(ctx)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", m.name, err)
		}
		for i := range s.Replicas {
			hosted[s.Replicas[i].Partition] = true
		}
	}
	return hosted, nil
}

// compareReplicas fetches every replica's state hash and compares it with all hashes seen so far for the same revision.
// It describes a partition whose replicas are at different revisions, or returns "" if there is none.
func (c *chaos) compareReplicas(ctx context.Context) string {
	hosted, err := c.hostedPartitions(ctx)
	if err != nil {
		return err.Error()
	}
	divergence := ""
	for p := range hosted {
		seen := map[stateKey]int{}
		for _, m := range c.currentMachines() {
			s, err := m.admin.PartitionState(ctx, p)
			if err != nil {
				return m.name + ": " + err.Error()
			}
			if s.Replica == 0 || s.State != cluster.ReplicaRunning {
				continue
			}
			k := stateKey{p, s.Revision, s.MetadataHash}
			seen[k]++
			c.mu.Lock()
			was, known := c.states[k]
			c.states[k] = s.Hash
			if known {
				c.compared++
			}
			c.mu.Unlock()
			if known && was != s.Hash {
				c.problem("%s has diverged from the other replicas of partition %d at revision %d", m.name, p, s.Revision)
			}
		}
		if len(seen) != 1 {
			divergence = fmt.Sprintf("partition %d has the revisions and metadata hashes %v (count of replicas)", p, seen)
		}
	}
	return divergence
}

// awaitConvergence waits until all replicas of each partition are identical. The load must have stopped.
func (c *chaos) awaitConvergence(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		why := c.compareReplicas(ctx)
		if why == "" {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.New("replicas did not converge: " + why)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// close kills all processes.
func (c *chaos) close() {
	var all sync.WaitGroup
	for _, m := range c.currentMachines() {
		all.Go(func() {
			_ = m.close(9) // best effort: the run is over
			m.admin.Close()
			if m.disk != nil {
				_ = m.disk.unmount()
			}
		})
	}
	all.Go(func() { _ = c.coordinator.close(9) })
	all.Wait()
}
