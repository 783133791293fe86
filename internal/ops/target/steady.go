package target

import (
	"context"
	"time"
)

// Leaders change hands in a moment, and a coordinator that makes its pass in that moment,
// or when a node answers late, finds that not all is as wanted; a second later it is.
// Whoever looks in between would read of trouble that is none.
const (
	steadyWithin = 3 * time.Second // how long to look again for
	steadyPause  = 100 * time.Millisecond
)

// Steady looks, and for a few seconds looks again while doubtful says that what was seen
// may be such a moment.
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

// Electing tells whether partitions lack a leader and nothing else: all nodes answer with
// all copies in order, and nothing moves.
func Electing(o *Observation) bool {
	sound, leaderless := o.sound()
	return sound && leaderless
}

// Hasty is Electing, or that the coordinator is not content for no reason that can be
// seen.
func Hasty(o *Observation) bool {
	sound, leaderless := o.sound()
	return sound && (leaderless || !o.Ready())
}

// sound tells whether all is there that should be, but perhaps for leaders.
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
