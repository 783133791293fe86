package compat

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/releases"
)

// upgrade is a cluster in a rolling upgrade from a released version to the current one.
type upgrade struct {
	cluster      *localcluster.Cluster
	nodes        []localcluster.Node
	program      string       // symlink to the binary that nodes run
	old          atomic.Int32 // nodes still on the released version
	afterRestart func()       // optional

	hashes  map[revisionKey]string // state hashes; used only by compare
	matches int                    // number of successful hash comparisons
}

type revisionKey struct {
	partition uint32
	revision  uint64
	metadata  string // hash of what changes without a new revision, such as locks
}

const upgradePartitions = 4

// startReleased starts a cluster of a released version.
func startReleased(t *testing.T, r release, edits ...func(*localcluster.Options)) *upgrade {
	released, dir := r.build(t, "kvnode"), t.TempDir()
	u := &upgrade{program: filepath.Join(dir, "kvnode"), hashes: map[revisionKey]string{}}
	require.NoError(t, os.Symlink(released, u.program))
	port, err := localcluster.FreePort(3)
	require.NoError(t, err)
	options := localcluster.Options{
		Nodes: 3, Partitions: upgradePartitions, Dir: filepath.Join(dir,
			"cluster"), Port: port, Binary: u.program, RestartDelay: 100 * time.Millisecond,
	}
	for _, edit := range edits {
		edit(&options)
	}
	u.cluster, err = localcluster.Open(options)
	require.NoError(t, err)
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- u.cluster.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		require.NoError(t, <-ended)
		require.NoError(t, u.cluster.Close())
	})
	require.Eventually(t, func() bool { return isSteady(u.cluster.Status(ctx)) }, waitTimeout, 20*time.Millisecond)
	u.nodes = u.cluster.Status(ctx).Nodes
	u.old.Store(int32(len(u.nodes)))
	return u
}

// isSteady is like Ready, but also holds for a cluster whose format is too old.
func isSteady(s localcluster.Status) bool {
	return s.Ready() || (s.Available && s.Postponed)
}

func (u *upgrade) addresses() (all []string) {
	for _, node := range u.nodes {
		all = append(all, node.RESP)
	}
	return all
}

// roll restarts the nodes one at a time with the current binary.
func (u *upgrade) roll(t *testing.T) { u.rollTo(t, kvnodePath) }

// rollTo restarts the nodes one at a time with the given binary.
func (u *upgrade) rollTo(t *testing.T, binary string) {
	u.install(t, binary)
	for i := range u.nodes {
		u.restart(t, i)
		if u.afterRestart != nil {
			u.afterRestart()
		}
	}
}

// install sets the binary that nodes run after their next restart.
func (u *upgrade) install(t *testing.T, binary string) {
	next := u.program + ".next"
	require.NoError(t, os.Symlink(binary, next))
	require.NoError(t, os.Rename(next, u.program))
}

func (u *upgrade) restart(t *testing.T, i int) {
	before := u.cluster.Status(t.Context()).Nodes[i]
	u.old.Add(-1)
	require.NoError(t, syscall.Kill(before.PID, syscall.SIGTERM))
	require.Eventually(t, func() bool {
		s := u.cluster.Status(t.Context())
		return s.Nodes[i].Restarts > before.Restarts && isSteady(s)
	}, waitTimeout, 20*time.Millisecond, "%s did not rejoin", before.Name)
}

// counter is a client that repeatedly increments a value by running command with 1 appended.
type counter struct {
	retryingClient
	command, read  []string
	added, unknown int
	lastUnknown    error
	refused        map[string]int
	longestPause   time.Duration // between two successful increments
}

var integerReply = regexp.MustCompile(`^\(integer\) (\d+)\n$`)

func (c *counter) run(ctx context.Context, done func()) {
	c.refused = map[string]int{}
	for last := time.Now(); ctx.Err() == nil; {
		text, err := c.do(ctx, [][]string{append(c.command, "1")})
		switch {
		case errors.Is(err, errUnknownOutcome):
			c.unknown++
			c.lastUnknown = fmt.Errorf("at %s, %v after the last success: %w", time.Now().Format(time.StampMilli), time.Since(last), err)
		case err != nil:
		case integerReply.MatchString(text):
			c.added++
			c.longestPause, last = max(c.longestPause, time.Since(last)), time.Now()
			done()
		default:
			c.refused[text]++
			time.Sleep(10 * time.Millisecond) // back off
		}
	}
	c.disconnect("")
}

// check reads the counter and verifies that no acknowledged increment was lost and none was applied twice.
func (c *counter) check(t *testing.T) {
	text, err := c.do(t.Context(), [][]string{c.read})
	require.NoError(t, err)
	n, err := strconv.Atoi(regexp.MustCompile(`\d+`).FindString(text))
	require.NoError(t, err, text)
	require.GreaterOrEqual(t, n, c.added, "%q", c.command)
	require.LessOrEqual(t, n, c.added+c.unknown, "%q", c.command)
	t.Logf("%q: %d added, %d unknown, longest pause %v, rejected: %v", c.command, c.added, c.unknown, c.longestPause, c.refused)
	c.disconnect("")
}

// compare asserts that replicas at the same revision have the same hash, and reports whether all replicas of each
// partition are at the same revision.
func (u *upgrade) compare(ctx context.Context, t *testing.T, admins []*admin.Client) bool {
	converged := true
	for p := range uint32(upgradePartitions) {
		var previous revisionKey
		for i, a := range admins {
			s, err := a.PartitionState(ctx, p)
			if err != nil {
				converged = false
				continue // the node is down
			}
			k := revisionKey{partition: p, revision: s.Revision, metadata: s.MetadataHash}
			converged = converged && (previous.revision == 0 || previous == k)
			previous = k
			if was, known := u.hashes[k]; known {
				u.matches++
				assert.Equal(t, was, s.Hash, "partition %d at revision %d on node %d", p, s.Revision, i+1)
			}
			u.hashes[k] = s.Hash
		}
	}
	return converged
}

// keepComparing compares the replicas until the returned function is called, which then waits until all have the same state.
func (u *upgrade) keepComparing(t *testing.T) (stop func()) {
	admins := make([]*admin.Client, len(u.nodes))
	for i, node := range u.nodes {
		admins[i] = admin.NewClient(node.Peer)
		t.Cleanup(func() { admins[i].Close() })
	}
	ctx, cancel := context.WithCancel(t.Context())
	var comparing sync.WaitGroup
	comparing.Go(func() {
		for ctx.Err() == nil {
			u.compare(ctx, t, admins)
			time.Sleep(50 * time.Millisecond) // writes wait while a node computes its hash
		}
	})
	return func() {
		cancel()
		comparing.Wait()
		require.Eventually(t, func() bool { return u.compare(t.Context(), t, admins) }, waitTimeout, 50*time.Millisecond)
		require.Positive(t, u.matches)
	}
}

// writesLatestFormat reports whether a cluster behaves as in formats.IntegerOverflow.
func writesLatestFormat(t *testing.T, addresses ...string) bool {
	c := retryingClient{addresses: addresses}
	defer c.disconnect("")
	text, err := c.do(t.Context(), [][]string{
		{"MULTI"}, {"JSON.SET", "probe", "$", "9223372036854775807"}, {"JSON.NUMINCRBY", "probe", "$", "1"}, {"DEL", "probe"}, {"EXEC"},
	})
	return err == nil && strings.Contains(text, "overflow")
}

// keepCounting runs a client on each node until the returned function is called, which checks that they saw no errors or long pauses.
func keepCounting(t *testing.T, addresses []string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	var counters []*counter
	for i := range addresses {
		key := "counter" + strconv.Itoa(i)
		c := &counter{command: []string{"INCRBY", key}, read: []string{"GET", key}}
		c.addresses = slices.Concat(addresses[i:], addresses[:i])
		counters = append(counters, c)
		all.Go(func() { c.run(ctx, func() {}) })
	}
	return func() {
		cancel()
		all.Wait()
		for _, c := range counters {
			c.check(t)
			require.Positive(t, c.added)
			require.Less(t, c.longestPause, 5*time.Second)
			require.Empty(t, c.refused)
		}
	}
}

func TestRollingUpgradeUnderLoad(t *testing.T) {
	t.Parallel()
	u := startReleased(t, oldestRolling)
	stopCounting, stopComparing := keepCounting(t, u.addresses()), u.keepComparing(t)
	u.roll(t)
	require.Eventually(t, func() bool { return writesLatestFormat(t, u.addresses()...) }, waitTimeout, 10*time.Millisecond)
	stopCounting()
	stopComparing()
}

// Outside Kubernetes, nothing keeps an administrator from starting this version on one node of an older cluster.
func TestUpgradeThatCannotRollDoesNoHarm(t *testing.T) {
	t.Parallel()
	r := release(releases.MustGet("0.4.0"))
	old, kill := r.runLocal(t, 3, fmt.Sprint("--partitions=", upgradePartitions), "--compaction-operations=100")
	kill()
	u := startReleased(t, r, func(o *localcluster.Options) { o.Dir, o.Port = old.dir, old.port })
	stop := keepCounting(t, u.addresses()[1:])
	u.install(t, kvnodePath)
	require.NoError(t, syscall.Kill(u.nodes[0].PID, syscall.SIGTERM))
	first := redis.NewClient(&redis.Options{Addr: u.nodes[0].RESP, MaxRetries: -1})
	defer first.Close()
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		assert.ErrorContains(c, first.Get(t.Context(), "k").Err(), "LOADING the cluster's log format is too old")
	}, waitTimeout, 20*time.Millisecond)
	require.Never(t, func() bool { return u.cluster.Status(t.Context()).Nodes[0].Leaders > 0 }, 15*time.Second, 100*time.Millisecond)
	stop()

	u.rollTo(t, oldestRolling.build(t, "kvnode"))
	require.Eventually(t, func() bool { return u.cluster.Status(t.Context()).Ready() }, waitTimeout, 100*time.Millisecond)
	stopComparing := u.keepComparing(t)
	u.roll(t)
	stopComparing()
}

// With the format held, everything that the current version writes, including snapshots, is readable by the release.
func TestHeldUpgradeRollsBack(t *testing.T) {
	t.Parallel()
	eachRelease(t, formats.Minimum, heldUpgradeRollsBack)
}

func heldUpgradeRollsBack(t *testing.T, r release) {
	u := startReleased(t, r, func(o *localcluster.Options) { o.HoldFormat, o.CompactionOperations = true, 100 })
	released, err := os.Readlink(u.program)
	require.NoError(t, err)
	addresses := u.addresses()
	counters := []*counter{
		{command: []string{"INCRBY", "string"}, read: []string{"GET", "string"}},
		{command: []string{"HINCRBY", "hash", "field"}, read: []string{"HGET", "hash", "field"}},
		{command: []string{"EVAL", "return redis.call('INCRBY', KEYS[1], ARGV[1])", "1", "script"}, read: []string{"GET", "script"}},
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var all sync.WaitGroup
	var writes atomic.Int64
	for i, c := range counters {
		c.addresses = slices.Concat(addresses[i:], addresses[:i])
		all.Go(func() { c.run(ctx, func() { writes.Add(1) }) })
	}
	stopComparing := u.keepComparing(t)
	for _, binary := range []string{kvnodePath, released} {
		u.rollTo(t, binary)
		enough := writes.Load() + 1000 // for snapshots
		require.Eventually(t, func() bool { return writes.Load() > enough }, waitTimeout, 10*time.Millisecond)
	}
	stop()
	all.Wait()
	stopComparing()
	for _, c := range counters {
		c.check(t)
		require.Empty(t, c.refused)
	}
	for _, node := range u.nodes {
		a := admin.NewClient(node.Peer)
		status, err := a.Status(t.Context())
		a.Close()
		require.NoError(t, err)
		require.Equal(t, r.Format, status.BatchFormat)
		require.Empty(t, status.Problems)
	}
}
