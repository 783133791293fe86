package node

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCopiesOfWhatAScriptWroteStayWithinTheLimit(t *testing.T) {
	t.Parallel()
	nodes := startLimited(t, 1, 1, 16*mib)
	s := nodes[0]
	writeAndCopy := func(copies int) string {
		commands := [][]string{{"ringkv.run", "eval/7", "", "", "", "return redis.call('SETRANGE', KEYS[1], 2e6, 'x')", "1", "k"}}
		for i := range copies {
			commands = append(commands, []string{"COPY", "k", strconv.Itoa(i)})
		}
		return s.do(multi(commands...)...)
	}
	require.Regexp(t, "^-OOM ", writeAndCopy(12))
	require.Equal(t, ":0\r\n", s.do("DBSIZE"), "the transaction has no effect")
	require.Equal(t, "*3\r\n:2000001\r\n:1\r\n:1\r\n", writeAndCopy(2))
	requireWithinLimit(t, nodes, 0)
}
