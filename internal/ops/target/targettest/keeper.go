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
type Keeper struct {
	Target
	// Others lists the other KVClusters.
	Others []target.Keeper

	answers map[string]*cluster.NodeStatus // each node's status when it is up
}

var _ target.Keeper = (*Keeper)(nil)

// NewMaintainer gives every node in o a pod and a volume, assigned round-robin to machines m1, m2 and so on. If
// localVolumes is true, the volumes cannot leave their machines.
func NewKeeper(o *target.Observation, machines int, tied bool) *Keeper {
	o.Namespace, o.Object = "shop", "kvcluster/demo"
	k := &Keeper{Target: Target{Seen: o}, answers: map[string]*cluster.NodeStatus{}}
	for i := range o.Nodes {
		n := &o.Nodes[i]
		k.answers[n.Name] = n.Status
		n.Life, n.Machine = n.Name+"-1", fmt.Sprintf("m%d", i%machines+1)
		n.Volume = &target.Volume{Claim: "data-" + n.Name, Class: "standard"}
		if tied {
			n.Volume.Machine = n.Machine
		}
	}
	return k
}

// reschedule gives n a new pod on a machine that is not cordoned.
func (k *Keeper) move(n *target.Node) {
	n.Life += "1"
	for _, other := range k.Seen.Nodes {
		if v := other.Volume; v != nil && !v.Closed && other.Machine != n.Machine {
			n.Machine = other.Machine
			return
		}
	}
}

// ReplaceVolume implements target.Maintainer.
func (k *Keeper) ReplaceVolume(_ context.Context, node string) error {
	if err := k.wish("replace %s", node); err != nil {
		return err
	}
	n := k.Seen.Node(node)
	k.move(n)
	if n.Volume.Machine != "" {
		n.Volume.Machine, n.Volume.Closed = n.Machine, false
	}
	n.Status, n.Err = k.answers[node], nil // the node comes up even if it was down
	rename(k.Seen, k.Seen.IDOf(node), cluster.NodeID(strings.Repeat(fmt.Sprintf("%02x", 0xa0+len(k.Wishes)), 20)))
	return nil
}

// replaceNodeID changes a node's ID throughout o, as if the node had been rebuilt under the new ID.
func rename(o *target.Observation, was, is cluster.NodeID) {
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
func (k *Keeper) SetStopped(_ context.Context, stopped bool) error {
	if err := k.wish("stopped %t", stopped); err != nil {
		return err
	}
	k.Seen.Stopped = stopped
	for i := range k.Seen.Nodes {
		if n := &k.Seen.Nodes[i]; stopped {
			n.Life = ""
		} else {
			n.Life = n.Name + "-2"
		}
	}
	return nil
}

// LoadVolumes implements target.Maintainer. The observation already has the volumes.
func (k *Keeper) Volumes(context.Context, *target.Observation) error { return nil }

// Cordon implements target.Maintainer.
func (k *Keeper) CloseMachine(_ context.Context, machine string) error {
	if err := k.wish("close %s", machine); err != nil {
		return err
	}
	for i := range k.Seen.Nodes {
		if n := &k.Seen.Nodes[i]; n.Machine == machine {
			n.Volume.Closed = true
		}
	}
	return nil
}

// Evict implements target.Maintainer.
func (k *Keeper) Evict(_ context.Context, node string) error {
	if err := k.wish("evict %s", node); err != nil {
		return err
	}
	k.move(k.Seen.Node(node))
	return nil
}

// AllClusters implements target.Maintainer.
func (k *Keeper) Everywhere(context.Context) ([]target.Keeper, error) {
	return append([]target.Keeper{k}, k.Others...), nil
}
