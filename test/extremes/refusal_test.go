package extremes_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/extremes"
	"github.com/ringkv/ringkv/test/nodetest"
)

// startSmallNode starts a node that is configured as in a small pod, without a limit on the test's own memory. send returns the text of a
// reply, or of the first element of an array.
func startSmallNode(t *testing.T) (send func(args ...string) string) {
	nodes := nodetest.Start(t, nodetest.Options{Configure: func(n *nodetest.Node) {
		n.Options.MemoryLimit, n.Options.HeapLimit = 48<<20, 57<<20
	}})
	conn, err := respclient.Dial(t.Context(), nodes[0].Options.RESPAddress)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return func(args ...string) string {
		reply, err := conn.Do(t.Context(), args...)
		if err != nil {
			return err.Error()
		}
		if len(reply.Elements) > 0 {
			return string(reply.Elements[0].Text)
		}
		return string(reply.Text)
	}
}

func TestLeaderRefusesWritesThatAReplicaCouldNotApply(t *testing.T) {
	send := startSmallNode(t)
	do := func(line string) string { return send(strings.Fields(line)...) }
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
	packed := extremes.CompressedPayload("\x00", "", 60<<20, "")
	require.Contains(t, send("RESTORE", "d", "0", packed), "OOM the command needs about")
	require.Contains(t, send("EVAL", "redis.call('restore','d',0,ARGV[1])", "1", "d", packed), "OOM")
	require.Equal(t, "OK", send("RESTORE", "d", "0", extremes.CompressedPayload("\x00", "", 1<<20, "")))
	require.Equal(t, "1048576", do("STRLEN d"))
	require.Equal(t, "30000001", do("STRLEN k"))
	require.Equal(t, "1", do("DEL k"))
}

func TestSearchesFailWhileAKeyIsTooLargeToIndex(t *testing.T) {
	send := startSmallNode(t)
	do := func(line string) string { return send(strings.Fields(line)...) }
	require.Equal(t, "OK", do("FT.CREATE i ON JSON SCHEMA $.n AS n NUMERIC"))
	require.Equal(t, "OK", do(`JSON.SET small $ {"n":1}`))
	require.Equal(t, "OK", do(`JSON.SET huge $ {"n":[`+strings.Repeat("1,", 600_000)+"1]}"))
	const count = "FT.SEARCH i @n>0 DIALECT 2 LIMIT 0 0"
	require.Contains(t, do(count), "OOM a node lacks the memory to index the key 'huge'")
	do("JSON.ARRTRIM huge $.n 0 100000")
	require.Equal(t, "2", do(count))
}

func TestPendingEntriesCannotOverfillAPod(t *testing.T) {
	const groups = 60
	send := startSmallNode(t)
	do := func(line string) string { return send(strings.Fields(line)...) }
	send("EVAL", "for i = 1, 20000 do redis.call('xadd', 's', '*', 'f', i) end return 1", "1", "s")
	read := func(group int) string { return do(fmt.Sprint("XREADGROUP GROUP ", group, " c STREAMS s >")) }
	for i := range groups {
		require.Equal(t, "OK", do(fmt.Sprint("XGROUP CREATE s ", i, " 0")))
	}
	for i := range 4 {
		require.Equal(t, "10000001", do(fmt.Sprint("SETRANGE ballast", i, " 10000000 x")))
	}

	do("MULTI")
	for i := range groups {
		read(i)
	}
	require.Contains(t, do("EXEC"), "OOM the command needs about")
	const script = "for i = 0, 59 do redis.call('xreadgroup', 'group', i, 'c', 'streams', 's', '>') end"
	require.Contains(t, send("EVAL", script, "1", "s"), "OOM")

	reply := ""
	for i := 0; i < groups && !strings.Contains(reply, "OOM"); i++ {
		reply = read(i)
	}
	require.Contains(t, reply, "OOM the command needs about")
	require.NotContains(t, do(fmt.Sprint("XREADGROUP GROUP ", groups-1, " c COUNT 1 NOACK STREAMS s >")), "OOM")
}
