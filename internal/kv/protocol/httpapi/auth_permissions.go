package httpapi

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Each API call requires the permissions of the equivalent Redis command.

// anyDatabase is the database in which commands that use none are checked.
const anyDatabase = 0

// checkCommand returns why u may not run a Redis command in a database, or nil.
func checkCommand(u *access.User, database uint32, words ...string) *access.Denied {
	if u.Unrestricted() {
		return nil
	}
	spec, args := redisCommand(words...)
	denied, _ := errors.AsType[*access.Denied](u.Check(int(database), spec, args))
	return denied
}

// checkOp returns why u may not execute op, whose key is a storage key, or nil.
func checkOp(u *access.User, op *operations.Op) (denied *access.Denied) {
	database, key := splitKey(op.Key)
	switch op.Kind {
	case operations.OpGet:
		return checkCommand(u, database, "get", key)
	case operations.OpPut:
		denied = checkCommand(u, database, "set", key, "")
	case operations.OpDelete:
		denied = checkCommand(u, database, "del", key)
	case operations.OpIncrement:
		denied = checkCommand(u, database, "incrby", key, "1")
	}
	if denied == nil && op.Previous {
		denied = checkCommand(u, database, "get", key)
	}
	return denied
}

// permissionError records a denial in the audit log and converts it to an API error. It returns nil if denied is nil.
func (s *service) permissionError(ctx context.Context, denied *access.Denied) *connect.Error {
	if denied == nil {
		return nil
	}
	client, _ := ctx.Value(callerKey{}).(caller)
	s.audit.Denied(denied, client.auditSource())
	return apiError(connect.CodePermissionDenied, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_NOPERM}, "%s",
		strings.TrimPrefix(denied.Error(), "NOPERM "))
}

// authorize returns an error unless the caller may execute all of ops.
func (s *service) authorize(ctx context.Context, ops ...operations.Op) *connect.Error {
	u, err := s.currentUser(ctx)
	if err != nil || u.Unrestricted() {
		return err
	}
	for i := range ops {
		if err := s.permissionError(ctx, checkOp(u, &ops[i])); err != nil {
			return err
		}
	}
	return nil
}

// authorizeIn is authorize for an operation whose key is the client's name for a key of the given database.
func (s *service) authorizeIn(ctx context.Context, database uint32, op operations.Op) (err *connect.Error) {
	if op.Key, err = s.storageKey(database, op.Key); err != nil {
		return err
	}
	return s.authorize(ctx, op)
}

// authorizeCommand returns an error if the caller may not run a Redis command in a database.
func (s *service) authorizeCommand(ctx context.Context, database uint32, words ...string) *connect.Error {
	u, err := s.currentUser(ctx)
	if err != nil {
		return err
	}
	return s.permissionError(ctx, checkCommand(u, database, words...))
}

// keyFilter selects the keys that a user may list or, if values is set, read.
type keyFilter struct {
	user   *access.User
	values bool
}

// keyFilterFor returns a filter for the caller's current permissions, or an error if the caller may not list keys.
// Permissions can change, so the filter must not be retained.
func (s *service) keyFilterFor(ctx context.Context, database uint32, values bool) (keyFilter, *connect.Error) {
	u, err := s.currentUser(ctx)
	if err == nil {
		err = s.permissionError(ctx, checkCommand(u, database, "scan", "0"))
	}
	if err == nil && values {
		err = s.permissionError(ctx, checkCommandAnyKey(u, database, "get"))
	}
	return keyFilter{u, values}, err
}

// checkCommandAnyKey returns why u may not run a command on any key at all, or nil.
func checkCommandAnyKey(u *access.User, database uint32, name ...string) *access.Denied {
	if denied := checkCommand(u, database, append(slices.Clip(name), "")...); denied != nil && denied.Reason != access.ReasonKey {
		return denied
	}
	return nil
}

// allows reports whether the filter selects a storage key.
func (f keyFilter) allows(key []byte, kind store.Kind) bool {
	switch {
	case f.user.Unrestricted():
		return true
	case f.values && kind != store.String:
		return checkElements(f.user, actionRead, kind, key) == nil
	case f.values:
		return checkOp(f.user, &operations.Op{Kind: operations.OpGet, Key: key}) == nil
	}
	return f.user.MayRead(ring.ParseStoredKey(key))
}

// authorizeWatch returns the calling user, and an error if the user may not start the watch.
func (s *service) authorizeWatch(ctx context.Context, r *kvv1.WatchRequest) (*access.User, *connect.Error) {
	if _, one := r.GetTarget().(*kvv1.WatchRequest_Key); !one {
		all, err := s.keyFilterFor(ctx, r.GetDatabase(), true)
		return all.user, err
	}
	u, err := s.currentUser(ctx)
	if err == nil {
		err = s.permissionError(ctx, checkCommand(u, r.GetDatabase(), "get", string(r.GetKey())))
	}
	return u, err
}

// checkUserUnchanged returns an error if the watch's user has been deleted or its permissions have changed, because the
// events sent so far were filtered under the old permissions.
func (w *watch) checkUserUnchanged(ctx context.Context) *connect.Error {
	now, err := w.service.currentUser(ctx)
	if err != nil || now == w.user {
		return err
	}
	if now.Name() != w.user.Name() || !slices.Equal(now.Selectors(), w.user.Selectors()) {
		return notExecuted("the user's permissions have changed: resume with a new watch")
	}
	w.user = now
	return nil
}

// signal is a reusable broadcast notification.
type signal struct {
	mu sync.Mutex
	c  chan struct{} // closed by send; nil if there are no waiters; guarded by mu
}

func (s *signal) wait() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.c == nil {
		s.c = make(chan struct{})
	}
	return s.c
}

func (s *signal) send() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.c != nil {
		close(s.c)
		s.c = nil
	}
}
