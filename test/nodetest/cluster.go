// Package nodetest runs a cluster inside a test process. Its nodes are wired as in the kvnode binary and communicate
// over the loopback interface, but keep their files in memory. There is no coordinator: the test publishes the maps.
//
// A cluster starts in milliseconds, so each test should start its own and run in parallel:
//
//	nodes := nodetest.Start(t, nodetest.Options{Nodes: 3, Partitions: 8})
//	require.Equal(t, "+OK\r\n", nodes[0].Do("SET", "k", "v"))
//
// Tests of a package that nodetest depends on must be in an external test package, such as httpapi_test.
package nodetest

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// T is the part of testing.TB that a cluster needs.
type T = fixture.T

// Timeout is longer than any operation takes on a busy machine.
const Timeout = fixture.Timeout

// Options describes a cluster. The zero value is one node with one partition.
type Options struct {
	Nodes, Partitions int
	// Replicas is the replication factor. The default is the number of nodes, up to 3.
	Replicas int
	// Configure, if not nil, is called for each node before it starts.
	Configure func(*Node)
	// EditMap, if not nil, may change the first map before it is published.
	EditMap func(*cluster.Map)
}

// Start starts a cluster with the nodes n1, n2 and so on, and waits until it is ready. It stops when the test ends.
func Start(t T, o Options) []*Node {
	t.Helper()
	nodes := make([]*Node, cmp.Or(o.Nodes, 1))
	for i := range nodes {
		nodes[i] = NewNode(t, fmt.Sprint("n", i+1))
		if o.Configure != nil {
			o.Configure(nodes[i])
		}
		nodes[i].Start()
	}
	m := NewMap(nodes, cmp.Or(o.Partitions, 1), cmp.Or(o.Replicas, min(len(nodes), 3)))
	if o.EditMap != nil {
		o.EditMap(m)
	}
	Publish(t, m, nodes...)
	WaitReady(t, nodes...)
	return nodes
}

// NewMap returns the first map of a cluster of running nodes. It has the latest batch format, and assigns the replicas
// round-robin.
func NewMap(nodes []*Node, partitions, replicas int) *cluster.Map {
	members := make([]cluster.Member, len(nodes))
	for i, n := range nodes {
		members[i] = n.Member()
	}
	return fixture.NewMap(members, partitions, replicas)
}

// Publish sends a map to the nodes.
func Publish(t T, m *cluster.Map, nodes ...*Node) {
	t.Helper()
	for _, n := range nodes {
		if err := n.Node.PublishMap(context.Background(), m); err != nil {
			t.Fatalf("publish the map on %s: %v", n.Options.Name, err)
		}
	}
}

// UpdateMap publishes the next revision of the first node's map, as changed by edit.
func UpdateMap(t T, edit func(*cluster.Map), nodes ...*Node) {
	t.Helper()
	current, _ := nodes[0].Node.Placement()
	m := current.Map.Clone()
	m.Revision++
	edit(m)
	Publish(t, m, nodes...)
}

// WaitReady waits until the nodes are ready and know the leaders of all partitions.
func WaitReady(t T, nodes ...*Node) {
	t.Helper()
	for _, n := range nodes {
		fixture.WaitFor(t, n.Options.Name+" to become ready", func() bool {
			ready, _ := n.Node.Ready()
			p, joined := n.Node.Placement()
			return ready && joined && !slices.ContainsFunc(p.Leaders, func(l cluster.Leadership) bool { return l.Leader.Node == "" })
		})
	}
}

// Leader waits until one of the running nodes leads a partition, and returns it.
func Leader(t T, partition uint32, nodes ...*Node) *Node {
	t.Helper()
	var i int
	fixture.WaitFor(t, fmt.Sprint("a leader of partition ", partition), func() bool {
		i = slices.IndexFunc(nodes, func(n *Node) bool { return n.Leads(partition) })
		return i >= 0
	})
	return nodes[i]
}

// KeyOf returns a key that belongs to a partition.
func KeyOf(partition uint32, partitions int) string { return fixture.KeyOf(partition, partitions) }

// Bulk returns the RESP encoding of a bulk string.
func Bulk(s string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s) }
