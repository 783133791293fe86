package node

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/operations"
	"github.com/ringkv/ringkv/internal/kv/transport"
)

// The leader of partition 0 sends the current user list to all nodes, in a request that is addressed to the node rather
// than to a partition:
//
//	RINGKV.USERS.NEWS revision [document]
//
// The document is omitted if the node has already confirmed it. The reply is the revision that the node has applied.
// Versions without users reply that the request was not executed.
const usersUpdateRequest = "RINGKV.USERS.NEWS"

const (
	// usersInterval is how often the leader reconfirms an unchanged user list.
	usersInterval = 5 * time.Second
	// usersReplyTimeout is how long the leader waits before resending an unconfirmed update.
	usersReplyTimeout = time.Second
)

// usersSync holds the leader's per-peer state and the updates that this node has received.
type usersSync struct {
	mu      sync.Mutex
	peers   map[cluster.NodeID]*usersPeer // connected peers only; guarded by mu
	updates []usersUpdate                 // to be processed by housekeeping; guarded by mu
}

// usersPeer is the leader's record of the last update sent to a peer.
type usersPeer struct {
	request         uint64 // ID of the last request
	sent, confirmed uint64 // the revision sent, and the revision that the peer has applied
	next            int64  // monotonic time of the next update
}

// usersUpdate is an update received from the leader of partition 0.
type usersUpdate struct {
	from     cluster.NodeID
	id       uint64
	document []byte // empty if this node has already confirmed it
}

// handleUsersRequest queues a user list update. It returns false for any other request.
func (n *Node) handleUsersRequest(from cluster.NodeID, req *transport.ForwardRequest) bool {
	if len(req.Args) < 2 || string(req.Args[0]) != usersUpdateRequest {
		return false
	}
	q := usersUpdate{from: from, id: req.ID}
	if len(req.Args) > 2 {
		q.document = bytes.Clone(req.Args[2])
	}
	s := &n.users.sync
	s.mu.Lock()
	s.updates = append(s.updates, q)
	s.mu.Unlock()
	n.wakeHousekeeping()
	return true
}

func (s *usersSync) takeUpdates() []usersUpdate {
	s.mu.Lock()
	defer s.mu.Unlock()
	questions := s.updates
	s.updates = nil
	return questions
}

func (n *Node) ackUsers(q usersUpdate) {
	n.transport.SendForwardReply(q.from, &transport.ForwardReply{
		ID: q.id, Status: transport.ForwardOK, Reply: strconv.AppendUint(nil, n.Users().Revision(), 10),
	})
}

// broadcastUsers sends the current revision to each connected peer that is due for an update.
func (n *Node) broadcastUsers(now int64) {
	revision := n.Users().Revision()
	if revision == 0 {
		return
	}
	n.users.lastConfirmed.Store(now)
	s := &n.users.sync
	for _, id := range *n.users.peers.Load() {
		if !n.transport.Linked(id) {
			continue
		}
		s.mu.Lock()
		t := s.peers[id]
		if t == nil {
			t = &usersPeer{}
			s.peers[id] = t
		}
		if t.sent == revision && now < t.next {
			s.mu.Unlock()
			continue
		}
		request, behind := n.forwards.nextID(), t.confirmed < revision
		t.request, t.sent, t.next = request, revision, now+usersReplyTimeout.Nanoseconds()
		s.mu.Unlock()
		args := [][]byte{[]byte(usersUpdateRequest), strconv.AppendUint(nil, revision, 10)}
		if behind {
			args = append(args, n.users.document)
		}
		// A failed send is retried after usersReplyTimeout.
		_ = n.transport.SendForward(id, &transport.ForwardRequest{ID: request, Proto: 2, TimeoutMs: uint32(usersReplyTimeout.Milliseconds()), Args: args})
	}
}

// handleUsersReply handles the reply to a user list update. It returns false for any other reply.
func (n *Node) handleUsersReply(from cluster.NodeID, reply *transport.ForwardReply) bool {
	s := &n.users.sync
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.peers[from]
	if t == nil || t.request != reply.ID {
		return false
	}
	// An older version does not execute the request, and is asked again after usersReplyTimeout.
	if revision, err := strconv.ParseUint(string(reply.Reply), 10, 64); err == nil && reply.Status == transport.ForwardOK {
		t.confirmed = revision
		if revision >= t.sent {
			t.next = n.clock.Monotonic() + usersInterval.Nanoseconds()
		}
	}
	return true
}

// forgetPeer discards the confirmation of a disconnected peer, which may restart before it reconnects.
func (s *usersSync) forgetPeer(id cluster.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.peers, id)
}

// rejectIfUsersLag reports whether any connected node has yet to apply the newest user list, and if so sets an error
// reply that names those nodes. Otherwise it pins the call to that revision. The node that answers the call still leads
// partition 0 after this check.
func (n *Node) rejectIfUsersLag(c *command.Call) bool {
	st := n.replica(operations.UsersPartition).Store()
	st.RLock()
	revision, _ := st.Users()
	st.RUnlock()
	names := n.nodesBehindUsers(revision)
	if len(names) == 0 {
		_, c.Args = operations.GetUsers(revision)
		return false
	}
	n.wakeHousekeeping()
	c.Out.Error(operations.NotApplied + " " + strings.Join(names, ", "))
	return true
}

// nodesBehindUsers returns the names of the connected nodes, including this one, that have not applied a revision.
func (n *Node) nodesBehindUsers(revision uint64) (names []string) {
	if n.Users().Revision() != revision {
		names = append(names, n.opts.Name)
	}
	if revision == 0 {
		return names
	}
	s := &n.users.sync
	for _, id := range *n.users.peers.Load() {
		if !n.transport.Linked(id) {
			continue
		}
		s.mu.Lock()
		t := s.peers[id]
		confirmed := t != nil && t.confirmed >= revision
		s.mu.Unlock()
		if !confirmed {
			names = append(names, n.nameOf(id))
		}
	}
	slices.Sort(names)
	return names
}

// nameOf returns the display name of a node.
func (n *Node) nameOf(id cluster.NodeID) string {
	if m := n.view.Load().m.Member(id); m != nil {
		return m.Name
	}
	return id.Short()
}
