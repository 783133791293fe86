package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// stubTransport is a transport that only reports which peers are connected.
type stubTransport struct {
	Transport
	up map[cluster.NodeID]bool
}

// Linked implements Transport.
func (l stubTransport) Linked(to cluster.NodeID) bool { return l.up[to] }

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
		"another node leads all":                {leaders: [2]cluster.NodeID{"b", "b"}, up: map[cluster.NodeID]bool{"b": true}},
		"one of two partitions has no leader":   {leaders: [2]cluster.NodeID{"b", ""}, up: map[cluster.NodeID]bool{"b": true}},
		"it leads something, and is cut off":    {leaders: [2]cluster.NodeID{"self", "b"}},
		"it has just started":                   {reason: "2 of 2 partitions have no known leader"},
		"it leads nothing, and is cut off":      {leaders: [2]cluster.NodeID{"b", ""}, reason: "this node cannot serve any key: 1 of 2 partitions"},
		"there was a leader a moment ago":       {served: now - time.Second},
		"there has been no leader for a minute": {served: now - time.Minute, reason: "this node cannot serve any key"},
		"it stops":                              {leaders: [2]cluster.NodeID{"self", "self"}, draining: true, reason: "stopping"},
	} {
		t.Run(name, func(t *testing.T) {
			clock := &stoppedClock{now: now}
			n := &Node{id: "self", clock: clock, transport: stubTransport{up: c.up}}
			v := &view{m: &cluster.Map{Partitions: 2}, routing: newRouting("self", 2, clock.Monotonic)}
			for p, leader := range c.leaders {
				if leader != "" {
					require.True(t, v.routing.update(cluster.Leadership{Partition: uint32(p), Term: 1, Leader: cluster.Replica{ID: 1, Node: leader}}, false))
				}
			}
			n.view.Store(v)
			n.draining.Store(c.draining)
			n.lastServed.Store(int64(c.served))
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
