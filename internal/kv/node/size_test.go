package node

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/budget"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/transport"
)

// With this timeout, a small command would expire immediately.
func TestLargeValueExtendsDeadline(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	s.node.callTimeout = time.Nanosecond
	value := strings.Repeat("v", 32<<20)
	require.Equal(t, "+OK\r\n", s.do("SET", "k", value))
}

// sentReplies is a transport that records the replies to other nodes.
type sentReplies struct {
	Transport
	all []*transport.ForwardReply
}

// SendForwardReply implements Transport.
func (s *sentReplies) SendForwardReply(_ cluster.NodeID, reply *transport.ForwardReply) {
	s.all = append(s.all, reply)
}

// Only the executing node knows the size of a reply, so it must announce a large one.
func TestAnnouncedReplyExtendsDeadline(t *testing.T) {
	asking := &Node{forwards: forwardTable{pending: map[uint64]forwarded{}}}
	request := newWatchRequest([]byte("k"), nil, 0)
	id := asking.forwards.nextID()
	asking.forwards.put(id, forwarded{request: request, to: "b"})
	for size, announced := range map[int]bool{100: false, 4 << 20: true} {
		sent := &sentReplies{}
		answer := newWatchRequest([]byte("k"), nil, 0)
		answer.Call.Out.Bulk(make([]byte, size))
		(&Node{transport: sent, budget: budget.New(0, nil)}).replyToRemote(remoteOrigin{from: "a", id: id}, answer, replica.Done)
		require.Equal(t, answer.Call.Out.Buf, sent.all[len(sent.all)-1].Reply)
		require.Equal(t, announced, len(sent.all) == 2)
		if announced {
			asking.ForwardReply("b", sent.all[0])
		}
	}
	require.InDelta(t, 2*time.Second, request.Deadline, float64(time.Millisecond))
	require.Equal(t, 1, asking.forwards.count(), "the request is still waiting for its reply")
}
