package target

import (
	"context"
	"time"
)

// A coordinator pass that coincides with a leader change or a late status response finds the cluster unsettled,
// although it recovers a second later. Observations are retried briefly to avoid reporting such false alarms.
const (
	steadyWithin = 3 * time.Second // how long to keep retrying
	steadyPause  = 100 * time.Millisecond
)

// ObserveStable calls observe, and retries for a few seconds while isTransient reports true for the result.
func Steady(ctx context.Context, look func(context.Context) (*Observation, error), doubtful func(*Observation) bool) (*Observation, error) {
	deadline := time.Now().Add(steadyWithin)
	for {
		o, err := look(ctx)
		if err != nil || !doubtful(o) || time.Now().After(deadline) {
			return o, err
		}
		select {
		case <-ctx.Done():
			return o, nil
		case <-time.After(steadyPause):
		}
	}
}

// IsElecting reports whether missing leaders are the cluster's only problem: all nodes respond, all replicas are in
// sync and no moves are pending.
func Electing(o *Observation) bool {
	sound, leaderless := o.sound()
	return sound && leaderless
}

// IsTransientlyUnready is like IsElecting, but is also true if the coordinator reports the cluster as not ready for no
// visible reason.
func Hasty(o *Observation) bool {
	sound, leaderless := o.sound()
	return sound && (leaderless || !o.Ready())
}

// isIntact reports whether the cluster has all its nodes and replicas, ignoring leaders, and if so whether any
// partition is leaderless.
func (o *Observation) sound() (sound, leaderless bool) {
	if o.Progress.MovesDone < o.Progress.MovesTotal || len(o.Blocked) > 0 || o.Stale != "" ||
		o.Record == nil || o.Record.Map == nil || len(o.Nodes) != o.Wanted.Nodes || len(o.Record.Map.Members) != len(o.Nodes) ||
		o.ReplicationFactor() != o.Wanted.ReplicationFactor {
		return false, false
	}
	for i := range o.Nodes {
		if n := &o.Nodes[i]; n.Leaving || n.Problem() != "" {
			return false, false
		}
	}
	for _, p := range o.Partitions() {
		switch o.lack(&p, "") {
		case "":
		case nobodyLeads:
			leaderless = true
		default:
			return false, false
		}
	}
	return true, leaderless
}
