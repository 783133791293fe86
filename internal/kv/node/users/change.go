package users

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
)

const (
	// changeTimeout is the timeout for a change without a deadline. It allows for several elections.
	changeTimeout = 10 * time.Second
	// pollInterval is the interval for polling whether a change has been applied.
	pollInterval = 10 * time.Millisecond
)

// Change changes the user list, and returns once all connected nodes have applied the result.
func (s *Service) Change(ctx context.Context, c cluster.ChangeUsers) (*cluster.UsersStatus, error) {
	type outcome struct {
		status *cluster.UsersStatus
		err    error
	}
	done := make(chan outcome, 1)
	limit := changeTimeout
	if deadline, ok := ctx.Deadline(); ok {
		limit = time.Until(deadline) * 9 / 10 // expire first, to return a more useful error than ctx.Err
	}
	s.StartChange(c, limit, func(status *cluster.UsersStatus, err error) { done <- outcome{status, err} })
	select {
	case o := <-done:
		return o.status, o.err
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: %w", errUnknownOutcome, ctx.Err())
	}
}

// errUnknownOutcome is returned when the outcome of a change is hidden by a concurrent change, or the wait for it ended
// early.
var errUnknownOutcome = errors.New("the users may or may not have been changed: check them before you retry")

// StartChange is the asynchronous form of Change. done is called once, on any goroutine.
func (s *Service) StartChange(c cluster.ChangeUsers, limit time.Duration, done func(*cluster.UsersStatus, error)) {
	ch := &change{users: s, request: c, deadline: s.rt.Clock.Monotonic() + limit.Nanoseconds(), done: done}
	m := s.router.Map()
	if m == nil {
		done(nil, s.router.CheckClusterID(c.ClusterID))
		return
	}
	if c.ClusterID != "" {
		if err := s.router.CheckClusterID(c.ClusterID); err != nil {
			done(nil, err)
			return
		}
	}
	if c.Preview {
		done(s.Users().Preview(c))
		return
	}
	ch.read()
}

// change is a change in progress. It reads the current list, applies the change, writes the result with
// compare-and-swap, and reads again. That read succeeds once all connected nodes have applied the list.
type change struct {
	users    *Service
	request  cluster.ChangeUsers
	deadline int64 // monotonic
	done     func(*cluster.UsersStatus, error)

	proposed  *access.Users // the list that was written; nil if the write certainly failed
	committed bool          // the write is known to have succeeded
}

// submit executes a command and calls then on a new goroutine, because the one that delivers the reply may hold locks.
func (ch *change) submit(spec *command.Spec, args [][]byte, then func(reply string)) {
	call := command.NewCall(spec, args, 2)
	call.OnComplete = func(c *command.Call) {
		reply := string(c.Out.Buf)
		ch.users.rt.AfterFunc(0, func() { then(reply) })
	}
	ch.users.router.Submit([]*command.Call{call})
}

func (ch *change) read() {
	spec, args := operations.GetUsers(0)
	ch.submit(spec, args, ch.onRead)
}

// onRead continues the change with the current user list.
func (ch *change) onRead(reply string) {
	if problem, failed := strings.CutPrefix(reply, "-"); failed {
		ch.retry(strings.TrimSpace(problem))
		return
	}
	current := ch.users.initial
	if encoded, found := operations.DecodeUsers([]byte(reply)); found {
		var err error
		if current, err = access.DecodeAfter(ch.users.Users(), encoded); err != nil {
			ch.done(nil, err)
			return
		}
	}
	if ch.proposed != nil && ch.finishIfDecided(current) {
		return
	}
	apply := current.Apply
	if ch.users.hasChangedPrimary() {
		apply = current.ApplyAfterPromotion
	}
	next, err := apply(ch.request)
	switch {
	case err != nil:
		ch.done(nil, err)
	case next == current:
		ch.done(current.Status(), nil)
	default:
		ch.set(current, next)
	}
}

// finishIfDecided completes the change if the current list reveals its outcome, and reports whether it did.
func (ch *change) finishIfDecided(current *access.Users) bool {
	switch {
	case ch.committed && current.Revision() >= ch.proposed.Revision(), string(current.Encode()) == string(ch.proposed.Encode()):
		var names []string
		for _, s := range ch.request.Set {
			names = append(names, s.Name)
		}
		ch.users.rt.Logger.Info("users changed", "by", ch.request.By, "set", names, "deleted", ch.request.Delete, "revision",
			ch.proposed.Revision())
		ch.done(current.Status(), nil)
	case current.Revision() > ch.proposed.Revision():
		ch.done(nil, errUnknownOutcome)
	default:
		return false // not written, so apply the change again
	}
	return true
}

func (ch *change) set(current, next *access.Users) {
	ch.proposed, ch.committed = next, false
	spec, args := operations.SetUsers(current.Revision(), next.Revision(), next.Encode())
	ch.submit(spec, args, func(reply string) {
		switch {
		case command.IsInteger([]byte(reply), 1):
			ch.committed = true
		case command.IsInteger([]byte(reply), 0):
			ch.proposed = nil // lost to a concurrent change
		case !strings.HasPrefix(reply, "-"+command.UnknownResult):
			ch.proposed = nil
			ch.retry(strings.TrimSpace(reply[1:]))
			return
		}
		ch.read()
	})
}

// retry reads the list again after a delay, or fails the change if its deadline has passed.
func (ch *change) retry(why string) {
	s := ch.users
	if s.rt.IsStopping() || s.rt.Clock.Monotonic() >= ch.deadline || strings.HasPrefix(why, command.NotPrimary) {
		ch.giveUp(why)
		return
	}
	s.rt.AfterFunc(pollInterval, ch.read)
}

func (ch *change) giveUp(why string) {
	names, lags := strings.CutPrefix(why, operations.NotApplied)
	switch {
	case lags && ch.committed:
		ch.done(nil, fmt.Errorf("the users were changed, but the change is not yet applied on%s: check that node, and repeat the change "+
			"to confirm it", names))
	case ch.proposed != nil:
		ch.done(nil, fmt.Errorf("%w: %s", errUnknownOutcome, why))
	case lags:
		ch.done(nil, fmt.Errorf("the users were not changed: the previous change is not yet applied on%s", names))
	default:
		ch.done(nil, fmt.Errorf("the users were not changed: %s", why))
	}
}
