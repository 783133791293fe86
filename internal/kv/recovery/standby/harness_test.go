package standby_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator/coordtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// site is one of two clusters, with a real coordinator.
type site struct {
	t     *testing.T
	nodes []*nodetest.Node
	co    *coordinator.Coordinator
	spec  coordinator.Spec
	// crashAt, if set, is called before each step of replication, and can make it fail.
	crashAt atomic.Pointer[func(step string) error]
	store   slowStore

	mu sync.RWMutex // held exclusively while nodes stop or start
}

// slowStore lets a test delay the coordinator between a decision and its effect.
type slowStore struct {
	coordtest.Store
	beforeSave atomic.Pointer[func(*coordinator.Record)]
}

func (s *slowStore) Save(ctx context.Context, r *coordinator.Record) error {
	if delay := s.beforeSave.Load(); delay != nil {
		(*delay)(r)
	}
	return s.Store.Save(ctx, r)
}

func openBucket(d cluster.BackupLocation) (bucket.Bucket, error) {
	return backup.OpenLocation(d, "")
}

func newBucket(t *testing.T) cluster.BackupLocation {
	return cluster.BackupLocation{URL: "file://" + t.TempDir()}
}

// newSite starts the nodes of a cluster that does not exist yet. It backs up to location, unless that is empty.
func newSite(t *testing.T, nodes int, location cluster.BackupLocation, configure ...func(*nodetest.Node)) *site {
	s := &site{t: t, spec: coordinator.Spec{ReplicationFactor: nodes, VirtualNodes: 16, Settings: cluster.DefaultSettings()}}
	if location.URL != "" {
		s.spec.Settings.Backups = cluster.Backups{Location: location, LogSeconds: 1}
	}
	clients := map[string]*admin.Client{}
	for i := range nodes {
		n := nodetest.NewNode(t, fmt.Sprint("n", i+1))
		n.Options.OpenBackups, n.Options.OpenRestore, n.Options.OpenFollow = openBucket, openBucket, openBucket
		n.BeforeStandbyWrite = func(step string) error {
			if crash := s.crashAt.Load(); crash != nil {
				return (*crash)(step)
			}
			return nil
		}
		for _, f := range configure {
			f(n)
		}
		n.Start()
		s.nodes, clients[n.Options.Name] = append(s.nodes, n), admin.NewClient(n.Options.PeerAddress)
		slot := coordinator.MemberSlot{Name: n.Options.Name, PeerAddress: n.Options.PeerAddress, Wanted: true}
		s.spec.MemberSlots = append(s.spec.MemberSlots, slot)
	}
	s.co = coordinator.New(coordinator.Config{
		Store: &s.store, Dial: func(m coordinator.MemberSlot) cluster.Admin { return clients[m.Name] },
		Limits: coordinator.Limits{MergeDelay: time.Millisecond},
	})
	return s
}

func (s *site) create() *site {
	s.co.SetSpec(s.spec)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for last := ""; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
			result, err := s.co.Tick(ctx) // the next pass repeats what has failed
			if now := fmt.Sprint(result.Blocked, err); now != last {
				last = now
				s.t.Log("coordinator:", now)
			}
		}
	})
	s.t.Cleanup(func() { cancel(); running.Wait() })
	for _, n := range s.nodes {
		fixture.WaitFor(s.t, "a node to become ready", func() bool { ready, _ := n.Node.Ready(); return ready })
	}
	return s
}

func (s *site) createPrimary(partitions int) *site {
	s.spec.Partitions = partitions
	return s.create()
}

func (s *site) createStandby(f cluster.Follow) *site { return s.find(f).create() }

// find chooses the snapshot from which the cluster is created as a standby.
func (s *site) find(f cluster.Follow) *site {
	s.spec.Settings.Follow = f
	fixture.WaitFor(s.t, "a snapshot of the primary", func() bool {
		request := cluster.RestoreRequest{Standby: true, Location: f.Location, Address: f.Address}
		found, err := s.nodes[0].Server.Backups.FindBackup(s.t.Context(), request)
		if err == nil {
			s.spec.Restore = &found.Restore
		}
		return err == nil
	})
	return s
}

func (s *site) id() string { return s.nodes[0].Node.Role().Map().ClusterID }

func (s *site) setMaxLoss(seconds int) {
	s.change(func(spec *coordinator.Spec) { spec.Settings.MaxLossSeconds = seconds })
	fixture.WaitFor(s.t, "the setting", func() bool { return s.nodes[0].Node.Role().Map().Settings.MaxLossSeconds == seconds })
}

func (s *site) setFollow(f cluster.Follow) {
	s.change(func(spec *coordinator.Spec) { spec.Settings.Follow = f })
	fixture.WaitFor(s.t, "the setting", func() bool { return s.nodes[0].Node.Role().Map().Settings.Follow == f })
}

// pauseAt waits until replication is about to take a step whose description starts with prefix, and holds it there.
func (s *site) pauseAt(prefix string) (resume func()) { return s.pauseAfter(func() {}, prefix) }

// pauseAfter is like pauseAt, for a step that start causes.
func (s *site) pauseAfter(start func(), prefix string) (resume func()) {
	var reached atomic.Bool
	paused, resume := context.WithCancel(s.t.Context())
	s.crashAt.Store(new(func(step string) error {
		if strings.HasPrefix(step, prefix) {
			reached.Store(true)
			<-paused.Done()
		}
		return nil
	}))
	start()
	fixture.WaitFor(s.t, "the step "+prefix, reached.Load)
	return resume
}

func (s *site) stopFollowing() { s.setFollow(cluster.Follow{}) }

func (s *site) awaitReason(reason cluster.StandbyReason) {
	s.t.Helper()
	s.awaitStatus(fmt.Sprintf("the reason %q", reason), func(status *cluster.StandbyStatus) bool { return status.Reason == reason })
}

func (s *site) change(edit func(*coordinator.Spec)) {
	edit(&s.spec)
	s.co.SetSpec(s.spec)
}

func (s *site) direct() cluster.Follow {
	return cluster.Follow{Address: "http://" + s.nodes[0].Options.HTTPAddress}
}

// directPair returns a primary and its standby, which follow each other without a bucket.
func directPair(t *testing.T, nodes, partitions int) (east, west *site) {
	east, west = newSite(t, nodes, cluster.BackupLocation{}), newSite(t, 1, cluster.BackupLocation{})
	east.spec.Settings.Follow = west.direct()
	return east.createPrimary(partitions), west.createStandby(east.direct())
}

func (s *site) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range s.nodes {
		n.Stop()
	}
}

func (s *site) start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range s.nodes {
		n.Start()
	}
}

// submit executes a command on the last node. With stale, it is a read that a standby serves.
func (s *site) submit(stale bool, args ...string) string {
	s.mu.RLock()
	n := s.nodes[len(s.nodes)-1].Node
	s.mu.RUnlock()
	if n == nil {
		return "-LOADING down"
	}
	c := fixture.NewCall(s.t, args...)
	c.ReadAny, c.Atomic = stale, true // a primary serves stale reads atomically only on request
	n.Submit([]*command.Call{c})
	return string(c.Wait())
}

func (s *site) do(args ...string) string   { return s.submit(false, args...) }
func (s *site) read(args ...string) string { return s.submit(true, args...) }

func (s *site) try(action cluster.StandbyAction, timeline uint64) (*cluster.StandbyResult, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), nodetest.Timeout)
	defer cancel()
	return s.nodes[0].Server.Standby.Standby(ctx, cluster.StandbyRequest{ClusterID: s.id(), Action: action, Timeline: timeline})
}

// act repeats an action that an election has interrupted.
func (s *site) act(action cluster.StandbyAction, timeline uint64) (result *cluster.StandbyResult) {
	s.t.Helper()
	logged := ""
	fixture.WaitFor(s.t, "the action "+string(action), func() bool {
		var err error
		if result, err = s.try(action, timeline); err != nil && err.Error() != logged {
			logged = err.Error()
			s.t.Log("repeating", action, "after", err)
		}
		return err == nil
	})
	return result
}

func (s *site) requireIdentical() {
	s.t.Helper()
	result := s.act(cluster.ActionVerify, 0)
	require.Positive(s.t, result.Compared)
	require.Empty(s.t, result.Different)
}

func (s *site) awaitStatus(what string, holds func(*cluster.StandbyStatus) bool) (status *cluster.StandbyStatus) {
	s.t.Helper()
	fixture.WaitFor(s.t, what, func() bool {
		status = s.nodes[0].Node.Role().Status()
		return status != nil && holds(status)
	})
	return status
}

func (s *site) awaitPartitions(count int) {
	s.t.Helper()
	fixture.WaitFor(s.t, fmt.Sprint(count, " partitions"), func() bool { return s.nodes[0].Node.Role().Map().SlotMap().Partitions() == count })
}

const (
	accounts = 12
	// The transfer also queues a job with the next number, so that lost and repeated writes show.
	transfer = `redis.call('decrby', KEYS[1], 7); redis.call('incrby', KEYS[2], 7)
		return redis.call('rpush', KEYS[4], redis.call('incr', KEYS[3]))`
)

// bank runs transfers on whichever cluster accepts them, and checks the sum on both.
type bank struct {
	acknowledged, unknown, audits atomic.Int64
	stop                          func()
}

func account(i int) string { return fmt.Sprint("account:", i%accounts) }

func startBank(t *testing.T, sites ...*site) *bank {
	b, audit := &bank{}, []string{"MGET", "jobs:count"}
	for i := range accounts {
		audit = append(audit, account(i))
	}
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	b.stop = func() { cancel(); clients.Wait() }
	t.Cleanup(b.stop)
	for n, s := range sites {
		clients.Go(func() {
			for i := n; ctx.Err() == nil; i++ {
				switch reply := s.do("EVAL", transfer, "4", account(i), account(i*5+1), "jobs:count", "jobs"); {
				case reply[0] == ':':
					b.acknowledged.Add(1)
				case strings.HasPrefix(reply, "-"+command.UnknownResult):
					b.unknown.Add(1)
				}
				time.Sleep(5 * time.Millisecond)
			}
		})
		clients.Go(func() {
			for seen := 0; ctx.Err() == nil; time.Sleep(2 * time.Millisecond) {
				if values, ok := integers(s.read(audit...)); ok {
					sum := 0
					for _, v := range values[1:] {
						sum += v
					}
					if !assert.Zero(t, sum, "a reader saw part of a transfer") || !assert.GreaterOrEqual(t, values[0], seen, "a reader went back") {
						return
					}
					seen = values[0]
					b.audits.Add(1)
				}
			}
		})
	}
	return b
}

// integers decodes an array of numbers, in which null counts as 0.
func integers(reply string) (values []int, ok bool) {
	for _, line := range strings.Fields(reply)[1:] {
		if n, err := strconv.Atoi(line); err == nil || line == "$-1" {
			values = append(values, n)
		}
	}
	return values, reply[0] == '*'
}

// awaitProgress waits for some more transfers and audits.
func (b *bank) awaitProgress(t *testing.T) {
	t.Helper()
	transfers, audits := b.acknowledged.Load(), b.audits.Load()
	fixture.WaitFor(t, "more transfers", func() bool { return b.acknowledged.Load() >= transfers+10 && b.audits.Load() >= audits+10 })
}

// requireAllOn stops the bank, and checks that a cluster has every acknowledged job once and in order.
func (b *bank) requireAllOn(s *site) {
	b.stop()
	jobs, _ := integers(s.do("LRANGE", "jobs", "0", "-1"))
	for i, job := range jobs {
		require.Equal(s.t, i+1, job)
	}
	require.GreaterOrEqual(s.t, int64(len(jobs)), b.acknowledged.Load())
	require.LessOrEqual(s.t, int64(len(jobs)), b.acknowledged.Load()+b.unknown.Load())
}
