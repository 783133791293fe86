package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"path"
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/access"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/operations"
)

var (
	_ access.Provider   = (*Node)(nil)
	_ cluster.UserAdmin = (*Node)(nil)
)

// The user list is a document stored in partition 0 alongside its keys. Every node applies the newest version that it
// has received and saves it to its volume, so that it can authenticate clients after a restart without reaching any
// peer:
//
//	ChangeUsers ── SET ──> partition 0 ──> its leader ── broadcastUsers ──> every connected node
//	     │                                     │   <──── applied revision ────┘
//	     └────── GET: answered once all connected nodes have confirmed ──┘
//
// Once a change is acknowledged, no connected node uses the old list. A disconnected node receives the new list when it
// reconnects. Until then it uses the old one for whatever it can still serve.

// usersFile holds the applied user list.
const usersFile = "access.json"

// users is the node's copy of the user list and its synchronization state.
type users struct {
	applied       atomic.Pointer[access.Users]
	peers         atomic.Pointer[[]cluster.NodeID] // the other nodes, sorted
	lastConfirmed atomic.Int64                     // monotonic time of the last update from partition 0's leader

	// applyMu is held while a user list is applied, so that listeners see changes in order.
	applyMu   sync.Mutex
	listeners []func(*access.Users) // guarded by applyMu

	// The following fields are owned by housekeeping.

	// document is the encoded form of the applied list, or nil. It is passed on verbatim, because it may have fields
	// that this version does not know.
	document   []byte
	unsaved    bool   // document has not been written to the volume yet
	unreadable []byte // the last document that this version could not decode
	restored   int64  // monotonic time of the last restoreUsers attempt

	sync usersSync
}

// Users implements access.Keeper.
func (n *Node) Users() *access.Users { return n.users.applied.Load() }

// UsersStatus implements cluster.UserAdmin.
func (n *Node) UsersStatus(context.Context) (*cluster.UsersStatus, error) {
	return n.Users().Status(), nil
}

// OnUsers implements access.Keeper.
func (n *Node) OnUsers(f func(*access.Users)) {
	n.users.applyMu.Lock()
	defer n.users.applyMu.Unlock()
	n.users.listeners = append(n.users.listeners, f)
}

// applyUsers installs a user list, unless it is older than the current one.
func (n *Node) applyUsers(next *access.Users) {
	u := &n.users
	u.applyMu.Lock()
	defer u.applyMu.Unlock()
	if next.Revision() < n.Users().Revision() {
		return
	}
	u.applied.Store(next)
	for _, f := range u.listeners {
		f(next)
	}
	if next.Revision() > 0 {
		n.logger.Info("user list applied", "revision", next.Revision(), "mode", next.Mode())
	}
}

// loadUsers applies the user list saved on the volume. If it is unreadable, logins are rejected until a peer sends the
// list.
func (n *Node) loadUsers() {
	first := access.Open()
	if n.opts.RequireLogin {
		first = access.Closed()
	}
	n.users.applied.Store(first)
	var document json.RawMessage
	err := readJSON(n.fs, path.Join(n.dir, usersFile), &document)
	if errors.Is(err, os.ErrNotExist) {
		return
	}
	var found *access.Users
	if err == nil {
		found, err = access.Decode(document)
	}
	if err != nil {
		n.logger.Error("cannot read the user list on the volume: rejecting logins until a peer sends it", "file", usersFile, "error", err)
		n.users.applied.Store(access.Closed())
		return
	}
	n.users.applied.Store(found)
	n.users.document = document
}

// expectUsers rejects logins if the map says that the cluster has users and this node has not received them yet.
func (n *Node) expectUsers(m *cluster.Map) {
	if m.HasUsers && n.Users() == access.Open() {
		n.applyUsers(access.Closed())
	}
}

// waitsForUsers reports whether logins are rejected because the user list has not arrived.
func (n *Node) waitsForUsers() bool { return n.Users() == access.Closed() }

// syncUsers applies and saves the newest user list. If this node leads partition 0, it also sends the list to its
// peers.
func (n *Node) syncUsers(now int64) {
	questions := n.users.sync.takeUpdates()
	for _, q := range questions {
		if len(q.document) > 0 {
			n.applyUsersDocument(q.document)
		}
		n.users.lastConfirmed.Store(now)
	}
	revision := n.applyStoredUsers()
	n.saveUsers()
	for _, q := range questions {
		n.ackUsers(q)
	}
	if r := n.replica(operations.UsersPartition); r != nil {
		if _, leading := r.Leadership(); leading {
			n.restoreUsers(revision, now)
			n.broadcastUsers(now)
		}
	}
}

// applyUsersDocument applies a user list from partition 0, unless it is older than the current one. Two lists with the
// same revision differ only if one was lost along with the majority that stored it; the leader's list then wins.
func (n *Node) applyUsersDocument(document []byte) {
	if len(n.users.unreadable) > 0 && bytes.Equal(document, n.users.unreadable) {
		return
	}
	next, err := access.Decode(document)
	if err != nil {
		n.users.unreadable = document
		n.logger.Error("this version cannot read the user list that a peer sent, so the previous list stays in effect: upgrade kvnode to "+
			"at least the version of the other nodes", "error", err)
		return
	}
	if have := n.Users().Revision(); next.Revision() > have || next.Revision() == have && !bytes.Equal(document, n.users.document) {
		n.applyUsers(next)
		n.users.document, n.users.unsaved = document, true
	}
}

// applyStoredUsers applies the user list in the local replica of partition 0, and returns its revision.
func (n *Node) applyStoredUsers() uint64 {
	r := n.replica(operations.UsersPartition)
	if r == nil {
		return 0
	}
	st := r.Store()
	st.RLock()
	revision, document := st.Users()
	st.RUnlock()
	if revision > n.Users().Revision() {
		n.applyUsersDocument(document)
	}
	return revision
}

// saveUsers writes the user list to the volume. If that fails, it is retried later and the list stays applied: a full
// disk must not preserve a revoked user's access.
func (n *Node) saveUsers() {
	if !n.users.unsaved {
		return
	}
	if err := writeJSON(n.fs, n.dir, usersFile, json.RawMessage(n.users.document)); err != nil {
		n.logger.Warn("applied the user list, but failed to write it to the volume; will retry", "error", err)
		return
	}
	n.users.unsaved = false
}

// restoreUsers writes the applied user list back to partition 0 if that has an older one, as happens when the partition
// is rebuilt from a stale replica after losing its majority.
func (n *Node) restoreUsers(stored uint64, now int64) {
	have := n.Users()
	if stored >= have.Revision() || now-n.users.restored < usersReplyTimeout.Nanoseconds() {
		return
	}
	n.users.restored = now
	n.logger.Warn("partition 0 has lost the latest user list; restoring it", "revision", have.Revision(), "stored", stored)
	spec, args := operations.SetUsers(stored, have.Revision(), n.users.document)
	n.Submit([]*command.Call{command.NewCall(spec, args, 2)})
}
