package coordinator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

const (
	// A change is worth a warning if it makes at least minSpanningShare of the commands span partitions, and minSpanningCommands.
	minSpanningShare    = 0.01
	minSpanningCommands = 100
	maxNamedPrefixes    = 3

	trafficWarningInterval = 10 * time.Minute
)

// TrafficRemedy tells how to keep commands within one partition.
const TrafficRemedy = "add a key group rule for keys that are used together (spec.keyGroups, or kvctl setkeygroups), " +
	"give them the same {hash tag}, keep them in a single-partition database (SELECT 1), " +
	"or store database 0 in a single partition (spec.databases: Whole, or kvctl setdatabases Whole); " +
	"for pipelines whose order does not matter, use CLIENT NO-ORDER ON"

// TrafficForecast predicts how more partitions would affect the recent commands of a cluster's clients. Shares are from 0 to 1.
type TrafficForecast struct {
	Partitions int `json:"partitions"`
	// Before and After are the shares of the commands that span partitions now, and with that many partitions.
	Before float64 `json:"before"`
	After  float64 `json:"after"`
	// Undeclared is the share of other scripts that may start to span partitions, depending on the keys that they do not declare.
	Undeclared float64 `json:"undeclared,omitempty"`
	// Prefixes lists the most frequent key prefixes in such commands.
	Prefixes []string `json:"prefixes,omitempty"`
}

// ForecastTraffic predicts the effect of going from before to after partitions. It returns nil if the effect is negligible. A status may
// be nil.
func ForecastTraffic(nodes []*cluster.NodeStatus, before, after int) *TrafficForecast {
	var all, now, then, undeclared uint64
	byPrefix := map[string]uint64{}
	for _, n := range nodes {
		if n == nil || n.MultiSlot == nil {
			continue
		}
		t := n.MultiSlot
		all, now, then = all+t.Commands, now+t.SpanningCommands(before), then+t.SpanningCommands(after)
		if before == 1 { // otherwise most of them span partitions already, if they ever will
			undeclared += t.Undeclared
		}
		for _, p := range t.Prefixes {
			byPrefix[string(p.Prefix)] += p.Commands
		}
	}
	share := func(commands uint64) float64 { return float64(commands) / float64(all) }
	if added := then - now + undeclared; after <= before || added < minSpanningCommands || share(added) < minSpanningShare {
		return nil
	}
	top := slices.SortedFunc(maps.Keys(byPrefix), func(a, b string) int {
		return cmp.Or(cmp.Compare(byPrefix[b], byPrefix[a]), strings.Compare(a, b))
	})
	// A rare prefix is no help, and may identify a user.
	top = slices.DeleteFunc(top, func(p string) bool { return byPrefix[p] < (then+undeclared)/20 })
	return &TrafficForecast{
		Partitions: after, Before: share(now), After: share(then), Undeclared: share(undeclared), Prefixes: top[:min(len(top), maxNamedPrefixes)],
	}
}

// String describes the forecast, without the remedy.
func (f *TrafficForecast) String() string {
	var effects []string
	if f.After > 0 {
		effect := percent(f.After) + " of recent commands would span partitions"
		if f.Before > 0 {
			effect += " (now " + percent(f.Before) + ")"
		}
		effects = append(effects, effect)
	}
	if f.Undeclared > 0 {
		effects = append(effects, percent(f.Undeclared)+" of recent commands are scripts whose undeclared keys may span partitions")
	}
	text := fmt.Sprintf("with %d partitions, %s; such commands take several times longer", f.Partitions, strings.Join(effects, ", and "))
	if len(f.Prefixes) == 0 {
		return text
	}
	quoted := make([]string, len(f.Prefixes))
	for i, p := range f.Prefixes {
		quoted[i] = fmt.Sprintf("%q", p)
	}
	return text + " (top key prefixes: " + strings.Join(quoted, ", ") + ")"
}

func percent(share float64) string {
	if share < 0.01 {
		return "less than 1%"
	}
	return fmt.Sprintf("%.0f%%", 100*share)
}

// warnOfTraffic emits an event if the splits that begin now more than double the share of commands that span partitions.
func (p *planner) warnOfTraffic(next *cluster.Map) {
	equal := p.spec.requestedPartitions()
	after := max(next.Count()-len(p.merged), equal, len(p.m.Placement))
	if f := ForecastTraffic(p.statuses(), p.m.Count()-len(p.merged), after); f != nil && f.After+f.Undeclared > 2*f.Before {
		p.event(EventCrossPartitionTraffic, "%s: %s", f, TrafficRemedy)
	}
}

// trafficWarnings limits the warnings about traffic to one in trafficWarningInterval, because a scale-out splits in several rounds.
type trafficWarnings struct{ next time.Time }

func (w *trafficWarnings) dropRepeated(events []Event, now time.Time) (kept []Event) {
	for _, e := range events {
		if e.Reason == EventCrossPartitionTraffic {
			if now.Before(w.next) {
				continue
			}
			w.next = now.Add(trafficWarningInterval)
		}
		kept = append(kept, e)
	}
	return kept
}

// EventCrossPartitionTraffic is the reason of the event that precedes splits that slow down the cluster's clients.
const EventCrossPartitionTraffic = "CrossPartitionTraffic"
