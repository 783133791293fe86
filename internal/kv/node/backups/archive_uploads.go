package backups

import (
	"slices"
	"strings"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

// uploads tracks the latest log object of each node, for backup.LogOrigin.After. A notice has the URL of the location, a newline and
// the name of the object. If one is lost, the archive only lacks a reference.
type uploads struct {
	mux *peer.Mux

	mu      sync.Mutex
	notices map[cluster.NodeID]string
}

func newUploads(mux *peer.Mux) *uploads {
	u := &uploads{mux: mux, notices: map[cluster.NodeID]string{}}
	mux.HandleNotice(peer.LogUploaded, u.record)
	return u
}

func (u *uploads) record(from cluster.NodeID, notice []byte) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.notices[from] = string(notice)
}

// announce tells all nodes of an object that this one has uploaded.
func (u *uploads) announce(self cluster.NodeID, url, name string) {
	notice := []byte(url + "\n" + name)
	u.record(self, notice)
	for _, id := range u.mux.Peers() {
		u.mux.Notify(id, peer.LogUploaded, notice)
	}
}

// latest returns the sorted names of the objects that are in a location.
func (u *uploads) latest(url string) (names []string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, notice := range u.notices {
		if name, ok := strings.CutPrefix(notice, url+"\n"); ok {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
