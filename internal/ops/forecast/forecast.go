// Package forecast previews the effect of changing a cluster's size or replication factor. It runs the coordinator's
// own planner on an observation and the proposed change, without applying anything.
package forecast

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// Change is a proposed change to the desired state. The zero value changes nothing.
type Change struct {
	Nodes             int               // desired node count; 0 means unchanged
	Add, Remove       []string          // node names; exclusive with Nodes
	ReplicationFactor int               // 0 means unchanged
	Goal              *coordinator.Goal // nil means unchanged
	// Zones are assigned to the new nodes in turn. If it is empty, a new pod is expected in the zone with the fewest nodes,
	// where its default topology spread constraint puts it, and a new local node has no zone.
	Zones []string
	// HideKeys leaves key prefixes out of the forecast.
	HideKeys bool
}

// Forecast is the predicted effect of a Change.
type Forecast struct {
	NodesBefore    int            `json:"nodesBefore"`
	NodesAfter     int            `json:"nodesAfter"`
	ReplicasBefore int            `json:"copiesBefore"` // replication factor
	ReplicasAfter  int            `json:"copiesAfter"`
	Moves          int            `json:"moves"` // replicas to create
	Bytes          uint64         `json:"bytes"` // key and value bytes in those replicas
	ByCause        map[string]int `json:"byCause,omitempty"`
	// The number of partitions, and the reasons for any splits.
	PartitionsBefore int      `json:"partitionsBefore"`
	PartitionsAfter  int      `json:"partitionsAfter"`
	SplitFor         []string `json:"splitFor,omitempty"`
	// Merged is the number of partitions that would be merged into others after the moves, and MergedBytes their size, which is copied again.
	Merged      int    `json:"merged,omitempty"`
	MergedBytes uint64 `json:"mergedBytes,omitempty"`
	// EvictedKeys estimates how many keys a full cache would evict. The figures of the nodes after the change do not include them.
	EvictedKeys uint64 `json:"evictedKeys,omitempty"`
	// Dropped is the number of surplus replicas that would be deleted at the end.
	Dropped int `json:"dropped"`
	// Refused lists the reasons why the change would be rejected. If it is not empty, there is no plan to report.
	Refused []string `json:"refused,omitempty"`
	Nodes   []Node   `json:"nodes"`
	// Warnings lists reasons why the change would not have the expected effect.
	Warnings []string `json:"warnings,omitempty"`
	// Traffic is set if noticeably more commands would span partitions. Warnings describes it too.
	Traffic *coordinator.TrafficForecast `json:"traffic,omitempty"`
	// Throughput is set if the number of nodes or partitions changes, and the replication factor does not.
	Throughput *Throughput `json:"throughput,omitempty"`
	// KeyGroups proposes rules for the commands that span partitions afterwards. Warnings describes them too.
	KeyGroups []coordinator.KeyGroupProposal `json:"keyGroups,omitempty"`
	// Moved lists the replicas that would be created, assuming that no leader changes in the meantime.
	Moved []Move `json:"moved,omitempty"`
	// Placements has an entry for every partition, for visualization.
	Placements []Placement `json:"-"`
	// Example is true if the change adds nodes. New nodes have no ID yet, so the number of partitions they get is
	// predictable, but the specific partitions are only an example.
	Example bool `json:"example,omitempty"`
}

// Node describes a node before and after the change.
type Node struct {
	Name           string `json:"name"`
	Zone           string `json:"zone,omitempty"`
	New            bool   `json:"new,omitempty"`
	Leaves         bool   `json:"leaves,omitempty"`
	ReplicasBefore int    `json:"copiesBefore"` // number of replicas
	ReplicasAfter  int    `json:"copiesAfter"`
	KeysBefore     uint64 `json:"keysBefore"`
	KeysAfter      uint64 `json:"keysAfter"`
	BytesBefore    uint64 `json:"bytesBefore"` // key and value bytes
	BytesAfter     uint64 `json:"bytesAfter"`
	Incoming       uint64 `json:"incoming"` // bytes it would receive
	DiskFree       uint64 `json:"diskFree"` // current value; 0 if unknown
	DiskTotal      uint64 `json:"diskTotal"`
}

// Move is a replica to be created.
type Move struct {
	Partition int    `json:"partition"`
	To        string `json:"to"`
	Keys      uint64 `json:"keys"`
	Bytes     uint64 `json:"bytes"`
}

// Placement lists the nodes that hold a partition before and after the change, as indexes into Forecast.Nodes. A
// replica that does not move has the same position in both slices.
type Placement struct {
	Partition     int
	Slots         ring.Range
	Before, After []int
}

// maxNodes is the limit of a KVCluster.
const maxNodes = 500

// Compute predicts the effect of w on the cluster t in the state o.
func Compute(t target.Target, o *target.Observation, w Change) (*Forecast, error) {
	if step := o.Desired.NodesMultipleOf; step > 1 {
		w.Nodes = (w.Nodes + step - 1) / step * step
	}
	if max(w.Nodes, len(o.Nodes)+len(w.Add)) > maxNodes {
		return nil, fmt.Errorf("a cluster can have at most %d nodes", maxNodes)
	}
	planned, err := plannedNodes(t, o, w)
	if err != nil {
		return nil, err
	}
	in := coordinator.Input{Record: o.Record, Now: o.At, Spec: desiredSpec(o, w), Observation: coordinator.Observation{}}
	for _, s := range planned {
		in.Spec.MemberSlots = append(in.Spec.MemberSlots, s.slot)
		in.Observation[s.slot.Name] = s.response
		if s.response.At.After(in.Now) {
			in.Now = s.response.At
		}
	}
	if o.Record == nil {
		return nil, fmt.Errorf("cannot plan without the cluster record: %w", cmp.Or(o.RecordErr, errNoRecord))
	}
	preview, err := coordinator.Preview(in)
	if err != nil {
		return nil, err
	}
	f := assemble(o, planned, in.Spec, &preview)
	before := cluster.Size{Nodes: f.NodesBefore, ReplicationFactor: o.Desired.ReplicationFactor}
	after := cluster.Size{Nodes: f.NodesAfter, ReplicationFactor: in.Spec.ReplicationFactor}
	if warning := o.Standby().CapacityWarning(before, after); warning != "" {
		f.Warnings = append(f.Warnings, warning)
	}
	var keys, undivided uint64
	for _, p := range preview.Partitions {
		keys, undivided, f.EvictedKeys = keys+p.Keys, undivided+p.UndividedKeys, f.EvictedKeys+p.EvictedKeys
	}
	if f.EvictedKeys > keys/50 {
		f.Warnings = append(f.Warnings, fmt.Sprintf("the cache would evict about %d%% of its keys to make room", 100*f.EvictedKeys/keys))
	}
	if undivided <= keys/2 {
		f.addThroughput()
	} else if f.NodesAfter > f.NodesBefore {
		f.Warnings = append(f.Warnings, fmt.Sprintf("%d%% of the keys are in single-partition databases, which get neither more memory nor "+
			"more throughput from more nodes", 100*undivided/keys))
	}
	if !o.Record.Map.Databases.IsSinglePartition(0) {
		f.addTraffic(o, w.HideKeys)
	}
	return f, nil
}

func (f *Forecast) addTraffic(o *target.Observation, hideKeys bool) {
	statuses := make([]*cluster.NodeStatus, len(o.Nodes))
	for i := range o.Nodes {
		statuses[i] = o.Nodes[i].Status
	}
	if f.Traffic = coordinator.ForecastTraffic(statuses, f.PartitionsBefore, f.PartitionsAfter); f.Traffic != nil {
		if hideKeys {
			f.Traffic.Prefixes = nil
		}
		f.Warnings = append(f.Warnings, f.Traffic.String()+": "+coordinator.TrafficRemedy)
	}
	if hideKeys || f.PartitionsAfter <= 1 {
		return
	}
	f.KeyGroups = coordinator.ProposeKeyGroups(statuses, o.KeyGroups()...)
	for i, p := range f.KeyGroups {
		warning := p.String()
		if i == len(f.KeyGroups)-1 {
			warning += ". Apply with: kvctl setkeygroups " + coordinator.KeyGroupArguments(o.KeyGroups(), f.KeyGroups...)
		}
		f.Warnings = append(f.Warnings, warning)
	}
}

var errNoRecord = errors.New("it does not exist")

// desiredSpec returns the coordinator spec that results from applying w to the current desired state.
func desiredSpec(o *target.Observation, w Change) coordinator.Spec {
	s := coordinator.Spec{
		ReplicationFactor: o.Desired.ReplicationFactor, Partitions: o.Desired.Partitions, VirtualNodes: o.Desired.VirtualNodes,
		Goal: o.Desired.Goal, HoldFormat: o.Desired.HoldFormat,
	}
	if w.Goal != nil {
		s.Goal = *w.Goal
	}
	if w.ReplicationFactor > 0 {
		s.ReplicationFactor = w.ReplicationFactor
	}
	if o.Record != nil && o.Record.Map != nil {
		s.Settings = o.Record.Map.Settings
	}
	return s
}

// plannedNode is an existing node, or a new node with the status it would report before joining.
type plannedNode struct {
	slot     coordinator.MemberSlot
	response coordinator.Probe
	isNew    bool
}

// plannedNodes returns the existing nodes and those that w adds, each marked as wanted or not according to w.
func plannedNodes(t target.Target, o *target.Observation, w Change) ([]plannedNode, error) {
	var planned []plannedNode
	leaving := map[string]bool{}
	for i := range o.Nodes {
		leaving[o.Nodes[i].Name] = o.Nodes[i].Leaving
	}
	for _, name := range w.Remove {
		if o.Node(name) == nil {
			return nil, fmt.Errorf("node %s not found", name)
		}
		leaving[name] = true
	}
	format := 0 // assume that new nodes run the same version
	if o.Record != nil && o.Record.Map != nil {
		format = o.Record.Map.BatchFormat
	}
	// Add nodes one at a time, so that the target picks the same names as in a real change. Scaling in removes the newest nodes.
	after := &target.Observation{Nodes: slices.Clone(o.Nodes)}
	add := w.Add
	if w.Nodes > 0 {
		for n := countRemaining(after); n < w.Nodes; n++ {
			name := t.NextName(after)
			after.Nodes = append(after.Nodes, target.Node{Name: name})
			add = append(add, name)
		}
		for i := len(after.Nodes) - 1; countRemaining(after) > w.Nodes; i-- {
			after.Nodes[i].Leaving, leaving[after.Nodes[i].Name] = true, true
		}
	}
	for i := range o.Nodes {
		n := &o.Nodes[i]
		planned = append(planned, plannedNode{
			slot:     coordinator.MemberSlot{Name: n.Name, PeerAddress: n.Addresses[target.Peer], Zone: n.EffectiveZone(), Wanted: !leaving[n.Name]},
			response: coordinator.Probe{Status: n.Status, Err: n.Err, At: n.PolledAt},
		})
	}
	for i, name := range add {
		if o.Node(name) != nil {
			return nil, fmt.Errorf("node %s already exists", name)
		}
		zone := ""
		if len(w.Zones) > 0 {
			zone = w.Zones[i%len(w.Zones)]
		} else if o.Object != "" {
			zone = smallestZone(planned)
		}
		planned = append(planned, plannedNode{
			slot:     coordinator.MemberSlot{Name: name, Zone: zone, Wanted: true},
			response: coordinator.Probe{At: o.At, Status: &cluster.NodeStatus{Node: cluster.NewNodeID(), Name: name, BatchFormat: format}},
			isNew:    true,
		})
	}
	return planned, nil
}

// smallestZone returns the zone with the fewest remaining nodes, or "" if no node has a zone.
func smallestZone(planned []plannedNode) (smallest string) {
	size := map[string]int{}
	for _, n := range planned {
		if n.slot.Zone != "" && n.slot.Wanted {
			size[n.slot.Zone]++
		}
	}
	for _, zone := range slices.Sorted(maps.Keys(size)) {
		if smallest == "" || size[zone] < size[smallest] {
			smallest = zone
		}
	}
	return smallest
}

// countRemaining returns the number of nodes that are not leaving.
func countRemaining(o *target.Observation) (n int) {
	for i := range o.Nodes {
		if !o.Nodes[i].Leaving {
			n++
		}
	}
	return n
}

// assemble aggregates the coordinator's plan by node.
func assemble(o *target.Observation, planned []plannedNode, s coordinator.Spec, p *coordinator.Forecast) *Forecast {
	f := &Forecast{
		NodesBefore: countRemaining(o), ReplicasBefore: o.ReplicationFactor(), ReplicasAfter: s.ReplicationFactor,
		Moves: p.Decision.Remaining.Moves, Bytes: p.Decision.Remaining.Bytes, ByCause: map[string]int{},
		SplitFor: p.SplitFor,
	}
	for cause, n := range p.Decision.Remaining.ByCause {
		f.ByCause[string(cause)] = n
	}
	for _, b := range p.Decision.Blocked {
		f.Refused = append(f.Refused, fmt.Sprintf("%s: %s", b.Reason, b.Message))
	}
	var zones []string
	index := map[string]int{} // node ID to index in f.Nodes
	for _, s := range planned {
		n := Node{Name: s.slot.Name, Zone: s.slot.Zone, New: s.isNew, Leaves: !s.slot.Wanted}
		f.Example = f.Example || s.isNew
		if s.slot.Wanted {
			f.NodesAfter++
			zones = append(zones, s.slot.Zone)
		}
		if status := s.response.Status; status != nil {
			index[string(status.Node)] = len(f.Nodes)
			n.DiskFree, n.DiskTotal = status.DiskFree, status.DiskTotal
		}
		f.Nodes = append(f.Nodes, n)
	}
	if uneven := coordinator.UnevenZones(zones, s.ReplicationFactor); uneven != "" {
		f.Warnings = append(f.Warnings, uneven)
	}
	for i := range p.Partitions {
		f.add(&p.Partitions[i], index)
	}
	return f
}

// add accounts for one partition. index maps node IDs to indexes in f.Nodes.
func (f *Forecast) add(p *coordinator.PartitionPlacement, index map[string]int) {
	f.Placements = append(f.Placements, newPlacement(p, index))
	if !p.New {
		f.PartitionsBefore++
	}
	remains := 1
	if p.IsMerged {
		remains, f.Merged, f.MergedBytes = 0, f.Merged+1, f.MergedBytes+p.Bytes
	}
	f.PartitionsAfter += remains
	for _, id := range p.Before {
		if !slices.Contains(p.After, id) {
			f.Dropped++
		}
		if i, known := index[id]; known {
			n := &f.Nodes[i]
			n.KeysBefore, n.BytesBefore = n.KeysBefore+p.Keys, n.BytesBefore+p.Bytes
			if !p.New {
				n.ReplicasBefore++
			}
		}
	}
	for _, id := range p.After {
		i, known := index[id]
		if !known {
			continue
		}
		n := &f.Nodes[i]
		n.ReplicasAfter += remains
		n.KeysAfter, n.BytesAfter = n.KeysAfter+p.Keys-p.EvictedKeys, n.BytesAfter+p.Bytes-p.EvictedBytes
		if !slices.Contains(p.Before, id) {
			n.Incoming += p.Bytes
			f.Moved = append(f.Moved, Move{Partition: int(p.Partition), To: n.Name, Keys: p.Keys, Bytes: p.Bytes})
		}
	}
}

// newPlacement converts p, putting each new replica in the position of one that is removed.
func newPlacement(p *coordinator.PartitionPlacement, index map[string]int) Placement {
	out, before, after := Placement{Partition: int(p.Partition), Slots: p.Slots}, p.Before, p.After
	var joining []string
	for _, id := range after {
		if !slices.Contains(before, id) {
			joining = append(joining, id)
		}
	}
	for _, id := range before {
		i, known := index[id]
		if !known {
			i = -1 // the node no longer exists
		}
		out.Before = append(out.Before, i)
		switch {
		case slices.Contains(after, id):
			out.After = append(out.After, i)
		case len(joining) > 0:
			out.After = append(out.After, index[joining[0]])
			joining = joining[1:]
		}
	}
	for _, id := range joining {
		out.After = append(out.After, index[id])
	}
	return out
}
