package server_test

import (
	"context"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// cutLinks breaks the links between a node and the others, until heal is called.
func cutLinks(t *testing.T, n *nodetest.Node, others ...*nodetest.Node) (heal func()) {
	n.Node.Transport().SetPeers(nil)
	addresses := map[cluster.NodeID]string{}
	for _, other := range others {
		addresses[other.Node.ID()] = other.Options.PeerAddress
		fixture.WaitFor(t, "a broken link", func() bool { return !other.Node.Transport().Linked(n.Node.ID()) })
	}
	return func() { n.Node.Transport().SetPeers(addresses) }
}

// receive returns the texts of the next messages.
func (c client) receive(count int) (texts []string) {
	for range count {
		words := strings.Fields(c.next())
		texts = append(texts, strings.Trim(words[len(words)-1], `"`))
	}
	return texts
}

func (c client) requireClosed() {
	require.NoError(c.t, c.SetDeadline(time.Now().Add(nodetest.Timeout)))
	require.ErrorIs(c.t, c.Read(new(respclient.Reply)), io.EOF)
}

// awaitMessagesFrom waits until a node has sent a message to all others.
func awaitMessagesFrom(t *testing.T, n *nodetest.Node, others ...*nodetest.Node) {
	for _, other := range others {
		defer dial(t, other, "SUBSCRIBE probe:"+n.Options.Name).Close()
	}
	c := dial(t, n)
	fixture.WaitFor(t, "all subscribers", func() bool { return c.number("PUBLISH", "probe:"+n.Options.Name, "") >= len(others) })
}

func TestSubscribersGetWhatWasPublishedWhileTheirNodeWasCutOff(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t)
	publisher := dial(t, nodes[0], "CONFIG SET notify-keyspace-events K$")
	key, otherKey := nodetest.KeyOf(0, 2), nodetest.KeyOf(1, 2)
	channel, pattern := dial(t, nodes[2], "SUBSCRIBE news"), dial(t, nodes[2], "PSUBSCRIBE n*")
	shard, events := dial(t, nodes[2], "SSUBSCRIBE news"), dial(t, nodes[2], "SUBSCRIBE __keyspace@0__:"+key)
	awaitMessagesFrom(t, nodes[0], nodes[1:]...)

	heal := cutLinks(t, nodes[2], nodes[:2]...)
	publisher.do("PUBLISH", "news", "command")
	publisher.do("SPUBLISH", "news", "shard")
	publisher.do("EVAL", "redis.call('SET', KEYS[1], 1) redis.call('PUBLISH', 'news', 'script')", "1", key)
	publisher.exec("APPEND "+key+" 2", "SET "+otherKey+" 1", "PUBLISH news transaction")
	heal()
	publisher.do("PUBLISH", "news", "end")
	publisher.do("SPUBLISH", "news", "end")

	require.Equal(t, []string{"command", "script", "transaction", "end"}, channel.receive(4))
	require.Equal(t, []string{"command", "script", "transaction", "end"}, pattern.receive(4))
	require.Equal(t, []string{"shard", "end"}, shard.receive(2))
	require.Equal(t, []string{"set", "append"}, events.receive(2))
}

func TestACrashOfAPublishingNodeClosesOnlySubscribers(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t)
	subscribers := []client{dial(t, nodes[0], "SUBSCRIBE news"), dial(t, nodes[0], "PSUBSCRIBE n*"), dial(t, nodes[0], "SSUBSCRIBE news")}
	blocked, err := net.Dial("tcp", nodes[0].Options.RESPAddress)
	require.NoError(t, err)
	defer blocked.Close()
	_, err = io.WriteString(blocked, "HELLO 3\r\nSUBSCRIBE news\r\nBLPOP list 0\r\n")
	require.NoError(t, err)
	other := dial(t, nodes[0])
	fixture.WaitFor(t, "a blocked client", func() bool { return other.info("blocked_clients") == "1" })
	invalidations := dial(t, nodes[0])
	id := strconv.Itoa(invalidations.number("CLIENT", "ID"))
	invalidations.do("SUBSCRIBE", "__redis__:invalidate")
	awaitMessagesFrom(t, nodes[2], nodes[:2]...)

	cutLinks(t, nodes[2], nodes[:2]...)
	require.Zero(t, dial(t, nodes[2]).number("PUBLISH", "news", "lost"))
	nodes[2].Stop()
	nodes[2].Start()
	for _, c := range subscribers {
		c.requireClosed()
	}
	require.NoError(t, blocked.SetDeadline(time.Now().Add(nodetest.Timeout)))
	_, err = io.ReadAll(blocked)
	require.NoError(t, err)
	require.Contains(t, other.do("CLIENT", "LIST", "ID", id), "sub=1")
}

func TestAFullBacklogClosesSubscribers(t *testing.T) {
	t.Parallel()
	nodes := nodetest.Start(t, nodetest.Options{
		Nodes: 2, Replicas: 1, Configure: func(n *nodetest.Node) { n.Options.MemoryLimit = 16 << 20 },
	})
	publisher, subscriber := dial(t, nodes[0]), dial(t, nodes[1], "SUBSCRIBE news")
	awaitMessagesFrom(t, nodes[0], nodes[1])
	publisher.do("PUBLISH", "news", "first")
	heal := cutLinks(t, nodes[1], nodes[0])
	publisher.do("PUBLISH", "news", "lost")
	fixture.WaitFor(t, "a charge for the backlog", func() bool { return publisher.info("mem_budget_backlog") != "0" })
	for range 10 {
		publisher.do("PUBLISH", "other", strings.Repeat("x", 1<<20))
	}
	publisher.do("PUBLISH", "news", "follows the gap")
	heal()
	require.Equal(t, []string{"first"}, subscriber.receive(1))
	subscriber.requireClosed()
}

func TestOrderlyRestartsAndNewNodesCloseNoSubscribers(t *testing.T) {
	t.Parallel()
	nodes := nodetest.Start(t, nodetest.Options{Nodes: 3})
	subscriber := dial(t, nodes[0], "SUBSCRIBE news")
	for _, n := range nodes[1:] {
		awaitMessagesFrom(t, n, nodes[0])
		dial(t, n).do("PUBLISH", "news", "stopping")
		ctx, cancel := context.WithTimeout(t.Context(), nodetest.Timeout)
		require.NoError(t, n.Node.Drain(ctx))
		cancel()
		n.Stop()
		n.Start()
		dial(t, n).do("PUBLISH", "news", "started")
		require.Equal(t, []string{"stopping", "started"}, subscriber.receive(2))
		nodetest.WaitReady(t, n)
	}

	added := nodetest.NewNode(t, "n4")
	added.Start()
	nodetest.UpdateMap(t, func(m *cluster.Map) { m.Members = append(m.Members, added.Member()) }, append(nodes, added)...)
	onAdded := dial(t, added, "SUBSCRIBE welcome")
	dial(t, nodes[0]).do("PUBLISH", "welcome", "hello")
	dial(t, added).do("PUBLISH", "news", "joined")
	require.Equal(t, []string{"hello"}, onAdded.receive(1))
	require.Equal(t, []string{"joined"}, subscriber.receive(1))
}

func TestRedirectedInvalidationsSurviveABrokenLink(t *testing.T) {
	t.Parallel()
	nodes, key := startCluster(t), nodetest.KeyOf(0, 2)
	invalidations := dial(t, nodes[2])
	id := strconv.Itoa(invalidations.number("CLIENT", "ID"))
	invalidations.do("SUBSCRIBE", "__redis__:invalidate")
	dial(t, nodes[2], "CLIENT TRACKING ON REDIRECT "+id, "GET "+key)
	cutLinks(t, nodes[2], nodes[:2]...)
	// A write here could still reach the node in the reply to its last poll, because the others connect to it again.
	require.Equal(t, []string{"(nil)"}, invalidations.receive(1), "the client must flush its cache, because it may miss writes")
}
