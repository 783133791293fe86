package node

import (
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/measure"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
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
			publish(t, m, nodes...)
			waitReady(t, nodes...)
			require.Eventually(t, func() bool { return nodes[0].do("SET", "k", "v") == "+OK\r\n" }, testTimeout, service.RetryAfter)
			for _, s := range nodes {
				require.Eventually(t, func() bool { return len(s.node.replicas.shards[0].heartbeats.since(0)) > 0 }, testTimeout, service.RetryAfter)
			}
			before := *nodes[0].node.router.View().Leaders.Leadership(0)

			locked := slices.DeleteFunc(slices.Clone(nodes), func(s *testNode) bool {
				return (s.node.id == before.Leader.Node) != (stalled == "leader")
			})
			held, release := make(chan struct{}), make(chan struct{})
			for _, s := range locked {
				go s.node.replica(0).State().Update(func(*store.Store) {
					held <- struct{}{}
					<-release
				})
				<-held
			}
			nodes[0].node.Submit([]*command.Call{nodes[0].newCall("INCR", "n")}) // a shard that applies it waits for the lock
			require.Eventually(t, func() bool { return nodes[0].node.stalls.InCommands() > 0 }, testTimeout, service.RetryAfter)
			var reads, writes []*command.Call
			for _, s := range nodes {
				read, write := s.newCall("GET", "k"), s.newCall("SET", s.name, "1")
				s.node.Submit([]*command.Call{read, write}) // must not block, as it runs on an event loop
				reads, writes = append(reads, read), append(writes, write)
			}
			until := nodes[0].node.stalls.InCommands() + (DefaultCallTimeout + time.Second/2).Nanoseconds()
			require.Eventually(t, func() bool { return nodes[0].node.stalls.InCommands() > until }, testTimeout, service.RetryAfter)
			close(release)

			for i, s := range nodes {
				require.Equal(t, bulk("v"), string(reads[i].Wait()))
				require.Equal(t, "+OK\r\n", string(writes[i].Wait()))
				if measure.Enabled() { // a stall of the machine does cause an election
					require.Equal(t, before.Term, s.node.replica(0).Status().Term)
				}
			}
		})
	}
}

func TestAReadThatOutlastsTheLeaseIsAnswered(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 1, 3)
	s := nodes[slices.IndexFunc(nodes, func(s *testNode) bool { return s.node.id == s.node.router.View().Leaders.Leader(0) })]
	r, slow := s.node.replica(0), *s.newCall("GET", "k").Spec
	slow.Run = func(_ *command.Context, _ [][]byte, reply *command.Reply) {
		for _, other := range nodes {
			if other != s {
				other.stop()
			}
		}
		// The lease has expired once the replica declines a read. The probes run on their own goroutines, because this one
		// holds the store's read lock.
		var expired atomic.Bool
		clock := s.node.clock
		fixture.WaitFor(t, "the lease to expire", func() bool {
			probe := s.newCall("GET", "k")
			go func() { expired.CompareAndSwap(false, !r.TryRead(probe, clock.Monotonic())) }()
			return expired.Load()
		})
		reply.OK()
	}
	c := command.NewCall(&slow, s.newCall("GET", "k").Args, 2)
	fixture.WaitFor(t, "a lease read", func() bool { return r.TryRead(c, s.node.clock.Monotonic()) })
	require.Equal(t, "+OK\r\n", string(c.Out.Buf))
}
