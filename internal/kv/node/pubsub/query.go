package pubsub

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// queryRequest asks a peer to run a PUBSUB subcommand for its own clients:
//
//	RINGKV.SUBSCRIBERS subcommand [argument ...]
const queryRequest = "RINGKV.SUBSCRIBERS"

// query collects the replies to one queryRequest per peer.
type query struct {
	replies chan []byte // has capacity for all; a reply is empty if the peer could not answer
}

// OnReply implements peer.Caller.
func (q *query) OnReply(_ peer.Call, reply *transport.ForwardReply) { q.replies <- reply.Reply }

// OnLost implements peer.Caller.
func (q *query) OnLost(peer.Call) { q.replies <- nil }

// QuerySubscribers sends a PUBSUB query to all other nodes. It blocks, and returns the replies that arrive in time.
func (s *Service) QuerySubscribers(args [][]byte) (replies [][]byte) {
	peers := s.mux.Peers()
	q := &query{replies: make(chan []byte, len(peers))}
	for _, id := range peers {
		req := s.mux.NewRequest(Timeout, append([][]byte{[]byte(queryRequest)}, args...))
		defer s.mux.Cancel(req.ID)
		if s.mux.Call(peer.Call{To: id, Caller: q}, req) != nil { // not connected
			q.replies <- nil
		}
	}
	timeout := time.NewTimer(Timeout)
	defer timeout.Stop()
	for range peers {
		select {
		case reply := <-q.replies:
			if len(reply) > 0 {
				replies = append(replies, reply)
			}
		case <-timeout.C:
			return replies
		case <-s.rt.Stopping():
			return replies
		}
	}
	return replies
}

// handleQuery serves queryRequest.
func (s *Service) handleQuery(from cluster.NodeID, req *transport.ForwardRequest) bool {
	switch subscribers := s.subscribers.Load(); {
	case len(req.Args) < 2:
		return false
	case subscribers == nil:
		s.mux.Reply(from, req.ID, nil)
	default:
		s.rt.Background(func() { s.mux.Reply(from, req.ID, (*subscribers).Query(req.Args[1:])) })
	}
	return true
}
