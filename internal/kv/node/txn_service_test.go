package node

import (
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/txn"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// coordinate starts a call on a second transaction service of the node, whose dependencies adjust may replace.
func (s *testNode) coordinate(adjust func(*txn.Config), args ...string) *command.Call {
	return s.coordinateWithin(testTimeout, adjust, args...)
}

func (s *testNode) coordinateWithin(timeout time.Duration, adjust func(*txn.Config), args ...string) *command.Call {
	config, c := s.node.txnConfig(), s.newCall(args...)
	adjust(&config)
	txn.New(config).Start(c, s.node.clock.Monotonic()+timeout.Nanoseconds())
	return c
}

// interceptor is a txn.Router that passes on only the requests for which intercept returns false.
type interceptor struct {
	txn.Router
	intercept func(*replica.Request) bool
}

func (r interceptor) Route(req *replica.Request) {
	if !r.intercept(req) {
		r.Router.Route(req)
	}
}

func intercepting(f func(*replica.Request) bool) func(*txn.Config) {
	return func(c *txn.Config) { c.Router = interceptor{c.Router, f} }
}

// stoppedWallClock is a clock whose wall time is one second after the epoch.
type stoppedWallClock struct{ replica.Clock }

func (stoppedWallClock) WallMillis() int64 { return 1000 }

func TestSlowRoundTripsOfAScriptDoNotAddUpToATimeout(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	slow := intercepting(func(*replica.Request) bool {
		s.advance(150 * time.Millisecond)
		return false
	})
	const chain = "for _, key in ipairs{'a', 'b', 'c', 'a'} do redis.call('INCR', key) end return redis.call('GET', 'a')"
	c := s.coordinateWithin(700*time.Millisecond, slow, scriptArgs("ringkv.run", chain, "a", "b")...)
	require.Equal(t, "$1 2", repliesOf([]*command.Call{c}))
}

// Other calls wait for its locks, and must not time out.
func TestAScriptThatHoldsLocksCountsAsALongCommand(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	const links, roundTrip = 12, 100 * time.Millisecond
	for i := range links {
		s.do("SET", strconv.Itoa(i), strconv.Itoa(i+1))
	}
	conflict := sync.OnceFunc(func() { s.do("SET", "a", "0") }) // the script runs again with its locks
	slow := intercepting(func(req *replica.Request) bool {
		if req.Call.Spec.Step == command.StepLock {
			conflict()
		} else if !req.IsWrite() {
			s.advance(roundTrip)
		}
		return false
	})
	const chain = "local key = 'a' while key do key = redis.call('GET', key) end return redis.call('INCR', 'b')"
	require.Equal(t, ":1\r\n", string(s.coordinate(slow, scriptArgs("ringkv.run", chain, "a", "b")...).Wait()))
	require.GreaterOrEqual(t, time.Duration(s.node.stalls.InCommands()), (links-2)*roundTrip)
}

func TestALargeCallIsNotPlannedOnTheGoroutineThatSubmitsIt(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	var submitted atomic.Bool
	c := s.coordinate(intercepting(func(*replica.Request) bool {
		fixture.WaitFor(t, "Start to return", submitted.Load)
		return false
	}), multi([]string{"SET", "a", strings.Repeat("v", mib)}, []string{"SET", "b", "v"})...)
	submitted.Store(true)
	require.Equal(t, "*2 +OK +OK", repliesOf([]*command.Call{c}))
}

func TestALongCrossPartitionScriptDoesNotTimeOut(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	const timeout = 400 * time.Millisecond
	running, resume := make(chan struct{}), make(chan struct{})
	pause := sync.OnceFunc(func() { // the first run of the script lasts longer than its timeout
		close(running)
		<-resume
	})
	c := s.coordinateWithin(timeout, func(c *txn.Config) { c.ViewStore = func(func(*store.Store)) { pause() } },
		scriptArgs("ringkv.run", "redis.call('INCR', KEYS[1]) return redis.call('INCR', KEYS[2])", "a", "b")...)
	<-running
	until := s.node.stalls.InCommands() + timeout.Nanoseconds()
	s.advance(timeout + 1)
	require.Eventually(t, func() bool { return s.node.stalls.InCommands() > until }, testTimeout, service.RetryAfter)
	close(resume)
	require.Equal(t, ":1\r\n", string(c.Wait()))
}

// Unlike the previous test, this one gives the watchdog no time to report a stall.
func TestExecutionTimeExtendsTheDeadlinesOfALane(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	const timeout = 400 * time.Millisecond
	running, resume := make(chan struct{}), make(chan struct{})
	pause := sync.OnceFunc(func() {
		close(running)
		<-resume
	})
	config := s.node.txnConfig()
	config.ViewStore = func(func(*store.Store)) { pause() }
	txns, deadline := txn.New(config), s.node.clock.Monotonic()+timeout.Nanoseconds()
	var calls []*command.Call
	for range 2 { // the second waits behind the first
		c := s.newCall(scriptArgs("ringkv.run", "redis.call('INCR', KEYS[1]) return redis.call('INCR', KEYS[2])", "a", "b")...)
		txns.Start(c, deadline)
		calls = append(calls, c)
		<-running
	}
	s.advance(2 * timeout)
	close(resume)
	require.Equal(t, ":1, :2", repliesOf(calls))
}

// A transaction keeps the time at which it began through its retries, but must not find keys that have expired since.
func TestARetriedTransactionDoesNotSeeExpiredKeys(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	r := s.node.replica(s.node.router.View().Keys.Partition(ring.Slot([]byte("a"))))
	r.State().Update(func(st *store.Store) { st.Set([]byte("a"), []byte("v"), 2000) }) // expired, and not deleted yet
	c := s.coordinate(func(c *txn.Config) {
		c.Runtime = service.NewRuntime(nil)
		c.Runtime.ID, c.Runtime.Clock, c.Runtime.Time = s.node.id, s.node.clock, stoppedWallClock{s.node.clock}
	}, "COPY", "a", "b")
	require.Equal(t, ":0\r\n", string(c.Wait()))
}

// A partition that has just split rejects the steps of a transaction that was planned earlier.
func TestCrossPartitionReadsRetryWhenAPartitionRefusesThem(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	s.do("MSET", "a", "1", "b", "2")
	var refused atomic.Bool
	c := s.coordinate(intercepting(func(req *replica.Request) bool {
		if !readsValues(req) || refused.Swap(true) {
			return false
		}
		req.Call.Fail(command.ErrTxnsPaused)
		return true
	}), multi([]string{"GET", "a"}, []string{"GET", "b"})...)
	require.Equal(t, "*2 $1 1 $1 2", flattenReply(string(c.Wait())))
	require.True(t, refused.Load())
}
