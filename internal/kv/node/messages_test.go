package node

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/command"
)

// listener is a subscriber to one channel.
type listener struct {
	channel string
	mu      sync.Mutex
	heard   []string
	slow    chan struct{} // if not nil, Deliver blocks until it is closed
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
	l.heard = append(l.heard, string(m.Text))
	return 1
}

func (l *listener) About(question [][]byte) []byte { return append([]byte(l.channel), question[0]...) }

func (l *listener) all() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]string(nil), l.heard...)
}

// publish publishes a message and returns the number of receivers on other nodes.
func (s *seat) publish(channel, text string) int {
	clients := make(chan int, 1)
	room := []byte(channel + text) // overwritten below: Publish must not retain it
	if !s.node.Publish(command.Message{Channel: room[:len(channel)], Text: room[len(channel):]}, func(n int) { clients <- n }) {
		return 0
	}
	clear(room)
	select {
	case n := <-clients:
		return n
	case <-time.After(patience):
		s.t.Fatal("nobody said how many clients got a message")
		return 0
	}
}

func TestMessagesReachTheClientsOfAllNodesInTheirOrder(t *testing.T) {
	t.Parallel()
	seats := startCluster(t, 3, 2, 3)
	listeners := []*listener{{channel: "news"}, {channel: "news"}, {channel: "other"}}
	for i, s := range seats {
		require.Eventually(t, func() bool { return s.publish("nobody", "") == 0 }, patience, time.Millisecond)
		s.node.Attend(listeners[i])
	}
	require.Eventually(t, func() bool { return seats[2].publish("news", "first") == 2 }, patience, time.Millisecond, "all are linked")
	require.Equal(t, 1, seats[0].publish("other", "x"))
	require.Len(t, seats[0].node.AskSubscribers([][]byte{[]byte("?")}), 2)

	before := len(listeners[0].all())
	var expected []string
	var counted sync.WaitGroup
	for i := range 20_000 {
		text := fmt.Sprint(i)
		if i%5000 == 0 {
			text += strings.Repeat("x", 2*messageBytes)
		}
		expected = append(expected, text)
		counted.Add(1)
		require.True(t, seats[2].node.Publish(command.Message{Channel: []byte("news"), Text: []byte(text)}, func(int) { counted.Done() }))
	}
	counted.Wait()
	for _, l := range listeners[:2] {
		heard := l.all()
		require.Equal(t, expected, heard[len(heard)-len(expected):])
	}
	require.Len(t, listeners[0].all(), before+len(expected))

	seats[1].stopNoticed(seats[0], seats[2])
	require.Equal(t, 1, seats[2].publish("news", "after"))
}

func TestANodeThatDoesNotAnswerCostsABoundedTime(t *testing.T) {
	t.Parallel()
	seats := startCluster(t, 2, 1, 2)
	slow := &listener{channel: "news", slow: make(chan struct{})}
	seats[1].node.Attend(slow)
	require.Eventually(t, func() bool { return seats[0].node.transport.Linked(seats[1].node.ID()) }, patience, time.Millisecond)
	for i := range 10 {
		began := time.Now()
		require.Zero(t, seats[0].publish("news", fmt.Sprint(i)))
		if i > 0 {
			require.Less(t, time.Since(began), messagePatience/2, "nobody waits for it twice")
		}
	}
	close(slow.slow)
	require.Eventually(t, func() bool { return len(slow.all()) == 10 }, patience, time.Millisecond)
	require.Eventually(t, func() bool { return seats[0].publish("news", "again") == 1 }, patience, time.Millisecond)
}

func TestWhatCommandsPublishReachesEverybodyOnce(t *testing.T) {
	t.Parallel()
	seats := startCluster(t, 3, 1, 3)
	listeners := make([]*listener, len(seats))
	for i, s := range seats {
		listeners[i] = &listener{channel: "news"}
		s.node.Attend(listeners[i])
	}
	require.Eventually(t, func() bool { return seats[1].publish("news", "linked") == 2 }, patience, time.Millisecond)
	seats[1].node.PublishAll([]command.Message{{Channel: []byte("news"), Text: []byte("from a script")}})
	for _, l := range listeners {
		require.Eventually(t, func() bool {
			heard := l.all()
			return len(heard) > 0 && heard[len(heard)-1] == "from a script"
		}, patience, time.Millisecond)
	}
}
