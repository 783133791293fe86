package node

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/txn"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// distantCoordinator acts as if another node led all partitions. Its requests stay in flight until the test delivers them.
type distantCoordinator struct {
	txn.Router
	s        *testNode
	txns     *txn.Service
	inFlight chan *replica.Request
}

func newDistantCoordinator(s *testNode) *distantCoordinator {
	config := s.node.txnConfig()
	r := &distantCoordinator{Router: config.Router, s: s, inFlight: make(chan *replica.Request, 100)}
	config.Router = r
	r.txns = txn.New(config)
	return r
}

func (*distantCoordinator) Leader(uint32) cluster.NodeID { return "distant" }
func (r *distantCoordinator) Route(req *replica.Request) { r.inFlight <- req }

func (r *distantCoordinator) start(line string) *command.Call {
	return r.s.startOn(r.txns, r.s.newAtomic(line))
}

// deliver passes on a request, and waits until its reply has been handled.
func (r *distantCoordinator) deliver(req *replica.Request) {
	handle, handled := req.Call.OnComplete, make(chan struct{})
	req.Call.OnComplete = func(c *command.Call) {
		handle(c)
		close(handled)
	}
	r.Router.Route(req)
	<-handled
}

// deliverAll delivers requests until none is left, and returns their number.
func (r *distantCoordinator) deliverAll() (requests int) {
	for ; len(r.inFlight) > 0; requests++ {
		r.deliver(<-r.inFlight)
	}
	return requests
}

// read returns the reply to a read, and the number of its requests.
func (r *distantCoordinator) read(line string) (reply string, requests int) {
	c := r.start(line)
	requests = r.deliverAll()
	return repliesOf([]*command.Call{c}), requests
}

func TestReadAcrossPartitionsTakesASecondRoundOnlyAfterAChange(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	r := newDistantCoordinator(s)
	for _, step := range []struct {
		write, reply string
		requests     int
	}{
		{"MSET a 1 b 1", "*2 $1 1 $1 1", 4},
		{"MSET {a}other 1 {b}other 1", "*2 $1 1 $1 1", 2},
		{"SET a 2", "*2 $1 2 $1 1", 3},
		{"DEL a b", "*2 $-1 $-1", 4},
		{"DEL {a}other {b}other", "*2 $-1 $-1", 2},
	} {
		s.do(strings.Fields(step.write)...)
		reply, requests := r.read("MGET a b")
		require.Equal(t, step.reply, reply, step.write)
		require.Equal(t, step.requests, requests, step.write)
	}
	require.EqualValues(t, 3, r.txns.Stats().Confirmations.Load())
}

// Both keys change between the reads of their partitions, the one that has been read first.
func TestReadAcrossPartitionsNeverSeesOnlyTheLaterWrite(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	r := newDistantCoordinator(s)
	for write, want := range map[string]string{"APPEND %s x": "*2 $2 1x $2 1x", "DEL %s": "*2 $-1 $-1"} {
		for _, isWarm := range []bool{false, true} {
			if s.do("MSET", "a", "1", "b", "1"); isWarm {
				r.read("MGET a b")
			}
			c, first, keys := r.start("MGET a b"), <-r.inFlight, []string{"a", "b"}
			if r.deliver(first); first.Partition != r.Keys().Partition(ring.Slot([]byte("a"))) {
				keys = []string{"b", "a"}
			}
			for _, key := range keys {
				s.do(strings.Fields(strings.Replace(write, "%s", key, 1))...)
			}
			r.deliverAll()
			require.Equal(t, want, repliesOf([]*command.Call{c}), write)
		}
	}
}

func TestReadOfOneHotKeyNeedsNoLocks(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	r := newDistantCoordinator(s)
	r.read("MGET a b")
	c := r.start("MGET a b")
	for range 3 {
		s.do("INCR", "a")
		r.deliver(<-r.inFlight)
	}
	require.Regexp(t, `^\*2 \$1 [12] \$-1$`, flattenReply(fixture.Reply(t, c)))
}

func TestSlowReadIsNotRepeatedWithoutLocks(t *testing.T) {
	t.Parallel()
	for delay, wantAttempts := range map[time.Duration]int{0: 3, 50 * time.Millisecond: 1} {
		s := startClusterWithStoppedClock(t, 1, 4)[0]
		r := newDistantCoordinator(s)
		r.start("MGET a b")
		for len(r.inFlight) > 0 { // until it turns to the sequencer, which is out of reach
			s.do("INCR", "a")
			s.do("INCR", "b")
			s.advance(delay)
			r.deliver(<-r.inFlight)
		}
		require.EqualValues(t, wantAttempts, r.txns.Stats().Confirmations.Load(), "if each request takes %v", delay)
	}
}

func TestWaitingReadsShareOneRequestPerPartition(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	r := newDistantCoordinator(s)
	s.do("MSET", "a", "1", "b", "2")
	r.read("MGET a b")
	var calls []*command.Call
	for range 10 {
		calls = append(calls, r.start("MGET a b"), r.start("EXISTS b a c{a}"))
	}
	require.Len(t, r.inFlight, 2, "the first read does not wait for others")
	require.Equal(t, 4, r.deliverAll())
	require.Equal(t, strings.Repeat(", *2 $1 1 $1 2, :2", 10), ", "+repliesOf(calls))
}

func TestLockedKeyDelaysOnlyItsOwnReads(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	r := newDistantCoordinator(s)
	r.read("MGET a b")
	lockKey(t, s, "{b}locked")
	r.start("MGET a b")
	blocked, free := r.start("MGET a {b}locked"), r.start("MGET a b")
	for range 4 {
		r.deliver(<-r.inFlight)
	}
	require.Equal(t, "*2 $-1 $-1", flattenReply(fixture.Reply(t, free)))
	require.False(t, blocked.IsComplete())
	require.Equal(t, "ringkv.since", (<-r.inFlight).Call.Spec.Name, "it waits alone")
}

func TestLostBatchDoesNotHoldBackLaterReads(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	r := newDistantCoordinator(s)
	first := r.start("MGET a b")
	lost := []*replica.Request{<-r.inFlight, <-r.inFlight}
	second := r.start("MGET a b")
	require.Empty(t, r.inFlight)
	s.advance(100 * time.Millisecond)
	r.txns.Tick(s.node.clock.Monotonic())
	r.deliverAll()
	require.Equal(t, "*2 $-1 $-1", flattenReply(fixture.Reply(t, second)))

	for _, req := range lost {
		req.Call.Fail(command.ClusterDown + " no leader")
	}
	r.deliverAll()
	require.Equal(t, "*2 $-1 $-1", flattenReply(fixture.Reply(t, first)), "each call is tried alone")
}

func TestReadAcrossPartitionsWaitsUntilBlockedClientsAreServed(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 2)[0]
	key, line := keyOf(1, 2), "EXISTS "+keyOf(0, 2)+" "+keyOf(1, 2)
	spec, args := command.AwaitKeyArgs(store.List, []byte(key))
	watch, forever := command.NewCall(spec, args, 2), s.clock.Monotonic()+time.Hour.Nanoseconds()
	watch.Client = new(command.Client)
	s.node.router.Route(&replica.Request{ // no pop follows it
		Call: watch, Partition: 1, Deadline: forever, Wait: &replica.Wait{ID: 1, Ticket: 1, Until: forever},
	})
	require.Eventually(t, watch.Client.IsBlocked, testTimeout, time.Millisecond)
	pushAndAwaitApplied(t, s, 1, s.newCall("RPUSH", key, "x"), key)
	watch.Wait()

	r := newDistantCoordinator(s)
	alone, batched := s.startOn(s.node.txns, s.newAtomic(line)), r.start(line)
	go func() {
		for req := range r.inFlight {
			r.Router.Route(req)
		}
	}()
	require.Never(t, func() bool { return alone.IsComplete() || batched.IsComplete() }, 50*time.Millisecond, time.Millisecond)
	s.advance(2 * time.Second) // the reservation times out
	require.Equal(t, ":1, :1", repliesOf([]*command.Call{alone, batched}))
	close(r.inFlight)
}
