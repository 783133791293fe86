package resp

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

// rejectClusterChange rejects commands that change the topology, which the coordinator manages.
func rejectClusterChange(_ *conn, args [][]byte, r *command.Reply) {
	r.Error("ERR CLUSTER " + strings.ToUpper(string(args[1])) + " is not supported: the coordinator manages nodes, slots and replicas. " +
		"Change spec.nodes or spec.replicationFactor of the KVCluster with kubectl, or use kvctl addnode, removenode and setreplica")
}

// topologyHandler returns a handler that replies with the encoded topology, cached under name.
func topologyHandler(name string, encode topologyEncoder) handler {
	return func(c *conn, _ [][]byte, r *command.Reply) {
		t := c.server.options.Cluster.Topology()
		if len(t.Ranges) == 0 {
			r.Error(command.ErrNoCluster)
			return
		}
		c.replConf.shown = t
		c.server.topology.appendReply(t, name, c.port.topologyView, r, encode)
	}
}

// CLUSTER SLOTS lists only the leader of each slot range. The nodes with the other replicas lead other slots, and
// clients assume that a node has a single role.
func clusterSlots(t *topology.Topology, v topologyView, r *command.Reply) {
	r.Array(len(t.Ranges))
	for _, s := range t.Ranges {
		leader := &t.Nodes[s.Leader]
		r.Array(3)
		r.Int(int64(s.First))
		r.Int(int64(s.Last))
		r.Array(4)
		address := leader.For(v.audience)
		r.BulkString(address.Host)
		r.Int(int64(address.Port))
		r.BulkString(string(leader.ID))
		r.Map(0)
	}
}

// CLUSTER SHARDS: every node that leads slots is a shard of its own. The others are left out, because go-redis sends commands without
// keys, such as FLUSHDB and KEYS, to any one of the listed masters, and refuses commands for all masters while one of them is down.
func clusterShards(t *topology.Topology, v topologyView, r *command.Reply) {
	leaders := leadersOf(t)
	r.Array(len(leaders))
	for _, i := range leaders {
		n := &t.Nodes[i]
		ranges := slotsOf(t, i)
		r.Map(2)
		r.BulkString("slots")
		r.Array(2 * len(ranges))
		for _, s := range ranges {
			r.Int(int64(s.First))
			r.Int(int64(s.Last))
		}
		r.BulkString("nodes")
		r.Array(1)
		host, ports, health := n.For(v.audience).Host, portsOf(n, v), "online"
		if n.IsDown {
			health = "fail"
		}
		fields := [][2]string{{"id", string(n.ID)}, {"endpoint", host}, {"ip", host}, {"role", "master"}, {"health", health}}
		if n.Zone != "" {
			fields = append(fields, [2]string{"availability-zone", n.Zone}) // as in Valkey
		}
		r.Map(len(fields) + len(ports) + 1)
		for _, f := range fields {
			r.BulkString(f[0])
			r.BulkString(f[1])
		}
		for _, p := range ports {
			r.BulkString(p.name)
			r.Int(int64(p.value))
		}
		r.BulkString("replication-offset")
		r.Int(int64(t.Epoch))
	}
}

// portsOf returns a node's ports as CLUSTER SHARDS names them. Internal clients may see both a plaintext and a TLS
// port; external clients see one port.
func portsOf(n *topology.Endpoint, v topologyView) []intField {
	if v.audience == command.ListenerExternal {
		name := "port"
		if v.tls {
			name = "tls-port"
		}
		return []intField{{name, n.For(v.audience).Port}}
	}
	ports := []intField{{"port", n.At[command.ListenerInternal].Port}}
	if secure := n.At[command.ListenerInternalTLS].Port; secure != 0 {
		ports = append(ports, intField{"tls-port", secure})
	}
	return ports
}

// CLUSTER NODES lists every node as a master. This node is flagged myself even if it leads no partition.
func clusterNodes(t *topology.Topology, v topologyView, r *command.Reply) {
	var b strings.Builder
	for i := range t.Nodes {
		n := &t.Nodes[i]
		flags, link := "master", "connected"
		if i == t.Self {
			flags = "myself,master"
		} else if n.IsDown {
			flags, link = "master,fail", "disconnected"
		}
		address := n.For(v.audience)
		fmt.Fprintf(&b, "%s %s:%d@%d %s - 0 0 %d %s", n.ID, address.Host, address.Port, n.PeerPort, flags, t.Epoch, link)
		for _, s := range slotsOf(t, i) {
			b.WriteString(" " + strconv.Itoa(int(s.First)))
			if s.Last != s.First {
				b.WriteString("-" + strconv.Itoa(int(s.Last)))
			}
		}
		b.WriteString("\n")
	}
	r.Verbatim(b.String())
}

// leadersOf returns the indexes of the nodes that lead slots, in ascending order.
func leadersOf(t *topology.Topology) []int {
	leaders := map[int]bool{}
	for _, s := range t.Ranges {
		leaders[s.Leader] = true
	}
	return slices.Sorted(maps.Keys(leaders))
}

func slotsOf(t *topology.Topology, leader int) []topology.SlotRange {
	var out []topology.SlotRange
	for _, s := range t.Ranges {
		if s.Leader == leader {
			out = append(out, s)
		}
	}
	return out
}

// CLUSTER INFO
func clusterInfo(c *conn, _ [][]byte, r *command.Reply) {
	t, health := c.server.options.Cluster.Topology(), c.server.options.Cluster.SlotHealth()
	state, assigned := "ok", ring.Slots
	if len(t.Ranges) == 0 {
		assigned = 0
	}
	if assigned == 0 || health.Failed > 0 {
		state = "fail"
	}
	var b strings.Builder
	for _, f := range []InfoField{
		{"cluster_state", state},
		numberField("cluster_slots_assigned", assigned),
		numberField("cluster_slots_ok", health.OK),
		numberField("cluster_slots_pfail", health.Suspected),
		numberField("cluster_slots_fail", health.Failed),
		numberField("cluster_known_nodes", len(t.Nodes)),
		numberField("cluster_size", len(leadersOf(t))),
		numberField("cluster_current_epoch", t.Epoch),
		numberField("cluster_my_epoch", t.Epoch),
	} {
		b.WriteString(f.Name + ":" + f.Value + "\r\n")
	}
	r.Verbatim(b.String())
}

// CLUSTER MYID and CLUSTER MYSHARDID
func clusterMyID(c *conn, _ [][]byte, r *command.Reply) {
	t := c.server.options.Cluster.Topology()
	r.BulkString(string(t.Nodes[t.Self].ID))
}

// CLUSTER KEYSLOT key
func clusterKeySlot(_ *conn, args [][]byte, r *command.Reply) { r.Int(int64(ring.Slot(args[2]))) }

// CLUSTER REPLICAS node-id. The list is always empty, because no node replicates another node as a whole.
func clusterReplicas(c *conn, args [][]byte, r *command.Reply) {
	if knownNode(c, args[2], r) {
		r.Array(0)
	}
}

// CLUSTER COUNT-FAILURE-REPORTS node-id. Nodes do not vote on each other's failures.
func clusterFailureReports(c *conn, args [][]byte, r *command.Reply) {
	if knownNode(c, args[2], r) {
		r.Int(0)
	}
}

func knownNode(c *conn, id []byte, r *command.Reply) bool {
	for _, n := range c.server.options.Cluster.Topology().Nodes {
		if string(n.ID) == string(id) {
			return true
		}
	}
	r.Error("ERR Unknown node " + string(id))
	return false
}

// CLUSTER LINKS
func clusterLinks(c *conn, _ [][]byte, r *command.Reply) {
	links := c.server.options.Cluster.Links()
	r.Array(len(links))
	for _, l := range links {
		direction, events := "from", "r"
		if l.Outgoing {
			direction, events = "to", "rw"
		}
		r.Map(6)
		for _, f := range [][2]string{{"direction", direction}, {"node", string(l.Peer)}} {
			r.BulkString(f[0])
			r.BulkString(f[1])
		}
		r.BulkString("create-time")
		r.Int(l.Since.UnixMilli())
		r.BulkString("events")
		r.BulkString(events)
		for _, name := range []string{"send-buffer-allocated", "send-buffer-used"} {
			r.BulkString(name)
			r.Int(int64(l.QueuedBytes))
		}
	}
}
