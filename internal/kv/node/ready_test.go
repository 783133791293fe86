package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/node/router"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/users"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
)

// stubTransport is a transport that only reports which peers are connected.
type stubTransport struct {
	Transport
	up map[cluster.NodeID]bool
}

// Linked implements Transport.
func (s stubTransport) Linked(to cluster.NodeID) bool { return s.up[to] }

// If every node were unready, the Service would have no endpoints, and even healthy partitions would be unavailable.
func TestNodeIsReadyIfAnyPartitionIsServable(t *testing.T) {
	now := time.Hour
	for name, c := range map[string]struct {
		leaders  [2]cluster.NodeID
		up       map[cluster.NodeID]bool
		draining bool
		served   time.Duration
		reason   string // expected reason if not ready
	}{
		"another node leads all partitions":   {leaders: [2]cluster.NodeID{"b", "b"}, up: map[cluster.NodeID]bool{"b": true}},
		"one of two partitions has no leader": {leaders: [2]cluster.NodeID{"b", ""}, up: map[cluster.NodeID]bool{"b": true}},
		"isolated leader":                     {leaders: [2]cluster.NodeID{"self", "b"}},
		"just started":                        {reason: "2 of 2 partitions have no known leader"},
		"isolated follower":                   {leaders: [2]cluster.NodeID{"b", ""}, reason: "this node cannot serve any key: 1 of 2 partitions"},
		"leader was lost recently":            {served: now - time.Second},
		"no leader for a minute":              {served: now - time.Minute, reason: "this node cannot serve any key"},
		"it stops":                            {leaders: [2]cluster.NodeID{"self", "self"}, draining: true, reason: "stopping"},
	} {
		t.Run(name, func(t *testing.T) {
			clock := &stoppedClock{now: now}
			n := &Node{id: "self", clock: clock, transport: stubTransport{up: c.up}, fence: new(fence)}
			n.users = users.New(users.Config{Mux: peer.NewMux(nil, 0), Storage: jsonFile{crashfs.New(), "/", usersFile}})
			n.router = router.New(router.Config{Runtime: &service.Runtime{ID: "self", Clock: clock}, Mux: peer.NewMux(n.transport, 0)})
			n.router.SetMap(&cluster.Map{Partitions: 2, BatchFormat: formats.Latest})
			for p, leader := range c.leaders {
				if leader != "" {
					updates := cluster.Leadership{Partition: uint32(p), Term: 1, Leader: cluster.Replica{ID: 1, Node: leader}}
					n.router.UpdateLeader(n.router.View(), updates, false)
					require.Equal(t, leader, n.router.Leader(uint32(p)))
				}
			}
			n.draining.Store(c.draining)
			n.availability = &availability{router: n.router}
			n.availability.lastServed.Store(int64(c.served))
			ready, reason := n.Ready()
			require.Equal(t, c.reason == "", ready, reason)
			require.Contains(t, reason, c.reason)
		})
	}
}

type stoppedClock struct{ now time.Duration }

// Monotonic implements replica.Clock.
func (c *stoppedClock) Monotonic() int64 { return int64(c.now) }

// WallMillis implements replica.Clock.
func (c *stoppedClock) WallMillis() int64 { return c.now.Milliseconds() }
