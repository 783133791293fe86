package scalecmd

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func TestPrintMovesGroupsByNode(t *testing.T) {
	var b strings.Builder
	changes := []target.Change{{Kind: target.NodeChanged, Text: "node n4 is new: UP"}, {Kind: target.LeaderChanged, Text: "not told"}}
	for p := range uint32(10) {
		changes = append(changes,
			target.Change{Kind: target.ReplicaAdded, Node: "n4", Partition: p, Keys: 200},
			target.Change{Kind: target.ReplicaRemoved, Node: []string{"n2", "n1"}[p%2], Partition: p, Keys: 200})
	}
	printMoves(&b, changes)
	require.Equal(t, `[Rebalance] node n4 is new: UP
[Rebalance] Copied partitions 0, 1, 2, 3, 4, 5, 6, 7 and 2 more (2,000 keys) to n4
[Rebalance] Removed partitions 1, 3, 5, 7, 9 (1,000 keys) from n1
[Rebalance] Removed partitions 0, 2, 4, 6, 8 (1,000 keys) from n2
`, b.String())
	b.Reset()
	printMoves(&b, changes[2:3])
	require.Equal(t, "[Rebalance] Copied partition 0 (200 keys) to n4\n", b.String())
}

func TestMergesAreReportedWhileTheyLast(t *testing.T) {
	o := targettest.Observe(3, 3, 3)
	o.Record.Map.Partitions, o.Record.Map.Splits = 1, []ring.Split{{Done: true}, {Parent: 1, Done: true, Merge: 5}}
	o.Notes = []string{"partition 2 is being merged into partition 1"}
	key, line := activityLine(o, time.Second)
	require.Equal(t, "1s: merging 1 of 3 partitions (6.3 KiB); Ctrl-C ends only the wait", line)
	soon, _ := activityLine(o, 2*time.Second)
	require.Equal(t, key, soon)
	later, _ := activityLine(o, time.Second+mergeReportInterval)
	require.NotEqual(t, key, later)
}

func TestFollowingALargeMoveReportsEachTenth(t *testing.T) {
	o, keys := targettest.Observe(3, 1, 3), map[string]bool{}
	for done := range uint64(100) {
		o.Progress = target.Progress{MovesTotal: 1, BytesDone: done, BytesTotal: 100}
		key, _ := activityLine(o, time.Second)
		keys[key] = true
	}
	require.Len(t, keys, 10)
}
