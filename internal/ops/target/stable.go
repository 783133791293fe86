package target

import (
	"context"
	"time"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

// A coordinator pass that coincides with a leader change or a late status response finds the cluster unsettled,
// although it recovers a second later. Observations are retried briefly to avoid reporting such false alarms.
var stabilizeRetries = retry.Schedule{Delay: 100 * time.Millisecond, Timeout: 3 * time.Second}

// ObserveStable calls observe, and retries for a few seconds while isTransient reports true for the result.
func ObserveStable(
	ctx context.Context, observe func(context.Context) (*Observation, error), isTransient func(*Observation) bool,
) (o *Observation, err error) {
	for range stabilizeRetries.Attempts(ctx) {
		o, err = observe(ctx)
		if err != nil || !isTransient(o) {
			break
		}
	}
	return o, err
}

// IsElecting reports whether missing leaders are the cluster's only problem: all nodes respond, all replicas are in
// sync and no moves are pending.
func IsElecting(o *Observation) bool {
	intact, leaderless := o.isIntact()
	return intact && leaderless
}

// IsTransientlyUnready is like IsElecting, but is also true if the coordinator reports the cluster as not ready for no
// visible reason.
func IsTransientlyUnready(o *Observation) bool {
	intact, leaderless := o.isIntact()
	return intact && (leaderless || !o.Ready())
}

// isIntact reports whether the cluster has all its nodes and replicas, ignoring leaders, and if so whether any
// partition is leaderless.
func (o *Observation) isIntact() (intact, leaderless bool) {
	if o.Progress.MovesDone < o.Progress.MovesTotal || len(o.Blocked) > 0 || o.Stale != "" ||
		o.Record == nil || o.Record.Map == nil || len(o.Nodes) != o.Desired.Nodes || len(o.Record.Map.Members) != len(o.Nodes) ||
		o.ReplicationFactor() != o.Desired.ReplicationFactor {
		return false, false
	}
	for i := range o.Nodes {
		if n := &o.Nodes[i]; n.Leaving || n.Problem() != "" {
			return false, false
		}
	}
	for _, p := range o.Partitions() {
		switch o.partitionProblem(&p, "") {
		case "":
		case reasonNoLeader:
			leaderless = true
		default:
			return false, false
		}
	}
	return true, leaderless
}
