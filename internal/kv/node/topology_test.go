package node

import (
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// requireFullCoverage checks the invariants that clients rely on: merged ranges that cover all slots, and valid
// addresses.
func requireFullCoverage(t *testing.T, topology *Topology) {
	t.Helper()
	next := 0
	for i, r := range topology.Ranges {
		require.Equal(t, next, int(r.First), "slot ranges must be contiguous")
		require.LessOrEqual(t, r.First, r.Last)
		if i > 0 {
			require.NotEqual(t, topology.Ranges[i-1].Leader, r.Leader, "adjacent ranges with the same leader must be merged")
		}
		next = int(r.Last) + 1
		for a := range command.Listener(command.NumListeners) {
			address := topology.Nodes[r.Leader].For(a)
			require.NotEmpty(t, address.Host)
			require.Positive(t, address.Port)
		}
	}
	require.Equal(t, ring.Slots, next)
	require.Len(t, topology.Nodes[topology.Self].ID, 40)
}

func TestNodesAgreeOnTheTopology(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 16, 3)
	require.Eventually(t, func() bool {
		a, b, c := nodes[0].node.Topology(), nodes[1].node.Topology(), nodes[2].node.Topology()
		return a.Epoch == b.Epoch && b.Epoch == c.Epoch && slices.Equal(a.Ranges, b.Ranges) && slices.Equal(b.Ranges, c.Ranges)
	}, testTimeout, 10*time.Millisecond)
	first := nodes[0].node.Topology()
	for _, s := range nodes {
		topology := s.node.Topology()
		requireFullCoverage(t, topology)
		require.Equal(t, first.Nodes, topology.Nodes)
		require.Equal(t, s.node.id, topology.Nodes[topology.Self].ID)
	}
}

func TestTopologyIsCachedUntilChange(t *testing.T) {
	n := newStubNode(4)
	first := n.Topology()
	require.Same(t, first, n.Topology())
	requireFullCoverage(t, first)
	require.True(t, n.view.Load().routing.update(newLeadership(3, 1, longID("b")), false))
	second := n.Topology()
	require.NotSame(t, first, second)
	require.Same(t, second, n.Topology())
	require.Greater(t, second.Epoch, first.Epoch)
	require.False(t, n.view.Load().routing.update(newLeadership(3, 1, longID("b")), false))
	require.Same(t, second, n.Topology(), "a no-op update keeps the cached topology")
}

func TestTopologyCoversAllSlotsDuringElection(t *testing.T) {
	n := newStubNode(4)
	routing := n.view.Load().routing
	require.True(t, routing.update(newLeadership(3, 1, longID("b")), false))
	before := n.Topology()
	require.True(t, routing.update(newLeadership(4, 1, ""), true))
	require.Same(t, before, n.Topology(), "the last known leader is advertised during an election")
	require.True(t, routing.update(newLeadership(4, 1, longID("c")), false))
	after := n.Topology()
	requireFullCoverage(t, after)
	require.Equal(t, longID("c"), after.Nodes[after.Ranges[0].Leader].ID)
	require.Greater(t, after.Epoch, before.Epoch)
}

func TestLeaderWithoutEndpointIsNotAdvertised(t *testing.T) {
	n := newStubNode(1)
	require.True(t, n.view.Load().routing.update(newLeadership(3, 1, "gone"), false))
	requireFullCoverage(t, n.Topology())

	m := n.view.Load().m.Clone()
	for i := range m.Members {
		m.Members[i].ClusterAddress = ""
	}
	n.view.Store(n.newView(m, n.view.Load()))
	topology := n.Topology()
	requireFullCoverage(t, topology)
	require.Equal(t, topology.Self, topology.Ranges[0].Leader, "the node advertises itself and forwards requests")
}

func TestTopologyAddressesMatchAudience(t *testing.T) {
	n := newStubNode(1)
	n.opts.ClusterTLSAddress, n.opts.OutsideAddress = "a:6390", "a.example.com:1"
	m := n.view.Load().m.Clone()
	for i := range m.Members {
		if name := m.Members[i].Name; name != "c" { // c runs an older version
			m.Members[i].ClusterTLSAddress, m.Members[i].OutsideAddress = name+":6390", name+".example.com:1"
		}
	}
	n.view.Store(n.newView(m, n.view.Load()))
	for term, want := range [][]string{
		{"b:6380", "b:6390", "b.example.com:1"},
		{"c:6380", "c:6380", "c:6380"}, // falls back to the Inside address
	} {
		require.True(t, n.view.Load().routing.update(newLeadership(uint64(term+1), 1, longID(want[0][:1])), false))
		topology := n.Topology()
		requireFullCoverage(t, topology)
		for a := range command.Listener(command.NumListeners) {
			require.Equal(t, "MOVED 7 "+want[a], n.Moved(7, a))
			address := topology.Nodes[topology.Ranges[0].Leader].For(a)
			require.Equal(t, want[a], net.JoinHostPort(address.Host, strconv.Itoa(address.Port)))
		}
	}
	self := n.ownEndpoint()
	require.Equal(t, Address{"a", 6390}, self.For(command.ListenerInternalTLS))
	require.Equal(t, Address{"a.example.com", 1}, self.For(command.ListenerExternal))
}

func TestReplicaIsAdvertisedForUnreachableLeader(t *testing.T) {
	n := newStubNode(1)
	leader := func() cluster.NodeID {
		topology := n.Topology()
		requireFullCoverage(t, topology)
		return topology.Nodes[topology.Ranges[0].Leader].ID
	}
	news := newLeadership(3, 1, longID("b"))
	news.Voters = []cluster.Replica{{ID: 1, Node: longID("b")}, {ID: 2, Node: longID("c")}, {ID: 3, Node: longID("a")}}
	require.True(t, n.view.Load().routing.update(news, false))
	peers := &fakeLinks{down: []cluster.NodeID{longID("b")}}
	n.transport = peers
	require.Equal(t, longID("c"), leader())
	peers.down = append(peers.down, longID("c"))
	require.Equal(t, longID("a"), leader(), "itself")
	peers.down = nil
	require.Equal(t, longID("b"), leader(), "the leader is reachable again")
}

func TestSlotHealthDistinguishesElectionFromFailure(t *testing.T) {
	n := newStubNode(4)
	routing := n.view.Load().routing
	now := int64(0)
	routing.monotonic = func() int64 { return now }
	for p := range uint32(4) {
		routing.update(cluster.Leadership{Partition: p, Term: 1, Leader: cluster.Replica{ID: 1, Node: longID("b")}}, false)
	}
	require.Equal(t, SlotHealth{OK: ring.Slots}, n.SlotHealth())
	routing.update(newLeadership(2, 1, ""), true)
	require.Equal(t, SlotHealth{OK: ring.Slots / 4 * 3, Suspected: ring.Slots / 4}, n.SlotHealth())
	now = n.callTimeout.Nanoseconds()
	require.Equal(t, SlotHealth{OK: ring.Slots / 4 * 3, Failed: ring.Slots / 4}, n.SlotHealth())
}

func TestLedSince(t *testing.T) {
	routing := newRouting("self", 2, func() int64 { return 100 })
	require.Empty(t, routing.ledSince(0))
	require.True(t, routing.update(newLeadership(1, 1, "self"), true))
	require.Equal(t, []uint32{0}, routing.ledSince(1000))
	require.True(t, routing.update(newLeadership(2, 1, ""), true))
	require.True(t, routing.update(newLeadership(2, 1, "b"), true))
	require.Equal(t, []uint32{0}, routing.ledSince(100))
	require.Empty(t, routing.ledSince(101))
	routing.mayHaveLed(1)
	require.Equal(t, []uint32{0, 1}, routing.ledSince(100))
}

// longID returns an ID of the usual length.
func longID(name string) cluster.NodeID { return cluster.NodeID(strings.Repeat(name, 40)) }

// fakeLinks is a transport that is connected to all peers except those in down.
type fakeLinks struct {
	Transport
	down []cluster.NodeID
}

func (l *fakeLinks) Linked(to cluster.NodeID) bool { return !slices.Contains(l.down, to) }

// newStubNode returns node a of a cluster with members a, b and c. It starts no goroutines.
func newStubNode(partitions int) *Node {
	n := &Node{callTimeout: 5 * time.Second, clock: systemClock{base: time.Now()}}
	m := &cluster.Map{ClusterID: "x", Revision: 1, Partitions: partitions}
	for _, name := range []string{"a", "b", "c"} {
		m.Members = append(m.Members, cluster.Member{
			ID: longID(name), Name: name, State: cluster.MemberActive, PeerAddress: name + ":7000", ClusterAddress: name + ":6380",
		})
	}
	for range partitions {
		m.Initial = append(m.Initial, []cluster.Replica{{ID: 1, Node: longID("b")}})
	}
	n.id = longID("a")
	n.transport = &fakeLinks{}
	n.opts.ClusterAddress, n.opts.PeerAddress = "a:6380", "a:7000"
	n.view.Store(n.newView(m, nil))
	return n
}
