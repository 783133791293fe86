package router

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// sentReplies is a transport that records the replies to other nodes.
type sentReplies struct {
	peer.Transport
	all []*transport.ForwardReply
}

// SendForward implements peer.Transport.
func (s *sentReplies) SendForward(cluster.NodeID, *transport.ForwardRequest) error { return nil }

// SendForwardReply implements peer.Transport.
func (s *sentReplies) SendForwardReply(_ cluster.NodeID, reply *transport.ForwardReply) {
	s.all = append(s.all, reply)
}

// Only the executing node knows the size of a reply, so it must announce a large one.
func TestAnnouncedReplyExtendsDeadline(t *testing.T) {
	asking, caller := peer.NewMux(&sentReplies{}, 0), &Router{}
	request, req := newRead(), asking.NewRequest(0, nil)
	require.NoError(t, asking.Call(peer.Call{To: "b", Caller: caller, Deadline: &request.Deadline}, req))
	for size, announced := range map[int]bool{100: false, 4 << 20: true} {
		sent := &sentReplies{}
		answer := newRead()
		answer.Call.Out.Bulk(make([]byte, size))
		leader := &Router{mux: peer.NewMux(sent, 0), budget: budget.New(0, nil)}
		leader.replyToRemote(remoteOrigin{from: "a", id: req.ID}, answer, replica.Done)
		require.Equal(t, answer.Call.Out.Buf, sent.all[len(sent.all)-1].Reply)
		require.Equal(t, announced, len(sent.all) == 2)
		if announced {
			asking.DispatchReply("b", sent.all[0])
		}
	}
	require.InDelta(t, 2*time.Second, request.Deadline, float64(time.Millisecond))
	require.Equal(t, 1, asking.Pending(caller), "the request is still waiting for its reply")
}
