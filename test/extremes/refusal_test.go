package extremes_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/nodetest"
)

// The nodes are configured as in a small pod, without a limit on the test's own memory.
func TestLeaderRefusesWritesThatAReplicaCouldNotApply(t *testing.T) {
	nodes := nodetest.Start(t, nodetest.Options{Configure: func(n *nodetest.Node) {
		n.Options.MemoryLimit, n.Options.HeapLimit = 48<<20, 57<<20
	}})
	conn, err := respclient.Dial(t.Context(), nodes[0].Options.RESPAddress)
	require.NoError(t, err)
	defer conn.Close()
	do := func(line string) string {
		reply, err := conn.Do(t.Context(), strings.Fields(line)...)
		if err != nil {
			return err.Error()
		}
		return string(reply.Text)
	}
	require.Equal(t, "30000001", do("SETRANGE k 30000000 x"))
	for i := range 10 {
		require.Equal(t, "OK", do(fmt.Sprint("SET other", i, " ", strings.Repeat("x", 1<<20))))
	}
	for _, line := range []string{"EXPIRE k 100", "APPEND k x", "GETDEL k", "SET d " + strings.Repeat("x", 5<<20)} {
		require.Contains(t, do(line), "OOM the command needs about", "%.20s", line)
	}
	require.Contains(t, do("EVAL redis.call('append','k','x') 1 k"), "OOM the command needs more memory while it runs")
	require.Contains(t, do("BITOP OR d"+strings.Repeat(" k", 100)), "ERR the command would take too long")
	require.Contains(t, do("BLPOP"+strings.Repeat(" l", 20_000)+" 1"), "at most 20000 arguments")
	require.Contains(t, do("COMMAND DOCS"+strings.Repeat(" set", 2000)), "at most 2000 arguments")
	require.Contains(t, do("SCRIPT LOAD return{"+strings.Repeat("1,", 200_000)+"}"), "OOM compiling the script")
	require.Contains(t, do("EVAL return#cjson.decode('['..string.rep('{},',2e5)..'1,]') 0"), "MiB of memory", "not the syntax error")
	require.Equal(t, "30000001", do("STRLEN k"))
	require.Equal(t, "1", do("DEL k"))
}
