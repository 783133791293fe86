package indexes_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

const (
	// searchPage has 2 MB of results, and needs a third of the budget.
	searchPage = "FT.SEARCH i * LIMIT 0 200"
	groupAll   = "FT.AGGREGATE i * LOAD 1 @text GROUPBY 2 @n @text REDUCE COUNT 0 AS count LIMIT 0 0"
)

// startWithTexts starts nodes with a budget of about 20 MiB, and writes 4 MB of hashes.
func startWithTexts(t *testing.T, count int) ([]*nodetest.Node, []*client) {
	nodes, clients := start(t, nodetest.Options{Nodes: count, Replicas: 1, Partitions: count, Configure: func(n *nodetest.Node) {
		n.Options.MemoryLimit = 10 << 20
	}})
	var lines []string
	for i := range 400 {
		lines = append(lines, fmt.Sprintf("HSET doc:%d n %[1]d text %s", i, strings.Repeat("x", 10_000)))
	}
	clients[0].do(lines...)
	clients[0].expect("[400]", createIndex, countAll)
	return nodes, clients
}

func TestQueriesWaitForMemory(t *testing.T) {
	nodes, clients := startWithTexts(t, 2)
	for _, query := range []string{searchPage, groupAll} {
		want := clients[0].do(query)
		require.True(t, strings.HasPrefix(want, "[400"), "%.200s", want)
		for _, n := range nodes { // the client's node, and the other one
			b := n.Node.Budget()
			var others budget.Account
			others.Init(b, budget.Replies)
			others.Force(2 * b.Capacity())
			reply := make(chan string)
			go func() { reply <- clients[0].do(query) }()
			fixture.WaitFor(t, "the query to wait", func() bool { return b.Waiting() > 0 })
			clients[1].expect("[400]", countAll)
			others.Close()
			require.True(t, want == <-reply)
		}
	}
}

func TestQueriesOfManyClientsAllSucceed(t *testing.T) {
	nodes, _ := startWithTexts(t, 2)
	var all sync.WaitGroup
	for i := range 16 {
		c := connect(t, nodes[i%2])
		all.Go(func() {
			for _, reply := range c.pipeline(searchPage, groupAll) {
				assert.True(t, strings.HasPrefix(reply, "[400"), "%.200s", reply)
			}
		})
	}
	all.Wait()
	for _, n := range nodes {
		fixture.WaitFor(t, "the memory to be released", func() bool { return n.Node.Budget().Used() == 0 })
	}
}

func TestSearchThatCanNeverFitIsRefusedWithItsWholeSize(t *testing.T) {
	_, clients := startWithTexts(t, 1)
	clients[0].expectError("OOM the request needs 46 MiB of memory, and this node's budget for requests and replies is",
		"FT.SEARCH i * LIMIT 0 400 RETURN 12 text AS a text AS b text AS c text AS d")
}

func TestUnreadReplyOfASearchStaysCharged(t *testing.T) {
	nodes, _ := startWithTexts(t, 1)
	c, b := connect(t, nodes[0]), nodes[0].Node.Budget()
	require.NoError(t, c.conn.Write([]byte(strings.Repeat(searchPage+"\r\n", 30))))
	fixture.WaitFor(t, "only a reply to be charged", func() bool { return b.Used() > 2_000_000 && b.Used() < 2_200_000 })
	c.conn.Close()
	fixture.WaitFor(t, "the memory to be released", func() bool { return b.Used() == 0 })
}
