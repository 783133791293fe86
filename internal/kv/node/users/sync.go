package users

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// The leader of partition 0 sends the current user list to all nodes, in a request that is addressed to the node rather
// than to a partition:
//
//	RINGKV.USERS.NEWS revision [document]
//
// The document is omitted if the node has already confirmed it. The reply is the revision that the node has applied.
// Versions without users reply that the request was not executed.
const updateRequest = "RINGKV.USERS.NEWS"

const (
	// confirmInterval is how often the leader reconfirms an unchanged user list.
	confirmInterval = 5 * time.Second
	// replyTimeout is how long the leader waits before resending an unconfirmed update.
	replyTimeout = time.Second
)

// peerState is the leader's record of the last update sent to a peer.
type peerState struct {
	request         uint64 // ID of the last request
	sent, confirmed uint64 // the revision sent, and the revision that the peer has applied
	next            int64  // monotonic time of the next update
}

// update is an update received from the leader of partition 0.
type update struct {
	from    cluster.NodeID
	id      uint64
	encoded []byte // empty if this node has already confirmed it
}

// handleUpdate serves updateRequest. It queues the update, because saving it may block.
func (s *Service) handleUpdate(from cluster.NodeID, req *transport.ForwardRequest) bool {
	if len(req.Args) < 2 {
		return false
	}
	q := update{from: from, id: req.ID}
	if len(req.Args) > 2 {
		q.encoded = bytes.Clone(req.Args[2])
	}
	s.mu.Lock()
	s.updates = append(s.updates, q)
	s.mu.Unlock()
	s.rt.WakeHousekeeping()
	return true
}

func (s *Service) takeUpdates() []update {
	s.mu.Lock()
	defer s.mu.Unlock()
	updates := s.updates
	s.updates = nil
	return updates
}

func (s *Service) ack(q update) {
	s.mux.Reply(q.from, q.id, strconv.AppendUint(nil, s.Users().Revision(), 10))
}

// broadcast sends the current revision to each connected peer that is due for an update.
func (s *Service) broadcast(now int64) {
	revision := s.Users().Revision()
	if revision == 0 {
		return
	}
	s.lastConfirmed.Store(now)
	for _, id := range s.mux.Peers() {
		if !s.mux.Linked(id) {
			continue
		}
		s.mu.Lock()
		t := s.peers[id]
		if t == nil {
			t = &peerState{}
			s.peers[id] = t
		}
		if t.sent == revision && now < t.next {
			s.mu.Unlock()
			continue
		}
		args := [][]byte{[]byte(updateRequest), strconv.AppendUint(nil, revision, 10)}
		if t.confirmed < revision {
			args = append(args, s.encoded)
		}
		req := s.mux.NewRequest(replyTimeout, args)
		s.mux.Cancel(t.request)
		t.request, t.sent, t.next = req.ID, revision, now+replyTimeout.Nanoseconds()
		s.mu.Unlock()
		_ = s.mux.Call(peer.Call{To: id, Caller: s}, req) // a failed send is retried after replyTimeout
	}
}

// OnReply implements peer.Caller. It records the revision that a peer has applied.
func (s *Service) OnReply(c peer.Call, reply *transport.ForwardReply) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.peers[c.To]
	if t == nil || t.request != c.ID {
		return
	}
	// An older version does not execute the request, and is asked again after replyTimeout.
	if revision, err := strconv.ParseUint(string(reply.Reply), 10, 64); err == nil && reply.Status == transport.ForwardOK {
		t.confirmed = revision
		if revision >= t.sent {
			t.next = s.rt.Clock.Monotonic() + confirmInterval.Nanoseconds()
		}
	}
}

// OnLost implements peer.Caller. The update is sent again when the peer reconnects.
func (s *Service) OnLost(peer.Call) {}

// PeerDown implements service.Service. It discards the peer's confirmation.
func (s *Service) PeerDown(id cluster.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.peers, id)
}

// RejectIfLagging reports whether any connected node has yet to apply the newest user list, and if so sets an error
// reply that names those nodes. Otherwise it pins the call to that revision. The node that answers the call still leads
// partition 0 after this check.
func (s *Service) RejectIfLagging(c *command.Call) bool {
	revision, _ := s.replicas.Get(operations.UsersPartition).State().Users()
	names := s.nodesBehind(revision)
	if len(names) == 0 {
		_, c.Args = operations.GetUsers(revision)
		return false
	}
	s.rt.WakeHousekeeping()
	c.Out.Error(operations.NotApplied + " " + strings.Join(names, ", "))
	return true
}

// nodesBehind returns the names of the connected nodes, including this one, that have not applied a revision.
func (s *Service) nodesBehind(revision uint64) (names []string) {
	if s.Users().Revision() != revision {
		names = append(names, s.rt.Name)
	}
	if revision == 0 {
		return names
	}
	for _, id := range s.mux.Peers() {
		if !s.mux.Linked(id) {
			continue
		}
		s.mu.Lock()
		t := s.peers[id]
		confirmed := t != nil && t.confirmed >= revision
		s.mu.Unlock()
		if !confirmed {
			names = append(names, s.nameOf(id))
		}
	}
	slices.Sort(names)
	return names
}

// nameOf returns the display name of a node.
func (s *Service) nameOf(id cluster.NodeID) string {
	if m := s.router.Map().Member(id); m != nil {
		return m.Name
	}
	return id.Short()
}
