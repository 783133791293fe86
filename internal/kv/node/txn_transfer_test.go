package node

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/txn"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestValuesLargerThanALogEntryMoveBetweenPartitions(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	for range 10 { // 40 MB
		s.script(`local e = string.rep('x', 10000) for i = 1, 400 do redis.call('RPUSH', KEYS[1], e) end`, "1", "a")
	}
	require.Equal(t, "+OK\r\n", s.do("RENAME", "a", "b"))
	require.Equal(t, "*2 :0 :4000", s.script(`return {redis.call('LLEN', 'a'), redis.call('LLEN', 'b')}`, "0"))

	s.node.admission.ledger.SetMemoryLimit(60 * mib)
	require.Eventually(t, func() bool { return s.node.admission.ledger.Footprint() > 30*mib }, testTimeout, service.RetryAfter)
	require.Contains(t, s.do("RENAME", "b", "c"), "-OOM ", "there is no room for a second copy")
	require.Equal(t, ":4000\r\n", s.do("LLEN", "b"))
}

func hasStaged(nodes ...*testNode) (some bool) {
	for _, s := range nodes {
		for _, r := range s.node.replicas.All() {
			r.State().View(func(st *store.Store) { some = some || st.Staging.InUse() })
		}
	}
	return some
}

// pauseRename fills the set b and starts to rename it to a, in small blocks. It returns the third block instead of sending it.
func (s *testNode) pauseRename() (rename *command.Call, block *replica.Request) {
	s.script(`for i = 1, 2000 do redis.call('SADD', KEYS[1], 'member-' .. i) end`, "1", "b")
	var blocks atomic.Int32
	held := make(chan *replica.Request, 1)
	rename = s.coordinate(func(c *txn.Config) {
		c.BlockBytes = 2 << 10
		intercepting(func(req *replica.Request) bool {
			if req.Call.Spec.Step != command.StepLock || len(req.Call.Args[3]) < 1<<10 || blocks.Add(1) != 3 {
				return false
			}
			held <- req
			return true
		})(c)
	}, "RENAME", "b", "a")
	return rename, <-held
}

func TestATransferSurvivesFaults(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(t *testing.T, nodes []*testNode, block *replica.Request){
		"restart of the destination": func(t *testing.T, nodes []*testNode, block *replica.Request) {
			nodes[1].stopAndWaitForPeers(nodes[0])
			nodes[1].start()
			waitReady(t, nodes...)
			nodes[0].node.router.Route(block)
		},
		"lost reply": func(_ *testing.T, nodes []*testNode, block *replica.Request) {
			nodes[0].submitTo(block.Partition, command.NewCall(block.Call.Spec, block.Call.Args, 2))
			block.Call.Fail(command.UnknownResult + " lost")
		},
		"split of the destination": func(t *testing.T, nodes []*testNode, block *replica.Request) {
			// Any delay is correct. This one usually lets the split pause writes first.
			time.AfterFunc(service.RetryAfter, func() { nodes[0].node.router.Route(block) })
			split(t, block.Partition, nodes...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := startCluster(t, 2, 2, 1)
			s := nodes[0]
			rename, block := s.pauseRename()
			require.EqualValues(t, 1, block.Partition)
			require.True(t, hasStaged(nodes[1]))
			require.Equal(t, "+OK\r\n", s.do("SET", "{a}other", "1"), "other keys do not wait")
			require.Equal(t, ":2\r\n", s.do("DBSIZE"), "the staged value is not visible")
			fault(t, nodes, block)
			require.Equal(t, "+OK\r\n", fixture.Reply(t, rename))
			verify := `for i = 1, 2000 do assert(redis.call('SISMEMBER', KEYS[1], 'member-' .. i) == 1) end return redis.call('SCARD', KEYS[1])`
			require.Equal(t, ":2000", s.script(verify, "1", "a"))
			require.Equal(t, ":0\r\n", s.do("EXISTS", "b"))
			require.Eventually(t, func() bool { return !hasStaged(nodes...) && lockCount(nodes) == 0 }, testTimeout, service.RetryAfter)
		})
	}
}

func TestRecoveryDiscardsAnAbandonedTransfer(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 2, 1) // the last node has no replica
	nodes[2].pauseRename()
	require.True(t, hasStaged(nodes[:2]...))
	nodes[2].stop()
	require.Eventually(t, func() bool { return !hasStaged(nodes[:2]...) && lockCount(nodes[:2]) == 0 }, testTimeout, service.RetryAfter)
	require.Equal(t, ":2000\r\n", nodes[0].do("SCARD", "b"))
	require.Equal(t, ":0\r\n", nodes[0].do("EXISTS", "a"))
}
