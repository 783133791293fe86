// Package keytrace reads and writes single keys and shows their state on every replica, to make replication visible. It
// reports only what the nodes themselves report.
package keytrace

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Trace is one key and its replicas.
type Trace struct {
	Key       string `json:"key"`
	Database  int    `json:"database,omitempty"`
	Slot      uint16 `json:"slot"`
	Partition uint32 `json:"partition"`
	Leader    string `json:"leader,omitempty"` // the partition leader's node; empty if unknown
	// Replicas are in the ring's order of preference.
	Replicas []Replica `json:"copies"`
	// Down lists the nodes that were tried first and did not respond.
	Down []Down `json:"down,omitempty"`
	// EntryNode is the node that accepted the command.
	EntryNode string `json:"asked,omitempty"`

	// Dial connects to the Redis port of a node, and selects the database.
	Dial Dial `json:"-"`

	t      target.Target
	stored []byte   // the key's internal name on the nodes
	others []string // live nodes without a replica, which can still serve the key
}

// Down is a node that could not be reached.
type Down struct {
	Node   string `json:"node"`
	Reason string `json:"reason"`
}

// Replica is the state of the key on one node.
type Replica struct {
	Node string `json:"node"`
	// Status is the node's report on the key. If it is nil, Problem gives the reason.
	Status  *cluster.KeyStatus `json:"status,omitempty"`
	Problem string             `json:"problem,omitempty"`

	learner bool
}

// Dial connects to a Redis port (host:port) and authenticates if necessary.
type Dial func(ctx context.Context, address string) (*respclient.Conn, error)

// Locate finds the replicas of a key in the given database.
func Locate(ctx context.Context, t target.Target, database int, key string) (*Trace, error) {
	o, err := t.Observe(ctx)
	if err != nil {
		return nil, err
	}
	partitions := o.Partitions()
	if len(partitions) == 0 {
		return nil, fmt.Errorf("%w: %s has no cluster map yet", target.ErrUnreachable, o.Name)
	}
	layout := ring.Spread
	if o.Record != nil && o.Record.Map != nil {
		layout = o.Record.Map.Layout()
	}
	stored := layout.AppendStoredKey(nil, database, []byte(key))
	slot := ring.Slot(stored)
	tr := &Trace{Key: key, Database: database, Slot: slot, Dial: respclient.Dial, t: t, stored: stored}
	p := &partitions[max(0, slices.IndexFunc(partitions, func(p target.Partition) bool { return p.Slots.Has(slot) }))]
	tr.Partition = p.ID
	if p.Leader != nil {
		tr.Leader = p.Leader.Name
	}
	for _, c := range p.Replicas {
		tr.Replicas = append(tr.Replicas, Replica{Node: c.Node, learner: c.Learner})
	}
	tr.sort(o, uint16(p.Slots.First))
	for _, n := range o.Nodes {
		if n.Up() && tr.replica(n.Name) == nil {
			tr.others = append(tr.others, n.Name)
		}
	}
	return tr, nil
}

// sort orders the replicas by ring preference, the order in which the ring would choose nodes without load balancing.
func (tr *Trace) sort(o *target.Observation, first uint16) {
	if o.Record == nil || o.Record.Map == nil {
		return
	}
	var members []ring.Member
	for _, m := range o.Record.Map.Members {
		members = append(members, ring.Member{ID: string(m.ID), Zone: m.Zone})
	}
	rank := map[string]int{}
	for i, id := range ring.New(members, o.Record.Map.VirtualNodes).PreferenceAt(first) {
		rank[o.NameOf(cluster.NodeID(id))] = i
	}
	slices.SortStableFunc(tr.Replicas, func(a, b Replica) int { return rank[a.Node] - rank[b.Node] })
}

func (tr *Trace) replica(node string) *Replica {
	for i := range tr.Replicas {
		if tr.Replicas[i].Node == node {
			return &tr.Replicas[i]
		}
	}
	return nil
}

// candidates returns the nodes to try, in order: those with a replica, then the others.
func (tr *Trace) candidates(leaderFirst bool) []string {
	var names []string
	if leaderFirst && tr.Leader != "" {
		names = append(names, tr.Leader)
	}
	for _, c := range tr.Replicas {
		if !slices.Contains(names, c.Node) {
			names = append(names, c.Node)
		}
	}
	return append(names, tr.others...)
}

// inspectTimeout is how long a node may take to report on the key.
const inspectTimeout = 2 * time.Second

// inspect fetches the key's status from every replica.
func (tr *Trace) inspect(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	var all sync.WaitGroup
	for i := range tr.Replicas {
		c := &tr.Replicas[i]
		all.Go(func() {
			c.Status, c.Problem = nil, ""
			err := target.CallNode(ctx, tr.t, c.Node, func(node *admin.Client) (err error) {
				c.Status, err = node.Key(ctx, tr.stored)
				return err
			})
			if err != nil {
				c.Problem = target.UnwrapURLError(err).Error()
			}
			if errors.Is(err, context.DeadlineExceeded) {
				c.Problem = "no response within " + inspectTimeout.String()
			}
		})
	}
	all.Wait()
	for _, c := range tr.Replicas {
		if c.Status != nil && c.Status.Role == cluster.RoleLeader {
			tr.Leader = c.Node
		}
	}
}
