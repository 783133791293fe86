package node

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/txn"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// In these tests, keys a to d belong to four partitions.

// newAtomic returns the call that the RESP server submits for a multi-key command.
func (s *testNode) newAtomic(line string) *command.Call {
	c := s.newCall(strings.Fields(line)...)
	c.Atomic = true
	return c
}

func (s *testNode) doAtomic(line string) string { return flattenReply(s.submit(s.newAtomic(line))) }

// newCoordinator returns a txn.Service that passes on only the requests for which intercept returns false.
func (s *testNode) newCoordinator(intercept func(*replica.Request) bool) *txn.Service {
	config := s.node.txnConfig()
	intercepting(intercept)(&config)
	return txn.New(config)
}

func (s *testNode) startOn(txns *txn.Service, c *command.Call) *command.Call {
	txns.Start(c, s.node.clock.Monotonic()+testTimeout.Nanoseconds())
	return c
}

// Each command starts while a transaction holds the lock on b, and must use a only when it can use b too.
func TestMultiKeyCommandsAreAtomic(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	for _, test := range []struct{ line, reply, after string }{
		{"MGET a b", "*2 $3 new $3 100", "$3 new"},
		{"EXISTS a b", ":2", "$3 new"},
		{"TOUCH a b", ":2", "$3 new"},
		{"DEL a b", ":2", "$-1"},
		{"UNLINK a b", ":2", "$-1"},
		{"MSETEX 2 a 1 b 1 EX 100", ":1", "$1 1"},
	} {
		s.do("DEL", "a")
		finish, c := lockKey(t, s, "b"), s.newAtomic(test.line)
		s.node.Submit([]*command.Call{c})
		require.Equal(t, "+OK\r\n", s.do("SET", "a", "new", "NX"), test.line)
		finish()
		require.Equal(t, test.reply, flattenReply(fixture.Reply(t, c)), test.line)
		require.Equal(t, test.after, flattenReply(s.do("GET", "a")), test.line)
	}
}

func TestCommandsWithManyKeysLockPartitionsInstead(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	s.do("MSET", "a", "1", "b", "2", "c", "3")
	var locks, others atomic.Int32
	txns := s.newCoordinator(func(req *replica.Request) bool {
		if command.LocksPartition(req.Call.Spec, req.Call.Args) && len(req.Call.Args) == 5 {
			locks.Add(1)
		} else if req.Call.Spec.Step == command.StepLock || !req.IsWrite() {
			others.Add(1)
		}
		return false
	})
	keys := " a b" + strings.Repeat(" d", twophase.MaxLockedKeys)
	do := func(name string) string {
		return flattenReply(fixture.Reply(t, s.startOn(txns, s.newAtomic(name+keys))))
	}
	require.Equal(t, "*10002 $1 1 $1 2"+strings.Repeat(" $-1", twophase.MaxLockedKeys), do("MGET"))
	require.Equal(t, ":2", do("EXISTS"))
	require.Equal(t, ":2", do("DEL"))
	require.Equal(t, "*3 $-1 $-1 $1 3", s.doAtomic("MGET a b c"))
	require.NotZero(t, locks.Load())
	require.Zero(t, others.Load())
}

func TestAReadOfSeveralStreamsIsATransaction(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	c := s.newCall("XREAD", "STREAMS", "a", "c", "0", "0")
	s.do("XADD", "a", "1-1", "f", "v")
	c.Atomic = c.Spec.IsAtomicOnRequest(c.Args)
	before := s.node.txns.Stats().Calls.Load()
	require.Equal(t, "*1 *2 $1 a *1 *2 $3 1-1 *2 $1 f $1 v", flattenReply(s.submit(c)))
	require.Equal(t, before+1, s.node.txns.Stats().Calls.Load())
	require.Equal(t, "*-1", s.doAtomic("XREAD STREAMS a c $ $"))
}

func TestMultiKeyCommandsAreSplitIfTheClusterSaysSo(t *testing.T) {
	t.Parallel()
	isSplit := func(s *testNode) bool {
		before := s.node.txns.Stats().Calls.Load()
		require.Equal(t, ":0", s.doAtomic("DEL a b"))
		return s.node.txns.Stats().Calls.Load() == before
	}
	s := startCluster(t, 1, 4, 1)[0]
	require.False(t, isSplit(s))
	require.Equal(t, "+OK\r\n", s.do("ringkv.setting", command.PipelineOrderSetting, command.OrderByPartition))
	require.Eventually(t, func() bool { return isSplit(s) }, testTimeout, service.RetryAfter)
}

// readsValues reports whether a request belongs to a read without locks.
func readsValues(req *replica.Request) bool {
	return req.Call.Spec.Name == "ringkv.since"
}

// changing returns an interceptor that writes a and b before each attempt to read without locks, and passes other requests to next.
func changing(s *testNode, next func(*replica.Request) bool) func(*replica.Request) bool {
	return func(req *replica.Request) bool {
		if !readsValues(req) {
			return next(req)
		}
		write := s.newCall(multi([]string{"APPEND", "a", "x"}, []string{"SETRANGE", "b", "0", "v"})...)
		write.OnComplete = func(*command.Call) { go s.node.router.Route(req) }
		s.node.Submit([]*command.Call{write})
		return true
	}
}

func TestReadsOfHotKeysShareTheirLocks(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0] // a slow reader would make fewer attempts
	const readers, attempts = 20, 3
	var txns *txn.Service
	var commits atomic.Int32
	txns = s.newCoordinator(changing(s, func(req *replica.Request) bool {
		switch req.Call.Spec.Step {
		case command.StepCommit:
			commits.Add(1)
		case command.StepFetch: // it waits until all readers need locks
			for txns.Stats().Retries[txn.RetryChanged].Load() < readers*attempts && !s.node.rt.IsStopping() {
				time.Sleep(time.Millisecond)
			}
		}
		return false
	}))
	var calls []*command.Call
	for range readers {
		c := s.newAtomic("MGET a b")
		c.NoTouch = true // it cannot join an epoch
		calls = append(calls, s.startOn(txns, c))
	}
	for _, c := range calls {
		require.Regexp(t, `^\*2 \$\d+ x+ \$1 v$`, flattenReply(fixture.Reply(t, c)))
	}
	require.Positive(t, commits.Load())
	require.Less(t, commits.Load(), int32(readers/2))
}

func TestReadOfHotKeysNeedsNoMemoryForAWorkspace(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	value := strings.Repeat("v", mib)
	s.do("SET", "b", value)
	defer exhaustBudgets(s)()
	var lastRead atomic.Pointer[command.Spec]
	c := s.startOn(s.newCoordinator(changing(s, func(req *replica.Request) bool {
		if step := req.Call.Spec.Step; step == command.StepLock || step == command.StepCommit {
			lastRead.Store(req.Call.Spec)
		}
		return false
	})), s.newAtomic("MGET a b"))
	require.True(t, strings.HasSuffix(fixture.Reply(t, c), bulk(value)))
	require.Equal(t, command.StepLock, lastRead.Load().Step, "only a workspace commits a read")
}

// Client-side caching invalidates a value immediately unless it knows the revision that was read.
func TestAtomicReadsReportTheirRevision(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	s.do("MSET", "a", "1", "b", "1")
	c, seen := s.newAtomic("MGET a b"), new(revisionCounter)
	c.Observer, c.NoTouch = seen, true
	var touches atomic.Bool
	s.startOn(s.newCoordinator(func(req *replica.Request) bool {
		touches.CompareAndSwap(false, req.Call.Spec.Program != nil && !req.Call.NoTouch)
		return false
	}), c)
	require.Equal(t, "*2 $1 1 $1 1", flattenReply(fixture.Reply(t, c)))
	require.EqualValues(t, 2, seen.Load())
	require.False(t, touches.Load())
}

// revisionCounter is a command.TxnObserver that counts the known revisions.
type revisionCounter struct{ atomic.Int32 }

func (c *revisionCounter) Executed(_ uint32, at command.Revisions) {
	if at.Seen > 0 {
		c.Add(1)
	}
}

func (*revisionCounter) NeedsOwnRevisions() bool { return false }

func TestAtomicDeletesWorkOnAFullNode(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	s.do("MSET", "a", "1", "b", "1", "c", "1", "d", "1")
	s.node.admission.ledger.SetMemoryLimit(1)
	defer exhaustBudgets(s)()
	require.Regexp(t, "^-OOM ", s.doAtomic("MSETEX 2 a 2 b 2"))
	require.Equal(t, ":2", s.doAtomic("DEL a b"))

	noSpace := s.newCoordinator(func(req *replica.Request) bool {
		if req.Call.Spec.Step == command.StepDecide {
			req.Call.Fail("DISKFULL no space for the commit record")
			return true
		}
		return false
	})
	require.Equal(t, ":2\r\n", fixture.Reply(t, s.startOn(noSpace, s.newAtomic("DEL c d"))))
	require.Equal(t, ":0\r\n", s.do("DBSIZE"))
}

func TestAtomicWriteThatIsTooLargeToCommitIsSplit(t *testing.T) {
	t.Parallel()
	s := startWithBudget(t, 32*mib)
	value := strings.Repeat("v", 6*mib)
	pairs := keyOf(0, 2) + " " + value + " " + keyOf(1, 2) + " " + value
	require.Contains(t, s.do(strings.Fields("MSET "+pairs)...), "-OOM the command writes")
	require.Equal(t, ":1", s.doAtomic("MSETEX 2 "+pairs))
}
