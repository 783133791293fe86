package indexes_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

const (
	createIndex = "FT.CREATE i PREFIX 1 doc: SCHEMA n NUMERIC"
	countAll    = "FT.SEARCH i * LIMIT 0 0"
	noIndex     = "-i: no such index"
)

// client is a connection whose commands are lines of words. It shows an array in brackets, and an error after a minus sign.
type client struct {
	t    *testing.T
	conn *respclient.Conn
}

func connect(t *testing.T, n *nodetest.Node) *client {
	conn, err := respclient.Dial(t.Context(), n.Options.RESPAddress)
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return &client{t, conn}
}

// pipeline sends the commands in one write. A middle dot stands for a space within a word.
func (c *client) pipeline(lines ...string) (replies []string) {
	c.t.Helper()
	var encoded []byte
	for _, line := range lines {
		words := strings.Fields(line)
		for i, word := range words {
			words[i] = strings.ReplaceAll(word, "·", " ")
		}
		encoded = respclient.AppendCommand(encoded, words...)
	}
	require.NoError(c.t, c.conn.SetDeadline(time.Now().Add(nodetest.Timeout)))
	require.NoError(c.t, c.conn.Write(encoded))
	for range lines {
		var reply respclient.Reply
		require.NoError(c.t, c.conn.Read(&reply))
		replies = append(replies, show(&reply))
	}
	return replies
}

func show(r *respclient.Reply) string {
	switch r.Kind {
	case respclient.Failure:
		return "-" + string(r.Text)
	case respclient.Array:
		elements := make([]string, len(r.Elements))
		for i := range elements {
			elements[i] = show(&r.Elements[i])
		}
		return fmt.Sprint(elements)
	}
	return string(r.Text)
}

// do returns the reply to the last of the commands.
func (c *client) do(lines ...string) string {
	c.t.Helper()
	return c.pipeline(lines...)[len(lines)-1]
}

func (c *client) expect(want string, lines ...string) {
	c.t.Helper()
	require.Equal(c.t, want, c.do(lines...), "%q", lines)
}

func (c *client) expectError(part string, lines ...string) {
	c.t.Helper()
	require.Regexp(c.t, "^-.*"+part, c.do(lines...), "%q", lines)
}

// write sets the hashes doc:0, doc:1 and so on, whose field n is their number.
func (c *client) write(count int) {
	c.t.Helper()
	lines := make([]string, count)
	for i := range lines {
		lines[i] = fmt.Sprintf("HSET doc:%d n %d", i, i)
	}
	require.NotContains(c.t, strings.Join(c.pipeline(lines...), ""), "-")
}

const shortTick = 10 * time.Millisecond

// start returns a cluster, and a client of each node.
func start(t *testing.T, o nodetest.Options) (nodes []*nodetest.Node, clients []*client) {
	t.Parallel()
	if configure := o.Configure; o.Nodes <= 1 || o.Replicas == 1 { // a short election timeout is safe without other voters
		o.Configure = func(n *nodetest.Node) {
			if n.Options.Timing.Tick = shortTick; configure != nil {
				configure(n)
			}
		}
	}
	nodes = nodetest.Start(t, o)
	for _, n := range nodes {
		clients = append(clients, connect(t, n))
	}
	return nodes, clients
}

// waitFor waits for a condition, while the nodes skip the waits of their indexes.
func waitFor(t *testing.T, what string, nodes []*nodetest.Node, condition func() bool) {
	t.Helper()
	fixture.WaitFor(t, what, func() bool {
		for _, n := range nodes {
			n.Node.Indexes().SkipWaits()
		}
		return condition()
	})
}

// indexBytes returns the memory of a node's indexes.
func indexBytes(n *nodetest.Node) (bytes int64) {
	for _, r := range n.Node.Replicas() {
		bytes += r.State().Derived.Live.Load() + r.State().Derived.Garbage.Load()
	}
	return bytes
}
