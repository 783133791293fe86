package node

import (
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/txn"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

const addJob = `local id = redis.call('INCR', KEYS[1]) redis.call('RPUSH', KEYS[2], id) redis.call('SET', 'job:' .. id, 'x') return id`

func TestScriptsThatNameKeysFromACounterAllFinish(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	const clients, calls = 12, 10
	var running sync.WaitGroup
	for i := range clients {
		running.Go(func() {
			for range calls {
				assert.Regexp(t, `^:\d+$`, nodes[i%len(nodes)].script(addJob, "2", "a", "b"))
			}
		})
	}
	running.Wait()
	verify := `for i, id in ipairs(redis.call('LRANGE', 'b', 0, -1)) do assert(id + 0 == i and redis.call('GET', 'job:' .. id)) end
		return {redis.call('LLEN', 'b'), redis.call('GET', 'a') + 0}`
	require.Equal(t, fmt.Sprintf("*2 :%d :%[1]d", clients*calls), nodes[0].script(verify, "0"))
	require.Eventually(t, func() bool { return lockCount(nodes) == 0 }, testTimeout, service.RetryAfter)
}

func TestScriptsUseManyUndeclaredKeysAndLargeValues(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 2, 8, 1)[0]
	require.Equal(t, "$-1", s.script(`for i = 1, 1000 do redis.call('SET', 'link:' .. i, 'link:' .. i + 1) end`, "0"))
	require.Equal(t, ":1001", s.script(`local k, n = 'link:1', 0 while k do k, n = redis.call('GETDEL', k), n + 1 end return n`, "0"))

	require.Equal(t, "$-1", s.script(`for i = 1, 10000 do redis.call('SET', i, 1) redis.call('SADD', 'all', i) end`, "0"))
	sum := `local n = 0 for _, key in ipairs(redis.call('SMEMBERS', KEYS[1])) do n = n + redis.call('DEL', key) end return n`
	require.Equal(t, ":10000", s.script(sum, "1", "all"))

	for range 10 { // 40 MB
		s.script(`local e = string.rep('x', 10000) for i = 1, 400 do redis.call('RPUSH', KEYS[1], e) end`, "1", "a")
	}
	require.Equal(t, "*2 :1 :3999", s.script(`return {redis.call('RPUSH', 'b', redis.call('LPOP', 'a')), redis.call('LLEN', 'a')}`, "0"))
}

func TestWaitingCallsCommitTogether(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	var commits atomic.Int32
	committing, queued := make(chan struct{}), make(chan struct{})
	config := s.node.txnConfig()
	intercepting(func(req *replica.Request) bool {
		if step := req.Call.Spec.Step; (step == command.StepCommit || step == command.StepDecide) && commits.Add(1) == 1 {
			close(committing)
			<-queued
		}
		return false
	})(&config)
	txns := txn.New(config)
	start := func(args []string) *command.Call {
		c := s.newCall(args...)
		txns.Start(c, s.node.clock.Monotonic()+testTimeout.Nanoseconds())
		return c
	}
	first := start(scriptArgs("ringkv.run", addJob, "a", "b"))
	<-committing
	var scripts, multis []*command.Call
	for range 10 {
		scripts = append(scripts, start(scriptArgs("ringkv.run", addJob, "a", "b")))
		multis = append(multis, start(multi([]string{"LLEN", "b"}, []string{"INCR", "c"})))
	}
	close(queued)
	require.Equal(t, ":1\r\n", string(first.Wait()))
	for i := range scripts {
		require.Equal(t, fmt.Sprintf(":%d\r\n", i+2), string(scripts[i].Wait()))
		require.Equal(t, fmt.Sprintf("*2 :%d :%d", i+2, i+1), flattenReply(string(multis[i].Wait())))
	}
	require.EqualValues(t, 2, commits.Load())
}

func TestAScriptKeepsItsLocksWhenAKeyHasChanged(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	var changed, committed, releasedEarly atomic.Bool
	c := s.coordinate(intercepting(func(req *replica.Request) bool {
		switch step := req.Call.Spec.Step; {
		case step == command.StepLock && !changed.Swap(true):
			s.do("SET", "a", "41")
		case step == command.StepCommit:
			committed.Store(true)
		case step == command.StepFinish && !committed.Load():
			releasedEarly.Store(true)
		}
		return false
	}), scriptArgs("ringkv.run", addJob, "a", "b")...)
	require.Equal(t, ":42\r\n", string(c.Wait()))
	require.Equal(t, "*3 $2 42 $-1 $1 x", flattenReply(s.do("MGET", "a", "job:1", "job:42")))
	require.False(t, releasedEarly.Load())
}

func TestAReadOnlyScriptSeesOneInstant(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	s.do("MSET", "a", "1", "b", "1")
	var fetches atomic.Int32
	c := s.coordinate(intercepting(func(req *replica.Request) bool {
		if req.Call.Spec.Step == command.StepFetch && fetches.Add(1) == 2 {
			s.do("MSET", "a", "2", "b", "2")
		}
		return false
	}), scriptArgs("ringkv.runread", `return {redis.call('GET', 'a'), redis.call('GET', 'b')}`)...)
	require.Equal(t, "*2 $1 2 $1 2", flattenReply(string(c.Wait())))
}

func TestAScriptRunsOnceWhateverHappensToItsCommit(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	for i, fault := range []func(req *replica.Request) (dropped bool){
		func(*replica.Request) bool { return true },
		func(req *replica.Request) bool { // only the reply is lost
			s.submitTo(req.Partition, command.NewCall(req.Call.Spec, req.Call.Args, 2))
			return true
		},
		func(req *replica.Request) bool { // recovery is faster
			s.step(twophase.Resolve(req.Partition, req.Call.StepID()))
			return false
		},
	} {
		var injected atomic.Bool
		c := s.coordinate(intercepting(func(req *replica.Request) bool {
			if req.Call.Spec.Step != command.StepCommit || injected.Swap(true) || !fault(req) {
				return false
			}
			req.Call.Fail(command.UnknownResult + " lost")
			return true
		}), scriptArgs("ringkv.run", addJob, "a", "b")...)
		want := ":" + strconv.Itoa(i+1) + "\r\n"
		require.Equal(t, want, string(c.Wait()))
		require.Equal(t, want, s.do("LLEN", "b"))
	}
}

// route starts a step of a transaction.
func (s *testNode) route(r twophase.Request) *command.Call {
	c := command.NewCall(r.Spec, r.Args, 2)
	s.node.router.Route(&replica.Request{Call: c, Partition: r.Partition, Deadline: s.node.clock.Monotonic() + testTimeout.Nanoseconds()})
	return c
}

// requestLock starts to lock a key of partition 1 for a transaction of the given age.
func (s *testNode) requestLock(key string, age uint64) (*twophase.LockSet, *command.Call) {
	locks := twophase.NewLockSet(fmt.Appendf(nil, "%8d", age), age, string(s.node.id))
	return locks, s.route(locks.Lock(1, [][]byte{[]byte(key)}, twophase.NewCheck(0), false))
}

// awaitParked returns once the leader has seen all writes that the node has sent for a key, which an old transaction has locked.
func (s *testNode) awaitParked(key string) {
	_, younger := s.requestLock(key, 30)
	require.Equal(s.t, "-"+command.ErrLocked+"\r\n", string(younger.Wait()))
}

func TestOlderTransactionsWin(t *testing.T) {
	t.Parallel()
	s, key := startClusterWithStoppedClock(t, 2, 2)[0], keyOf(1, 2)
	holder, held := s.requestLock(key, 20)
	require.Equal(t, twophase.OK, twophase.Decode(held.Wait()).Status)
	_, older := s.requestLock(key, 10)
	_, younger := s.requestLock(key, 30)
	require.Equal(t, "-"+command.ErrLocked+"\r\n", fixture.Reply(t, younger))
	s.route(holder.Release()[0]).Wait()
	require.Equal(t, twophase.OK, twophase.Decode(older.Wait()).Status)
}

// After a split or a rejection, a node's writes wait for those in flight, which may be waiting for a transaction of that node.
func TestStepsOvertakeQueuedWrites(t *testing.T) {
	t.Parallel()
	key := keyOf(1, 2)
	for _, s := range startClusterWithStoppedClock(t, 2, 2) { // one of them leads the partition
		holder, held := s.requestLock(key, 20)
		require.Equal(t, twophase.OK, twophase.Decode(held.Wait()).Status)
		parked, queued := s.newCall("SET", key, "1"), s.newCall("SET", key, "2")
		s.node.Submit([]*command.Call{parked})
		s.awaitParked(key)
		s.node.router.Reject(&replica.Request{Call: queued, Partition: 1, Deadline: s.node.clock.Monotonic() + testTimeout.Nanoseconds()})

		more := s.route(holder.Lock(1, [][]byte{[]byte("{" + key + "}other")}, twophase.NewCheck(0), false))
		require.Equal(t, twophase.OK, twophase.Decode([]byte(fixture.Reply(t, more))).Status)
		s.route(holder.Release()[0]).Wait()
		require.Equal(t, "+OK\r\n+OK\r\n", fixture.Reply(t, parked)+fixture.Reply(t, queued))
		require.Equal(t, bulk("2"), s.do("GET", key))
	}
}

func TestAFetchWaitsOnlyForEarlierHoldersOfItsGate(t *testing.T) {
	t.Parallel()
	s, key := startClusterWithStoppedClock(t, 1, 2)[0], keyOf(1, 2)
	keys := [][]byte{[]byte(key)}
	holding := func(id, gate string) *twophase.LockSet {
		locks := twophase.NewLockSet([]byte(id), 1, string(s.node.id))
		locks.SetGate([]byte(gate))
		return locks
	}
	fetch := func(locks *twophase.LockSet) *command.Call {
		return s.route(locks.AfterPredecessors(twophase.Fetch(1, keys, 10)))
	}
	value := func(c *command.Call) string {
		records, ok := twophase.ParseRecords([]byte(fixture.Reply(t, c)))
		require.True(t, ok)
		return string(records[0].Value)
	}
	s.do("SET", key, "old")
	first := holding("first id", "gate")
	require.Equal(t, twophase.OK, twophase.Decode(s.route(first.Lock(1, keys, twophase.NewCheck(0), false)).Wait()).Status)
	successor := fetch(holding("next id.", "gate"))
	require.Equal(t, "old", value(fetch(first)))
	require.Equal(t, "old", value(fetch(holding("other id", "another gate"))))
	commit, _ := first.Commit(map[uint32][]byte{1: twophase.AppendCommand(nil, [][]byte{[]byte("SET"), keys[0], []byte("new")})})
	s.route(commit).Wait()
	require.Equal(t, "new", value(successor))
}

func TestAfterAConflictALaneLocksBeforeItFetches(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	var commits atomic.Int32
	var changed, fetchedUnlocked, locked atomic.Bool
	var txns *txn.Service
	start := func(c *command.Call) { txns.Start(c, s.node.clock.Monotonic()+testTimeout.Nanoseconds()) }
	first, second := s.newCall(scriptArgs("ringkv.run", addJob, "a", "b")...), s.newCall(scriptArgs("ringkv.run", addJob, "a", "b")...)
	config := s.node.txnConfig()
	intercepting(func(req *replica.Request) bool {
		switch step := req.Call.Spec.Step; {
		case step == command.StepLock && !changed.Swap(true):
			s.do("SET", "a", "41")
		case step == command.StepCommit && commits.Add(1) == 1:
			start(second)
		case step == command.StepLock && commits.Load() == 1:
			locked.Store(true)
		case step == command.StepFetch && commits.Load() == 1 && !locked.Load():
			fetchedUnlocked.Store(true)
		}
		return false
	})(&config)
	txns = txn.New(config)
	start(first)
	require.Equal(t, ":42\r\n", string(first.Wait()))
	require.Equal(t, ":43\r\n", string(second.Wait()))
	require.False(t, fetchedUnlocked.Load())
}

func TestTimeoutsNameContention(t *testing.T) {
	t.Parallel()
	const timeout = 400 * time.Millisecond
	key := keyOf(1, 2)
	write := func(s *testNode) *command.Call {
		c := s.newCall("INCR", key)
		s.node.router.Start(c, s.node.clock.Monotonic()+timeout.Nanoseconds())
		return c
	}
	script := func(s *testNode) *command.Call {
		var locks atomic.Int32
		atGate := make(chan struct{})
		defer func() { <-atGate }()
		return s.coordinateWithin(timeout, intercepting(func(req *replica.Request) bool {
			if req.Call.Spec.Step != command.StepLock || req.Partition != 1 || locks.Add(1) != 2 {
				return false
			}
			s.node.router.Route(req)
			close(atGate)
			return true
		}), scriptArgs("ringkv.run", addJob, keyOf(0, 2), key)...)
	}
	const follower, leader = 0, 1
	for name, test := range map[string]struct {
		start        func(*testNode) *command.Call
		client, late int // the client's node, and the node on which the time runs out
	}{
		"local write": {write, leader, leader}, "forwarded write": {write, follower, leader},
		"local script": {script, leader, leader}, "script whose leader does not answer in time": {script, follower, follower},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := startClusterWithStoppedClock(t, 2, 2)
			_, held := nodes[leader].requestLock(key, 20)
			require.Equal(t, twophase.OK, twophase.Decode(held.Wait()).Status)
			c := test.start(nodes[test.client])
			nodes[test.client].awaitParked(key)
			nodes[test.late].advance(2 * time.Second) // a jump may count as a short stall; recovery starts after three seconds
			require.Equal(t, "-"+command.ErrLockTimeout+"\r\n", fixture.Reply(t, c))
		})
	}
}

// As in one partition, a script that has removed something may also add something.
func TestAScriptMovesAJobOnAFullNode(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	s.do("RPUSH", "a", "job")
	s.node.admission.ledger.SetMemoryLimit(1)
	require.Contains(t, s.script(addJob, "2", "c", "b"), "OOM")
	require.Equal(t, ":1", s.script(`return redis.call('RPUSH', KEYS[2], redis.call('LPOP', KEYS[1]))`, "2", "a", "b"))
}

// revisionsByPartition is a command.TxnObserver that counts the changes of a call.
type revisionsByPartition struct{ changes atomic.Uint64 }

func (r *revisionsByPartition) Executed(_ uint32, at command.Revisions) {
	r.changes.Add(at.After - at.Before)
}
func (*revisionsByPartition) NeedsOwnRevisions() bool { return true }

func TestTrackingLearnsExactlyTheChangesOfATransaction(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 2, 4, 1)[0]
	var calls []*command.Call
	for range 4 {
		calls = append(calls, s.newCall("MSET", "a", "1", "c", "1", "d", "1"), s.newCall(scriptArgs("ringkv.run", addJob, "a", "b")...))
	}
	for _, c := range calls {
		c.Client, c.Observer = new(command.Client), new(revisionsByPartition)
	}
	s.node.Submit(calls)
	for _, c := range calls {
		require.NotContains(t, string(c.Wait()), "-")
		require.EqualValues(t, 3, c.Observer.(*revisionsByPartition).changes.Load(), "%s", c.Args[0])
	}
}

func TestClientsBlockedOnSeveralPartitionsAreServedAsInOne(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	for first, second := range map[string]string{"a": "b", "b": "a"} { // one of them is in the primary, which commits first
		pop := s.startBlocked("BLPOP", first, second, "0")
		var finishing atomic.Bool
		s.coordinate(intercepting(func(req *replica.Request) bool {
			if req.Call.Spec.Step != command.StepFinish || finishing.Swap(true) {
				return false
			}
			time.AfterFunc(service.RetryAfter, func() { s.node.router.Route(req) })
			return true
		}), multi([]string{"RPUSH", first, "high"}, []string{"RPUSH", second, "low"})...).Wait()
		require.Equal(t, popped(first, "high"), string(pop.Wait()))
		s.do("DEL", second)
	}

	for _, stream := range []string{"c", "d"} {
		s.do("XGROUP", "CREATE", stream, "g", "0", "MKSTREAM")
		s.do("XADD", stream, "1", "f", "v")
	}
	read := []string{"XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "c", "d", ">", ">"}
	require.Regexp(t, `^\*2 \*2 \$1 c .* \$1 d `, flattenReply(s.do(read...)))
	blocked := s.startBlocked(read...)
	s.do("XADD", "d", "2", "f", "v")
	require.Equal(t, xreadReply("d", "2-0", "v"), string(blocked.Wait()))
}
