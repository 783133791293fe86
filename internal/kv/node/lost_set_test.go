package node

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

// startThreeSets returns a cluster whose partition 0 is on the first three nodes, partition 1 on the fourth, and the others on the fifth.
// The last node has no replica.
func startThreeSets(t *testing.T) []*testNode {
	var nodes []*testNode
	for _, name := range []string{"a1", "a2", "a3", "b", "c", "spare"} {
		nodes = append(nodes, startTestNode(t, name))
	}
	m := testMap(nodes, 4, 3)
	m.Initial[1], m.Initial[2] = assignReplicas(nodes[3:4], 1, 1)[0], assignReplicas(nodes[4:5], 1, 1)[0]
	m.Initial[3] = m.Initial[2]
	publish(t, m, nodes...)
	waitReady(t, nodes...)
	return nodes
}

// strandLock locks a key of partition 1 for a transaction that partition 0 decides.
func (s *testNode) strandLock(key string) {
	locks := twophase.NewLockSet([]byte("stranded"), 1, string(s.node.id))
	locks.Lock(0, [][]byte{[]byte(keyOf(0, 4))}, twophase.NewCheck(0), false)
	reply := s.route(locks.Lock(1, [][]byte{[]byte(key)}, twophase.NewCheck(0), false)).Wait()
	require.Equal(s.t, twophase.OK, twophase.Decode(reply).Status)
}

// awaitOutage returns once the node has noticed that partition 0 is lost. Until then, it sends scripts without keys there.
func (s *testNode) awaitOutage() {
	require.Eventually(s.t, func() bool {
		c := s.newCall(scriptArgs("ringkv.run", "return 7")...)
		c.Deadline = time.Now().Add(500 * time.Millisecond)
		return s.submit(c) == ":7\r\n"
	}, testTimeout, time.Millisecond)
}

func TestLostSetAffectsOnlyItsKeysAndThoseInFlight(t *testing.T) {
	t.Parallel()
	for name, leaderSurvives := range map[string]bool{"the leader and a follower": false, "both followers": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := startThreeSets(t)
			leader := leaderOf(t, 0, nodes...)
			followers := slices.DeleteFunc(slices.Clone(nodes[:3]), func(s *testNode) bool { return s == leader })
			lost := []*testNode{followers[0], leader}
			if leaderSurvives {
				lost = followers
			}
			for _, s := range lost {
				s.stop()
			}
			b, c := "{"+keyOf(1, 4)+"}", "{"+keyOf(2, 4)+"}"
			nodes[3].strandLock(b + "locked")
			stranded := []cluster.StrandedLocks{{Partition: 1, WaitsFor: 0, Keys: 1}}
			require.Eventually(t, func() bool {
				status, err := nodes[3].node.Status(context.Background())
				return err == nil && slices.Equal(stranded, status.Stranded)
			}, testTimeout, 50*time.Millisecond)
			for _, s := range nodes[3:] {
				s.awaitOutage()
			}

			computes := `return redis.call('INCR', KEYS[1] .. ARGV[1])`
			for _, s := range nodes[3:] {
				require.Equal(t, "+OK\r\n", s.submit(s.newAtomic("MSET "+b+" 1 "+c+" 1")))
				require.Equal(t, ":1", s.script(computes, "1", b, s.name))
				require.Equal(t, "*1\r\n:0\r\n", s.do("ringkv.scripts", "script", "exists", "0123"))
				script := append(scriptArgs("ringkv.run", computes, b), s.name)
				require.Equal(t, "*2\r\n:2\r\n:3\r\n", s.do(multi([]string{"INCR", b + s.name}, script)...))

				pipeline := append(s.newPipeline(true, "SET "+b+s.name+" 10"), s.newCall(script...))
				pipeline = append(pipeline, s.newPipeline(true, "INCR "+b+s.name)...)
				for _, call := range pipeline {
					call.Client, call.Cluster = pipeline[0].Client, s == nodes[3] // a cluster client's script otherwise shares a stage
					call.Sequential, call.Ordered = true, true
				}
				s.node.Submit(pipeline)
				require.Equal(t, "+OK, :11, :12", repliesOf(pipeline))
			}
			require.Equal(t, ":1\r\n", nodes[3].doAsClusterClient(append(scriptArgs("ringkv.run", computes, b), "cluster")...))

			locked := nodes[3].newCall(append(scriptArgs("ringkv.run", computes, b), "locked")...)
			locked.Deadline = time.Now().Add(300 * time.Millisecond)
			require.True(t, command.IsTimeout([]byte(nodes[3].submit(locked))))
		})
	}
}

func TestWriteThatNeedsAllKeysDoesNotHoldBackOthersForLong(t *testing.T) {
	t.Parallel()
	s, key := startCluster(t, 1, 2, 1)[0], keyOf(1, 2)
	holder, held := s.requestLock(key, 20)
	require.Equal(t, twophase.OK, twophase.Decode(held.Wait()).Status)
	script := s.newCall(scriptArgs("ringkv.run", "return redis.call('INCR', KEYS[1] .. 'x')", "{"+key+"}")...)
	s.node.Submit([]*command.Call{script})
	require.Equal(t, ":1\r\n", s.do("INCR", "{"+key+"}x"), "it overtakes the script")
	s.route(holder.Release()[0]).Wait()
	require.Equal(t, ":2\r\n", string(script.Wait()))
}
