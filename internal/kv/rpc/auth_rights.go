package rpc

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/access"
	"github.com/ringkv/ringkv/internal/kv/operations"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// Each call needs the rights of the Redis command that does the same.

// may says why the user may not execute a Redis command; nil: he may.
func may(u *access.User, words ...string) *access.Denied {
	if u.Unrestricted() {
		return nil
	}
	spec, args := redisCommand(words...)
	denied, _ := errors.AsType[*access.Denied](u.Check(spec, args))
	return denied
}

// mayDo says why the user may not execute an operation; nil: he may.
func mayDo(u *access.User, op *operations.Op) (denied *access.Denied) {
	key := string(nameOf(op.Key))
	switch op.Kind {
	case operations.OpGet:
		return may(u, "get", key)
	case operations.OpPut:
		denied = may(u, "set", key, "")
	case operations.OpDelete:
		denied = may(u, "del", key)
	case operations.OpIncrement:
		denied = may(u, "incrby", key, "1")
	}
	if denied == nil && op.Previous {
		denied = may(u, "get", key)
	}
	return denied
}

// refuse makes an error of why a user may not do something; nil: he may.
func (s *service) refuse(ctx context.Context, denied *access.Denied) *connect.Error {
	if denied == nil {
		return nil
	}
	who, _ := ctx.Value(callerKey{}).(caller)
	s.audit.Denied(denied, who.from())
	return apiError(connect.CodePermissionDenied, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_NOPERM}, "%s", strings.TrimPrefix(denied.Error(), "NOPERM "))
}

// allow returns an error if the caller may not execute one of the operations.
func (s *service) allow(ctx context.Context, ops ...operations.Op) *connect.Error {
	u, err := s.userOf(ctx)
	if err != nil || u.Unrestricted() {
		return err
	}
	for i := range ops {
		if err := s.refuse(ctx, mayDo(u, &ops[i])); err != nil {
			return err
		}
	}
	return nil
}

// allowCommand returns an error if the caller may not execute a Redis command.
func (s *service) allowCommand(ctx context.Context, words ...string) *connect.Error {
	u, err := s.userOf(ctx)
	if err != nil {
		return err
	}
	return s.refuse(ctx, may(u, words...))
}

// shown tells of which keys a user may know, and with values also what they hold.
type shown struct {
	user   *access.User
	values bool
}

// shownTo returns what a list of many keys may have for the caller, or why he may ask for none.
// It is good for this moment.
func (s *service) shownTo(ctx context.Context, values bool) (shown, *connect.Error) {
	u, err := s.userOf(ctx)
	if err == nil {
		err = s.refuse(ctx, may(u, "scan", "0"))
	}
	if err == nil && values {
		err = s.refuse(ctx, mayRun(u, "get"))
	}
	return shown{u, values}, err
}

// mayRun says why there is no key with which the user may execute a command; nil: there is one.
func mayRun(u *access.User, name string) *access.Denied {
	if denied := may(u, name, ""); denied != nil && denied.Reason != access.ReasonKey {
		return denied
	}
	return nil
}

func (s shown) has(key []byte, holds store.Kind) bool {
	key = nameOf(key)
	switch {
	case s.user.Unrestricted():
		return true
	case s.values && holds != store.String:
		return mayWith(s.user, toRead, holds, key) == nil
	case s.values:
		return may(s.user, "get", string(key)) == nil
	}
	return s.user.MayRead(key)
}

// mayWatch returns who watches, or why he may not.
func (s *service) mayWatch(ctx context.Context, r *kvv1.WatchRequest) (*access.User, *connect.Error) {
	if _, one := r.GetTarget().(*kvv1.WatchRequest_Key); !one {
		all, err := s.shownTo(ctx, true)
		return all.user, err
	}
	u, err := s.userOf(ctx)
	if err == nil {
		err = s.refuse(ctx, may(u, "get", string(r.GetKey())))
	}
	return u, err
}

// same returns an error if the user of a watch is gone or has other rights than at its
// beginning: what he saw until then is not what he would see now.
func (w *watch) same(ctx context.Context) *connect.Error {
	now, err := w.service.userOf(ctx)
	if err != nil || now == w.user {
		return err
	}
	if now.Name() != w.user.Name() || !slices.Equal(now.Selectors(), w.user.Selectors()) {
		return notExecuted("the user's permissions have changed: resume with a new watch")
	}
	w.user = now
	return nil
}

// signal wakes all who wait for it.
type signal struct {
	mu sync.Mutex
	c  chan struct{} // is closed when it is sent; nil if nobody has waited since; guarded by mu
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
