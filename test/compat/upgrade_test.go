package compat

import (
	"context"
	"errors"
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

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// upgrade is a cluster in a rolling upgrade from a released version to the current one.
type upgrade struct {
	from         release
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
	u := &upgrade{from: r, program: filepath.Join(dir, "kvnode"), hashes: map[revisionKey]string{}}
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
	require.Eventually(t, func() bool { return u.cluster.Status(ctx).Ready() }, waitTimeout, 20*time.Millisecond)
	u.nodes = u.cluster.Status(ctx).Nodes
	u.old.Store(int32(len(u.nodes)))
	return u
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
	next := u.program + ".next"
	require.NoError(t, os.Symlink(binary, next))
	require.NoError(t, os.Rename(next, u.program))
	for i := range u.nodes {
		before := u.cluster.Status(t.Context()).Nodes[i]
		u.old.Add(-1)
		require.NoError(t, syscall.Kill(before.PID, syscall.SIGTERM))
		require.Eventually(t, func() bool {
			s := u.cluster.Status(t.Context())
			return s.Nodes[i].Restarts > before.Restarts && s.Ready()
		}, waitTimeout, 20*time.Millisecond, "%s did not rejoin", before.Name)
		if u.afterRestart != nil {
			u.afterRestart()
		}
	}
}

// counter is a client that repeatedly increments a value by running command with 1 appended.
type counter struct {
	retryingClient
	command, read  []string
	added, unknown int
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
			k := revisionKey{partition: p, revision: s.Revision}
			if u.from.Format >= releaseOfFormat5.Format { // releases before 0.3.0 do not report it
				k.metadata = s.MetadataHash
			}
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

// unsupportedCommand matches the rejection of a command that is newer than the released version, by that version or by
// the current one in a mixed cluster.
var unsupportedCommand = regexp.MustCompile(`^\(error\) ERR (unknown command|'\w+' can be used when all nodes run a build that knows it|` +
	`(option \w+ of )?'\w+' is unavailable until every node runs a version that supports it)`)

// TestRollingUpgradeUnderLoad checks that clients see no errors or long pauses, that replicas never diverge, and that
// new commands are rejected until the last node is upgraded.
func TestRollingUpgradeUnderLoad(t *testing.T) {
	t.Parallel()
	u := startReleased(t, releaseOfFormat1)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var all sync.WaitGroup
	var counters, newer []*counter
	var early, taken atomic.Int32
	for i, node := range u.nodes {
		key := strconv.Itoa(i)
		c := &counter{command: []string{"INCRBY", "old" + key}, read: []string{"GET", "old" + key}}
		for j := range u.nodes { // fail over to the next node
			c.addresses = append(c.addresses, u.nodes[(i+j)%len(u.nodes)].RESP)
		}
		n := &counter{command: []string{"HINCRBY", "new" + key, "field"}, read: []string{"HGET", "new" + key, "field"}}
		n.addresses = []string{node.RESP}
		counters, newer = append(counters, c), append(newer, n)
		all.Go(func() { c.run(ctx, func() {}) })
		all.Go(func() {
			n.run(ctx, func() {
				taken.Add(1)
				if u.old.Load() > 0 {
					early.Add(1)
				}
			})
		})
	}
	stopComparing := u.keepComparing(t)
	u.roll(t)
	require.Eventually(t, func() bool { return taken.Load() > 100 }, waitTimeout, 10*time.Millisecond, "new commands are still rejected")
	stop()
	all.Wait()
	stopComparing()

	require.Zero(t, early.Load(), "a command was executed before all members supported it")
	for i, c := range append(counters, newer...) {
		c.check(t)
		require.Positive(t, c.added)
		if i < len(counters) {
			require.Less(t, c.longestPause, 5*time.Second)
			require.Empty(t, c.refused)
			continue
		}
		require.NotEmpty(t, c.refused)
		for text := range c.refused {
			require.Regexp(t, unsupportedCommand, text)
		}
	}
}

// The release of format 4 miscompiles "x = a and b". Replicas must agree on its result before, during and after the upgrade.
func TestRollingUpgradeSwitchesLuaCompilerAtomically(t *testing.T) {
	t.Parallel()
	const script = `local x = 'stale' x = ARGV[2] and 'b' redis.call('SET', KEYS[2], tostring(x)) return redis.call('INCRBY', ` +
		`KEYS[1], ARGV[1])`
	u := startReleased(t, releaseOfFormat4)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var all sync.WaitGroup
	var counters []*counter
	addresses := u.addresses()
	for i := range addresses {
		key := "{" + strconv.Itoa(i) + "}"
		c := &counter{command: []string{"EVAL", script, "2", key + "n", key + "x"}, read: []string{"GET", key + "n"}}
		c.addresses = slices.Concat(addresses[i:], addresses[:i])
		counters = append(counters, c)
		all.Go(func() { c.run(ctx, func() {}) })
	}
	reader := &counter{}
	reader.addresses = addresses
	defer reader.disconnect("")
	awaitResult := func(want string) {
		require.Eventually(t, func() bool {
			text, err := reader.do(ctx, [][]string{{"GET", "{0}x"}})
			return err == nil && strings.Contains(text, want)
		}, waitTimeout, 10*time.Millisecond)
	}
	awaitResult("stale")
	stopComparing := u.keepComparing(t)
	u.roll(t)
	awaitResult(`"nil"`)
	stop()
	all.Wait()
	stopComparing()
	for _, c := range counters {
		c.check(t)
		require.Empty(t, c.refused)
	}
}

// With the format held, everything that the current version writes, including snapshots, is readable by the release.
func TestHeldUpgradeRollsBack(t *testing.T) {
	t.Parallel()
	eachRelease(t, heldUpgradeRollsBack)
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
