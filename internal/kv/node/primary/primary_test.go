package primary

import (
	"cmp"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
	"github.com/ringkv/ringkv/internal/kv/protocol/sentinel"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// network is a cluster of three Services with three partitions, in which all nodes see the same leaders and connections.
type network struct {
	peer.Transport
	replica.Clock
	m       cluster.Map
	leaders [3]cluster.NodeID
	nodes   map[cluster.NodeID]*Service // those that are up
	now     time.Duration
}

func newNetwork() *network {
	n := &network{m: cluster.Map{Partitions: 3}, nodes: map[cluster.NodeID]*Service{}}
	for _, id := range []cluster.NodeID{"a", "b", "c"} {
		n.m.Members = append(n.m.Members, cluster.Member{ID: id, RESPAddress: string(id) + ":6379"})
		n.start(id)
	}
	return n
}

func (n *network) Map() *cluster.Map              { return &n.m }
func (n *network) Leader(p uint32) cluster.NodeID { return n.leaders[p] }
func (n *network) Linked(id cluster.NodeID) bool  { return n.nodes[id] != nil }
func (n *network) Monotonic() int64               { return int64(n.now) }

func (n *network) SendForwardReply(to cluster.NodeID, reply *transport.ForwardReply) {
	if s := n.nodes[to]; s != nil {
		s.mux.DispatchReply("", reply)
	}
}

func (n *network) start(id cluster.NodeID) {
	mux := peer.NewMux(n, 0)
	mux.SetPeers(slices.DeleteFunc([]cluster.NodeID{"a", "b", "c"}, func(other cluster.NodeID) bool { return other == id }))
	n.nodes[id] = New(&service.Runtime{Clock: n}, mux, n, topology.Server{ID: id, TLS: topology.Address{Host: string(id), Port: 6389}})
	n.nodes[id].Group()
}

// primaries runs two rounds of ticks after d, and returns the choice of each node that is up, or - if it has none.
func (n *network) primaries(d time.Duration) (all string) {
	n.now += d
	for range 2 {
		all = ""
		for _, id := range slices.Sorted(maps.Keys(n.nodes)) {
			n.nodes[id].Tick(int64(n.now))
			all += string(cmp.Or(primaryID(n.nodes[id].Group()), "-"))
		}
	}
	return all
}

func TestNodesAgreeOnAPrimaryThatChangesOnlyWhenItMust(t *testing.T) {
	n := newNetwork()
	require.Equal(t, "---", n.primaries(0), "no node can serve yet")

	n.leaders = [3]cluster.NodeID{"c", "b", "a"}
	require.Equal(t, "aaa", n.primaries(0))
	group := n.nodes["b"].Group()
	require.Equal(t, topology.Address{Host: "a", Port: 6389}, group.Primary.TLS, "the map lacks the TLS address")
	require.Equal(t, "aaa", n.primaries(time.Minute))
	require.Same(t, group, n.nodes["b"].Group())

	delete(n.nodes, "a")
	require.Equal(t, "bb", n.primaries(0), "the switch does not wait for an election")
	require.Len(t, n.nodes["b"].Group().Servers, 2)

	n.start("a")
	require.Equal(t, "bbb", n.primaries(0), "a has returned and leads a partition, but does not take over")

	n.leaders = [3]cluster.NodeID{"c", "c", "a"}
	require.Equal(t, "aaa", n.primaries(0), "b hangs or is shutting down")

	n.leaders = [3]cluster.NodeID{}
	require.Equal(t, "aaa", n.primaries(time.Second), "an election is no reason to switch")
	require.Equal(t, "---", n.primaries(electionGrace), "clients should ask another node")
}

// A client may have been given any of these primaries, however briefly it was one.
func TestEverySwitchBetweenTwoPollsIsPublished(t *testing.T) {
	n := newNetwork()
	watcher := sentinel.New(sentinel.Config{Group: n.nodes["c"].Group, Names: []string{"m"}}).Watch()
	switches := func(primaries ...cluster.NodeID) (texts []string) {
		for _, id := range primaries {
			n.leaders = [3]cluster.NodeID{id, id, id}
			n.primaries(electionGrace)
		}
		events, _ := watcher.Poll()
		for _, e := range events {
			if e.Channel == "+switch-master" {
				texts = append(texts, e.Text)
			}
		}
		return texts
	}
	thereAndBack := []string{"m a 6379 b 6379", "m b 6379 a 6379"}
	assert.Equal(t, thereAndBack, switches("a", "b", "a"), "before the first poll")
	assert.Equal(t, thereAndBack, switches("b", "a"))
	assert.Equal(t, thereAndBack, switches("", "b", "", "a"), "with no primary in between")
	assert.Empty(t, switches("", "a"))
}
