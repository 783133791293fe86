package compat

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/redistest"
	"github.com/ringkv/ringkv/test/stepapp"
)

// The tests in this file follow "Migrate a live server" in docs/operate/from-redis.md to its last step.

// writingApp is an application that writes, deletes and expires keys without a break, and remembers what the server has acknowledged.
type writingApp struct {
	client   atomic.Pointer[redis.Client]
	writes   atomic.Int64
	stopping atomic.Bool
	stopped  chan struct{}
	// Owned by the goroutine until stopped is closed.
	values  map[string]string
	counter int64
}

func startWritingApp(t *testing.T, address string) *writingApp {
	a := &writingApp{stopped: make(chan struct{}), values: map[string]string{}}
	a.pointAt(address)
	go func() {
		defer close(a.stopped)
		for random := rand.New(rand.NewPCG(1, 0)); !a.stopping.Load(); time.Sleep(time.Millisecond) {
			client := a.client.Load()
			err := a.write(t, client, random)
			if redis.HasErrorPrefix(err, "NOREPLICAS") { // the cutover has sealed the source
				continue
			}
			if client == a.client.Load() && !assert.NoError(t, err) {
				return
			}
			a.writes.Add(1)
		}
	}()
	t.Cleanup(func() {
		a.stopping.Store(true)
		_ = a.client.Swap(nil).Close()
		<-a.stopped
	})
	a.work(t)
	return a
}

func (a *writingApp) write(t *testing.T, client *redis.Client, random *rand.Rand) (err error) {
	if client == nil {
		return nil
	}
	ctx, key, value := t.Context(), fmt.Sprint("key", random.IntN(30)), strconv.Itoa(random.Int())
	switch random.IntN(4) {
	case 0:
		if err = client.Incr(ctx, "counter").Err(); err == nil {
			a.counter++
			a.values["counter"] = strconv.FormatInt(a.counter, 10)
		}
	case 1:
		if err = client.Set(ctx, key, value, time.Hour).Err(); err == nil {
			a.values[key] = value
		}
	case 2:
		if err = client.Del(ctx, key).Err(); err == nil {
			delete(a.values, key)
		}
	case 3:
		if err = client.PExpire(ctx, key, 20*time.Millisecond).Err(); err == nil {
			delete(a.values, key)
		}
	}
	return err
}

// pointAt switches to another server, and abandons a write that the previous one has paused.
func (a *writingApp) pointAt(address string) {
	next := redis.NewClient(&redis.Options{Addr: address, Protocol: 2, ReadTimeout: waitTimeout, MaxRetries: -1})
	if previous := a.client.Swap(next); previous != nil {
		_ = previous.Close()
	}
}

// work waits until the application has made some more writes.
func (a *writingApp) work(t *testing.T) {
	t.Helper()
	until := a.writes.Load() + 100
	require.Eventually(t, func() bool { return a.writes.Load() > until }, waitTimeout, time.Millisecond)
}

// requireDataIn stops the application, and requires the cluster to have exactly its keys and the given ones.
func (a *writingApp) requireDataIn(t *testing.T, c *dedicatedCluster, others map[string]string) {
	t.Helper()
	a.stopping.Store(true)
	<-a.stopped
	for key, value := range others {
		a.values[key] = value
	}
	require.EventuallyWithT(t, func(collect *assert.CollectT) { // the last keys have yet to expire
		got := map[string]string{}
		for _, key := range c.Keys(t.Context(), "[^r]*").Val() { // all but the keys of kvctl import
			got[key] = c.Get(t.Context(), key).Val()
		}
		assert.Equal(collect, a.values, got)
	}, waitTimeout, 10*time.Millisecond)
}

// cutOver performs the cutover, and points the application at the cluster. The source is still paused and sealed afterwards.
func (a *writingApp) cutOver(t *testing.T, c *dedicatedCluster, s *realServer, flags ...string) (output string) {
	t.Helper()
	output = c.kvctl(t, append([]string{"import", s.url(), "--cutover", "--hold", "10m"}, flags...)...)
	require.Contains(t, output, "Switch your clients now")
	a.pointAt(c.address)
	a.work(t)
	return output
}

func TestMigrationIgnoresTheSourceAfterTheCutover(t *testing.T) {
	t.Parallel()
	c := startDedicatedCluster(t)
	for _, suspended := range []bool{false, true} {
		t.Run(fmt.Sprint("suspended=", suspended), func(t *testing.T) {
			c.wipe(t)
			s := redis88.start(t)
			sendLines(t, s.Client, "SET session old")
			app := startWritingApp(t, s.address)
			f := startFollowing(t, c, s.url())
			app.work(t)
			if suspended {
				require.NoError(t, f.cmd.Process.Signal(syscall.SIGSTOP))
				app.work(t)
			}
			app.cutOver(t, c, s)

			sendLines(t, c.Client, "SET session new")
			sendLines(t, s.Client, "CLIENT UNPAUSE", "CONFIG SET min-replicas-to-write 0", "PEXPIRE session 1", "SET counter 1")
			if suspended {
				require.NoError(t, f.cmd.Process.Signal(syscall.SIGCONT))
			}
			f.requireEndByCutover(t)
			for _, flag := range []string{"--follow", "--cutover"} {
				require.Contains(t, c.kvctlFails(t, "import", s.url(), flag, "--replace"), "the cutover of this source was completed at")
			}
			app.requireDataIn(t, c, map[string]string{"session": "new"})
		})
	}
}

func TestMigrationContinuesAfterAFailedCutoverAndABrokenLink(t *testing.T) {
	t.Parallel()
	c, s := startDedicatedCluster(t), redis70.start(t)
	app := startWritingApp(t, s.address)
	f := startFollowing(t, c, s.url())
	require.Contains(t, c.kvctlFails(t, "import", s.url(), "--cutover", "--hold", "1ms"), "Do not switch your clients")
	sendLines(t, s.Client, "SET after-cutover 1")
	c.awaitKey(t, "after-cutover")
	sendLines(t, s.Client, "CLIENT KILL TYPE replica", "SET after-failure 1")
	c.awaitKey(t, "after-failure")
	app.cutOver(t, c, s)
	f.requireEndByCutover(t)
	app.requireDataIn(t, c, map[string]string{"after-cutover": "1", "after-failure": "1"})
}

func TestMigrationAfterARehearsalDoesNotBringBackDeletedKeys(t *testing.T) {
	t.Parallel()
	c, s := startDedicatedCluster(t), valkey91.start(t)
	sendLines(t, s.Client, "SET kept 1", "SET lock 1", "SELECT 2", "SET job 1 EX 5000")
	loadLibrary(t, s, "dropped", 1)
	c.kvctl(t, "import", s.url())
	sendLines(t, s.Client, "DEL lock", "FUNCTION DELETE dropped", "SELECT 2", "DEL job")
	app := startWritingApp(t, s.address)

	const extra = `3 keys: "lock", "job" of database 2, function library "dropped"`
	f := startFollowing(t, c, s.url(), "--replace")
	sendLines(t, c.Client, "DEL kept") // so that the counts of database 0 are equal
	out := c.kvctlFails(t, "import", s.url(), "--cutover", "--hold", "10m")
	require.Contains(t, out, extra)
	require.Contains(t, out, "pass --delete-extra")
	app.work(t)
	require.Contains(t, app.cutOver(t, c, s, "--delete-extra"), extra)
	f.requireEndByCutover(t)
	app.requireDataIn(t, c, map[string]string{"kept": "1"})
	require.NotContains(t, dataOf(t, c.address), "2 job")
	require.NotContains(t, dataOf(t, c.address), "library dropped")
}

func TestMigrationAfterARehearsalWhileTheApplicationWrites(t *testing.T) {
	t.Parallel()
	c, s := startDedicatedCluster(t), redis88.start(t)
	app := startWritingApp(t, s.address)
	c.kvctl(t, "import", s.url())
	app.work(t)
	f := startFollowing(t, c, s.url(), "--replace")
	app.cutOver(t, c, s, "--delete-extra")
	f.requireEndByCutover(t)
	app.requireDataIn(t, c, nil)
}

func TestExportExplainsTheKeysThatACutoverLeaves(t *testing.T) {
	t.Parallel()
	c, s := startDedicatedCluster(t), redis88.start(t)
	sendLines(t, s.Client, "SET k v")
	c.kvctl(t, "import", s.url(), "--cutover")
	require.EqualValues(t, 4, c.DBSize(t.Context()).Val())
	out := c.kvctl(t, "export", filepath.Join(t.TempDir(), "dump.rdb"))
	require.Contains(t, out, "4 keys")
	require.Contains(t, out, "includes 3 keys named ringkv.import:*")
}

// This follows "Export to Redis or Valkey".
func TestExportSurvivesTheSwitchToAnAOF(t *testing.T) {
	t.Parallel()
	c := startDedicatedCluster(t)
	sendLines(t, c.Client, "SELECT 2", "RPUSH l a b")
	list := dataOf(t, c.address)["2 l"]
	app := stepapp.Start(t, c.Client, 0)
	eachServer(t, func(t *testing.T, kind serverKind) {
		dir, before := t.TempDir(), app.Work(t)
		require.Contains(t, c.kvctl(t, "export", filepath.Join(dir, "dump.rdb")), `Start the server with "appendonly no"`)
		s := kind.startIn(t, dir, "--appendonly", "no")
		moved := stepapp.Start(t, s.Client, stepapp.RequireState(t, s.Client, before))
		sendLines(t, s.Client, "CONFIG SET appendonly yes")
		awaitInfo(t, s, "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0")
		before = moved.Work(t)
		_ = s.Shutdown(t.Context()).Err() // the server does not reply
		_ = s.Close()                     // stops the application
		s = kind.startIn(t, dir, "--appendonly", "yes")
		stepapp.RequireState(t, s.Client, before)
		require.Equal(t, list, dataOf(t, s.address)["2 l"])
	})
}

func TestCutoverLeavesOtherDataAlone(t *testing.T) {
	t.Parallel()
	c, s := startDedicatedCluster(t), redis70.start(t)
	sendLines(t, s.Client, "SET a 1", "SELECT 1", "SET b 1")
	sendLines(t, c.Client, "SET other 1", "SET shop:gone 1", "SET shop:1:gone 1", "SELECT 1", "SET other 1", "SELECT 2", "SET other 1")
	args := []string{"import", s.url(), "--cutover", "--replace", "--db", "0=shop:", "--db", "1=shop:1:", "--skip-db", "2", "--hold", "10m"}
	require.Contains(t, c.kvctl(t, append(args, "--keep-extra")...), "Kept as requested, although they are not on "+s.address+": 2 keys")
	require.Len(t, dataOf(t, c.address), 7)
	sendLines(t, s.Client, "CLIENT UNPAUSE")
	c.kvctl(t, append(args, "--delete-extra", "--ignore-cutover")...)
	require.ElementsMatch(t, []string{"0 other", "1 other", "2 other", "0 shop:a", "0 shop:1:b"},
		slices.Collect(maps.Keys(dataOf(t, c.address))))
}

func TestMigrationUnderSentinelCausesNoFailover(t *testing.T) {
	t.Parallel()
	c, primary := startDedicatedCluster(t), redis88.start(t)
	replica := redis88.start(t, "--replicaof", "127.0.0.1", primary.port)
	awaitInfo(t, replica, "master_link_status:up")
	address := redistest.StartWith(t, redistest.Options{
		Program: redis88.path(t), Sentinel: "sentinel monitor shop 127.0.0.1 " + primary.port + " 1\n",
	})
	sentinel := redis.NewClient(&redis.Options{Addr: address, Protocol: 2, ReadTimeout: waitTimeout})
	defer sentinel.Close()
	awaitInfo(t, primary, "pubsub_channels:1")
	app := startWritingApp(t, primary.address)
	f := startFollowing(t, c, primary.url())

	out := c.kvctlFails(t, "import", primary.url(), "--cutover", "--hold", "10m")
	require.Contains(t, out, "is monitored by Sentinel")
	_, command, found := strings.Cut(out, "redis-cli -h 127.0.0.1 -p "+address[len("127.0.0.1:"):]+" ")
	require.True(t, found, out)
	require.Equal(t, "sentinel set shop down-after-milliseconds 3600000", command)
	require.NoError(t, sentinel.Do(t.Context(), "SENTINEL", "SET", "shop", "down-after-milliseconds", "3600000").Err())

	require.NoError(t, sentinel.Do(t.Context(), "ACL", "SETUSER", "default", ">secret").Err())
	out = c.kvctlFails(t, "import", primary.url(), "--cutover", "--hold", "10m")
	require.Contains(t, out, "NOAUTH")
	require.Contains(t, out, "add --ignore-sentinel")
	c.kvctl(t, "import", primary.url(), "--cutover", "--dry-run", "--ignore-sentinel")
	require.NoError(t, sentinel.Do(t.Context(), "ACL", "SETUSER", "default", "nopass").Err())

	require.Contains(t, app.cutOver(t, c, primary), replica.address+" rejects writes")
	f.requireEndByCutover(t)
	require.Contains(t, replica.Info(t.Context(), "replication").Val(), "role:slave")
	require.NoError(t, replica.Do(t.Context(), "REPLICAOF", "NO", "ONE").Err()) // as when the primary is shut down
	require.ErrorContains(t, replica.Set(t.Context(), "late", 1, 0).Err(), "NOREPLICAS")
	app.requireDataIn(t, c, nil)
}

func TestImportWithoutINFOFailsOnlyIfTheClusterCanEvict(t *testing.T) {
	t.Parallel()
	c, file := startDedicatedCluster(t), writeDump(t, "SET a 1\n")
	sendLines(t, c.Client, "ACL SETUSER default -info")
	c.kvctl(t, "import", file)
	sendLines(t, c.Client, "CONFIG SET maxmemory 1gb", "CONFIG SET maxmemory-policy allkeys-lru")
	require.EventuallyWithT(t, func(attempt *assert.CollectT) { // until a node's status shows the policy
		out, err := c.kvctlCommand(t, "import", file).CombinedOutput()
		assert.Error(attempt, err)
		assert.Contains(attempt, string(out), "+info")
	}, waitTimeout, 50*time.Millisecond)
	c.kvctl(t, "import", file, "--allow-eviction")
}

func TestMigrationIntoASmallCacheFailsUnlessEvictionIsAllowed(t *testing.T) {
	t.Parallel()
	c, s := startDedicatedCluster(t), redis88.start(t)
	sendLines(t, c.Client, "CONFIG SET maxmemory 32mb", "CONFIG SET maxmemory-policy volatile-lru")
	for i := range 450 {
		require.NoError(t, s.Set(t.Context(), fmt.Sprint("key", i), strings.Repeat("x", 100_000), time.Hour).Err())
	}
	for _, mode := range []string{"--scan", "--follow", "--cutover"} {
		out := strings.Join(strings.Fields(c.kvctlFails(t, "import", s.url(), mode, "--replace")), " ")
		require.Regexp(t, `the cluster evicted \d+ keys? during the import.*--allow-eviction`, out, mode)
		require.NotContains(t, out, "different value", mode)
		requireWritable(t, s)
	}
	require.Contains(t, c.kvctl(t, "import", s.url(), "--replace", "--allow-eviction"), "The cluster evicted")
	out := c.kvctl(t, "import", s.url(), "--cutover", "--replace", "--allow-eviction")
	require.Contains(t, out, "Switch your clients now")
	require.NotContains(t, out, "All data is copied")
}

func TestCutoverCopiesStreamStateThatIsNotReplicated(t *testing.T) {
	t.Parallel()
	c := startDedicatedCluster(t)
	eachServer(t, func(t *testing.T, kind serverKind) {
		c.wipe(t)
		s := kind.start(t)
		sendLines(t, s.Client, "XADD x 1 f 1", "XGROUP CREATE x g 0", "XREADGROUP GROUP g c STREAMS x >", "XGROUP CREATE large g 0 MKSTREAM")
		for range 17 {
			sendLines(t, s.Client, "XADD large * f "+strings.Repeat("x", 1<<20))
		}
		f := startFollowing(t, c, s.url())
		sendLines(t, s.Client, "XREADGROUP GROUP g c STREAMS x 0", "XAUTOCLAIM x g idle 3600000 0")
		out := c.kvctl(t, "import", s.url(), "--cutover", "--hold", "10m")
		f.requireEndByCutover(t)
		pending := c.XPendingExt(t.Context(), &redis.XPendingExtArgs{Stream: "x", Group: "g", Start: "-", End: "+", Count: 1}).Val()
		require.EqualValues(t, 2, pending[0].RetryCount)
		require.Equal(t, s.XInfoGroups(t.Context(), "x").Val()[0].Consumers, c.XInfoGroups(t.Context(), "x").Val()[0].Consumers)
		require.Contains(t, out, `may be out of date in 1 key: "large"`)
	})
}

func TestCutoverSaysHowToRepairADifference(t *testing.T) {
	t.Parallel()
	c, s := startDedicatedCluster(t), redis88.start(t)
	sendLines(t, s.Client, "SET k source")
	startFollowing(t, c, s.url()).interrupt(t)
	sendLines(t, c.Client, "SET k trial")
	out := c.kvctlFails(t, "import", s.url(), "--cutover", "--hold", "10m")
	advice := regexp.MustCompile(`run (DEL .*) on the cluster, and start again with --replace`).FindStringSubmatch(out)
	require.NotNil(t, advice, out)
	sendLines(t, c.Client, advice[1])
	c.kvctl(t, "import", s.url(), "--cutover", "--hold", "10m", "--replace")
	require.Equal(t, "source", c.Get(t.Context(), "k").Val())
}

func TestFollowCanBeKilledAsSoonAsItSaysFollowing(t *testing.T) {
	t.Parallel()
	c, s := startDedicatedCluster(t), redis88.start(t)
	sendLines(t, s.Client, "SET k 1")
	for range 20 { // a checkpoint that is written too late can still precede the signal
		c.wipe(t)
		f := startFollowing(t, c, s.url())
		require.NoError(t, f.cmd.Process.Kill())
		f.wait(t)
		require.EqualValues(t, 1, c.Exists(t.Context(), "ringkv.import:"+s.address).Val())
	}
	require.Contains(t, c.kvctl(t, "import", s.url(), "--cutover", "--hold", "10m"), "Resuming")
}
