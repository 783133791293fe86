package target

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Summary holds the statistics of an Observation that commands print as JSON and YAML. Fields may be added, but must
// never be renamed or change meaning.
type Summary struct {
	Cluster                  string      `json:"cluster"`
	ClusterID                string      `json:"clusterID"` // empty before the first map
	NodesWanted              int         `json:"nodesWanted"`
	ReplicationFactor        int         `json:"replicationFactor"` // currently applied
	DesiredReplicationFactor int         `json:"copiesWanted"`      // desired replication factor
	Partitions               int         `json:"partitions"`
	Databases                ring.Layout `json:"databases,omitempty"` // Whole: one partition each; else database 0 is sharded
	KeyGroups                []string    `json:"keyGroups,omitempty"`
	VirtualNodes             int         `json:"virtualNodes"`
	Epoch                    uint64      `json:"epoch"`
	Available                bool        `json:"available"`
	Settled                  bool        `json:"settled"`
	ObservedAt               time.Time   `json:"observedAt"`
	MovesDone                int         `json:"movesDone"`
	MovesTotal               int         `json:"movesTotal"`
	BytesDone                uint64      `json:"bytesDone"`
	BytesTotal               uint64      `json:"bytesTotal"`
	ETASeconds               int         `json:"etaSeconds,omitempty"`
	Notes                    []string    `json:"notes,omitempty"`
	Blocked                  []string    `json:"blocked,omitempty"`
	Merges                   string      `json:"merges,omitempty"`  // why there are more partitions than the nodes need
	Stale                    string      `json:"stale,omitempty"`   // why the coordinator's status may be outdated
	Remedy                   string      `json:"remedy,omitempty"`  // suggested fix for Stale
	Stopped                  bool        `json:"stopped,omitempty"` // all nodes were asked to stop

	Backups *cluster.BackupsStatus `json:"backups,omitempty"` // nil if not fetched
	Standby *cluster.StandbyStatus `json:"standby,omitempty"` // nil if the cluster has never had or been a standby
	// Restore is the progress of a new cluster's restore, or nil if none is running.
	Restore *cluster.RestoreProgress `json:"restore,omitempty"`
	// IndexBuilds lists the search indexes that are not complete on every node.
	IndexBuilds []IndexBuild `json:"indexBuilds,omitempty"`

	Leaderless int    `json:"leaderless"` // partitions without a confirmed leader
	Incomplete int    `json:"incomplete"` // partitions with too few healthy replicas
	Keys       uint64 `json:"keys"`       // not counting replication
	Bytes      uint64 `json:"bytes"`      // key and value bytes, not counting replication
	Lag        int64  `json:"lag"`        // largest replica lag, in log entries

	Nodes []NodeSummary `json:"nodes"`
}

// NodeSummary is one node of a Summary.
type NodeSummary struct {
	Name    string         `json:"name"`
	State   string         `json:"state"` // UP, DOWN, LEAVING, NOT READY
	ID      cluster.NodeID `json:"id,omitempty"`
	Zone    string         `json:"zone,omitempty"`
	Up      bool           `json:"up"`
	Leaving bool           `json:"leaving,omitempty"`
	Problem string         `json:"problem,omitempty"`

	RESP        string `json:"resp,omitempty"`
	ClusterRESP string `json:"cluster,omitempty"`
	HTTP        string `json:"http,omitempty"`
	Peer        string `json:"peer,omitempty"`
	Metrics     string `json:"metrics,omitempty"`

	PID      int    `json:"pid,omitempty"`
	Restarts int    `json:"restarts"`
	LastExit string `json:"lastExit,omitempty"`
	Version  string `json:"version,omitempty"`

	Leaders     int    `json:"leaders"`
	Replicas    int    `json:"replicas"`
	Keys        uint64 `json:"keys"`  // across all its replicas
	Bytes       uint64 `json:"bytes"` // key and value bytes across all its replicas
	Lag         int64  `json:"lag"`   // largest lag of its replicas, in log entries
	LogBytes    uint64 `json:"logBytes"`
	DiskFree    uint64 `json:"diskFree"`
	DiskTotal   uint64 `json:"diskTotal"`
	MemoryUsed  uint64 `json:"memoryUsed"`
	MemoryLimit uint64 `json:"memoryLimit,omitempty"`
	IndexBytes  uint64 `json:"indexBytes,omitempty"` // the part of MemoryUsed that search indexes take
}

// Summarize computes the summary of o.
func (o *Observation) Summarize() *Summary {
	s := &Summary{
		Cluster: o.Name, ClusterID: o.ClusterID(), NodesWanted: o.Desired.Nodes,
		ReplicationFactor: o.ReplicationFactor(), DesiredReplicationFactor: o.Desired.ReplicationFactor,
		VirtualNodes: o.Desired.VirtualNodes,
		Available:    o.Available, Settled: o.Settled, ObservedAt: o.At,
		MovesDone: o.Progress.MovesDone, MovesTotal: o.Progress.MovesTotal,
		BytesDone: o.Progress.BytesDone, BytesTotal: o.Progress.BytesTotal, ETASeconds: int(o.Progress.ETA.Seconds()),
		Notes: o.Notes, Merges: o.Merges, Stale: o.Stale, Remedy: o.Remedy, Stopped: o.Stopped,
		Backups: o.Backups, Standby: o.Standby(), Restore: o.RestoreProgress(), IndexBuilds: o.IndexBuilds(),
	}
	if o.Record != nil && o.Record.Map != nil {
		s.Epoch, s.Databases, s.KeyGroups = o.Record.Map.Epoch, o.Record.Map.Layout().WithoutKeyGroups(), o.KeyGroups()
	}
	for _, b := range o.Blocked {
		s.Blocked = append(s.Blocked, b.Line())
	}
	for i := range o.Nodes {
		s.Nodes = append(s.Nodes, summarizeNode(&o.Nodes[i]))
	}
	for _, p := range o.Partitions() {
		s.Partitions++
		s.add(&p)
	}
	return s
}

func (s *Summary) add(p *Partition) {
	s.Keys, s.Bytes = s.Keys+p.Keys, s.Bytes+p.Bytes
	if p.Leader == nil {
		s.Leaderless++
	}
	if p.HealthyReplicas() < min(s.ReplicationFactor, max(len(s.Nodes), 1)) {
		s.Incomplete++
	}
	for _, c := range p.Replicas {
		if i := slices.IndexFunc(s.Nodes, func(n NodeSummary) bool { return n.Name == c.Node }); i >= 0 && s.Nodes[i].Up {
			s.Nodes[i].Lag = max(s.Nodes[i].Lag, c.Lag)
			s.Lag = max(s.Lag, c.Lag)
		}
	}
	if p.Leader != nil {
		for i := range s.Nodes {
			if s.Nodes[i].Name == p.Leader.Name {
				s.Nodes[i].Leaders++
			}
		}
	}
}

// HealthyReplicas returns the number of voters that are responding and neither quarantined nor receiving a snapshot.
func (p *Partition) HealthyReplicas() (n int) {
	for _, c := range p.Replicas {
		if c.Responding && !c.Learner && !c.ReceivingSnapshot && c.QuarantineReason == "" {
			n++
		}
	}
	return n
}

func summarizeNode(n *Node) NodeSummary {
	s := NodeSummary{
		Name: n.Name, State: n.State(), Zone: n.Zone, Up: n.Up(), Leaving: n.Leaving, Problem: n.Problem(),
		RESP: n.Addresses[RESP], ClusterRESP: n.Addresses[ClusterRESP], HTTP: n.Addresses[HTTP],
		Peer: n.Addresses[Peer], Metrics: n.Addresses[Metrics],
		PID: n.PID, Restarts: n.Restarts, LastExit: n.LastExit,
	}
	if n.Status == nil {
		return s
	}
	s.ID, s.Zone, s.Version = n.Status.Node, cmp.Or(n.Zone, n.Status.Zone), n.Status.Version
	s.LogBytes, s.DiskFree, s.DiskTotal = n.Status.LogBytes, n.Status.DiskFree, n.Status.DiskTotal
	s.MemoryUsed, s.MemoryLimit, s.IndexBytes = n.Status.MemoryUsed, n.Status.MemoryLimit, n.Status.IndexBytes()
	for _, r := range n.Status.Replicas {
		s.Replicas++
		s.Keys += r.Keys
		s.Bytes += r.Bytes
	}
	return s
}

// State returns the node's state for display.
func (n *Node) State() string {
	switch {
	case !n.Up():
		return "DOWN"
	case n.Leaving:
		return "LEAVING"
	case n.NotReady != "":
		return "NOT READY"
	default:
		return "UP"
	}
}

// Problem describes what is wrong with the node, or returns "" if no problem is known.
func (n *Node) Problem() string {
	switch {
	case n.Err != nil:
		return n.Err.Error()
	case n.NotReady != "":
		return n.NotReady
	case n.Status != nil && len(n.Status.Problems) > 0:
		return n.Status.Problems[0]
	}
	return ""
}

// KeyGroups returns the key group rules that are in effect.
func (o *Observation) KeyGroups() []string {
	if o.Record == nil || o.Record.Map == nil {
		return nil
	}
	return o.Record.Map.Layout().KeyGroups()
}
