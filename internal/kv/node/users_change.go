package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/access"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/operations"
)

const (
	// changeUsersTimeout is the timeout for a change without a deadline. It allows for several elections.
	changeUsersTimeout = 10 * time.Second
	// usersRetry is the interval for polling whether a change has been applied.
	usersRetry = 10 * time.Millisecond
)

// ChangeUsers implements access.Keeper and cluster.UserAdmin.
func (n *Node) ChangeUsers(ctx context.Context, c cluster.ChangeUsers) (*cluster.UsersStatus, error) {
	type outcome struct {
		status *cluster.UsersStatus
		err    error
	}
	done := make(chan outcome, 1)
	limit := changeUsersTimeout
	if deadline, ok := ctx.Deadline(); ok {
		limit = time.Until(deadline) * 9 / 10 // expire first, to return a more useful error than ctx.Err
	}
	n.StartChangeUsers(c, limit, func(status *cluster.UsersStatus, err error) { done <- outcome{status, err} })
	select {
	case o := <-done:
		return o.status, o.err
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: %w", errUsersUnknown, ctx.Err())
	}
}

// errUsersUnknown is returned when the outcome of a change is hidden by a concurrent change, or the wait for it ended
// early.
var errUsersUnknown = errors.New("the users may or may not have been changed: check them before you retry")

// StartChangeUsers is the asynchronous form of ChangeUsers. done is called once, on any goroutine.
func (n *Node) StartChangeUsers(c cluster.ChangeUsers, limit time.Duration, done func(*cluster.UsersStatus, error)) {
	u := &usersChange{node: n, change: c, deadline: n.clock.Monotonic() + limit.Nanoseconds(), done: done}
	v := n.view.Load()
	if v == nil {
		done(nil, n.checkClusterID(c.ClusterID))
		return
	}
	if c.ClusterID != "" {
		if err := n.checkClusterID(c.ClusterID); err != nil {
			done(nil, err)
			return
		}
	}
	if spec, _ := operations.GetUsers(0); v.m.Format() < spec.Format {
		// The cluster does not support users yet, so the list is still the initial one and cannot be changed.
		first := n.initialUsers()
		next, err := first.Apply(c)
		if err == nil && next != first {
			err = n.usersUnsupportedError(v.m, spec.Format)
		}
		if err != nil {
			done(nil, err)
			return
		}
		done(first.Status(), nil)
		return
	}
	u.read()
}

// initialUsers returns the user list in effect before the first change.
func (n *Node) initialUsers() *access.Users {
	if n.opts.RequireLogin {
		return access.Closed()
	}
	return access.Open()
}

// usersUnsupportedError returns an error that names the components which do not support users yet.
func (n *Node) usersUnsupportedError(m *cluster.Map, format int) error {
	var old []string
	for _, member := range m.Members {
		if member.State != cluster.MemberLost && member.BatchFormat < format {
			old = append(old, member.Name)
		}
	}
	if self := m.Member(n.id); len(old) == 0 || self != nil && self.BatchFormat < format {
		return preconditionError("the coordinator has not yet detected that the nodes support users: try again in a few seconds, and upgrade the " +
			"coordinator if the error persists")
	}
	return preconditionError("every node must run a version that supports users, because older nodes would not enforce " +
		"them: upgrade " + strings.Join(old, ", ") + " first")
}

// preconditionError reports an operation that the cluster cannot perform in its current state.
type preconditionError string

// Error implements error.
func (e preconditionError) Error() string { return string(e) }

// Unwrap returns cluster.ErrConflict.
func (preconditionError) Unwrap() error { return cluster.ErrConflict }

// usersChange is a change in progress. It reads the current list, applies the change, writes the result with
// compare-and-swap, and reads again. That read succeeds once all connected nodes have applied the list.
type usersChange struct {
	node     *Node
	change   cluster.ChangeUsers
	deadline int64 // monotonic
	done     func(*cluster.UsersStatus, error)

	proposed  *access.Users // the list that was written; nil if the write certainly failed
	committed bool          // the write is known to have succeeded
}

// submit executes a command and calls then on a new goroutine, because the one that delivers the reply may hold locks.
func (u *usersChange) submit(spec *command.Spec, args [][]byte, then func(reply string)) {
	call := command.NewCall(spec, args, 2)
	call.OnComplete = func(c *command.Call) {
		reply := string(c.Out.Buf)
		u.node.afterFunc(0, func() { then(reply) })
	}
	u.node.Submit([]*command.Call{call})
}

func (u *usersChange) read() {
	spec, args := operations.GetUsers(0)
	u.submit(spec, args, u.onRead)
}

// onRead continues the change with the current user list.
func (u *usersChange) onRead(reply string) {
	if problem, failed := strings.CutPrefix(reply, "-"); failed {
		u.retry(strings.TrimSpace(problem))
		return
	}
	now := u.node.initialUsers()
	if document, found := operations.DecodeUsers([]byte(reply)); found {
		var err error
		if now, err = access.Decode(document); err != nil {
			u.done(nil, err)
			return
		}
	}
	if u.proposed != nil && u.finishIfDecided(now) {
		return
	}
	next, err := now.Apply(u.change)
	switch {
	case err != nil:
		u.done(nil, err)
	case next == now:
		u.done(now.Status(), nil)
	default:
		u.set(now, next)
	}
}

// finishIfDecided completes the change if the current list reveals its outcome, and reports whether it did.
func (u *usersChange) finishIfDecided(now *access.Users) bool {
	switch {
	case u.committed && now.Revision() >= u.proposed.Revision(), string(now.Encode()) == string(u.proposed.Encode()):
		var names []string
		for _, s := range u.change.Set {
			names = append(names, s.Name)
		}
		u.node.logger.Info("users changed", "by", u.change.By, "set", names, "deleted", u.change.Delete, "revision", u.proposed.Revision())
		u.done(now.Status(), nil)
	case now.Revision() > u.proposed.Revision():
		u.done(nil, errUsersUnknown)
	default:
		return false // not written, so apply the change again
	}
	return true
}

func (u *usersChange) set(now, next *access.Users) {
	u.proposed, u.committed = next, false
	spec, args := operations.SetUsers(now.Revision(), next.Revision(), next.Encode())
	u.submit(spec, args, func(reply string) {
		switch {
		case reply == ":1\r\n":
			u.committed = true
		case reply == ":0\r\n":
			u.proposed = nil // lost to a concurrent change
		case !strings.HasPrefix(reply, "-"+command.UnknownResult):
			u.proposed = nil
			u.retry(strings.TrimSpace(reply[1:]))
			return
		}
		u.read()
	})
}

// retry reads the list again after a delay, or fails the change if its deadline has passed.
func (u *usersChange) retry(why string) {
	n := u.node
	if n.isStopping() || n.clock.Monotonic() >= u.deadline {
		u.giveUp(why)
		return
	}
	n.afterFunc(usersRetry, u.read)
}

func (u *usersChange) giveUp(why string) {
	names, lags := strings.CutPrefix(why, operations.NotApplied)
	switch {
	case lags && u.committed:
		u.done(nil, fmt.Errorf("the users were changed, but the change is not yet applied on%s: check that node, and repeat the change "+
			"to confirm it", names))
	case u.proposed != nil:
		u.done(nil, fmt.Errorf("%w: %s", errUsersUnknown, why))
	case lags:
		u.done(nil, fmt.Errorf("the users were not changed: the previous change is not yet applied on%s", names))
	default:
		u.done(nil, fmt.Errorf("the users were not changed: %s", why))
	}
}
