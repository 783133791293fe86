package localcluster

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/nodehttp"
	"github.com/ringkv/ringkv/internal/tasks"
	"github.com/ringkv/ringkv/internal/tcp"
)

// Status is a snapshot of the cluster's state.
type Status struct {
	ClusterID         string           `json:"clusterID"` // empty before the first map
	ReplicationFactor int              `json:"replicationFactor"`
	Partitions        int              `json:"partitions"` // the requested minimum; splits can add more
	Goal              coordinator.Goal `json:"goal,omitempty"`
	VirtualNodes      int              `json:"virtualNodes"`
	HoldFormat        bool             `json:"holdFormat,omitempty"`
	// Available means that every partition has a leader, and that every running
	// node knows it.
	Available bool `json:"available"`
	// Settled means that members, replicas and their placement match the desired state.
	Settled bool `json:"settled"`
	// Postponed means that the cluster cannot settle, because a requested change must wait for the user.
	Postponed bool `json:"postponed,omitempty"`
	// ObservedAt is when the coordinator's latest pass started.
	ObservedAt time.Time `json:"observedAt"`
	// MovesDone and MovesTotal count replica moves since none were last pending.
	MovesDone  int      `json:"movesDone"`
	MovesTotal int      `json:"movesTotal"`
	BytesDone  uint64   `json:"bytesDone"` // of keys and values
	BytesTotal uint64   `json:"bytesTotal"`
	ETASeconds int      `json:"etaSeconds,omitempty"`
	Notes      []string `json:"notes,omitempty"`   // the coordinator's current actions and waits
	Merges     string   `json:"merges,omitempty"`  // why there are more partitions than the nodes need
	Blocked    []string `json:"blocked,omitempty"` // reasons why it cannot make progress
	Keys       uint64   `json:"keys"`              // each counted once
	// Restore is the progress of the initial restore, or nil if none is running.
	Restore *cluster.RestoreProgress `json:"restore,omitempty"`
	Nodes   []Node                   `json:"nodes"` // in the order in which they were added

	hold *cluster.BackupProblem // see cluster.Hold
}

// Ready reports whether the cluster is available and matches the desired state.
func (s Status) Ready() bool { return s.Available && s.Settled }

// Node returns the node of that name, or nil.
func (s Status) Node(name string) *Node {
	for i := range s.Nodes {
		if s.Nodes[i].Name == name {
			return &s.Nodes[i]
		}
	}
	return nil
}

// Node is one node of a Status.
type Node struct {
	Name string `json:"name"`
	Addresses
	// RESPTLS, ClusterTLS, Outside and Sentinel are empty unless the node has those ports.
	RESPTLS    string `json:"respTLS,omitempty"`
	ClusterTLS string `json:"clusterTLS,omitempty"`
	Outside    string `json:"outside,omitempty"`
	Sentinel   string `json:"sentinel,omitempty"`
	ProcessState
	ID      cluster.NodeID `json:"id,omitempty"` // empty if the node does not respond
	Zone    string         `json:"zone,omitempty"`
	Up      bool           `json:"up"` // the node responds
	Problem string         `json:"problem,omitempty"`
	// NotReady is the reason why the node cannot serve all keys, if any.
	NotReady string `json:"notReady,omitempty"`
	Leaving  bool   `json:"leaving,omitempty"`

	Leaders  int    `json:"leaders"`  // partitions that it leads
	Replicas int    `json:"replicas"` // replicas that it hosts
	Keys     uint64 `json:"keys"`     // across all its replicas
	Bytes    uint64 `json:"bytes"`    // size of their keys and values
	LogBytes uint64 `json:"logBytes"` // size of its log on disk
	// ReplicaKeys is the number of keys in each of the node's replicas, by partition.
	ReplicaKeys map[uint32]uint64 `json:"-"`
}

// statusTimeout limits the requests of one Status call. A healthy local node responds in milliseconds.
const statusTimeout = 2 * time.Second

// Status queries all nodes. A node that does not respond within two seconds is reported as down.
func (c *Cluster) Status(ctx context.Context) Status {
	c.mu.Lock()
	w, last, changes := c.desired, c.pass, c.changes
	nodes := make([]Node, len(w.Members))
	for i, slot := range w.Members {
		nodes[i] = Node{
			Name:      slot.Name,
			Addresses: addressesFrom(slot.firstPort(c.options.Port)),
			Zone:      slot.Zone,
			Leaving:   slot.Leaving,
		}
		// The node itself reports whether it serves these ports.
		nodes[i].HTTP, nodes[i].Cluster = "", ""
		if slot.Peer != "" {
			nodes[i].Addresses = Addresses{Peer: slot.Peer}
		}
		if p := c.processes[slot.Name]; p != nil {
			nodes[i].ProcessState = p.State()
		}
	}
	c.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	answers := make([]nodeReport, len(nodes))
	var all sync.WaitGroup
	for i := range nodes {
		all.Go(func() { answers[i] = c.queryNode(ctx, &nodes[i]) })
	}
	all.Wait()

	s := Status{ReplicationFactor: w.ReplicationFactor, Partitions: w.Partitions, VirtualNodes: w.VirtualNodes, Nodes: nodes}
	s.HoldFormat, s.Goal = w.HoldFormat, w.Goal
	s.describe(last.result)
	// The cluster is settled only if the last pass used the current desired state and no member is still leaving.
	s.Settled = last.result != nil && last.result.Converged && last.changes == changes && w.activeMembers() == len(w.Members) &&
		!last.lacksPassword
	s.Postponed = last.result != nil && slices.ContainsFunc(last.result.Blocked, postponesChange) && !last.lacksPassword
	s.Available = s.Available && !slices.ContainsFunc(answers, func(a nodeReport) bool { return !a.ready })
	if last.err != nil {
		s.Blocked = append(s.Blocked, last.err.Error())
	}
	s.count(answers)
	var origins []*cluster.OriginStatus
	for _, a := range answers {
		if a.status != nil {
			origins = append(origins, a.status.Origin)
		}
	}
	s.hold = cluster.Hold(origins)
	return s
}

// describe fills in the coordinator's result, which is nil before the first pass.
func (s *Status) describe(r *coordinator.Result) {
	if r == nil {
		return
	}
	s.ObservedAt = r.At
	s.Available = r.Health.AllAvailable()
	s.MovesDone, s.MovesTotal = r.Progress.MovesDone, r.Progress.MovesTotal
	s.BytesDone, s.BytesTotal = r.Progress.BytesDone, r.Progress.BytesTotal
	s.ETASeconds = int(r.Progress.ETA.Seconds())
	s.Notes, s.Merges = r.Notes, r.Merges
	for _, b := range r.Blocked {
		s.Blocked = append(s.Blocked, health.FromBlocked(b).Line())
	}
}

func postponesChange(b coordinator.Blocked) bool {
	return slices.Contains([]coordinator.Reason{
		coordinator.ReasonFormatTooOld, coordinator.ReasonDatabasesUnchanged,
		coordinator.ReasonNotEnoughRoom,
	}, b.Reason)
}

// nodeReport is a node's own status and readiness.
type nodeReport struct {
	status *cluster.NodeStatus // nil if the node did not respond
	ready  bool
}

// queryNode fetches a node's status and fills in n.
func (c *Cluster) queryNode(ctx context.Context, n *Node) nodeReport {
	status, err := c.client(n.Peer).Status(ctx)
	if err != nil {
		n.Problem = err.Error()
		return nodeReport{}
	}
	n.ID, n.Up, n.Bytes, n.LogBytes = status.Node, true, 0, status.LogBytes
	n.RESP = cmp.Or(n.RESP, status.RESPAddress)
	n.HTTP, n.Cluster = status.HTTPAddress, status.ClusterAddress
	if status.ServesLoopback { // its other addresses may be closed by protected mode or TLS
		n.RESP, n.HTTP, n.Cluster = tcp.ViaLoopback(ctx, n.RESP), tcp.ViaLoopback(ctx, n.HTTP), tcp.ViaLoopback(ctx, n.Cluster)
	}
	n.ClusterTLS, n.Outside = status.ClusterTLSAddress, status.OutsideAddress
	n.RESPTLS, n.Sentinel = status.RESPTLSAddress, status.SentinelAddress
	if status.Zone != "" {
		n.Zone = status.Zone
	}
	n.ReplicaKeys = make(map[uint32]uint64)
	for _, r := range status.Replicas {
		n.Replicas++
		n.Keys += r.Keys
		n.Bytes += r.Bytes
		n.ReplicaKeys[r.Partition] = r.Keys
		if r.Role == cluster.RoleLeader {
			n.Leaders++
		}
	}
	reason := ""
	if n.Metrics != "" { // an external node's metrics port may be unreachable
		reason = notReady(ctx, n.Metrics)
	}
	n.Metrics = cmp.Or(n.Metrics, status.MetricsAddress)
	n.NotReady = reason
	if n.Problem = reason; reason == "" && len(status.Problems) > 0 {
		n.Problem = status.Problems[0]
	}
	return nodeReport{status: status, ready: reason == ""}
}

// notReady queries a node's readiness endpoint and returns the reason why it is not ready, or "".
func notReady(ctx context.Context, address string) string {
	node := nodehttp.Caller{URL: "http://" + address, Refusal: func(response *http.Response, body []byte) error {
		reason := strings.TrimSpace(string(body[:min(len(body), 1<<10)]))
		return errors.New(cmp.Or(reason, response.Status))
	}}
	if err := node.Call(ctx, http.MethodGet, "/readyz", nil, nil); err != nil {
		return err.Error()
	}
	return ""
}

// count sums the keys at each partition's leader. During a leader change two nodes can claim the same partition, and
// the higher term wins.
func (s *Status) count(answers []nodeReport) {
	type led struct{ term, keys uint64 }
	leaders := make(map[uint32]led)
	statuses := make([]*cluster.NodeStatus, len(answers))
	for i, a := range answers {
		if statuses[i] = a.status; a.status == nil {
			continue
		}
		s.ClusterID = cmp.Or(s.ClusterID, a.status.ClusterID)
		for _, r := range a.status.Replicas {
			if r.Role == cluster.RoleLeader && r.Term >= leaders[r.Partition].term {
				leaders[r.Partition] = led{r.Term, r.Keys}
			}
		}
	}
	for _, l := range leaders {
		s.Keys += l.keys
	}
	s.Restore = Restoring(statuses)
}

// WaitFor polls the status until condition holds or ctx is done, and returns the last status either way. It polls less
// often when responses are slow, to avoid loading busy nodes.
func (c *Cluster) WaitFor(ctx context.Context, condition func(*Status) bool) (Status, error) {
	started := time.Now()
	for {
		asked := time.Now()
		s := c.Status(ctx)
		if condition(&s) && ctx.Err() == nil {
			return s, nil
		}
		delay := min(max(50*time.Millisecond, 20*time.Since(asked)), time.Second, pollDelay(started))
		if err := tasks.Sleep(ctx, delay); err != nil {
			return s, err
		}
	}
}
