package router

import (
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

// RequireFullCoverage checks the invariants that clients rely on: merged ranges that cover all slots, and valid
// addresses.
func RequireFullCoverage(t *testing.T, got *topology.Topology) {
	t.Helper()
	next := 0
	for i, r := range got.Ranges {
		require.Equal(t, next, int(r.First), "slot ranges must be contiguous")
		require.LessOrEqual(t, r.First, r.Last)
		if i > 0 {
			require.NotEqual(t, got.Ranges[i-1].Leader, r.Leader, "adjacent ranges with the same leader must be merged")
		}
		next = int(r.Last) + 1
		for a := range command.Listener(command.NumListeners) {
			address := got.Nodes[r.Leader].For(a)
			require.NotEmpty(t, address.Host)
			require.Positive(t, address.Port)
		}
	}
	require.Equal(t, ring.Slots, next)
	require.Len(t, got.Nodes[got.Self].ID, 40)
}

func TestTopologyIsCachedUntilChange(t *testing.T) {
	r := newStubRouter(4)
	first := r.Topology()
	require.Same(t, first, r.Topology())
	RequireFullCoverage(t, first)
	require.True(t, r.View().Leaders.update(newLeadership(3, 1, longID("b")), false))
	second := r.Topology()
	require.NotSame(t, first, second)
	require.Same(t, second, r.Topology())
	require.Greater(t, second.Epoch, first.Epoch)
	require.False(t, r.View().Leaders.update(newLeadership(3, 1, longID("b")), false))
	require.Same(t, second, r.Topology(), "a no-op update keeps the cached topology")
}

func TestTopologyCoversAllSlotsDuringElection(t *testing.T) {
	r := newStubRouter(4)
	routing := r.View().Leaders
	require.True(t, routing.update(newLeadership(3, 1, longID("b")), false))
	before := r.Topology()
	require.True(t, routing.update(newLeadership(4, 1, ""), true))
	require.Same(t, before, r.Topology(), "the last known leader is advertised during an election")
	require.True(t, routing.update(newLeadership(4, 1, longID("c")), false))
	after := r.Topology()
	RequireFullCoverage(t, after)
	require.Equal(t, longID("c"), after.Nodes[after.Ranges[0].Leader].ID)
	require.Greater(t, after.Epoch, before.Epoch)
}

func TestLeaderWithoutEndpointIsNotAdvertised(t *testing.T) {
	r := newStubRouter(1)
	require.True(t, r.View().Leaders.update(newLeadership(3, 1, "gone"), false))
	RequireFullCoverage(t, r.Topology())

	m := r.View().Map.Clone()
	for i := range m.Members {
		m.Members[i].ClusterAddress = ""
	}
	r.SetMap(m)
	got := r.Topology()
	RequireFullCoverage(t, got)
	require.Equal(t, got.Self, got.Ranges[0].Leader, "the node advertises itself and forwards requests")
}

func TestLostNodeFindsItselfInTheTopology(t *testing.T) {
	for _, name := range []string{"a", "b", "c"} {
		r := newStubRouter(1)
		m := r.View().Map.Clone()
		r.rt.ID, r.self.ID = longID(name), longID(name)
		m.Member(r.rt.ID).State = cluster.MemberLost
		r.SetMap(m)
		got := r.Topology()
		RequireFullCoverage(t, got)
		require.Equal(t, r.rt.ID, got.Nodes[got.Self].ID)
	}
}

func TestTopologyAddressesMatchAudience(t *testing.T) {
	r := newStubRouter(1)
	r.self, _ = topology.NewEndpoint(r.rt.ID, "a:7000", "a:6380", "a:6390", "a.example.com:1")
	m := r.View().Map.Clone()
	for i := range m.Members {
		if name := m.Members[i].Name; name != "c" { // c runs an older version
			m.Members[i].ClusterTLSAddress, m.Members[i].OutsideAddress = name+":6390", name+".example.com:1"
		}
	}
	r.SetMap(m)
	for term, want := range [][]string{
		{"b:6380", "b:6390", "b.example.com:1"},
		{"c:6380", "c:6380", "c:6380"}, // falls back to the internal address
	} {
		require.True(t, r.View().Leaders.update(newLeadership(uint64(term+1), 1, longID(want[0][:1])), false))
		got := r.Topology()
		RequireFullCoverage(t, got)
		for a := range command.Listener(command.NumListeners) {
			require.Equal(t, "MOVED 7 "+want[a], r.Moved(7, a))
			address := got.Nodes[got.Ranges[0].Leader].For(a)
			require.Equal(t, want[a], net.JoinHostPort(address.Host, strconv.Itoa(address.Port)))
		}
	}
	self := r.Topology().Nodes[r.Topology().Self]
	require.Equal(t, topology.Address{Host: "a", Port: 6390}, self.For(command.ListenerInternalTLS))
	require.Equal(t, topology.Address{Host: "a.example.com", Port: 1}, self.For(command.ListenerExternal))
}

func TestNodeAnnouncesItsOutsideAddressFromMap(t *testing.T) {
	r := newStubRouter(1)
	r.self.At[command.ListenerExternal] = topology.Address{Host: "placeholder", Port: 6381}
	m := r.view.Load().Map.Clone()
	m.Member(r.rt.ID).OutsideAddress = "192.0.2.7:30400"
	r.SetMap(m)
	got := r.Topology()
	require.Equal(t, topology.Address{Host: "192.0.2.7", Port: 30400}, got.Nodes[got.Self].For(command.ListenerExternal))
}

func TestReplicaIsAdvertisedForUnreachableLeader(t *testing.T) {
	r := newStubRouter(1)
	leader := func() cluster.NodeID {
		got := r.Topology()
		RequireFullCoverage(t, got)
		return got.Nodes[got.Ranges[0].Leader].ID
	}
	updates := newLeadership(3, 1, longID("b"))
	updates.Voters = []cluster.Replica{{ID: 1, Node: longID("b")}, {ID: 2, Node: longID("c")}, {ID: 3, Node: longID("a")}}
	require.True(t, r.View().Leaders.update(updates, false))
	peers := &fakeLinks{down: []cluster.NodeID{longID("b")}}
	r.mux = peer.NewMux(peers, 0)
	require.Equal(t, longID("c"), leader())
	peers.down = append(peers.down, longID("c"))
	require.Equal(t, longID("a"), leader(), "itself")
	peers.down = nil
	require.Equal(t, longID("b"), leader(), "the leader is reachable again")
}

func TestSlotHealthDistinguishesElectionFromFailure(t *testing.T) {
	r := newStubRouter(4)
	routing := r.View().Leaders
	now := int64(0)
	routing.monotonic = func() int64 { return now }
	for p := range uint32(4) {
		routing.update(cluster.Leadership{Partition: p, Term: 1, Leader: cluster.Replica{ID: 1, Node: longID("b")}}, false)
	}
	require.Equal(t, topology.SlotHealth{OK: ring.Slots}, r.SlotHealth())
	routing.update(newLeadership(2, 1, ""), true)
	require.Equal(t, topology.SlotHealth{OK: ring.Slots / 4 * 3, Suspected: ring.Slots / 4}, r.SlotHealth())
	now = r.rt.CallTimeout.Nanoseconds()
	require.Equal(t, topology.SlotHealth{OK: ring.Slots / 4 * 3, Failed: ring.Slots / 4}, r.SlotHealth())
}

func TestLedSince(t *testing.T) {
	routing := newLeaders("self", 2, func() int64 { return 100 })
	require.Empty(t, routing.ledSince(0))
	require.True(t, routing.update(newLeadership(1, 1, "self"), true))
	require.Equal(t, []uint32{0}, routing.ledSince(1000))
	require.True(t, routing.update(newLeadership(2, 1, ""), true))
	require.True(t, routing.update(newLeadership(2, 1, "b"), true))
	require.Equal(t, []uint32{0}, routing.ledSince(100))
	require.Empty(t, routing.ledSince(101))
	routing.MayHaveLed(1)
	require.Equal(t, []uint32{0, 1}, routing.ledSince(100))
}

// longID returns an ID of the usual length.
func longID(name string) cluster.NodeID { return cluster.NodeID(strings.Repeat(name, 40)) }

// fakeLinks is a transport that is connected to all peers except those in down.
type fakeLinks struct {
	peer.Transport
	down []cluster.NodeID
}

func (l *fakeLinks) Linked(to cluster.NodeID) bool { return !slices.Contains(l.down, to) }

// newStubRouter returns the router of node a of a cluster with members a, b and c.
func newStubRouter(partitions int) *Router {
	r := newDrivenRouter(&recordingDriver{})
	r.rt.ID, r.rt.CallTimeout, r.mux = longID("a"), 5*time.Second, peer.NewMux(&fakeLinks{}, 0)
	m := &cluster.Map{ClusterID: "x", Revision: 1, Partitions: partitions}
	for _, name := range []string{"a", "b", "c"} {
		m.Members = append(m.Members, cluster.Member{
			ID: longID(name), Name: name, State: cluster.MemberActive, PeerAddress: name + ":7000", ClusterAddress: name + ":6380",
		})
	}
	for range partitions {
		m.Initial = append(m.Initial, []cluster.Replica{{ID: 1, Node: longID("b")}})
	}
	r.self, _ = topology.NewEndpoint(r.rt.ID, "a:7000", "a:6380")
	r.SetMap(m)
	return r
}
