package node

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The second layer of each filter is larger than the node, and starts while the writes that fill the first are still in flight.
func TestBloomFiltersStayWithinTheMemoryLimit(t *testing.T) {
	t.Parallel()
	const limit, script = 8 * mib, "for i = 1, 20000 do redis.call('BF.ADD', KEYS[1], i) end"
	lines := make([]string, 2000)
	for i := range lines {
		lines[i] = "BF.MADD a" + strings.ReplaceAll(" a# b# c# d# e# f# g# h# i# j#", "#", fmt.Sprint(i))
	}
	for name, fill := range map[string]func(s *testNode) string{
		"reserve": func(s *testNode) string { return s.do("BF.RESERVE", "b", "0.01", "10000000") },
		"pipeline": func(s *testNode) string {
			return s.pipeline(len(lines), func(i int) []string { return strings.Fields(lines[i]) })
		},
		"transaction":    func(s *testNode) string { return s.exec(nil, lines...) },
		"two partitions": func(s *testNode) string { return s.exec(nil, append([]string{"BF.ADD b x"}, lines...)...) },
		"script":         func(s *testNode) string { return s.do("ringkv.run", "eval/7", "", "", "", script, "1", "a") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := startLimited(t, 1, 8, limit)
			require.Equal(t, "+OK\r\n", nodes[0].do("BF.RESERVE", "a", "0.01", "1000", "EXPANSION", "30000"))
			require.Contains(t, fmt.Sprintf("%.200s", fill(nodes[0])), "-OOM ")
			requireWithinLimit(t, nodes, limit/64)
		})
	}
	t.Run("small filter", func(t *testing.T) {
		t.Parallel()
		require.NotContains(t, startLimited(t, 1, 1, limit)[0].exec(nil, lines...), "OOM")
	})
}
