package console

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"reflect"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/ops/doctor"
	"github.com/ringkv/ringkv/internal/ops/ringview"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// Overview is the data of the console's main page.
type Overview struct {
	Node     string `json:"node"` // the node that serves the page
	Cluster  string `json:"cluster"`
	Version  string `json:"version"`
	RESPPort int    `json:"respPort"`
	At       int64  `json:"at"` // Unix milliseconds
	// Severity is "good", "bad", or "busy" during a transition that needs no intervention.
	Severity          string           `json:"mood"`
	Summary           string           `json:"sentence"`
	Findings          []health.Finding `json:"findings"`
	Standby           string           `json:"standby,omitempty"` // the role and the replication lag
	ReplicationFactor int              `json:"copies"`
	Keys              uint64           `json:"keys"`  // not counting replicas
	Bytes             uint64           `json:"bytes"` // of keys and values
	Nodes             []NodeRow        `json:"nodes"`
	// Partitions is sorted by slot. A watch sends the full list once and then only Changed, keyed by index in that
	// list, until the set of partitions changes.
	Partitions []Partition       `json:"partitions,omitempty"`
	Changed    map[int]Partition `json:"changed,omitempty"`
	// History is the combined load of all nodes, oldest first.
	History []HistoryPoint `json:"history"`
}

// NodeRow is a row of the node table.
type NodeRow struct {
	Name     string `json:"name"`
	State    string `json:"state"`
	Zone     string `json:"zone,omitempty"`
	HTTP     string `json:"http,omitempty"` // HTTP address, which also serves the console
	Problem  string `json:"problem,omitempty"`
	Version  string `json:"version,omitempty"`
	Leads    int    `json:"leads"`
	Replicas int    `json:"copies"`
	Keys     uint64 `json:"keys"`
	Bytes    uint64 `json:"bytes"`

	MemoryUsed  uint64 `json:"memoryUsed"`
	MemoryLimit uint64 `json:"memoryLimit"`
	DiskFree    uint64 `json:"diskFree"`
	DiskTotal   uint64 `json:"diskTotal"`
	Lag         int64  `json:"lag"` // in log entries, of its slowest replica
	// Rate is in commands per second and P99 in milliseconds. Both cover the newest slot.
	Rate float64 `json:"rate"`
	P99  float64 `json:"p99"`
}

// Partition is an arc of the ring.
type Partition struct {
	ID       int    `json:"id"`
	From     int    `json:"from"`   // first slot
	To       int    `json:"to"`     // last slot
	Leader   int    `json:"leader"` // index in Overview.Nodes; -1 if there is no leader
	Replicas []int  `json:"copies"` // the leader first; -1 for a node that is gone
	Keys     uint64 `json:"keys"`
	Bytes    uint64 `json:"bytes"`
	Lag      int64  `json:"lag"`
	// Writes is the number of writes per second since the previous poll.
	Writes float64 `json:"writes"`
}

// HistoryPoint is one slot summed over all nodes. Rates are per second and latencies in milliseconds.
type HistoryPoint struct {
	At     int64   `json:"at"`
	Reads  float64 `json:"reads"`
	Writes float64 `json:"writes"`
	Failed float64 `json:"failed"`
	P50    float64 `json:"p50"`
	P99    float64 `json:"p99"`
}

func (col *collector) overview(ctx context.Context, since int64) *Overview {
	s := col.current(ctx)
	o, options := s.observation, &col.console.options
	view := ringview.New(o)
	out := &Overview{
		Cluster: options.Object, RESPPort: options.RESPPort, At: s.at.UnixMilli(), ReplicationFactor: view.ReplicationFactor, Keys: view.Keys,
		Bytes: view.Bytes,
		Nodes: []NodeRow{}, Partitions: []Partition{}, History: mergeHistory(s.slots, since),
	}
	if status := o.Standby(); status != nil {
		out.Standby = target.DescribeStandby(status)
	}
	partitions := o.Partitions()
	for i, n := range o.Summarize().Nodes {
		row := NodeRow{
			Name: n.Name, State: n.State, Zone: n.Zone, HTTP: n.HTTP, Problem: n.Problem, Version: n.Version, Leads: n.Leaders, Replicas: n.Replicas,
			Keys: n.Keys, Bytes: n.Bytes, MemoryUsed: n.MemoryUsed, MemoryLimit: n.MemoryLimit, DiskFree: n.DiskFree,
			DiskTotal: n.DiskTotal, Lag: n.Lag,
		}
		if slots := s.slots[n.Name]; n.Up && len(slots) > 0 {
			last := slots[len(slots)-1]
			row.Rate, row.P99 = float64(last.Reads+last.Writes)/slotDuration.Seconds(), last.Times.quantile(0.99)
		}
		if o.Nodes[i].Status != nil && o.Nodes[i].Status.Node == options.Node.ID() {
			out.Node, out.Version = n.Name, n.Version
		}
		out.Nodes = append(out.Nodes, row)
	}
	rates := writeRates(s)
	indexOf := func(name string) int {
		return slices.IndexFunc(out.Nodes, func(n NodeRow) bool { return n.Name == name })
	}
	for i, p := range view.Partitions {
		if p.LastSlot < p.FirstSlot {
			continue // it has no slots yet
		}
		arc := Partition{
			ID: p.ID, From: p.FirstSlot, To: p.LastSlot, Leader: indexOf(p.Leader), Replicas: []int{}, Keys: p.Keys, Bytes: p.Bytes,
			Writes: math.Round(10*rates[p.ID]) / 10,
		}
		for _, name := range p.Replicas {
			arc.Replicas = append(arc.Replicas, indexOf(name))
		}
		for _, c := range partitions[i].Replicas {
			arc.Lag = max(arc.Lag, c.Lag)
		}
		out.Partitions = append(out.Partitions, arc)
	}
	slices.SortFunc(out.Partitions, func(a, b Partition) int { return a.From - b.From })
	out.Findings = append([]health.Finding{}, doctor.Examine(o, col.console.commandPrefix())...)
	out.Severity, out.Summary = headline(o, partitions, out.Findings)
	return out
}

// omitUnchanged replaces Partitions with Changed if the set of partitions is the same as in before. It returns the full
// list.
func (o *Overview) omitUnchanged(before []Partition) []Partition {
	all := o.Partitions
	same := func(a, b Partition) bool { return a.ID == b.ID && a.From == b.From && a.To == b.To }
	if len(all) == 0 || !slices.EqualFunc(all, before, same) {
		return all
	}
	o.Partitions, o.Changed = nil, map[int]Partition{}
	for i := range all {
		if !reflect.DeepEqual(all[i], before[i]) {
			o.Changed[i] = all[i]
		}
	}
	return all
}

// headline describes the cluster's state in a sentence, giving priority to what clients notice. The findings decide whether it is healthy.
func headline(o *target.Observation, partitions []target.Partition, findings []health.Finding) (severity, sentence string) {
	down, leaderless, electing := []string{}, 0, 0
	for i := range o.Nodes {
		if !o.Nodes[i].Up() {
			down = append(down, o.Nodes[i].Name)
		}
	}
	for _, p := range partitions {
		if p.Leader == nil {
			leaderless++
			if p.HasQuorum() {
				electing++
			}
		}
	}
	downPrefix := ""
	switch len(down) {
	case 0:
	case 1:
		downPrefix = "Node " + down[0] + " is down. "
	default:
		downPrefix = fmt.Sprintf("%d of %d nodes are down. ", len(down), len(o.Nodes))
	}
	switch {
	case o.Record == nil:
		return "busy", "This node is waiting to join a cluster."
	case leaderless > 0 && electing == leaderless:
		return "bad", fmt.Sprintf("%sFailover is in progress for %.0f%% of partitions. It usually takes about a second.",
			downPrefix, 100*float64(leaderless)/float64(len(partitions)))
	case leaderless == len(partitions):
		return "bad", downPrefix + "All partitions are unavailable."
	case leaderless > 0:
		return "bad", fmt.Sprintf("%s%.0f%% of partitions are unavailable.", downPrefix, 100*float64(leaderless)/float64(len(partitions)))
	case slices.ContainsFunc(findings, func(f health.Finding) bool { return f.StopsWrites }):
		return "bad", downPrefix + "Some or all writes fail."
	case downPrefix != "":
		return "bad", downPrefix + "All keys are still available."
	}
	healthy := health.Healthy(findings)
	switch lacking := o.DegradedReason(""); {
	case !healthy && lacking != "":
		return "bad", "The cluster is available, but needs attention. " + lacking + "."
	case !healthy:
		return "bad", "The cluster is available, but needs attention."
	case lacking != "":
		return "busy", "All keys are available, but replication is incomplete. " + lacking + "."
	}
	nodes := "All " + units.Count(len(o.Nodes)) + " nodes are up"
	if len(o.Nodes) == 1 {
		nodes = "The node is up"
	}
	return "good", nodes + ", and every partition has " + units.Plural(o.ReplicationFactor(), "replica") + "."
}

// writeRates returns each partition's writes per second between s and the previous snapshot.
func writeRates(s *snapshot) map[int]float64 {
	revisions := func(s *snapshot) map[int]uint64 {
		out := map[int]uint64{}
		for i := range s.observation.Nodes {
			if status := s.observation.Nodes[i].Status; status != nil {
				for _, r := range status.Replicas {
					out[int(r.Partition)] = max(out[int(r.Partition)], r.Revision)
				}
			}
		}
		return out
	}
	rates := map[int]float64{}
	if s.prev == nil {
		return rates
	}
	now := revisions(s)
	for p, was := range revisions(s.prev) {
		if was > 0 && now[p] > was {
			rates[p] = float64(now[p]-was) / s.at.Sub(s.prev.at).Seconds()
		}
	}
	return rates
}

// mergeHistory sums the slots of all nodes that started after since.
func mergeHistory(nodes map[string][]Slot, since int64) []HistoryPoint {
	sums := map[int64]*Slot{}
	for _, slots := range nodes {
		for _, s := range slots {
			if s.At <= since {
				continue
			}
			sum := sums[s.At]
			if sum == nil {
				sum = &Slot{At: s.At}
				sums[s.At] = sum
			}
			sum.Reads, sum.Writes, sum.Failed = sum.Reads+s.Reads, sum.Writes+s.Writes, sum.Failed+s.Failed
			sum.Times.addAll(s.Times)
		}
	}
	out := make([]HistoryPoint, 0, len(sums))
	for _, s := range sums {
		out = append(out, HistoryPoint{
			At: s.At, Reads: float64(s.Reads) / slotDuration.Seconds(), Writes: float64(s.Writes) / slotDuration.Seconds(),
			Failed: float64(s.Failed) / slotDuration.Seconds(),
			P50:    s.Times.quantile(0.5), P99: s.Times.quantile(0.99),
		})
	}
	slices.SortFunc(out, func(a, b HistoryPoint) int { return cmp.Compare(a.At, b.At) })
	// Withhold the newest slots until they have had time to arrive from all nodes.
	for len(out) > 0 && time.Since(time.Unix(out[len(out)-1].At, 0)) < slotDuration+2*pollInterval {
		out = out[:len(out)-1]
	}
	return out
}
