package node

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// TestCatchUpAndRestartAfterCompaction writes enough for several snapshots, with one node down for most of the writes.
func TestCatchUpAndRestartAfterCompaction(t *testing.T) {
	t.Parallel()
	nodes := []*testNode{startTestNode(t, "n1"), startTestNode(t, "n2"), startTestNode(t, "n3")}
	m := testMap(nodes, 2, 3)
	m.Settings.CompactionOperations = 40
	publish(t, m, nodes...)
	waitReady(t, nodes...)
	write := func(from, to int) {
		for i := from; i < to; i++ {
			require.Equal(t, "+OK\r\n", nodes[0].do("SET", fmt.Sprintf("key-%d", i%200), fmt.Sprintf("value-%d", i)))
		}
	}
	write(0, 100)
	nodes[2].stopAndWaitForPeers(nodes[:2]...)
	write(100, 600)
	for _, s := range nodes[:2] {
		require.Eventually(t, func() bool {
			files, err := s.fs.List(filepath.Join(s.dir, snapshotDir))
			return err == nil && len(files) == 2 && strings.HasSuffix(files[0], ".snap")
		}, testTimeout, 20*time.Millisecond, "expected exactly one snapshot file per partition")
		for _, r := range s.node.replicas.All() {
			require.Eventually(t, func() bool { return r.Status().AppliedIndex > 200 }, 10*time.Second, 20*time.Millisecond,
				"every replica should apply the committed entries")
		}
	}
	nodes[2].start()
	waitReady(t, nodes...)
	require.Eventually(t, func() bool {
		for p := range uint32(2) {
			a, b := nodes[0].node.replica(p).Status(), nodes[2].node.replica(p).Status()
			if a.AppliedIndex != b.AppliedIndex || hash(nodes[0], p) != hash(nodes[2], p) {
				return false
			}
		}
		return true
	}, testTimeout, 20*time.Millisecond, "the restarted node should catch up to the same state")

	for _, s := range nodes {
		s.stop()
	}
	for _, s := range nodes {
		s.start()
	}
	waitReady(t, nodes...)
	for i := 400; i < 600; i++ {
		require.Equal(t, bulk(fmt.Sprintf("value-%d", i)), nodes[i%3].do("GET", fmt.Sprintf("key-%d", i%200)))
	}
}

func hash(s *testNode, p uint32) (sum uint64) {
	s.node.replica(p).State().View(func(st *store.Store) { sum = st.Hash() })
	return sum
}

func TestWritesAreRejectedAtMemoryLimit(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 1, 1, 1)
	n := nodes[0].node
	n.admission.ledger.SetMemoryLimit(4 << 20)
	value := strings.Repeat("x", 16<<10)
	written := 0
	require.Eventually(t, func() bool {
		reply := nodes[0].do("SET", fmt.Sprintf("key-%d", written), value)
		if strings.HasPrefix(reply, "-OOM ") {
			return true
		}
		require.Equal(t, "+OK\r\n", reply)
		written++
		return false
	}, testTimeout, time.Millisecond)
	require.Greater(t, written, 50)
	require.Equal(t, bulk(value), nodes[0].do("GET", "key-0"), "reads still succeed")
	require.Equal(t, ":1\r\n", nodes[0].do("DEL", "key-0"), "deletes still succeed")
	n.admission.ledger.SetMemoryLimit(1) // so that the memory freed by the delete is not enough
	require.Equal(t, "-"+command.ErrOOM+"\r\n", nodes[0].exec(nil, "DEL key-1", "SET key-1 v"))
	require.Equal(t, "*2\r\n:1\r\n:0\r\n", nodes[0].exec(nil, "DEL key-1", "EXISTS key-1"), "a delete-only transaction succeeds")
	n.admission.ledger.SetMemoryLimit(4 << 20)
	require.Equal(t, "+OK\r\n", nodes[0].do("FLUSHALL"))
	require.Eventually(t, func() bool { return nodes[0].do("SET", "k", "v") == "+OK\r\n" }, testTimeout, 20*time.Millisecond,
		"writes should resume")
}

// A short command can allocate megabytes. A burst of them must not all be admitted merely because none has been
// executed yet.
func TestAdmissionAccountsForValueGrowth(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 1, 1, 1)
	n := nodes[0].node
	n.admission.ledger.SetMemoryLimit(8 << 20)
	setBit := catalog.Commands.Lookup([]byte("SETBIT"))
	var calls []*command.Call
	for i := range 100 {
		calls = append(calls, command.NewCall(setBit,
			[][]byte{[]byte("SETBIT"), fmt.Appendf(nil, "key-%d", i), []byte("8388607"), []byte("1")}, 2))
	}
	n.Submit(calls)
	made := 0
	for _, c := range calls {
		if reply := string(c.Wait()); reply == ":0\r\n" {
			made++
		} else {
			require.Equal(t, "-"+command.ErrOOM+"\r\n", reply)
		}
	}
	require.Positive(t, made)
	require.LessOrEqual(t, made, 8)
	again := command.NewCall(setBit, calls[0].Args, 2)
	require.Less(t, demandOf(0, n.replica(0).State(), again).Growth, int64(1<<10), "a write within the current length needs no growth")
	require.Equal(t, "+OK\r\n", nodes[0].do("FLUSHALL"))
	require.Eventually(t, func() bool { return nodes[0].do("SETBIT", "k", "8388607", "1") == ":0\r\n" }, testTimeout, 20*time.Millisecond,
		"writes should resume")
}
