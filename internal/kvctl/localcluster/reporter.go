package localcluster

import (
	"log/slog"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// warnAfter is how long progress must be blocked before it is logged. Every start and every election blocks it briefly.
const warnAfter = 3 * time.Second

// reporter logs the coordinator's events, and each persistent blocker once.
type reporter struct {
	log *slog.Logger
	// since records when each blocking reason was first seen, or the zero time once it has been logged.
	since map[coordinator.Reason]time.Time
	// knowsHold is set once reportHold has been called.
	knowsHold bool
}

// reportHold logs why the cluster holds back after its start. hold may be nil. The nodes log it too, but not where the user is looking.
func (r *reporter) reportHold(hold *cluster.BackupProblem) {
	r.knowsHold = true
	if hold != nil {
		r.log.Warn(hold.Message, "reason", hold.Reason)
	}
}

// report logs a pass, and reports whether it has warned of a blocker.
func (r *reporter) report(now *coordinator.Result) (warned bool) {
	for _, e := range now.Events {
		r.log.Info(e.Message, "event", e.Reason)
	}
	for reason := range r.since {
		if !slices.ContainsFunc(now.Blocked, func(b coordinator.Blocked) bool { return b.Reason == reason }) {
			delete(r.since, reason)
		}
	}
	for _, b := range now.Blocked {
		since, known := r.since[b.Reason]
		switch {
		case !known:
			r.since[b.Reason] = now.At
		case !since.IsZero() && now.At.Sub(since) >= warnAfter:
			r.log.Warn(b.Message, "blocked", b.Reason)
			r.since[b.Reason], warned = time.Time{}, true
		}
	}
	return warned
}
