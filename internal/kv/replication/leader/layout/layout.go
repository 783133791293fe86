// Package layout keeps writes that were made for another layout of database 0 out of the log; see command.Call.IsWrongLayout.
//
// The layout changes only under a lock on the keys that move. For a write that the lock queue has let pass, the layout that the leader
// has applied therefore still holds.
package layout

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Guard rejects writes for another layout. It is a replica.Hook.
type Guard struct {
	replica.BaseHook
	leader *replica.Leader
}

// New returns the guard of a replica.
func New(l *replica.Leader) *Guard { return &Guard{leader: l} }

// Admit implements replica.Hook. It leaves blocking commands to the waiters, which know whether one has already been served.
func (g *Guard) Admit(batch []*replica.Request) []*replica.Request {
	if len(batch) == 0 {
		return batch
	}
	change := g.latest()
	return slices.DeleteFunc(batch, func(req *replica.Request) bool { return req.Wait == nil && g.reject(req, change) })
}

// Reject fails a write if it is for another layout, and reports whether it did.
func (g *Guard) Reject(req *replica.Request) bool { return g.reject(req, g.latest()) }

func (g *Guard) reject(req *replica.Request, change ring.LayoutChange) bool {
	wrong := req.Call.IsWrongLayout(change, g.leader.InitialLayout())
	if wrong {
		req.Call.Out.Reset()
		req.Call.Out.LayoutError(change)
		g.leader.Finish(req, replica.Done)
	}
	return wrong
}

func (g *Guard) latest() (change ring.LayoutChange) {
	g.leader.State().View(func(st *store.Store) { change = st.LayoutChange() })
	return change
}
