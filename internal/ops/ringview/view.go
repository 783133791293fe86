// Package ringview draws a cluster's hash ring: each node's virtual nodes, each partition's leader and replicas, and
// the distribution of keys.
package ringview

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// View is the data to draw.
type View struct {
	Title             string      `json:"cluster"`
	ReplicationFactor int         `json:"replicationFactor"`
	Keys              uint64      `json:"keys"`  // not counting replication
	Bytes             uint64      `json:"bytes"` // key and value bytes, not counting replication
	Nodes             []Node      `json:"nodes"`
	Partitions        []Partition `json:"partitions"`
}

// Node is one node on the ring.
type Node struct {
	Name  string `json:"name"`
	State string `json:"state"`
	Zone  string `json:"zone,omitempty"`
	// Points are the positions of the virtual nodes, as fractions of the ring from 0 to 1.
	Points []float64 `json:"-"`
	// VirtualNodes is len(Points). Owns is the fraction of the ring that precedes those points, which the node would
	// lead without any balancing.
	VirtualNodes int     `json:"virtualNodes"`
	Owns         float64 `json:"owns"`
	Leads        int     `json:"leads"`  // number of partitions led
	Replicas     int     `json:"copies"` // number of replicas
	LedKeys      uint64  `json:"ledKeys"`
	Keys         uint64  `json:"keys"` // across all its replicas
	Bytes        uint64  `json:"bytes"`
}

// Partition is an arc of the ring.
type Partition struct {
	ID        int    `json:"id"`
	FirstSlot int    `json:"firstSlot"`
	LastSlot  int    `json:"lastSlot"`
	Leader    string `json:"leader,omitempty"`
	// Replicas lists the nodes that have a replica, leader first.
	Replicas []string `json:"copies"`
	Keys     uint64   `json:"keys"`
	Bytes    uint64   `json:"bytes"`
}

// New builds the view of an observation.
func New(o *target.Observation) *View {
	s := o.Summarize()
	v := &View{Title: o.Name, ReplicationFactor: s.ReplicationFactor, Keys: s.Keys, Bytes: s.Bytes}
	for _, n := range s.Nodes {
		v.Nodes = append(v.Nodes, Node{
			Name: n.Name, State: n.State, Zone: n.Zone, Leads: n.Leaders, Replicas: n.Replicas, Keys: n.Keys, Bytes: n.Bytes,
		})
	}
	for _, p := range o.Partitions() {
		v.addPartition(&p)
	}
	v.addPoints(o)
	return v
}

func (v *View) addPartition(p *target.Partition) {
	out := Partition{ID: int(p.ID), FirstSlot: p.Slots.First, LastSlot: p.Slots.End - 1, Keys: p.Keys, Bytes: p.Bytes}
	for _, c := range p.Replicas {
		if !c.Learner {
			out.Replicas = append(out.Replicas, c.Node)
		}
	}
	if p.Leader != nil {
		out.Leader = p.Leader.Name
		slices.SortStableFunc(out.Replicas, func(a, b string) int { return -cmp.Compare(boolToInt(a == out.Leader), boolToInt(b == out.Leader)) })
		if n := v.node(out.Leader); n != nil {
			n.LedKeys += p.Keys
		}
	}
	v.Partitions = append(v.Partitions, out)
}

func boolToInt(is bool) int {
	if is {
		return 1
	}
	return 0
}

func (v *View) node(name string) *Node {
	for i := range v.Nodes {
		if v.Nodes[i].Name == name {
			return &v.Nodes[i]
		}
	}
	return nil
}

// addPoints fills in the virtual nodes if the cluster map is known.
func (v *View) addPoints(o *target.Observation) {
	if o.Record == nil || o.Record.Map == nil {
		return
	}
	m := o.Record.Map
	var members []ring.Member
	for _, member := range m.Members {
		members = append(members, ring.Member{ID: string(member.ID), Zone: member.Zone})
	}
	r := ring.New(members, m.VirtualNodes)
	const whole = 1 << 64
	type point struct {
		at   uint64
		node *Node
	}
	var all []point
	for _, member := range m.Members {
		n := v.node(o.NameOf(member.ID))
		if n == nil {
			continue
		}
		for _, at := range r.Points(string(member.ID)) {
			n.Points = append(n.Points, float64(at)/whole)
			all = append(all, point{at, n})
		}
		n.VirtualNodes = len(n.Points)
	}
	slices.SortFunc(all, func(a, b point) int { return cmp.Compare(a.at, b.at) })
	for i, p := range all {
		before := all[(i+len(all)-1)%len(all)].at
		p.node.Owns += float64(p.at-before) / whole // unsigned subtraction wraps around the ring
	}
	if len(all) == 1 {
		all[0].node.Owns = 1
	}
}

// nodeColor returns the hue, in degrees, of node i out of n. The caller chooses saturation and lightness.
func nodeColor(i, n int) float64 { return 360*float64(i)/float64(max(n, 1)) + 210 }

func hsl(hue float64, saturation, lightness int) string {
	return fmt.Sprintf("hsl(%.0f,%d%%,%d%%)", hue-360*float64(int(hue/360)), saturation, lightness)
}
