package client

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

const (
	// retryWindow is how long a write that may have been executed is sent again. Nodes remember it for at least five minutes.
	retryWindow = 2 * time.Minute
	// maxFailures is how often in a row a stream is opened again before its error is returned.
	maxFailures = 20
)

// backoff spaces the rounds in which a call tries the nodes.
var backoff = retry.Schedule{Delay: 10 * time.Millisecond, MaxDelay: 500 * time.Millisecond}

// failover is the state of one call across the nodes that it tries.
type failover struct {
	client *Client
	// key selects the node to try first. It is a stored key, or empty.
	key string
	// repeatable allows sending the request again although it may have been executed.
	repeatable bool

	login        attempt
	last         nodeFailure
	unknown      error     // the error of an attempt that may have been executed
	firstUnknown time.Time // the start of the first such attempt
}

// nodeFailure is the reason why a call has given up on a node.
type nodeFailure struct {
	address string
	err     error
}

func (c *Client) newFailover(key string, repeatable bool) *failover {
	return &failover{client: c, key: c.stored(key), repeatable: repeatable, login: attempt{login: c.login}}
}

// send calls try with one node after another, until it succeeds or its error is final. try must return an error of this package.
func (f *failover) send(ctx context.Context, schedule retry.Schedule, try func(address string) error) error {
	var err error
	for range schedule.Attempts(ctx) {
		addresses, pickErr := f.candidates(ctx)
		if pickErr != nil && !errors.Is(pickErr, ErrUnavailable) {
			return cmp.Or(f.unknown, pickErr)
		}
		err = cmp.Or(pickErr, err)
		for _, address := range addresses {
			if ctx.Err() != nil {
				break // there is no time left to wait for a response
			}
			started := time.Now()
			if f.unknown != nil && started.Sub(f.firstUnknown) > retryWindow {
				return f.unknown
			}
			f.login.begins()
			if err = try(address); err == nil {
				return nil
			}
			if !f.continues(address, started, err) {
				return err
			}
		}
	}
	err = cmp.Or(f.unknown, err)
	switch {
	case ctx.Err() == nil:
		return err
	case err == nil:
		return because(ErrUnavailable, ctx.Err())
	}
	return over(ctx, err)
}

// continues records a failed attempt, and reports whether another one may succeed.
func (f *failover) continues(address string, started time.Time, err error) bool {
	switch {
	case f.login.again(err):
		return true
	case isUndecided(err) && f.repeatable:
		if f.unknown == nil {
			f.firstUnknown = started
		}
		f.unknown = err
	case errors.Is(err, ErrUnavailable):
	case f.unknown != nil && (errors.Is(err, ErrFull) || errors.Is(err, ErrUnauthenticated) || errors.Is(err, ErrPermissionDenied)):
		// The rejection of this attempt does not rule out that an earlier one was executed.
	default:
		return false
	}
	f.last = nodeFailure{address, err}
	f.client.route.suspect()
	return true
}

// candidates returns the nodes for the next round, in order of preference.
func (f *failover) candidates(ctx context.Context) ([]string, error) {
	if f.client.picker != nil {
		return f.client.picker.candidates(ctx, f.last)
	}
	f.client.refresh(ctx)
	return f.client.route.candidates(f.key), nil
}

// stream calls read with one node after another, until it returns nil or an error that is final. read continues where the last one has
// stopped, and calls progress whenever its node has proved useful.
func (c *Client) stream(ctx context.Context, read func(node kvv1connect.KVClient, progress func()) error) error {
	f := c.newFailover("", true)
	for {
		progressed := false
		progress := func() {
			progressed = true
			f.login.worked()
		}
		var err error
		for round := range backoff.Attempts(ctx) {
			var addresses []string
			if addresses, err = f.candidates(ctx); err == nil {
				f.login.begins()
				err = translate(read(c.service(addresses[0], longestValue), progress), true)
				if err == nil || !f.continues(addresses[0], time.Now(), err) {
					return err
				}
			} else if !errors.Is(err, ErrUnavailable) {
				return err
			}
			if progressed || round.Number == maxFailures {
				break
			}
		}
		if !progressed || ctx.Err() != nil {
			return err
		}
	}
}
