package targettest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// Maintainer is a fake Kubernetes target that applies every request immediately.
type Maintainer struct {
	Target
	// Others lists the other KVClusters.
	Others []target.Maintainer

	statuses map[string]*cluster.NodeStatus // each node's status when it is up
}

var _ target.Maintainer = (*Maintainer)(nil)

// NewMaintainer gives every node in o a pod and a volume, assigned round-robin to machines m1, m2 and so on. If
// localVolumes is true, the volumes cannot leave their machines.
func NewMaintainer(o *target.Observation, machines int, localVolumes bool) *Maintainer {
	o.Namespace, o.Object = "shop", "kvcluster/demo"
	k := &Maintainer{Target: Target{Observation: o}, statuses: map[string]*cluster.NodeStatus{}}
	for i := range o.Nodes {
		n := &o.Nodes[i]
		k.statuses[n.Name] = n.Status
		n.PodUID, n.Machine = n.Name+"-1", fmt.Sprintf("m%d", i%machines+1)
		n.Volume = &target.Volume{Claim: "data-" + n.Name, Class: "standard"}
		if localVolumes {
			n.Volume.Machine = n.Machine
		}
	}
	return k
}

// reschedule gives n a new pod on a machine that is not cordoned.
func (m *Maintainer) reschedule(n *target.Node) {
	n.PodUID += "1"
	for _, other := range m.Observation.Nodes {
		if v := other.Volume; v != nil && !v.Cordoned && other.Machine != n.Machine {
			n.Machine = other.Machine
			return
		}
	}
}

// ReplaceVolume implements target.Maintainer.
func (m *Maintainer) ReplaceVolume(_ context.Context, node string) error {
	if err := m.record("replace %s", node); err != nil {
		return err
	}
	n := m.Observation.Node(node)
	m.reschedule(n)
	if n.Volume.Machine != "" {
		n.Volume.Machine, n.Volume.Cordoned = n.Machine, false
	}
	n.Status, n.Err = m.statuses[node], nil // the node comes up even if it was down
	replaceNodeID(m.Observation, m.Observation.IDOf(node), cluster.NodeID(strings.Repeat(fmt.Sprintf("%02x", 0xa0+len(m.Requests)), 20)))
	return nil
}

// replaceNodeID changes a node's ID throughout o, as if the node had been rebuilt under the new ID.
func replaceNodeID(o *target.Observation, was, is cluster.NodeID) {
	for i := range o.Record.Map.Members {
		if m := &o.Record.Map.Members[i]; m.ID == was {
			m.ID = is
		}
	}
	for i := range o.Nodes {
		s := o.Nodes[i].Status
		if s == nil {
			continue
		}
		if s.Node == was {
			s.Node = is
		}
		for j := range s.Replicas {
			voters := slices.Clone(s.Replicas[j].Config.Voters)
			for v := range voters {
				if voters[v].Node == was {
					voters[v].Node = is
				}
			}
			s.Replicas[j].Config.Voters = voters
		}
	}
}

// SetStopped implements target.Maintainer.
func (m *Maintainer) SetStopped(_ context.Context, stopped bool) error {
	if err := m.record("stopped %t", stopped); err != nil {
		return err
	}
	m.Observation.Stopped = stopped
	for i := range m.Observation.Nodes {
		if n := &m.Observation.Nodes[i]; stopped {
			n.PodUID = ""
		} else {
			n.PodUID = n.Name + "-2"
		}
	}
	return nil
}

// LoadVolumes implements target.Maintainer. The observation already has the volumes.
func (m *Maintainer) LoadVolumes(context.Context, *target.Observation) error { return nil }

// Cordon implements target.Maintainer.
func (m *Maintainer) Cordon(_ context.Context, machine string) error {
	if err := m.record("close %s", machine); err != nil {
		return err
	}
	for i := range m.Observation.Nodes {
		if n := &m.Observation.Nodes[i]; n.Machine == machine {
			n.Volume.Cordoned = true
		}
	}
	return nil
}

// Evict implements target.Maintainer.
func (m *Maintainer) Evict(_ context.Context, node string) error {
	if err := m.record("evict %s", node); err != nil {
		return err
	}
	m.reschedule(m.Observation.Node(node))
	return nil
}

// AllClusters implements target.Maintainer.
func (m *Maintainer) AllClusters(context.Context) ([]target.Maintainer, error) {
	return append([]target.Maintainer{m}, m.Others...), nil
}
