package backups

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

// A write can be restored only when the archive shows that the logs of all partitions are complete up to its time. An idle node rarely
// uploads, and does not see the writes to partitions of which it has no replica. A node whose log grows therefore tells all others.

// activity exchanges those notices.
type activity struct {
	mux *peer.Mux
	// events counts the notices from peers, and the broken connections, which may have lost one.
	events atomic.Uint64

	announced  uint64 // log bytes written as of the last notice; owned by Tick
	nextNotice int64  // monotonic; owned by Tick
}

func newActivity(mux *peer.Mux) *activity {
	a := &activity{mux: mux}
	mux.HandleNotice(peer.LogActivity, func(cluster.NodeID, []byte) { a.events.Add(1) })
	return a
}

// announce notifies the peers if the log has grown. A notice makes them upload in their next two rounds, so two notices for each
// interval are enough.
func (a *activity) announce(now int64, written uint64, interval time.Duration) {
	if written == a.announced || now < a.nextNotice {
		return
	}
	a.announced, a.nextNotice = written, now+interval.Nanoseconds()/2
	for _, id := range a.mux.Peers() {
		a.mux.Notify(id, peer.LogActivity, nil)
	}
}

// version returns a number that differs from the last result if a peer may have accepted writes since.
func (a *activity) version() uint64 {
	if slices.ContainsFunc(a.mux.Peers(), func(id cluster.NodeID) bool { return !a.mux.Linked(id) }) {
		return a.events.Add(1)
	}
	return a.events.Load()
}

// PeerDown implements service.Service.
func (a *Archiver) PeerDown(cluster.NodeID) { a.activity.events.Add(1) }
