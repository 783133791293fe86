package node

import (
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// A long command is imitated by holding the store lock, for longer than both the election timeout and the call timeout.
func TestALongCommandCausesNoElectionAndFailsNoCall(t *testing.T) {
	t.Parallel()
	for _, stalled := range []string{"leader", "followers"} {
		t.Run(stalled, func(t *testing.T) {
			t.Parallel()
			nodes := make([]*testNode, 3)
			for i := range nodes {
				nodes[i] = newTestNode(t, filepath.Join(t.TempDir(), fmt.Sprint("n", i+1)))
				nodes[i].callTimeout = DefaultCallTimeout
				nodes[i].start()
			}
			m := testMap(nodes, 1, 3)
			m.BatchFormat = formats.Latest
			publish(t, m, nodes...)
			waitReady(t, nodes...)
			require.Eventually(t, func() bool { return nodes[0].do("SET", "k", "v") == "+OK\r\n" }, testTimeout, retryAfter)
			for _, s := range nodes {
				require.Eventually(t, func() bool { return len(s.node.shards[0].heartbeats.since(0)) > 0 }, testTimeout, retryAfter)
			}
			before := *nodes[0].node.view.Load().routing.leadership(0)

			locked := slices.DeleteFunc(slices.Clone(nodes), func(s *testNode) bool { return (s.node.id == before.Leader.Node) != (stalled == "leader") })
			for _, s := range locked {
				s.node.replica(0).Store().Lock()
			}
			nodes[0].node.Submit([]*command.Call{nodes[0].newCall("INCR", "n")}) // a shard that applies it waits for the lock
			require.Eventually(t, func() bool { return nodes[0].node.stalls.elapsed() > 0 }, testTimeout, retryAfter)
			var reads, writes []*command.Call
			for _, s := range nodes {
				read, write := s.newCall("GET", "k"), s.newCall("SET", s.name, "1")
				s.node.Submit([]*command.Call{read, write}) // must not block, as it runs on an event loop
				reads, writes = append(reads, read), append(writes, write)
			}
			until := nodes[0].node.stalls.elapsed() + (DefaultCallTimeout + time.Second/2).Nanoseconds()
			require.Eventually(t, func() bool { return nodes[0].node.stalls.elapsed() > until }, testTimeout, retryAfter)
			for _, s := range locked {
				s.node.replica(0).Store().Unlock()
			}

			for i, s := range nodes {
				require.Equal(t, bulk("v"), string(reads[i].Wait()))
				require.Equal(t, "+OK\r\n", string(writes[i].Wait()))
				require.Equal(t, before.Term, s.node.replica(0).Status().Term)
			}
		})
	}
}

func TestAReadThatOutlastsTheLeaseIsAnswered(t *testing.T) {
	t.Parallel()
	nodes := startTxnCluster(t, 3, 1, 3)
	s := nodes[slices.IndexFunc(nodes, func(s *testNode) bool { return s.node.id == s.node.view.Load().routing.leader(0) })]
	r, slow := s.node.replica(0), *s.newCall("GET", "k").Spec
	slow.Run = func(_ *command.Context, _ [][]byte, reply *command.Reply) {
		for _, other := range nodes {
			if other != s {
				other.stop()
			}
		}
		time.Sleep(time.Duration(s.node.timing.LeaseTicks) * s.node.timing.Tick) // the longest that the lease can last
		reply.OK()
	}
	c := command.NewCall(&slow, s.newCall("GET", "k").Args, 2)
	require.Eventually(t, func() bool { return r.TryRead(c, s.node.clock.Monotonic()) }, testTimeout, retryAfter)
	require.Equal(t, "+OK\r\n", string(c.Out.Buf))
}

func TestALongCrossPartitionScriptDoesNotTimeOut(t *testing.T) {
	t.Parallel()
	s := startTxnCluster(t, 1, 4, 1)[0]
	c := s.newCall(scriptArgs("ringkv.run", "redis.call('INCR', KEYS[1]) return redis.call('INCR', KEYS[2])", "a", "b")...)
	// The first run of the script lasts until this mutex is unlocked.
	var lend sync.Mutex
	lend.Lock()
	tx := &txn{node: s.node, call: c, baseDeadline: s.node.clock.Monotonic() + DefaultCallTimeout.Nanoseconds(), done: func() {}}
	tx.plan, _ = s.node.view.Load().router.Plan(c, 1, 1, nil)
	tx.plan.LoadScripts = func(*store.Store) {
		lend.Lock()
		defer lend.Unlock()
	}
	tx.dryRunDone = true
	tx.dryRun()
	require.Eventually(t, func() bool { return s.node.stalls.elapsed() > DefaultCallTimeout.Nanoseconds() }, testTimeout, retryAfter)
	lend.Unlock()
	require.Equal(t, ":1\r\n", string(c.Wait()))
}
