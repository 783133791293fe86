package pubsub

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

func TestABrokenLinkLosesAndRepeatsNothing(t *testing.T) {
	n := newNetwork(t)
	n.publish("arrives, but its reply does not", "is in flight")
	n.publisher.sendFrame()
	n.cut()
	n.publish("follows the break")
	n.pass(8 * time.Second)
	require.Positive(t, n.publisher.used)
	n.heal()
	require.Equal(t, []string{"arrives, but its reply does not", "is in flight", "follows the break"}, n.subscriber.got)
	require.Zero(t, n.publisher.used)
}

func TestANodeThatHasStalledKeepsItsSubscribers(t *testing.T) {
	n := newNetwork(t)
	n.cut()
	n.publish("1")
	n.now += (2 * maxSilence).Nanoseconds()
	n.pass(time.Second)
	n.heal()
	require.Equal(t, []string{"1"}, n.subscriber.got)
}

func TestPublishersWaitForAStalledNodeOnlyOnce(t *testing.T) {
	n := newNetwork(t)
	var counts []int
	publish := func() bool {
		return n.publisher.Publish(command.Message{Text: []byte("x")}, func(clients int) { counts = append(counts, clients) })
	}
	require.True(t, publish())
	n.now += Timeout.Nanoseconds()
	n.tick()
	require.Equal(t, []int{0}, counts)
	require.False(t, publish())
	n.settle()
	require.True(t, publish())
	n.settle()
	require.Equal(t, []int{0, 1}, counts)
	require.Len(t, n.subscriber.got, 3)
}

func TestAFullBacklogClosesSubscribersBeforeLaterMessages(t *testing.T) {
	n := newNetwork(t)
	n.publisher.limit = 2 * (entryBytes + 2)
	n.publish("1")
	n.pass(time.Second)
	n.cut()
	n.publish("2", "3", "4")
	n.tick()
	require.Equal(t, n.publisher.limit, n.publisher.used)
	n.heal()
	require.Equal(t, []string{"1", closed, "3", "4"}, n.subscriber.got)
	require.EqualValues(t, 1, n.publisher.Stats().Dropped)
}

func TestTheBacklogLimitSparesAResponsiveNode(t *testing.T) {
	n := newNetwork(t)
	n.publisher.limit = 1
	n.pass(time.Second)
	texts := strings.Split("abcdefghij", "")
	n.publish(texts...)
	n.settle()
	require.Equal(t, texts, n.subscriber.got)
}

func TestALongOutageClosesSubscribersOnceAndAgainIfMessagesAreGone(t *testing.T) {
	n := newNetwork(t)
	n.cut()
	n.publish("1")
	n.pass(maxSilence - time.Second)
	require.Empty(t, n.subscriber.got)
	n.pass(maxBacklogAge)
	require.Equal(t, []string{closed}, n.subscriber.got)
	require.Zero(t, n.publisher.used)
	n.heal()
	require.Equal(t, []string{closed, closed}, n.subscriber.got)
}

func TestACrashOfThePublisherClosesSubscribers(t *testing.T) {
	n := newNetwork(t)
	n.publish("lost")
	n.crash(&n.publisher)
	n.publish("new")
	n.heal()
	require.Equal(t, []string{closed, "new"}, n.subscriber.got)
}

func TestAnOrderlyStopClosesNoSubscribers(t *testing.T) {
	n := newNetwork(t)
	n.cut()
	n.publish("1")
	n.isUp, n.publisher.isLeaving = true, true
	for !n.publisher.flushLast() {
		n.settle()
	}
	n.crash(&n.publisher)
	n.pass(2 * maxSilence)
	n.publish("2")
	n.heal()
	require.Equal(t, []string{"1", "2"}, n.subscriber.got)
}

func TestRemovingANodeClosesSubscribersOnlyIfItIsUnreachable(t *testing.T) {
	t.Parallel()
	for isUp, want := range map[bool][]string{true: nil, false: {closed}} {
		n := startNetwork(1)
		if !isUp {
			n.cut()
		}
		n.pass(time.Second)
		n.subscriber.mux.SetPeers(nil)
		n.cut()
		n.pass(2 * maxSilence)
		require.Equal(t, want, n.subscriber.got)
	}
}

func TestARestartedNodeGetsTheMessagesSinceItsFirstSubscription(t *testing.T) {
	n := newNetwork(t)
	n.crash(&n.subscriber)
	n.publish("before")
	n.pass(time.Second)
	n.subscriber.subscribedAt = n.now
	n.publish("after")
	n.heal()
	require.Equal(t, []string{"after"}, n.subscriber.got)
}

func TestAJoiningNodeClosesOnlySubscribersThatHaveMissedMessages(t *testing.T) {
	t.Parallel()
	for subscribedFor, want := range map[time.Duration][]string{0: {"2"}, 2 * time.Second: {closed, "2"}} {
		n := startNetwork(1)
		n.crash(&n.subscriber)
		n.publisher.mux.SetPeers(nil)
		n.pass(2 * time.Second)
		n.publish("1")
		n.pass(time.Second)
		n.subscriber.subscribedAt = n.now - subscribedFor.Nanoseconds()
		n.publisher.mux.SetPeers([]cluster.NodeID{"subscriber"})
		n.publish("2")
		n.heal()
		require.Equal(t, want, n.subscriber.got)
	}
}

func TestMessagesLostWithALeaderCloseTheSubscribersOfAllNodes(t *testing.T) {
	n := newNetwork(t)
	n.publisher.LoseMessages()
	n.settle()
	require.Equal(t, []string{closed}, n.publisher.got)
	require.Equal(t, []string{closed}, n.subscriber.got)
}

func TestAFullLocalQueueClosesSubscribers(t *testing.T) {
	n := newNetwork(t)
	p := n.subscriber
	n.cut()
	p.PublishAll([]command.Message{{Channel: make([]byte, maxQueuedBytes), Text: []byte("1")}})
	p.PublishAll([]command.Message{{Text: []byte("2")}})
	p.PublishAll([]command.Message{{Text: []byte("3")}})
	p.deliverQueued(p)
	p.PublishAll([]command.Message{{Text: []byte("4")}})
	p.deliverQueued(p)
	require.Equal(t, []string{"1", closed, "4"}, p.got)
}

func TestNodesWithoutNumbersExchangeMessages(t *testing.T) {
	n := newNetwork(t)
	n.crash(&n.subscriber)
	old := n.subscriber
	old.mux = peer.NewMux(old, 1)
	old.mux.Handle(unnumberedRequest, old.handleUnnumbered)
	old.mux.HandleCommands(func(from cluster.NodeID, req *transport.ForwardRequest) {
		old.mux.SendReply(from, &transport.ForwardReply{ID: req.ID, Status: transport.ForwardNotExecuted})
	})
	n.isUp = true
	n.publish("1", "2")
	n.settle()
	n.publish("not repeated")
	n.publisher.sendFrame()
	n.cut()
	n.heal()
	n.publish("3")
	n.settle()
	require.Equal(t, []string{"1", "2", "not repeated", "3"}, old.got)

	args := [][]byte{[]byte("RINGKV.MESSAGES"), []byte("m"), []byte("c"), []byte("from the old node")}
	require.NoError(t, old.mux.Send("publisher", old.mux.NewRequest(Timeout, args)))
	n.settle()
	require.Equal(t, []string{"from the old node"}, n.publisher.got)
}

func TestEveryGapFollowsAClose(t *testing.T) {
	t.Parallel()
	for seed := range uint64(300) {
		n := startNetwork(seed)
		isLossless := seed%2 == 0
		published := 0
		for range 300 {
			switch step := n.random.IntN(100); {
			case step < 30:
				published++
				n.publish(strconv.Itoa(published))
			case step < 55:
				n.publisher.sendFrame()
			case step < 80:
				n.subscriber.sendFrame()
			case step < 87:
				n.tick()
			case step < 94:
				n.isUp = true
			case step < 98 || isLossless:
				n.cut()
			case step < 99:
				n.publisher.limit = int64(n.random.IntN(10 * entryBytes))
			case n.subscriber.sources["publisher"] != nil && n.subscriber.sources["publisher"].session == n.publisher.session:
				n.crash(&n.publisher) // see the package comment for a process that has never been heard of
			}
		}
		n.heal()
		last, wasClosed := 0, false
		for _, text := range append(slices.Clone(n.subscriber.got), strconv.Itoa(published+1)) {
			if text == closed {
				require.False(t, isLossless, "seed %d", seed)
				wasClosed = true
				continue
			}
			number, _ := strconv.Atoi(text)
			require.True(t, number == last+1 || (number > last && wasClosed), "seed %d: %d after %d", seed, number, last)
			last, wasClosed = number, false
		}
	}
}
