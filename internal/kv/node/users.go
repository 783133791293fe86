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
	_ access.Keeper     = (*Node)(nil)
	_ cluster.UserAdmin = (*Node)(nil)
)

// Who may use the cluster is a document that partition 0 keeps beside its keys. Every node has
// the newest one that it has heard of in force, and on its volume, so that it knows the users
// after a restart with nobody else there:
//
//	changeUsers ── SET ──> partition 0 ──> its leader ── spreadUsers ──> every linked node
//	     │                                     │   <── the revision in force there ──┘
//	     └────── GET: answered when all linked nodes have confirmed ──┘
//
// So when a change is acknowledged no node that is connected goes by the users of before. One
// that is cut off learns them as soon as it is linked again; until then it goes by those it
// has, for what it still can serve.

// usersFile has the document that is in force.
const usersFile = "access.json"

// users is what a node knows of who may use the cluster.
type users struct {
	inForce atomic.Pointer[access.Users]
	peers   atomic.Pointer[[]cluster.NodeID] // the other nodes, sorted
	heard   atomic.Int64                     // monotonic, when partition 0's leader last said which users are the newest

	// turn is held while the users change, so that all hear of the changes in their order.
	turn      sync.Mutex
	listeners []func(*access.Users) // guarded by turn

	// These belong to keepHouse.

	// document is what the users in force were read from; nil for none. It is passed on as it
	// is: it may have more in it than this build knows.
	document   []byte
	unsaved    bool   // it is not on the volume yet
	unreadable []byte // the last document that this build cannot read
	restored   int64  // monotonic, when a lost document was last put back

	spread usersSpread
}

// Users implements access.Keeper.
func (n *Node) Users() *access.Users { return n.users.inForce.Load() }

// UsersStatus implements cluster.UserAdmin.
func (n *Node) UsersStatus(context.Context) (*cluster.UsersStatus, error) {
	return n.Users().Status(), nil
}

// OnUsers implements access.Keeper.
func (n *Node) OnUsers(f func(*access.Users)) {
	n.users.turn.Lock()
	defer n.users.turn.Unlock()
	n.users.listeners = append(n.users.listeners, f)
}

// useUsers brings users into force.
func (n *Node) useUsers(next *access.Users) {
	u := &n.users
	u.turn.Lock()
	defer u.turn.Unlock()
	if next.Revision() < n.Users().Revision() {
		return
	}
	u.inForce.Store(next)
	for _, f := range u.listeners {
		f(next)
	}
	if next.Revision() > 0 {
		n.logger.Info("user list applied", "revision", next.Revision(), "mode", next.Mode())
	}
}

// loadUsers brings the users on the volume into force. When they cannot be read, nobody is let
// in until another node tells them.
func (n *Node) loadUsers() {
	first := access.Open()
	if n.opts.RequireLogin {
		first = access.Closed()
	}
	n.users.inForce.Store(first)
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
		n.users.inForce.Store(access.Closed())
		return
	}
	n.users.inForce.Store(found)
	n.users.document = document
}

// expectUsers lets nobody in who would get in only because this node has not heard of the
// users yet that the map speaks of.
func (n *Node) expectUsers(m *cluster.Map) {
	if m.HasUsers && n.Users() == access.Open() {
		n.useUsers(access.Closed())
	}
}

// waitsForUsers tells whether nobody is let in because the users are not known yet.
func (n *Node) waitsForUsers() bool { return n.Users() == access.Closed() }

// keepUsers has the newest users in force and on the volume, here and, if this node leads
// partition 0, elsewhere.
func (n *Node) keepUsers(now int64) {
	questions := n.users.spread.takeQuestions()
	for _, q := range questions {
		if len(q.document) > 0 {
			n.learnUsers(q.document)
		}
		n.users.heard.Store(now)
	}
	revision := n.storedUsers()
	n.saveUsers()
	for _, q := range questions {
		n.answerUsers(q)
	}
	if r := n.replica(operations.UsersPartition); r != nil {
		if _, leading := r.Leadership(); leading {
			n.restoreUsers(revision, now)
			n.spreadUsers(now)
		}
	}
}

// learnUsers brings a document of partition 0 into force, unless it is an older one. Two of one
// revision differ only if one of them was lost with the majority that had it; then the one that
// the leader has counts.
func (n *Node) learnUsers(document []byte) {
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
		n.useUsers(next)
		n.users.document, n.users.unsaved = document, true
	}
}

// storedUsers brings into force what this node's copy of partition 0 has, and returns its
// revision.
func (n *Node) storedUsers() uint64 {
	r := n.replica(operations.UsersPartition)
	if r == nil {
		return 0
	}
	st := r.Store()
	st.RLock()
	revision, document := st.Users()
	st.RUnlock()
	if revision > n.Users().Revision() {
		n.learnUsers(document)
	}
	return revision
}

// saveUsers writes the users to the volume. When that fails they are in force all the same: a
// full disk must not keep somebody in who was thrown out. It is tried again.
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

// restoreUsers puts the users in force back into partition 0, if that has an older document:
// it was made anew from a copy that was behind, because a majority was lost.
func (n *Node) restoreUsers(stored uint64, now int64) {
	have := n.Users()
	if stored >= have.Revision() || now-n.users.restored < usersPause.Nanoseconds() {
		return
	}
	n.users.restored = now
	n.logger.Warn("partition 0 has lost the latest user list; restoring it", "revision", have.Revision(), "stored", stored)
	spec, args := operations.SetUsers(stored, have.Revision(), n.users.document)
	n.Submit([]*command.Call{command.NewCall(spec, args, 2)})
}
