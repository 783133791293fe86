package compat

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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
			if err := a.write(t, client, random); client == a.client.Load() && !assert.NoError(t, err) {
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
		for _, key := range c.Keys(t.Context(), "[^r]*").Val() { // all but those of kvctl import
			got[key] = c.Get(t.Context(), key).Val()
		}
		assert.Equal(collect, a.values, got)
	}, waitTimeout, 10*time.Millisecond)
}

// cutOver performs the cutover, and points the application at the cluster. The source is still paused afterwards.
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
			sendLines(t, s.Client, "CLIENT UNPAUSE", "PEXPIRE session 1", "SET counter 1", "CONFIG SET min-replicas-to-write 1000")
			require.ErrorContains(t, s.Set(t.Context(), "late", 1, 0).Err(), "NOREPLICAS")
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
