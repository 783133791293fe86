package standby_test

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/changefeed"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestStandbyServesOnlyStaleReads(t *testing.T) {
	t.Parallel()
	east, west := directPair(t, 1, 4)
	require.Equal(t, "+OK\r\n", east.do("MSET", "a", "1", "b", "2"))
	east.do("SADD", "set", "1", "2", "3", "4", "5", "6")
	east.do("EVAL", "redis.call('set', KEYS[2], redis.call('spop', KEYS[1]))", "2", "set", "popped")
	west.act(cluster.ActionWait, 0)
	require.Equal(t, east.do("MGET", "a", "b", "popped"), west.read("MGET", "a", "b", "popped"))
	require.Equal(t, nodetest.Bulk("3"),
		west.read("EVAL_RO", "return tostring(redis.call('get', KEYS[1]) + redis.call('get', KEYS[2]))", "2", "a", "b"))
	require.Equal(t, "-"+command.ErrStandbyRead+"\r\n", west.do("GET", "a"))
	require.Equal(t, "-"+command.ErrStandbyWrite+"\r\n", west.read("SET", "a", "2"))

	// The partitions refuse by themselves, whatever the client's node believes.
	for _, args := range [][]string{{"GET", "a"}, {"SET", "a", "2"}} {
		placement, _ := west.nodes[0].Node.Placement()
		reply, err := west.nodes[0].Node.Role().Execute(t.Context(), placement.Partition([]byte("a")), fixture.NewCall(t, args...))
		require.NoError(t, err)
		require.Contains(t, string(reply), "-READONLY")
	}
	west.requireIdentical()

	_, err := west.nodes[0].Node.ChangeUsers(t.Context(), cluster.ChangeUsers{Set: []cluster.SetUser{{Name: "new", Rules: []string{"on"}}}})
	require.ErrorContains(t, err, "not the primary")
	_, err = west.nodes[0].Node.UsersStatus(t.Context())
	require.NoError(t, err)
	_, err = east.try(cluster.ActionFailover, 2)
	require.ErrorContains(t, err, "already the primary")
	_, err = west.try(cluster.ActionFailover, 1)
	require.ErrorContains(t, err, "the next timeline is 2")

	west.nodes[0].Node.Replicas()[2].State().Update(func(st *store.Store) { st.PutMetadata(store.Settings, "damage", []byte("x")) })
	require.Equal(t, []uint32{2}, west.act(cluster.ActionVerify, 0).Different)
	west.nodes[0].Node.Replicas()[1].State().Update(func(st *store.Store) { st.Set([]byte("damage"), nil, 0) })
	east.do("SET", nodetest.KeyOf(1, 4), "v")
	west.awaitReason(cluster.StandbyDiverged)
	east.awaitStatus("the standby's problem", func(s *cluster.StandbyStatus) bool { return strings.Contains(s.Message, "reports Diverged") })
}

func TestStandbyReadsAtomicallyWithoutBeingAsked(t *testing.T) {
	t.Parallel()
	east, west := directPair(t, 1, 8)
	startBank(t, east)
	west.requireAtomicStaleReads(5)
}

func TestPrimaryReadsAtomicallyBeforeItRefusesAnything(t *testing.T) {
	t.Parallel()
	east, west := directPair(t, 3, 8)
	startBank(t, east).awaitProgress(t)
	var switchover sync.WaitGroup
	defer switchover.Wait()
	defer east.pauseAfter(func() { switchover.Go(func() { west.act(cluster.ActionSwitchover, 2) }) }, "fence")()
	east.awaitReason(cluster.StandbySwitchingOver)
	east.requireAtomicStaleReads(30)
}

// requireAtomicStaleReads reads all accounts of a bank without asking for atomicity, until it has seen that many states.
func (s *site) requireAtomicStaleReads(states int) {
	t, audit := s.t, []string{"MGET", "jobs:count"}
	for i := range accounts {
		audit = append(audit, account(i))
	}
	points := map[int]bool{}
	fixture.WaitFor(t, "some consistent points", func() bool {
		for range 100 {
			c := fixture.NewCall(t, audit...)
			c.ReadAny = true
			s.nodes[0].Node.Submit([]*command.Call{c})
			if values, ok := integers(string(c.Wait())); ok {
				sum := 0
				for _, v := range values[1:] {
					sum += v
				}
				require.Zero(t, sum, "a reader saw part of a transfer")
				points[values[0]] = true
			}
		}
		return len(points) >= states
	})
}

func TestSwitchoversLoseNothing(t *testing.T) {
	t.Parallel()
	east, west := directPair(t, 3, 4)
	b := startBank(t, east, west)
	for i := range long.Pick(3, 21) {
		b.awaitProgress(t)
		east.do("SET", fmt.Sprint("expiring", i), "v", "PX", "1")
		result := west.act(cluster.ActionSwitchover, uint64(i+2))
		require.False(t, result.Failover)
		require.Contains(t, east.do("GET", "jobs:count"), "-READONLY")
		require.Equal(t, uint64(i+2), west.act(cluster.ActionSwitchover, uint64(i+2)).Status.Timeline, "a repeated request does nothing")
		// Until the former primary has heard of this timeline, it refuses to begin the next one.
		east.awaitStatus("the new timeline", func(s *cluster.StandbyStatus) bool { return s.Timeline == uint64(i+2) })
		east, west = west, east
	}
	b.awaitProgress(t)
	west.requireIdentical()
	b.requireAllOn(east)
}

func TestSwitchoverSurvivesCrashAtEachStep(t *testing.T) {
	t.Parallel()
	crashes := []struct {
		primary bool
		step    string
	}{
		{true, "fence 1"}, {false, "open 1"}, {true, "follow 1"}, {true, "record closing"}, {true, "record handedOver"},
		{true, "record demoting"}, {true, "record standby"}, {false, "record promoting"}, {false, "record primary"}, {false, "apply 1"},
	}
	for _, crash := range crashes[:long.Pick(3, len(crashes))] {
		t.Run(crash.step, func(t *testing.T) {
			t.Parallel()
			east, west := directPair(t, 1, 2)
			b, victim, reached := startBank(t, east, west), west, atomic.Bool{}
			if b.awaitProgress(t); crash.primary {
				victim = east
			}
			west.act(cluster.ActionWait, 0)
			victim.crashAt.Store(new(func(step string) error {
				if step == crash.step {
					reached.Store(true)
					return errors.New("crash")
				}
				return nil
			}))
			ctx, cancel := context.WithCancel(t.Context())
			var first sync.WaitGroup
			manager, id := west.nodes[0].Server.Standby, west.nodes[0].Node.Role().Map().ClusterID
			first.Go(func() {
				_, _ = manager.Standby(ctx, cluster.StandbyRequest{ClusterID: id, Action: cluster.ActionSwitchover, Timeline: 2})
			})
			fixture.WaitFor(t, "the step", reached.Load)
			victim.stop()
			cancel()
			first.Wait()
			if crash.step == "fence 1" {
				west.awaitStatus("the pending switchover", func(s *cluster.StandbyStatus) bool {
					return strings.Contains(s.Message, "A switchover has begun")
				})
			}
			victim.crashAt.Store(nil)
			victim.start()
			west.act(cluster.ActionSwitchover, 2)
			b.awaitProgress(t)
			east.requireIdentical()
			b.requireAllOn(west)
		})
	}
}

func TestStandbyFollowsSplitsMergesAndLayouts(t *testing.T) {
	t.Parallel()
	t.Run("direct", func(t *testing.T) { t.Parallel(); followReshapes(t, cluster.BackupLocation{}) })
	t.Run("bucket", func(t *testing.T) { t.Parallel(); followReshapes(t, newBucket(t)) })
}

func followReshapes(t *testing.T, location cluster.BackupLocation) {
	east, west := newSite(t, 1, location).createPrimary(1), newSite(t, 1, location)
	resize := func(s *site, partitions int) {
		s.change(func(spec *coordinator.Spec) { spec.Partitions = partitions })
		s.awaitPartitions(partitions)
	}
	direct, follow := location.URL == "", cluster.Follow{Location: location}
	if direct {
		follow = east.direct()
		east.change(func(spec *coordinator.Spec) { spec.Settings.Follow = west.direct() })
	}
	resize(east, 2)
	west.createStandby(follow)
	b := startBank(t, east, west)
	resize(east, 4)
	west.awaitPartitions(4)
	b.awaitProgress(t)

	if !direct {
		west.stop() // it has to catch up with all of this
	}
	resize(east, 1)
	resize(east, 2)
	east.change(func(spec *coordinator.Spec) { spec.KeyGroups, spec.ChangeKeyGroups = []string{"*1", "*2"}, true })
	fixture.WaitFor(t, "the key groups", func() bool { return east.nodes[0].Node.Layout().HasKeyGroups() })
	if direct {
		west.requireIdentical()
	}
	east.change(func(spec *coordinator.Spec) { spec.Databases, spec.ChangeDatabases = ring.Whole, true })
	fixture.WaitFor(t, "the layout", func() bool { return east.nodes[0].Node.Layout() == ring.Whole })
	if !direct {
		west.start()
	}
	west.requireIdentical()
	fixture.WaitFor(t, "the standby's layout", func() bool { return west.nodes[0].Node.Layout() == ring.Whole })

	west.change(func(spec *coordinator.Spec) { spec.Partitions = 2 })
	west.act(cluster.ActionSwitchover, 2)
	resize(west, 1)
	b.awaitProgress(t)
	east.requireIdentical()
	east.awaitPartitions(1)
	b.requireAllOn(west)
}

func TestSplitsPlannedDuringSwitchoverOutliveMerges(t *testing.T) {
	t.Parallel()
	east, west := directPair(t, 1, 1)
	east.change(func(spec *coordinator.Spec) { spec.Partitions = 2 })
	east.awaitPartitions(2)
	west.awaitPartitions(2)
	b := startBank(t, east, west)

	var planned atomic.Bool
	switching, switched := context.WithCancel(t.Context())
	defer switched()
	east.store.beforeSave.Store(new(func(r *coordinator.Record) {
		if r.Map.Count() > 2 {
			planned.Store(true)
			<-switching.Done()
		}
	}))
	east.change(func(spec *coordinator.Spec) { spec.Partitions = 4 })
	fixture.WaitFor(t, "the plan to split", planned.Load)
	west.act(cluster.ActionSwitchover, 2)
	switched()

	west.awaitPartitions(1) // one of the partitions that east was going to split is gone
	east.awaitPartitions(1)
	east.act(cluster.ActionSwitchover, 3)
	east.awaitPartitions(4)
	b.awaitProgress(t)
	west.requireIdentical()
	b.requireAllOn(east)
}

func TestStandbyFollowsEviction(t *testing.T) {
	t.Parallel()
	const limit, size = 32 << 20, 64<<10 - 100
	cache := func(n *nodetest.Node) { n.Options.MemoryLimit, n.Options.EvictionPolicy = limit, "allkeys-lru" }
	east, keys := newSite(t, 1, cluster.BackupLocation{}, cache).createPrimary(2), 0
	write := func() {
		keys++
		require.Equal(t, "+OK\r\n", east.do("SET", fmt.Sprint(keys), strings.Repeat("v", size)))
	}
	for keys*size < limit/100*95 {
		write()
	}
	west := newSite(t, 1, cluster.BackupLocation{}, cache).createStandby(east.direct()) // a full cache needs no larger standby
	for east.nodes[0].Node.Eviction().EvictedKeys() < 50 {
		write()
	}
	west.requireIdentical()
	require.Zero(t, west.nodes[0].Node.Eviction().EvictedKeys())
}

func TestFailoverThroughBucket(t *testing.T) {
	t.Parallel()
	location := newBucket(t)
	east := newSite(t, 1, location).createPrimary(4)
	west := newSite(t, 1, location).createStandby(cluster.Follow{Location: location})
	west.act(cluster.ActionSwitchover, 2)
	east, west = west, east
	east.do("MSET", "kept", "1", "changed", "1")
	west.act(cluster.ActionWait, 0)

	fixture.WaitFor(t, "the new primary's backup", func() bool {
		b, _ := openBucket(location)
		sources, _ := backup.Sources(t.Context(), b, "")
		return len(sources) == 2
	})
	east.stop()
	result := west.act(cluster.ActionFailover, 3)
	require.True(t, result.Failover)
	require.Equal(t, "*2\r\n"+nodetest.Bulk("1")+nodetest.Bulk("1"), west.do("MGET", "kept", "changed"))
	require.Equal(t, "+OK\r\n", west.do("SET", "changed", "2"))
	require.Greater(t, west.nodes[0].Node.Reached(0), uint64(1<<40), "versions of lost writes are not used again")

	fixture.WaitFor(t, "the timeline in the bucket", func() bool {
		b, _ := openBucket(location)
		r, err := b.Get(t.Context(), result.Status.Peer+"/standby/timeline.json")
		return err == nil && r.Close() == nil
	})
	findBackupOf := func(id string) error {
		b, _ := openBucket(location)
		_, _, err := backup.Find(t.Context(), b, cluster.RestoreRequest{Cluster: id, As: cluster.Identity{Name: "restored"}})
		return err
	}
	require.ErrorContains(t, findBackupOf(result.Status.Peer), "cluster "+west.id()+" has taken over")
	fixture.WaitFor(t, "a backup of the cluster that is the primary again", func() bool { return findBackupOf(west.id()) == nil })
	east.start()
	status := east.awaitStatus("the fence", func(s *cluster.StandbyStatus) bool {
		assert.NotEqual(t, "+OK\r\n", east.do("SET", "late", "1"), "the former primary accepted a write after its restart")
		return s.Role == cluster.Superseded
	})
	require.Equal(t, result.Point, status.Point)

	north := newSite(t, 1, location).createStandby(cluster.Follow{Location: location})
	// The backup from which it starts may be older than the write.
	fixture.WaitFor(t, "a write of the current primary", func() bool { return north.read("GET", "changed") == nodetest.Bulk("2") })

	b, err := openBucket(location)
	require.NoError(t, err)
	sources, err := backup.Sources(t.Context(), b, "")
	require.NoError(t, err)
	for _, source := range sources {
		require.Equal(t, map[string]string{east.id(): west.id()}[source.ClusterID], source.SupersededBy)
		for id, want := range map[string]bool{west.id(): true, "unrelated": false} { // west was the first primary
			accepts, err := changefeed.Accepts(t.Context(), b, &source, &operations.ResumeToken{Cluster: operations.ClusterHash(id)})
			require.NoError(t, err)
			require.Equal(t, want, accepts)
		}
	}
}

func TestForkTellsLostKeys(t *testing.T) {
	t.Parallel()
	east, west := directPair(t, 1, 2)
	east.do("MSET", "kept", "1", "changed", "1")
	west.act(cluster.ActionWait, 0)
	west.stopFollowing()
	west.awaitReason(cluster.StandbyNotConfigured)
	east.do("MSET", "changed", "2", "added", "2")
	east.change(func(spec *coordinator.Spec) { spec.Partitions = 4 })
	east.awaitPartitions(4)
	west.act(cluster.ActionFailover, 2)
	require.Equal(t, nodetest.Bulk("1"), west.do("GET", "changed"))

	west.change(func(spec *coordinator.Spec) { spec.Settings.Follow = east.direct() })
	fork := east.awaitStatus("the fence", func(s *cluster.StandbyStatus) bool { return s.Role == cluster.Superseded }).Fork
	require.Contains(t, east.do("SET", "late", "1"), "-READONLY")
	for key, lost := range map[string]bool{"kept": false, "changed": true, "added": true} {
		status, err := east.nodes[0].Node.Key(t.Context(), []byte(key))
		require.NoError(t, err)
		require.Equal(t, lost, fork.IsLater(0, []byte(key), status.Version), key)
	}
}

func TestMaxLossStopsPrimaryBeforeFailover(t *testing.T) {
	t.Parallel()
	east, west := directPair(t, 1, 2)
	east.setMaxLoss(3)
	west.awaitStatus("the lease", func(s *cluster.StandbyStatus) bool { return s.MaxLossSeconds == 3 })
	fixture.WaitFor(t, "a write", func() bool { return east.do("SET", "k", "v") == "+OK\r\n" })
	west.stopFollowing()
	west.awaitReason(cluster.StandbyNotConfigured)
	west.act(cluster.ActionFailover, 2)
	require.Contains(t, east.do("SET", "k", "late"), "-NOREPLICAS")
	east.awaitStatus("the refusal", func(s *cluster.StandbyStatus) bool { return s.MaxLossExceeded })
	a, b := nodetest.KeyOf(0, 2), nodetest.KeyOf(1, 2)
	require.Contains(t, east.do("MSET", a, "late", b, "late"), "-NOREPLICAS")
	require.Contains(t, east.do("EVAL", "redis.call('set', KEYS[1], 1) redis.call('set', KEYS[2], 1)", "2", a, b), "-NOREPLICAS")
	require.Contains(t, east.do("FLUSHALL"), "-NOREPLICAS")
	require.Equal(t, nodetest.Bulk("v"), east.do("GET", "k"))
	require.Equal(t, ":1\r\n", east.do("DBSIZE"), "a read that locks the partitions")

	var clients sync.WaitGroup
	for range 8 { // the reads meet the locks of the refused writes
		clients.Go(func() {
			for range 25 {
				assert.Contains(t, east.do("EVAL", "redis.call('set', KEYS[1], 1) redis.call('set', KEYS[2], 1)", "2", a, b)[:1], "-")
				assert.NotContains(t, east.do("EVAL_RO", "return redis.call('exists', KEYS[1], KEYS[2])", "2", a, b), "-NOREPLICAS")
			}
		})
	}
	clients.Wait()
}

func TestFailoverReadsLogWhileItWaitsForMaxLoss(t *testing.T) {
	t.Parallel()
	east, west := directPair(t, 1, 1)
	const maxLoss = 3600 // the failover outlasts the test
	east.setMaxLoss(maxLoss)
	west.awaitStatus("the lease", func(s *cluster.StandbyStatus) bool { return s.MaxLossSeconds == maxLoss })
	west.change(func(spec *coordinator.Spec) {
		spec.Settings.Promote = cluster.Promotion{Timeline: 2, Action: cluster.ActionFailover}
	})
	west.awaitReason(cluster.StandbyPromoting)
	for _, value := range []string{"1", "2"} { // the first may arrive before the wait begins
		east.write("SET", "k", value)
		fixture.WaitFor(t, "the write", func() bool { return west.read("GET", "k") == nodetest.Bulk(value) })
	}
}

func TestMaxLossHoldsAcrossSwitchover(t *testing.T) {
	t.Parallel()
	east, west := directPair(t, 1, 1)
	for _, s := range []*site{east, west} {
		s.setMaxLoss(3)
	}
	west.act(cluster.ActionSwitchover, 2)
	require.Equal(t, 3, east.act(cluster.ActionStatus, 0).Status.MaxLossSeconds, "a failover back must wait for the lease")
	fixture.WaitFor(t, "a write", func() bool { return west.do("SET", "k", "v") == "+OK\r\n" })
	east.stop()
	fixture.WaitFor(t, "the end of the lease", func() bool { return strings.HasPrefix(west.do("SET", "k", "v"), "-NOREPLICAS") })
}

func TestDirectStreamingNeedsTrustAndPermissions(t *testing.T) {
	t.Parallel()
	east := newSite(t, 1, cluster.BackupLocation{}).createPrimary(1)
	_, err := east.nodes[0].Node.ChangeUsers(t.Context(), cluster.ChangeUsers{Set: []cluster.SetUser{
		{Name: "default", Rules: []string{">admin"}}, {Name: "reader", Rules: []string{"on", ">secret", "~*", "+psync"}},
		{Name: "standby", Rules: []string{"on", ">secret", "~*", "+psync", "+acl"}},
	}})
	require.NoError(t, err)
	server := httptest.NewTLSServer(east.nodes[0].Server.API.Handler)
	t.Cleanup(server.Close)
	login := t.TempDir()
	put := func(name, content string) {
		require.NoError(t, os.WriteFile(filepath.Join(login, name), []byte(content), 0o600))
	}
	requireRefusal := func(text string) {
		fixture.WaitFor(t, text, func() bool { // a handshake can time out on a busy machine
			_, err := standby.Find(t.Context(), standby.Access{Login: login}, cluster.RestoreRequest{Address: server.URL})
			require.Error(t, err)
			return strings.Contains(err.Error(), text)
		})
	}
	requireRefusal("as ca.crt")
	put("ca.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	requireRefusal("requires a login")
	put("user", "reader")
	put("password", "secret\n")
	requireRefusal("needs the permissions")
	put("user", "standby")
	west := newSite(t, 1, cluster.BackupLocation{}, func(n *nodetest.Node) { n.Options.FollowLogin = login })
	west.createStandby(cluster.Follow{Address: server.URL}).requireIdentical()
}

func TestClusterWithoutStandbyWritesNothing(t *testing.T) {
	t.Parallel()
	var polls atomic.Int64
	east := newSite(t, 1, newBucket(t), watchBucket(func(name string) error {
		if strings.Contains(name, "/standby/") {
			assert.Contains(t, name, "/reports/first/0.json", "one request per poll is enough")
			polls.Add(1)
		}
		return nil
	})).createPrimary(1)
	fixture.WaitFor(t, "two polls", func() bool { return polls.Load() >= 2 })
	require.Equal(t, cluster.Primary, east.act(cluster.ActionStatus, 0).Status.Role)
	require.Equal(t, "+OK\r\n", east.do("SET", "k", "v"))
	east.nodes[0].Node.ViewStore(func(st *store.Store) { require.Zero(t, st.MetadataCount(store.Replication)) })
	require.Nil(t, east.nodes[0].Node.Role().Status())
}
