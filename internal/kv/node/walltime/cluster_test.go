package walltime_test

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

const year = 365 * 24 * time.Hour

func start(t *testing.T, o nodetest.Options) []*nodetest.Node {
	configure := o.Configure
	o.Configure = func(n *nodetest.Node) {
		if n.Options.Clock = new(nodetest.Clock); configure != nil {
			configure(n)
		}
	}
	return nodetest.Start(t, o)
}

func setSkew(n *nodetest.Node, d time.Duration) { n.Options.Clock.(*nodetest.Clock).SetSkew(d) }

// restartWithSkew makes all nodes accept a time.
func restartWithSkew(t *testing.T, d time.Duration, nodes ...*nodetest.Node) {
	for _, n := range nodes {
		n.Stop()
		setSkew(n, d)
	}
	for _, n := range nodes {
		n.Start()
	}
	nodetest.WaitReady(t, nodes...)
}

func problems(t *testing.T, n *nodetest.Node) string {
	s, err := n.Node.Status(t.Context())
	require.NoError(t, err)
	return strings.Join(s.Problems, "\n")
}

func integer(t *testing.T, reply string) int64 {
	n, err := strconv.ParseInt(strings.Trim(strings.TrimPrefix(reply, "*1\r\n"), ":\r\n"), 10, 64)
	require.NoError(t, err)
	return n
}

// requireRightTime checks that a new key gets its expiry time from the true time.
func requireRightTime(t *testing.T, n *nodetest.Node, key string) {
	t.Helper()
	before := time.Now()
	require.Equal(t, "+OK\r\n", n.Do("SET", key, "1", "EX", "600"))
	written := time.UnixMilli(integer(t, n.Do("PEXPIRETIME", key))).Add(-600 * time.Second)
	require.WithinRange(t, written, before.Add(-time.Second), time.Now().Add(time.Second))
}

func awaitExpiry(t *testing.T, n *nodetest.Node, key string) {
	fixture.WaitFor(t, key+" to expire", func() bool { return n.Do("EXISTS", key) == ":0\r\n" })
}

func resetTime(t *testing.T, partitions int, nodes ...*nodetest.Node) {
	for p := range uint32(partitions) {
		fixture.WaitFor(t, "a reset", func() bool {
			leader := nodetest.Leader(t, p, nodes...)
			client := admin.NewClient(leader.Options.PeerAddress)
			defer client.Close()
			err := client.ResetTime(t.Context(), cluster.ResetTime{ClusterID: leader.Node.Map().ClusterID, Partition: p})
			if !errors.Is(err, cluster.ErrNotLeader) && !errors.Is(err, cluster.ErrConflict) {
				require.NoError(t, err)
			}
			return err == nil
		})
	}
}

func TestStepOfTheLeadersClockChangesNothing(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 2, 3} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) {
			t.Parallel()
			nodes := start(t, nodetest.Options{Nodes: size})
			leader := nodetest.Leader(t, 0, nodes...)
			requireRightTime(t, leader, "session")
			for _, skew := range []time.Duration{time.Hour, -10 * year, 10 * year, 5 * time.Second} {
				setSkew(leader, skew)
				requireRightTime(t, leader, "other")
				require.Equal(t, ":1\r\n", leader.Do("EXISTS", "session"))
				fixture.WaitFor(t, "a report", func() bool { return strings.Contains(problems(t, leader), "the node ignores it") })
			}
			setSkew(leader, 0)
			require.Equal(t, "+OK\r\n", leader.Do("SET", "lock", "1", "PX", "20"))
			awaitExpiry(t, leader, "lock")
			fixture.WaitFor(t, "the end of the report", func() bool { return problems(t, leader) == "" })
		})
	}
}

func TestNodesOnOneMachineDoNotConfirmItsStep(t *testing.T) {
	t.Parallel()
	shared := new(nodetest.Clock)
	nodes := start(t, nodetest.Options{Nodes: 3, Configure: func(n *nodetest.Node) { n.Options.Clock = shared }})
	requireRightTime(t, nodes[0], "session")
	shared.SetSkew(time.Hour)
	for _, n := range nodes {
		fixture.WaitFor(t, "a report", func() bool { return strings.Contains(problems(t, n), "1h0m0s ahead") })
	}
	requireRightTime(t, nodes[0], "other")
}

// With one replica, the node leads before it has heard from any other.
func TestNodeThatStartsWithAWrongClockUsesTheTimeOfTheOthers(t *testing.T) {
	t.Parallel()
	nodes := start(t, nodetest.Options{Nodes: 3, Partitions: 4, Replicas: 1})
	key, other, owner := nodetest.KeyOf(0, 4), nodetest.KeyOf(1, 4), nodetest.Leader(t, 0, nodes...)
	requireRightTime(t, owner, key)
	for _, skew := range []time.Duration{year, -year} {
		restartWithSkew(t, skew, owner)
		require.Equal(t, ":1\r\n", owner.Do("EXISTS", key))
		requireRightTime(t, owner, key)
		script := "redis.call('SET', KEYS[1], 1, 'EX', 600) redis.call('SET', KEYS[2], 1, 'EX', 600)"
		require.Equal(t, "$-1\r\n", owner.Do("EVAL", script, "2", key, other))
		require.InDelta(t, 600, integer(t, owner.Do("TTL", other)), 60, "a transaction that the node coordinates")
	}
}

func TestScriptsAcrossPartitionsUseTheTimeOfALogInTheFuture(t *testing.T) {
	t.Parallel()
	n := start(t, nodetest.Options{Nodes: 1, Partitions: 2})[0]
	lock, other := nodetest.KeyOf(0, 2), nodetest.KeyOf(1, 2)
	restartWithSkew(t, time.Hour, n)
	require.Equal(t, "+OK\r\n", n.Do("SET", other, "1"))
	require.Equal(t, ":0\r\n", n.Do("DEL", lock))
	restartWithSkew(t, 0, n)
	const acquire = "redis.call('SET', KEYS[2], 1, 'EX', 600) return redis.call('SET', KEYS[1], 1, 'NX', 'EX', 600)"
	require.Equal(t, "+OK\r\n", n.Do("EVAL", acquire, "2", lock, other))
	require.Equal(t, "$-1\r\n", n.Do("EVAL", acquire, "2", lock, other), "the lock is held")
	resetTime(t, 2, n)
	for _, key := range []string{lock, other} {
		require.InDelta(t, 570, integer(t, n.Do("TTL", key)), 30)
	}
}

func TestResetFindsTheKeysThatATransactionWroteAtAnotherPartitionsTime(t *testing.T) {
	t.Parallel()
	n := start(t, nodetest.Options{Nodes: 1, Partitions: 2})[0]
	right, ahead := "{"+nodetest.KeyOf(0, 2)+"}", nodetest.KeyOf(1, 2)
	restartWithSkew(t, time.Hour, n)
	require.Equal(t, "+OK\r\n", n.Do("SET", ahead, "1"))
	restartWithSkew(t, 0, n)
	n.Do("SET", right+"session", "1", "EX", "4200") // it expires at the same time as the lock
	const script = `redis.call('INCR', KEYS[1])
		redis.call('SET', KEYS[2], 1, 'EX', 600)
		redis.call('SET', KEYS[3], 1, 'EX', 600)
		return redis.call('HSETEX', KEYS[4], 'EX', 600, 'FIELDS', 1, 'scripted', 1)`
	require.Equal(t, ":1\r\n", n.Do("EVAL", script, "4", ahead, right+"lock", right+"renewed", right+"hash"))
	require.Equal(t, ":1\r\n", n.Do("MSETEX", "2", ahead, "1", right+"planned", "1", "EX", "600"))
	n.Do("EXPIRE", right+"renewed", "600")
	n.Do("HSETEX", right+"hash", "EX", "600", "FIELDS", "1", "direct", "1")
	require.Greater(t, integer(t, n.Do("TTL", right+"lock")), int64(3600), "the partition's own time is right")
	restartWithSkew(t, 0, n)

	for range 2 {
		resetTime(t, 2, n)
		for _, key := range []string{"lock", "renewed", "planned"} {
			require.InDelta(t, 570, integer(t, n.Do("TTL", right+key)), 30, key)
		}
		for _, field := range []string{"scripted", "direct"} {
			require.InDelta(t, 570, integer(t, n.Do("HTTL", right+"hash", "FIELDS", "1", field)), 30, field)
		}
		require.InDelta(t, 4170, integer(t, n.Do("TTL", right+"session")), 30)
	}
}

func TestResetLetsKeysExpireAgain(t *testing.T) {
	t.Parallel()
	tiered := func(n *nodetest.Node) { n.Options.Tiering, n.Options.MemoryLimit = n.Options.Name != "n3", 256<<20 }
	for _, o := range []nodetest.Options{{Nodes: 1, Partitions: 1}, {Nodes: 3, Partitions: 4, Configure: tiered}} {
		t.Run(fmt.Sprint(o.Nodes, " nodes"), func(t *testing.T) {
			t.Parallel()
			nodes := start(t, o)
			n := nodes[0]
			n.Do("SET", "gone", "1", "EX", "1800")
			n.Do("SET", "month", "1", "EX", "2592000")
			month := n.Do("PEXPIRETIME", "month")
			restartWithSkew(t, time.Hour, nodes...)
			for p := range uint32(o.Partitions) {
				n.Do("SET", nodetest.KeyOf(p, o.Partitions), "1")
			}
			restartWithSkew(t, 0, nodes...)
			n.Do("SET", "lock", "1", "PX", "20")
			value := strings.Repeat("v", 2000) // large enough for trees and value files
			n.Do("HSETEX", "fields", "PX", "20", "FIELDS", "2", "short", value, "brief", value)
			n.Do("HSETEX", "fields", "EX", "600", "FIELDS", "1", "long", value)
			n.Do("XGROUP", "CREATE", "jobs", "workers", "$", "MKSTREAM")
			n.Do("XADD", "jobs", "*", "job", value)
			n.Do("XREADGROUP", "GROUP", "workers", "crashed", "STREAMS", "jobs", ">")
			sessions := []string{"EXISTS"}
			for i := range 200 {
				sessions = append(sessions, fmt.Sprint("session", i))
				n.Do("SET", sessions[i+1], value, "EX", "600")
			}
			require.Equal(t, ":20\r\n", n.Do("PTTL", "lock"))
			require.Contains(t, problems(t, n), "keys do not expire")
			spill(t, nodes)

			var readers sync.WaitGroup
			stop := make(chan struct{})
			readers.Go(func() { // no read may combine the old time with the new expiry times, or the reverse
				for {
					select {
					case <-stop:
						return
					default:
					}
					ttl, gone := n.Do("TTL", "session7"), n.Do("EXISTS", "gone")
					if ttl != ":600\r\n" && !strings.HasPrefix(ttl, ":5") || gone != ":0\r\n" {
						t.Errorf("TTL %q, and EXISTS of an expired key %q", ttl, gone)
						return
					}
				}
			})
			resetTime(t, o.Partitions, nodes...)
			resetTime(t, o.Partitions, nodes...)
			close(stop)
			readers.Wait()

			awaitExpiry(t, n, "lock")
			fixture.WaitFor(t, "a field to expire", func() bool { return n.Do("HLEN", "fields") == ":1\r\n" })
			fixture.WaitFor(t, "the job to become idle", func() bool {
				return strings.Contains(n.Do("XAUTOCLAIM", "jobs", "workers", "next", "20", "0"), "job")
			})
			for range 2 {
				require.Equal(t, ":200\r\n", n.Do(sessions...))
				require.InDelta(t, 570, integer(t, n.Do("HTTL", "fields", "FIELDS", "1", "long")), 30)
				require.Equal(t, month, n.Do("PEXPIRETIME", "month"))
				requireRightTime(t, n, "new")
				requireEqualReplicas(t, o.Partitions, nodes)
				restartWithSkew(t, 0, nodes...)
			}
		})
	}
}

// spill moves all values to the volume, on the nodes with tiering.
func spill(t *testing.T, nodes []*nodetest.Node) {
	for _, n := range nodes {
		if n.Options.Tiering {
			fixture.WaitFor(t, "cold values", func() bool {
				require.NoError(t, n.Node.Tiering().SpillAll())
				return !slices.ContainsFunc(n.Node.Replicas(), func(r *replica.Replica) bool { return !r.State().HasCold() })
			})
		}
	}
}

func requireEqualReplicas(t *testing.T, partitions int, nodes []*nodetest.Node) {
	for p := range uint32(partitions) {
		fixture.WaitFor(t, "equal replicas with the right time", func() bool {
			states := map[string]bool{}
			for _, n := range nodes {
				revision, hash, _, err := n.Node.Replicas()[p].State().Hashes()
				require.NoError(t, err)
				states[fmt.Sprint(revision, hash, n.Node.Replicas()[p].Time() > time.Now().UnixMilli()+1000)] = true
			}
			return len(states) == 1
		})
	}
	for _, n := range nodes {
		require.Empty(t, problems(t, n))
	}
}

// archivedCluster is one node that archives its log.
type archivedCluster struct {
	*nodetest.Node
	t        *testing.T
	location bucket.Bucket
}

func startArchived(t *testing.T) archivedCluster {
	location := cluster.BackupLocation{URL: "file://" + t.TempDir()}
	open := func(l cluster.BackupLocation) (bucket.Bucket, error) { return backup.OpenLocation(l, "") }
	b, err := open(location)
	require.NoError(t, err)
	c := archivedCluster{t: t, location: b, Node: start(t, nodetest.Options{
		Configure: func(n *nodetest.Node) { n.Options.OpenBackups = open },
		EditMap:   func(m *cluster.Map) { m.Settings.Backups = cluster.Backups{Location: location, LogSeconds: 1} },
	})[0]}
	c.Do("SET", "counter", "0")
	c.backUp(cluster.StartBackup{Name: "first"})
	return c
}

func (c archivedCluster) backUp(request cluster.StartBackup) (status *cluster.BackupsStatus) {
	request.ClusterID = c.Node.Node.Map().ClusterID
	fixture.WaitFor(c.t, "a backup to start", func() bool {
		_, err := c.Server.Backups.StartBackup(c.t.Context(), request)
		return err == nil
	})
	fixture.WaitFor(c.t, "the backup", func() bool {
		status, _ = c.Server.Backups.BackupsStatus(c.t.Context())
		return status != nil && status.Running == nil
	})
	return status
}

// count increments the counter, archives that, and returns a time after the write that the archive covers.
func (c archivedCluster) count() cluster.Millis {
	c.Do("INCR", "counter")
	after := time.Now().UnixMilli() + 1
	fixture.WaitFor(c.t, "the next millisecond", func() bool { return time.Now().UnixMilli() > after })
	require.NoError(c.t, c.Node.Node.Archiver().ArchiveNow(c.t.Context()))
	return cluster.Millis(after)
}

// restore returns the counter at a time, or the latest one.
func (c archivedCluster) restore(at cluster.Millis) (string, error) {
	found, m, err := backup.Find(c.t.Context(), c.location, cluster.RestoreRequest{At: at})
	if err != nil {
		return "", err
	}
	s, err := restore.OpenRestorePoint(c.location, m, &found.Restore, c.t.TempDir()).Store(c.t.Context(), 0)
	if err != nil {
		return "", err
	}
	it, _ := s.Get([]byte("counter"))
	return string(it.Value), nil
}

func (c archivedCluster) requireCounter(at cluster.Millis, want string) {
	c.t.Helper()
	got, err := c.restore(at)
	require.NoError(c.t, err)
	require.Equal(c.t, want, got)
}

func TestStepLeavesBackupsRight(t *testing.T) {
	t.Parallel()
	c := startArchived(t)
	setSkew(c.Node, year)
	first := c.count()
	status := c.backUp(cluster.StartBackup{})
	setSkew(c.Node, 0)
	second := c.count()
	c.count()
	require.WithinDuration(t, time.Now(), time.UnixMilli(int64(status.Backups[0].Taken)), time.Hour)
	c.requireCounter(first, "1")
	c.requireCounter(second, "2")
}

func TestResetMakesBackupsRightAgain(t *testing.T) {
	t.Parallel()
	c := startArchived(t)
	before := c.count()
	restartWithSkew(t, year, c.Node)
	c.count()
	c.backUp(cluster.StartBackup{Name: "future"})
	restartWithSkew(t, 0, c.Node)
	during := c.count()
	c.requireCounter(before, "1")
	c.requireCounter(0, "3")
	_, err := c.restore(during)
	require.ErrorContains(t, err, "a clock was wrong")
	status, err := c.Server.Backups.BackupsStatus(t.Context())
	require.NoError(t, err)
	require.Equal(t, cluster.BackupInFuture, status.Problem.Reason)

	resetTime(t, 1, c.Node)
	c.backUp(cluster.StartBackup{Name: "repaired", DiscardFuture: true})
	after := c.count()
	c.count()
	c.requireCounter(before, "1")
	c.requireCounter(after, "4")
	c.requireCounter(0, "5")
	_, err = c.restore(during)
	require.ErrorContains(t, err, "a clock was wrong")
	status = c.backUp(cluster.StartBackup{Name: "last"})
	require.Nil(t, status.Problem)
	require.Equal(t, "last", status.Backups[0].Name)
}
