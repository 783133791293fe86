package node

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/txn"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// In these tests, b, c, d and a are in partitions 0 to 3, and partition 0 is the primary of every epoch.

// heldSteps withholds the requests of a coordinator that match a condition.
type heldSteps struct {
	s        *testNode
	matches  atomic.Pointer[func(*replica.Request) bool]
	requests chan *replica.Request
}

func holdSteps(s *testNode, matches func(*replica.Request) bool) *heldSteps {
	h := &heldSteps{s: s, requests: make(chan *replica.Request, 100)}
	h.matches.Store(&matches)
	return h
}

func isStep(step command.Step) func(*replica.Request) bool {
	return func(req *replica.Request) bool { return req.Call.Spec.Step == step }
}

func (h *heldSteps) intercept(req *replica.Request) bool {
	matches := h.matches.Load()
	if matches == nil || !(*matches)(req) {
		return false
	}
	h.requests <- req
	return true
}

func (h *heldSteps) await(t *testing.T, count int) {
	fixture.WaitFor(t, "the steps", func() bool { return len(h.requests) >= count })
}

// release passes on the requests so far, and all later ones.
func (h *heldSteps) release() {
	for h.matches.Store(nil); len(h.requests) > 0; {
		h.s.node.router.Route(<-h.requests)
	}
}

func (s *testNode) newMulti(lines ...string) *command.Call {
	var commands [][]string
	for _, line := range lines {
		commands = append(commands, strings.Fields(line))
	}
	return s.newCall(multi(commands...)...)
}

// passTime advances the stopped clock, and ticks a service, until a call is complete.
func (s *testNode) passTime(t *testing.T, txns *txn.Service, c *command.Call) string {
	fixture.WaitFor(t, "the reply", func() bool {
		s.advance(100 * time.Millisecond)
		txns.Tick(s.node.clock.Monotonic())
		return c.IsComplete()
	})
	return flattenReply(fixture.Reply(t, c))
}

func TestCallsOnTheSameKeysShareAnEpoch(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	held := holdSteps(s, isStep(command.StepLock))
	txns := s.newCoordinator(held.intercept)
	var calls []*command.Call
	var want []string
	for i := range 20 {
		calls, want = append(calls, s.startOn(txns, s.newMulti("INCR a", "INCR c"))), append(want, fmt.Sprintf("*2 :%d :%[1]d", i+1))
	}
	held.release()
	require.Equal(t, strings.Join(want, ", "), repliesOf(calls))
	require.EqualValues(t, 2, txns.Stats().Epochs.Load(), "the first call does not wait for others")
	require.Zero(t, txns.Stats().Retries[txn.RetryLocked].Load())

	txns.Tick(s.node.clock.Monotonic())
	for _, r := range s.node.replicas.All() {
		fixture.WaitFor(t, "the records to be deleted", func() (isEmpty bool) {
			r.State().View(func(st *store.Store) { isEmpty = st.MetadataCount(store.CommitRecords) == 0 })
			return isEmpty
		})
	}
}

// shareOneEpoch starts calls behind another one, so that they all get into the next epoch.
func shareOneEpoch(s *testNode, intercept func(*replica.Request) bool, calls ...*command.Call) *txn.Service {
	held := holdSteps(s, isStep(command.StepLock))
	txns := s.newCoordinator(func(req *replica.Request) bool { return held.intercept(req) || intercept(req) })
	s.startOn(txns, s.newAtomic("DEL {a}first {b}first"))
	for _, c := range calls {
		s.startOn(txns, c)
	}
	held.release()
	return txns
}

func passAll(*replica.Request) bool { return false }

func TestLockedKeyKeepsOnlyItsOwnCallOutOfAnEpoch(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	finish := lockKey(t, s, "c")
	blocked, free := s.newMulti("INCR c", "INCR a"), s.newMulti("INCR {c}free", "INCR a")
	txns := shareOneEpoch(s, passAll, blocked, free)
	require.Equal(t, "*2 :1 :1", flattenReply(fixture.Reply(t, free)))
	fixture.WaitFor(t, "an epoch that waits", func() bool { return txns.Stats().Epochs.Load() == 4 })
	require.Equal(t, "*2 :1 :1", flattenReply(fixture.Reply(t, s.startOn(txns, s.newMulti("INCR {c}later", "INCR d")))))
	finish()
	require.Equal(t, "*2 :101 :2", flattenReply(fixture.Reply(t, blocked)))
	require.EqualValues(t, 2, txns.Stats().Retries[txn.RetryLocked].Load())
}

func TestFullPartitionRefusesOnlyTheCallsOfAnEpochThatAddData(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	s.do("MSET", "c", "1", "d", "1")
	adds, deletes, elsewhere := s.newAtomic("MSET c 2 a 2"), s.newAtomic("DEL c d"), s.newAtomic("MSET a 3 b 3")
	shareOneEpoch(s, func(req *replica.Request) bool {
		isFull := req.Partition == 1 && req.Call.NeedsCapacity()
		if isFull {
			req.Call.Fail(command.ErrOOM)
		}
		return isFull
	}, adds, deletes, elsewhere)
	require.Equal(t, "-"+command.ErrOOM+", :2, +OK", repliesOf([]*command.Call{adds, deletes, elsewhere}))
	require.Equal(t, "*3 $1 3 $1 3 $-1", s.doAtomic("MGET a b c"))
}

func TestCallThatReadsLargeValuesLeavesItsEpoch(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	value := strings.Repeat("v", 300<<10)
	s.do("SET", "c", value)
	s.do("SET", "d", value)
	reads, overwrites := s.newMulti("GET c", "INCR a"), s.newMulti("SET d 1", "INCR b")
	var plans atomic.Int32
	shareOneEpoch(s, func(req *replica.Request) bool {
		if req.Call.Spec.Name == "ringkv.lockmore" {
			plans.Add(1)
		}
		return false
	}, reads, overwrites)
	require.Equal(t, "*2\r\n"+bulk(value)+":1\r\n", fixture.Reply(t, reads))
	require.Equal(t, "*2 +OK :1", flattenReply(fixture.Reply(t, overwrites)))
	require.EqualValues(t, 2, plans.Load(), "one call has locked its two partitions")
}

func TestReadsOfHotKeysJoinAnEpoch(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	txns := s.newCoordinator(changing(s, passAll))
	require.Regexp(t, `^\*2 \$\d+ x+ \$1 v$`, flattenReply(fixture.Reply(t, s.startOn(txns, s.newAtomic("MGET a b")))))
	require.Positive(t, txns.Stats().EpochCalls.Load())
}

func TestStalledPartitionHoldsUpOnlyOneEpoch(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	held := holdSteps(s, func(req *replica.Request) bool { return req.Partition == 1 })
	txns := s.newCoordinator(held.intercept)
	first, second := s.startOn(txns, s.newMulti("INCR c", "INCR a")), s.startOn(txns, s.newMulti("INCR {c}2", "INCR d"))
	require.Equal(t, "*2 :1 :1", s.passTime(t, txns, s.startOn(txns, s.newMulti("INCR b", "INCR d"))))
	require.Len(t, held.requests, 1)
	held.release()
	require.Equal(t, "*2 :1 :1, *2 :1 :2", repliesOf([]*command.Call{first, second}))
}

func TestCallThatRunsOutOfTimeBeforeItsCommitIsNotExecuted(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	held, c := holdSteps(s, isStep(command.StepLock)), s.newMulti("INCR c", "INCR a")
	txns := s.newCoordinator(held.intercept)
	txns.Start(c, s.node.clock.Monotonic()+s.node.rt.CallTimeout.Nanoseconds())
	s.advance(s.node.rt.CallTimeout - service.RetryAfter/2)
	txns.Tick(s.node.clock.Monotonic())
	require.Equal(t, "-"+command.ErrLockTimeout+"\r\n", fixture.Reply(t, c))
	for range 2 {
		req := <-held.requests
		req.Deadline = s.node.clock.Monotonic() + time.Minute.Nanoseconds()
		s.node.router.Route(req)
	}
	held.release()
	require.Equal(t, "*2 :1 :1", flattenReply(fixture.Reply(t, s.startOn(txns, s.newMulti("INCR c", "INCR a")))))
}

// A script waits until its partition has no locks at all.
func TestOverlappingEpochsDoNotStarveAScript(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	held := holdSteps(s, isStep(command.StepCommit))
	txns := s.newCoordinator(held.intercept)
	s.startOn(txns, s.newAtomic("MSET c 1 a 1"))
	held.await(t, 1)
	script := s.newCall(scriptArgs("ringkv.run", "return redis.call('INCR', KEYS[1] .. 'x')", "{c}")...)
	s.node.Submit([]*command.Call{script})
	second := s.startOn(txns, s.newAtomic("MSET {c}2 1 {a}2 1"))
	s.node.router.Route(<-held.requests)
	require.Equal(t, ":1\r\n", fixture.Reply(t, script))
	held.await(t, 1)
	held.release()
	require.Equal(t, "+OK\r\n", fixture.Reply(t, second))
}

// remoteSequencer connects a coordinator to the sequencer of another service, as if that ran on another node.
type remoteSequencer struct {
	txn.Router
	*peer.Mux

	mu        sync.Mutex
	sequencer *txn.Service
	pending   map[uint64]peer.Call
}

func (*remoteSequencer) Leader(uint32) cluster.NodeID { return "distant" }
func (*remoteSequencer) Linked(cluster.NodeID) bool   { return true }

func (r *remoteSequencer) Call(c peer.Call, req *transport.ForwardRequest) error {
	r.mu.Lock()
	r.pending[req.ID] = c
	sequencer := r.sequencer
	r.mu.Unlock()
	sequencer.HandleSubmission("origin", req)
	return nil
}

func (r *remoteSequencer) SendReply(_ cluster.NodeID, reply *transport.ForwardReply) {
	r.mu.Lock()
	c, isPending := r.pending[reply.ID]
	delete(r.pending, reply.ID)
	if r.mu.Unlock(); isPending {
		c.Caller.OnReply(c, reply)
	}
}

// connect starts a new sequencer, and reports the requests to the last one as lost.
func (r *remoteSequencer) connect(s *testNode, intercept func(*replica.Request) bool) {
	config := s.node.txnConfig()
	intercepting(intercept)(&config)
	config.Peers = r
	r.mu.Lock()
	lost := r.pending
	r.sequencer, r.pending = txn.New(config), map[uint64]peer.Call{}
	r.mu.Unlock()
	for _, c := range lost {
		c.Caller.OnLost(c)
	}
}

// The sequencer stops before one of its steps. It has either failed, or is only cut off and resumes later.
func TestCallIsExecutedOnceWheneverItsSequencerIsLost(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	count := 0
	for name, stop := range map[string]struct {
		at       func(*replica.Request) bool
		requests int
	}{
		"locks":       {isStep(command.StepLock), 3},
		"commit":      {isStep(command.StepCommit), 1},
		"finishes":    {isStep(command.StepFinish), 2},
		"last finish": {func(req *replica.Request) bool { return isStep(command.StepFinish)(req) && req.Partition == 3 }, 1},
	} {
		for _, resumes := range []bool{false, true} {
			config, held := s.node.txnConfig(), holdSteps(s, stop.at)
			remote := &remoteSequencer{Router: config.Router, Mux: s.node.mux}
			config.Router, config.Peers = remote, remote
			origin := txn.New(config)
			remote.connect(s, held.intercept)
			c := s.startOn(origin, s.newMulti("INCR a", "INCR b", "INCR c"))
			held.await(t, stop.requests)

			if remote.connect(s, passAll); resumes {
				fixture.WaitFor(t, "the node to ask the primary", func() bool {
					return origin.Stats().Retries[txn.RetryInterrupted].Load() > 0 || strings.Contains(name, "finish")
				})
				held.release()
			}
			count++
			require.Equal(t, fmt.Sprintf("*3 :%d :%[1]d :%[1]d", count), s.passTime(t, origin, c), "%s, resumes: %v", name, resumes)
		}
	}
	require.Equal(t, fmt.Sprintf("*3 $1 %d $1 %[1]d $1 %[1]d", count), s.doAtomic("MGET a b c"))
}
