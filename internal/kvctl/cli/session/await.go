package session

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/tasks"
)

const (
	// PollInterval is the time between observations while waiting for a change.
	PollInterval = 500 * time.Millisecond
	// maxUnreachable is how long the cluster may be unreachable during a wait. Draining a machine can also move an API
	// server.
	maxUnreachable = time.Minute
)

// Waiter waits for a requested change to complete.
type Waiter struct {
	Target target.Target
	Out    io.Writer
	// CancelNote tells the user what continues if the wait is abandoned, such as "kv-1 still gets a new volume".
	CancelNote string
}

// Until polls the cluster until pending returns "", and returns the last observation. pending describes the remaining
// work, which is printed when it changes.
func (w *Waiter) Until(ctx context.Context, pending func(*target.Observation) string) (*target.Observation, error) {
	var lastPrinted string
	var printedAt, unreachableSince time.Time
	for {
		o, err := w.Target.Observe(ctx)
		switch {
		case ctx.Err() != nil:
			return nil, errors.New("stopped waiting: " + w.CancelNote)
		case err != nil && unreachableSince.IsZero():
			unreachableSince = time.Now()
			fmt.Fprintln(w.Out, "  cannot get the status right now:", err)
		case err != nil && time.Since(unreachableSince) > maxUnreachable:
			return nil, fmt.Errorf("%w; %s", err, w.CancelNote)
		case err == nil:
			unreachableSince = time.Time{}
			status := pending(o)
			if status == "" {
				return o, nil
			}
			if err := StaleError(o); err != nil {
				return nil, ErrRecorded(err)
			}
			if status != lastPrinted && time.Since(printedAt) >= display.PrintInterval {
				fmt.Fprintln(w.Out, " ", status)
				lastPrinted, printedAt = status, time.Now()
			}
		}
		_ = tasks.Sleep(ctx, PollInterval) // the next iteration notices a cancellation
	}
}

// OperatorResponseTimeout is how long the operator may take to react to a request.
const OperatorResponseTimeout = 30 * time.Second

// OperatorStatus returns what the operator is waiting for as a message suffix, or "".
func OperatorStatus(o *target.Observation) string {
	if o.Paused {
		return ": spec.paused is set, so the operator applies no changes until you set it to false"
	}
	switch {
	case len(o.Notes) > 0:
		return ": " + o.Notes[0]
	case len(o.Blocked) > 0:
		return ": " + o.Blocked[0].Line()
	}
	return ""
}

// PendingWork describes what remains until the cluster is fully replicated and in its desired state, or returns "" if
// nothing does.
func PendingWork(o *target.Observation) string {
	switch degraded := o.DegradedReason(""); {
	case o.Progress.MovesDone < o.Progress.MovesTotal:
		return display.ProgressLine(o.Summarize())
	case degraded != "":
		return degraded
	case !o.Ready():
		return "the cluster has not reached its desired state yet" + OperatorStatus(o)
	}
	return ""
}

// FollowInterval is the time between observations while following a cluster.
const FollowInterval = 200 * time.Millisecond
