package node

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/pubsub"
	"github.com/ringkv/ringkv/test/measure"
)

// listener is a subscriber to one channel.
type listener struct {
	channel  string
	mu       sync.Mutex
	received []string
	slow     chan struct{} // if not nil, Deliver blocks until it is closed
}

func (l *listener) Deliver(m command.Message) int {
	if l.slow != nil {
		<-l.slow
	}
	if string(m.Channel) != l.channel {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.received = append(l.received, string(m.Text))
	return 1
}

func (l *listener) Query(query [][]byte) []byte { return append([]byte(l.channel), query[0]...) }

func (l *listener) all() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]string(nil), l.received...)
}

// publish publishes a message and returns the number of receivers on other nodes.
func (s *testNode) publish(channel, text string) int {
	clients := make(chan int, 1)
	buf := []byte(channel + text) // overwritten below: Publish must not retain it
	if !s.node.Publish(command.Message{Channel: buf[:len(channel)], Text: buf[len(channel):]}, func(n int) { clients <- n }) {
		return 0
	}
	clear(buf)
	select {
	case n := <-clients:
		return n
	case <-time.After(testTimeout):
		s.t.Fatal("PUBLISH did not return a subscriber count")
		return 0
	}
}

func TestMessagesReachClientsOfAllNodesInOrder(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 2, 3)
	listeners := []*listener{{channel: "news"}, {channel: "news"}, {channel: "other"}}
	for i, s := range nodes {
		require.Eventually(t, func() bool { return s.publish("nobody", "") == 0 }, testTimeout, time.Millisecond)
		s.node.SetSubscribers(listeners[i])
	}
	require.Eventually(t, func() bool { return nodes[2].publish("news", "first") == 2 }, testTimeout, time.Millisecond, "nodes should connect")
	require.Equal(t, 1, nodes[0].publish("other", "x"))
	require.Len(t, nodes[0].node.QuerySubscribers([][]byte{[]byte("?")}), 2)

	before := len(listeners[0].all())
	var expected []string
	var counted sync.WaitGroup
	for i := range 20_000 {
		text := fmt.Sprint(i)
		if i%5000 == 0 {
			text += strings.Repeat("x", 2<<20) // more than fits into one request
		}
		expected = append(expected, text)
		counted.Add(1)
		require.True(t, nodes[2].node.Publish(command.Message{Channel: []byte("news"), Text: []byte(text)}, func(int) { counted.Done() }))
	}
	counted.Wait()
	for _, l := range listeners[:2] {
		received := l.all()
		require.Equal(t, expected, received[len(received)-len(expected):])
	}
	require.Len(t, listeners[0].all(), before+len(expected))

	nodes[1].stopAndWaitForPeers(nodes[0], nodes[2])
	require.Equal(t, 1, nodes[2].publish("news", "after"))
}

func TestUnresponsivePeerDelaysPublishOnlyOnce(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 1, 2)
	slow := &listener{channel: "news", slow: make(chan struct{})}
	nodes[1].node.SetSubscribers(slow)
	require.Eventually(t, func() bool { return nodes[0].node.transport.Linked(nodes[1].node.ID()) }, testTimeout, time.Millisecond)
	for i := range 10 {
		start := time.Now()
		require.Zero(t, nodes[0].publish("news", fmt.Sprint(i)))
		if i > 0 && measure.Enabled() {
			require.Less(t, time.Since(start), pubsub.Timeout/2, "only the first publish waits for the unresponsive peer")
		}
	}
	close(slow.slow)
	require.Eventually(t, func() bool { return len(slow.all()) == 10 }, testTimeout, time.Millisecond)
	require.Eventually(t, func() bool { return nodes[0].publish("news", "again") == 1 }, testTimeout, time.Millisecond)
}

func TestPublishAllReachesEveryNode(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 1, 3)
	listeners := make([]*listener, len(nodes))
	for i, s := range nodes {
		listeners[i] = &listener{channel: "news"}
		s.node.SetSubscribers(listeners[i])
	}
	require.Eventually(t, func() bool { return nodes[1].publish("news", "linked") == 2 }, testTimeout, time.Millisecond)
	nodes[1].node.pubsub.PublishAll([]command.Message{{Channel: []byte("news"), Text: []byte("from a script")}})
	for _, l := range listeners {
		require.Eventually(t, func() bool {
			received := l.all()
			return len(received) > 0 && received[len(received)-1] == "from a script"
		}, testTimeout, time.Millisecond)
	}
}
