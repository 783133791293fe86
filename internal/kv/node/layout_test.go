package node

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/node/txn"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// changeLayout changes the layout of database 0, and waits until all partitions of the node have applied that.
func (s *testNode) changeLayout(to ring.Layout) {
	v := s.node.router.View()
	require.Eventually(s.t, func() bool {
		err := s.node.ChangeLayout(s.t.Context(), cluster.ChangeLayout{ClusterID: v.Map.ClusterID, Databases: to, After: v.Layout.Count})
		s.node.learnLayout(0) // instead of waiting for the next tick
		return err == nil && s.node.Layout() == to && lockCount([]*testNode{s}) == 0
	}, testTimeout, time.Millisecond)
}

// cutRouter delivers a given number of requests, and no others.
type cutRouter struct {
	txn.Router
	left      atomic.Int32
	committed atomic.Bool
}

func (r *cutRouter) Route(req *replica.Request) {
	if r.left.Add(-1) < 0 {
		req.Call.Fail("ERR the node is down")
		return
	}
	if req.Call.Spec.Step == command.StepCommit {
		r.committed.Store(true)
	}
	r.Router.Route(req)
}

// movesSomeKeys moves keys of failLayoutChange to the other partition.
var movesSomeKeys = fixture.Grouped("la", "k", "once")

// The node that runs a change fails after each of its requests in turn. It restarts, and rebuilds its state from the log.
func TestLayoutChangeSurvivesAFailureAtEachStep(t *testing.T) {
	t.Parallel()
	var cases sync.WaitGroup
	for _, change := range [][2]ring.Layout{{ring.Spread, ring.Whole}, {ring.Whole, ring.Spread}, {ring.Spread, movesSomeKeys}} {
		from, to := change[0], change[1]
		// Most of the time goes by waiting for recovery, so all cases run at once.
		cases.Go(func() {
			total := 0
			t.Run(fmt.Sprint(to, " complete"), func(t *testing.T) { total = failLayoutChange(t, from, to, math.MaxInt32) })
			for steps := range total {
				if long.Enabled() || steps == total/2 || steps >= total-2 { // the last two requests are the commit and its finish
					cases.Go(func() {
						t.Run(fmt.Sprint(to, " after ", steps), func(t *testing.T) { failLayoutChange(t, from, to, steps) })
					})
				}
			}
		})
	}
	cases.Wait()
}

// failLayoutChange stops a change after the given number of requests, and returns how many it has sent.
func failLayoutChange(t *testing.T, from, to ring.Layout, steps int) (sent int) {
	s, clock := startShiftedNode(t, 2)
	defer func() { s.stop() }()
	keys := []string{keyOf(0, 2), keyOf(1, 2), "large"}
	values := []string{"a", "b", strings.Repeat("v", 5<<10)}
	for i, key := range keys {
		s.do("SET", key, values[i])
	}
	partitionIn := func(l ring.Layout, key string) uint32 { return ring.Partition(ring.Slot(l.Convert([]byte(key))), 2) }
	counter := "once"
	for partitionIn(from, counter) == partitionIn(to, counter) {
		counter += "x"
	}
	once := []operations.Op{{Kind: operations.OpIncrement, Key: []byte(counter), Delta: 1}}
	increment := func() string {
		return s.call(operations.WriteArgs(once, false, operations.NewIdempotency("id", once, false)))
	}
	if from != ring.Spread {
		s.changeLayout(from)
	}
	first := increment()

	config := s.node.txnConfig()
	router := &cutRouter{Router: config.Router}
	router.left.Store(int32(steps))
	config.Router = router
	changer := txn.NewLayoutChanger(txn.New(config))
	changer.Start(from, to, s.node.router.View().Layout.Count)
	require.Eventually(t, func() bool { return !changer.Attempt().Running }, testTimeout, time.Millisecond)
	sent = steps - int(router.left.Load())
	s.stop()
	s.start()
	waitReady(t, s)
	clock.awaitRecovery(t, func() bool { return lockCount([]*testNode{s}) == 0 })

	at, want := fmt.Sprintf("after %d requests", steps), from
	if router.committed.Load() {
		want = to
	}
	for i, key := range keys {
		require.Equal(t, bulk(values[i]), s.do("GET", string(from.Convert([]byte(key)))), at)
	}
	require.Equal(t, first, increment(), at)
	require.Equal(t, ":4\r\n", s.do("DBSIZE"), at)
	require.Eventually(t, func() bool { return lockCount([]*testNode{s}) == 0 && s.node.Layout() == want }, testTimeout, time.Millisecond, at)
	return sent
}

// shiftedClock is a real clock that can be moved.
type shiftedClock struct {
	base  time.Time
	shift atomic.Int64 // of the wall time, in milliseconds
	skip  atomic.Int64 // of both times
}

func (c *shiftedClock) Monotonic() int64 { return int64(time.Since(c.base)) + c.skip.Load() }
func (c *shiftedClock) WallMillis() int64 {
	return c.base.Add(time.Duration(c.Monotonic())).UnixMilli() + c.shift.Load()
}

// setShift sets the wall clock, and skips the time for which the node ignores that.
func (c *shiftedClock) setShift(s *testNode, d time.Duration) {
	c.shift.Store(d.Milliseconds())
	require.Eventually(s.t, func() bool { return s.node.time.Status().IsIgnored }, testTimeout, time.Millisecond)
	c.skip.Add(int64(time.Minute))
	require.Eventually(s.t, func() bool { return !s.node.time.Status().IsIgnored }, testTimeout, time.Millisecond)
}

// awaitRecovery waits for a condition, and skips most of the time for which recovery leaves a transaction to its coordinator.
func (c *shiftedClock) awaitRecovery(t *testing.T, condition func() bool) {
	t.Helper()
	polls := 0
	require.Eventually(t, func() bool {
		if polls++; polls <= 50 {
			c.skip.Add(int64(100 * time.Millisecond))
		}
		return condition()
	}, testTimeout, 10*time.Millisecond)
}

// startShiftedNode starts a cluster of one node.
func startShiftedNode(t *testing.T, partitions int) (*testNode, *shiftedClock) {
	clock := &shiftedClock{base: time.Now()}
	return startCluster(t, 1, partitions, 1, func(s *testNode) { s.blockBytes, s.clock = 4<<10, clock })[0], clock
}

// changeLayoutWithout runs a change of layout in which the requests for which drop returns true fail.
func (s *testNode) changeLayoutWithout(to ring.Layout, drop func(*replica.Request) bool) {
	config := s.node.txnConfig()
	intercepting(func(req *replica.Request) bool {
		dropped := drop(req)
		if dropped {
			req.Call.Fail("ERR the partition is down")
		}
		return dropped
	})(&config)
	changer := txn.NewLayoutChanger(txn.New(config))
	changer.Start(s.node.Layout(), to, s.node.router.View().Layout.Count)
	require.Eventually(s.t, func() bool { return !changer.Attempt().Running }, testTimeout, time.Millisecond)
}

func TestExpiredKeysStayExpiredInTheNewLayout(t *testing.T) {
	t.Parallel()
	for to, source := range map[ring.Layout]int{ring.Whole: 1, ring.Spread: 0} {
		s, clock := startShiftedNode(t, 4)
		if to == ring.Spread {
			s.changeLayout(ring.Whole)
		}
		key, unrelated := keyOf(1, 4), inDatabase(1, "k")
		stored := s.node.Layout().Convert([]byte(key))
		for db := 2; s.node.router.View().Keys.Partition(ring.Slot([]byte(unrelated))) < 2; db++ {
			unrelated = inDatabase(db, "k")
		}
		expireAt := time.Now().Add(time.Hour).UnixMilli()
		clock.setShift(s, 2*time.Hour)
		s.do("SET", key, "v")
		clock.setShift(s, 0)
		for p := range uint32(4) {
			if p != uint32(source) { // which stays two hours ahead of the others
				require.NoError(t, s.node.time.ResetTime(t.Context(), cluster.ResetTime{ClusterID: s.node.Map().ClusterID, Partition: p}))
			}
		}
		s.do("SET", unrelated, "v", "PXAT", strconv.FormatInt(expireAt, 10))
		s.node.replica(uint32(source)).State().Update(func(st *store.Store) { st.Set(stored, []byte("v"), expireAt) }) // not deleted yet
		require.Equal(t, "$-1\r\n", s.do("GET", key))

		s.changeLayout(to)
		require.Equal(t, "$-1\r\n", s.do("GET", key), to)
		require.Equal(t, "+OK\r\n", s.do("SET", key, "new", "NX", "PX", "600000"), to)
		require.Equal(t, ":0\r\n", s.do("PEXPIREAT", key, strconv.FormatInt(expireAt, 10), "GT"), "writes use the old partition's time too")
		if to == ring.Whole {
			require.Equal(t, bulk("v"), s.do("GET", unrelated), "a partition that gets no keys keeps its time")
		}
	}
}

// The participants are unavailable for longer than a commit record is normally kept, as after a loss of quorum.
func TestLayoutChangeReachesPartitionsThatWereDownForDays(t *testing.T) {
	t.Parallel()
	s, clock := startShiftedNode(t, 4)
	s.changeLayout(ring.Whole)
	for p := range uint32(4) {
		s.do("SET", keyOf(p, 4), "v")
	}
	s.changeLayoutWithout(ring.Spread, func(req *replica.Request) bool { return req.Call.Spec.Step == command.StepFinish })
	clock.skip.Add(int64(48 * time.Hour))
	clock.awaitRecovery(t, func() bool { return lockCount([]*testNode{s}) == 0 })
	for p := range uint32(4) {
		require.Equal(t, bulk("v"), s.do("GET", keyOf(p, 4)), p)
	}
}

// The coordinator never learns that the participants have finished, and one of them then splits and rejects the step for good.
func TestOldCommitRecordsExpireAfterASplit(t *testing.T) {
	t.Parallel()
	s, clock := startShiftedNode(t, 4)
	s.changeLayoutWithout(ring.Whole, func(req *replica.Request) bool {
		if req.Call.Spec.Step == command.StepFinish {
			s.node.txnConfig().Router.Route(&replica.Request{
				Call: command.NewCall(req.Call.Spec, req.Call.Args, 2), Partition: req.Partition, Deadline: req.Deadline,
			})
		}
		return req.Call.Spec.Step == command.StepFinish
	})
	split(t, 1, s)
	clock.skip.Add(int64(48 * time.Hour))
	clock.awaitRecovery(t, func() (gone bool) {
		s.node.replica(0).State().View(func(st *store.Store) {
			gone = true
			for _, encoded := range st.AllMetadata(store.CommitRecords) {
				record, _ := twophase.ParseCommitRecord(encoded)
				gone = gone && record.Status != twophase.TxnCommitted
			}
		})
		return gone
	})
}

func TestPartitionsThatMissedALayoutChangeAreRepaired(t *testing.T) {
	t.Parallel()
	s, _ := startShiftedNode(t, 4)
	large := strings.Repeat("v", 5<<10)
	for p := range uint32(4) {
		s.do("SET", keyOf(p, 4), "old")
		s.do("SET", "{"+keyOf(p, 4)+"}large", large)
	}
	// Partitions 2 and 3 release their locks instead of applying the change.
	s.changeLayoutWithout(ring.Whole, func(req *replica.Request) bool {
		if args := req.Call.Args; req.Call.Spec.Step == command.StepFinish && s.node.router.View().Keys.Partition(ring.Slot(args[4])) >= 2 {
			release := twophase.Release(req.Partition, args[1], args[4:])
			req.Call.Spec, req.Call.Args = release.Spec, release.Args
		}
		return false
	})
	require.Eventually(t, func() bool { return s.node.Layout() == ring.Whole }, testTimeout, time.Millisecond)
	s.do("SET", keyOf(2, 4), "new")
	s.do("DEL", keyOf(3, 4))
	s.changeLayout(ring.Spread) // which all partitions must agree to
	require.Equal(t, "*4 $3 old $3 old $3 new $-1", flattenReply(s.do("MGET", keyOf(0, 4), keyOf(1, 4), keyOf(2, 4), keyOf(3, 4))))
	require.Equal(t, ":7\r\n", s.do("DBSIZE"))

	// All partitions have lost a change that the node knows of, so the repair moves all keys.
	s.node.router.LearnLayout(ring.LayoutChange{Count: 3, Layout: ring.Whole, Revision: 1 << 40})
	require.Equal(t, bulk(large), s.do("GET", "{"+keyOf(3, 4)+"}large"))
	require.Equal(t, ":7\r\n", s.do("DBSIZE"))
}

// The change is held up before its commit.
func TestRegroupingLocksOnlyTheKeysThatMove(t *testing.T) {
	t.Parallel()
	s, _ := startShiftedNode(t, 4)
	to := fixture.Grouped("moves:")
	s.do("MSET", "moves:1", "1", "stays", "1")
	var ofNewLayout, ofOldLayout *command.Call
	s.changeLayoutWithout(to, func(req *replica.Request) bool {
		if req.Call.Spec.Step == command.StepCommit {
			ofOldLayout = s.newCall("INCR", "moves:1")
			ofNewLayout = s.newCall("INCR", string(to.Convert([]byte("moves:2"))))
			s.node.Submit([]*command.Call{ofOldLayout})
			s.node.router.Start(ofNewLayout, req.Deadline)
			for p := range uint32(4) { // they wait, but hold back nothing
				s.node.Submit([]*command.Call{s.newCall("ringkv.run", "eval/6", "", "", "", "redis.call('INCR', KEYS[1] .. 'x')", "1",
					"{"+keyOf(p, 4)+"}")})
			}
			assert.Equal(t, ":2\r\n", s.do("INCR", "stays"))
			assert.Equal(t, "+OK\r\n", s.do("MSET", keyOf(0, 4), "", keyOf(3, 4), ""))
			assert.False(t, ofOldLayout.IsComplete() || ofNewLayout.IsComplete())
		}
		return false
	})
	for call, want := range map[*command.Call]string{ofOldLayout: ":2\r\n", ofNewLayout: ":1\r\n"} {
		call.Wait()
		require.Equal(t, want, string(call.Out.Buf))
	}
}

func TestPartitionsThatMissedARegroupingAreRepaired(t *testing.T) {
	t.Parallel()
	s, _ := startShiftedNode(t, 4)
	for p := range uint32(4) {
		s.do("MSET", keyOf(p, 4), "stays", "moves:"+strconv.Itoa(int(p)), "moves")
	}
	change := ring.NewLayoutChange(1, ring.Spread, fixture.Grouped("moves:"))
	change.Revision = 1 << 40
	s.node.router.LearnLayout(change)
	require.Equal(t, "*2 $5 stays $5 moves", flattenReply(s.do("MGET", keyOf(3, 4), "moves:2")))
	require.Equal(t, ":8\r\n", s.do("DBSIZE"))
}
