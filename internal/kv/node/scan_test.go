package node

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestScansMissNothingWhileLeadersChange sends the steps of a scan to all nodes in turn, while leadership moves and
// keys are added and deleted.
func TestScansMissNothingWhileLeadersChange(t *testing.T) {
	t.Parallel()
	const partitions, keys = 4, 2000
	nodes := startCluster(t, 3, partitions, 3)
	found := map[string]int{}
	for i := 0; i < keys; i += 10 {
		args := []string{"MSET"}
		for j := i; j < i+10; j++ {
			args = append(args, fmt.Sprintf("stays-%d", j), "v")
		}
		require.Equal(t, "+OK\r\n", nodes[0].do(args...))
	}
	changes := startLeaderChurn(nodes, partitions)
	scans, churn := 0, 0
	for ; scans < 3 || churn <= 100 || changes.shouldContinue(); scans++ {
		clear(found)
		for cursor, calls := "0", 0; ; calls++ {
			reply := nodes[calls%3].do("SCAN", cursor, "COUNT", "20", "MATCH", "stays-*")
			lines := strings.Split(reply, "\r\n")
			require.Greater(t, len(lines), 3, "%q", reply)
			for i := 5; i < len(lines); i += 2 {
				found[lines[i]]++
			}
			churn++
			nodes[0].do("SET", fmt.Sprintf("comes-%d", churn), "v")
			nodes[1].do("DEL", fmt.Sprintf("comes-%d", churn-50))
			if cursor = lines[2]; cursor == "0" {
				break
			}
		}
		require.Len(t, found, keys, "scan %d", scans)
		for key, n := range found {
			require.Equal(t, 1, n, "scan %d found %s more than once", scans, key)
		}
	}
	changes.end()
	require.Positive(t, changes.n.Load(), "the test needs at least one leader change")
}

// One SCAN returns all of a small database, however many partitions it has. For a large one, it returns about COUNT
// keys.
func TestOneScanReturnsASmallDatabase(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	require.Equal(t, "*2 $1 0 *0", flattenReply(nodes[0].do("SCAN", "0")))
	for i := range 9 {
		require.Equal(t, "+OK", flattenReply(nodes[0].do("SET", fmt.Sprintf("few-%d", i), "v")))
	}
	for _, s := range nodes {
		reply := flattenReply(s.do("SCAN", "0"))
		require.Contains(t, reply, "*2 $1 0 *9 ")
		require.Equal(t, 9, strings.Count(reply, "few-"), reply)
	}
	for i := range 1000 {
		require.Equal(t, "+OK", flattenReply(nodes[0].do("SET", fmt.Sprintf("many-%d", i), "v")))
	}
	found := 0
	for cursor := "0"; ; {
		reply := strings.Fields(flattenReply(nodes[1].do("SCAN", cursor, "COUNT", "200")))
		n := (len(reply) - 4) / 2
		require.Less(t, n, 500)
		found += n
		if cursor = reply[2]; cursor == "0" {
			break
		}
		require.GreaterOrEqual(t, n, 200)
	}
	require.Equal(t, 1009, found)
	require.Contains(t, flattenReply(nodes[2].do("SCAN", "0", "COUNT", "x")), "-ERR value is not an integer")
}
