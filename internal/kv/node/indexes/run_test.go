package indexes_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestSearchSeesTheEarlierWritesOfItsPipeline(t *testing.T) {
	_, clients := start(t, spread)
	lines, want := []string{createIndex}, []string{"OK"}
	for i := range 20 {
		lines = append(lines, fmt.Sprintf("HSET doc:%d n 1", i), "HSET doc:extra n 1", countAll, "DEL doc:extra")
		want = append(want, "1", "1", fmt.Sprintf("[%d]", i+2), "1")
	}
	require.Equal(t, want, clients[0].pipeline(lines...))
}

func TestOnlyTransactionsThatReadCanSearch(t *testing.T) {
	_, clients := start(t, spread)
	c := clients[0]
	c.write(8)
	c.expect("OK", createIndex)
	c.expect("[3 [8] 4 [i]]", "MULTI", "HGET doc:3 n", countAll, "HGET doc:4 n", "FT._LIST", "EXEC")
	for _, lines := range [][]string{
		{"DEL doc:1", countAll}, {countAll, "DEL doc:1"}, {countAll, "EVAL redis.call('del','doc:1') 0"}, {"FT.DROPINDEX i"},
	} {
		c.do(append([]string{"MULTI"}, lines...)...)
		c.expectError("EXECABORT", "EXEC")
	}
	c.expectError("use a pipeline without MULTI", "MULTI", createIndex)
	c.expect("OK", "DISCARD")
	for _, eval := range []string{"EVAL", "EVAL_RO"} {
		c.expectError("not allowed from script", eval+" return·redis.call('ft.search','i','*') 0")
	}
	c.expect("[8]", countAll)
}

func TestTimeoutEndsASearchThatWaitsForALeader(t *testing.T) {
	nodes, clients := start(t, nodetest.Options{Nodes: 2})
	clients[0].expect("[0]", createIndex, countAll)
	clients[1].expect("[0]", countAll)
	leader := 0
	if nodetest.Leader(t, 0, nodes...) == nodes[1] {
		leader = 1
	}
	nodes[1-leader].Stop()
	fixture.WaitFor(t, "the lease to end", func() bool { return clients[leader].do(countAll+" TIMEOUT 50") != "[0]" })
	clients[leader].expectError("Timeout limit was reached", countAll+" TIMEOUT 50")
}

func TestQueryOnAnotherNodeEndsWithItsClient(t *testing.T) {
	nodes, clients := start(t, spread)
	clients[0].expect("[0]", createIndex, countAll)
	other := nodes[1].Node.Indexes()
	defer other.OccupyCPUs()()
	for _, leave := range []func(*client){func(c *client) { c.conn.Close() }, func(*client) { nodes[0].Stop() }} {
		c := connect(t, nodes[0])
		require.NoError(t, c.conn.Write([]byte(countAll+" TIMEOUT 600000\r\n")))
		fixture.WaitFor(t, "the query to arrive", func() bool { return other.PeerQueries() == 1 })
		leave(c)
		fixture.WaitFor(t, "the query to be canceled", func() bool { return other.PeerQueries() == 0 })
	}
}

func TestPageOfLargeDocumentsComesFromAllNodes(t *testing.T) {
	_, clients := start(t, spread)
	c, body := clients[0], strings.Repeat("x", 1<<20)
	for i := range 12 {
		c.expect("2", fmt.Sprintf("HSET doc:%d n %d body %s", i, i, body))
	}
	reply := c.do(createIndex, "FT.SEARCH i * SORTBY n DESC LIMIT 8 3 RETURN 1 body")
	require.Equal(t, "[12 doc:3 [body …] doc:2 [body …] doc:1 [body …]]", strings.ReplaceAll(reply, body, "…"))
}

func TestDropDeletesMoreThanAPageOfDocuments(t *testing.T) {
	_, clients := start(t, spread)
	for database := range 2 {
		clients[0].expect("OK", fmt.Sprint("SELECT ", database), "SET doc:string 1", "HSET other n 1", createIndex)
		clients[0].write(1200)
		clients[0].expect("2", "FT.DROPINDEX i DD", "DBSIZE")
	}
}

// openCursor starts an aggregation in pages of two rows, and returns its cursor.
func (c *client) openCursor(options string) string {
	c.t.Helper()
	reply := c.do("FT.AGGREGATE i * LOAD 1 n SORTBY 1 @n WITHCURSOR COUNT 2 " + options)
	match := regexp.MustCompile(`^\[\[2 \[n 0] \[n 1]] (\d+)]$`).FindStringSubmatch(reply)
	require.NotNil(c.t, match, reply)
	return match[1]
}

func TestCursorIsReadThroughAnyNodeByItsOwner(t *testing.T) {
	nodes, clients := start(t, spread)
	here, there := clients[0], clients[1]
	here.write(6)
	here.expect("OK", createIndex, "FT.CREATE other SCHEMA n NUMERIC")
	here.expect("OK", "ACL SETUSER other on >a-password-that-is-long-enough ~* +@all")
	id := here.openCursor("")
	for _, n := range nodes {
		other := connect(t, n)
		other.expect("OK", "AUTH other a-password-that-is-long-enough")
		other.expectError("Cursor not found", "FT.CURSOR READ i "+id)
		other.expectError("Cursor not found", "FT.CURSOR DEL i "+id)
	}
	there.expectError("Cursor not found", "FT.CURSOR READ other "+id)
	there.expect("[[2 [n 2] [n 3]] "+id+"]", "FT.CURSOR READ i "+id)
	here.expect("[[1 [n 4]] "+id+"]", "FT.CURSOR READ i "+id+" COUNT 1")
	there.expect("[[1 [n 5]] 0]", "FT.CURSOR READ i "+id)
	there.expectError("Cursor not found", "FT.CURSOR READ i "+id)

	there.expect("OK", "FT.CURSOR DEL i "+here.openCursor(""))
	require.Zero(t, nodes[0].Node.Indexes().OpenCursors())

	id = here.openCursor("MAXIDLE 1")
	fixture.WaitFor(t, "the cursor to expire", func() bool { return nodes[0].Node.Indexes().OpenCursors() == 0 })
	there.expectError("Cursor not found", "FT.CURSOR READ i "+id)
}
