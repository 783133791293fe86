package httpapi

import (
	"context"
	"maps"
	"slices"

	"connectrpc.com/connect"

	"github.com/ringkv/ringkv/internal/kv/access"
	"github.com/ringkv/ringkv/internal/kv/operations"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// elementsAction is a kind of access to the elements of a key.
type elementsAction int

const (
	actionRead elementsAction = iota
	actionPut
	actionDelete
	actionIncrement
)

// elementCommands holds the equivalent Redis command for each type and action. The key is inserted after the command
// name.
var elementCommands = map[store.Kind][][]string{
	store.Hash:      {{"hgetall"}, {"hset", "", ""}, {"hdel", ""}, {"hincrby", "", "1"}},
	store.List:      {{"lrange", "0", "-1"}, {"rpush", ""}, {"lpop"}, {"lset", "0", ""}},
	store.Set:       {{"smembers"}, {"sadd", ""}, {"srem", ""}, {"sadd", ""}},
	store.SortedSet: {{"zrange", "0", "-1"}, {"zadd", "1", ""}, {"zrem", ""}, {"zincrby", "1", ""}},
	store.Stream:    {{"xrange", "-", "+"}, {"xadd", "*", "", ""}, {"xdel", "0-1"}, {"xadd", "*", "", ""}},
}

// checkElements returns why u may not perform the action on the key's elements, or nil. Pass store.String if the type
// is not known yet; permission for any collection type then suffices.
func checkElements(u *access.User, action elementsAction, kind store.Kind, key []byte) (denied *access.Denied) {
	kinds := []store.Kind{kind}
	if kind == store.String {
		kinds = slices.Sorted(maps.Keys(elementCommands))
	}
	for _, k := range kinds {
		words := elementCommands[k][action]
		if denied = checkCommand(u, slices.Concat(words[:1], []string{string(userKey(key))}, words[1:])...); denied == nil {
			return nil
		}
	}
	return denied
}

// authorizeElements returns an error if the caller may not perform the action on the key's elements. See checkElements.
func (s *service) authorizeElements(ctx context.Context, action elementsAction, kind store.Kind, key []byte) *connect.Error {
	u, err := s.currentUser(ctx)
	if err != nil {
		return err
	}
	return s.permissionError(ctx, checkElements(u, action, kind, key))
}

// authorizeChange returns an error if the caller may not apply op. Permission to delete depends on the key's type, so
// it restricts a delete to the type that was checked.
func (s *service) authorizeChange(ctx context.Context, key []byte, op *operations.ElementsOp) *connect.Error {
	u, err := s.currentUser(ctx)
	if err != nil || u.Unrestricted() {
		return err
	}
	action := actionPut
	switch op.Kind {
	case operations.OpIncrement:
		action = actionIncrement
	case operations.OpDelete:
		action = actionDelete
		if err := s.permissionError(ctx, checkElements(u, action, store.String, key)); err != nil {
			return err
		}
		if op.Type, err = s.typeToDelete(ctx, u, key); err != nil {
			return err
		}
	}
	denied := checkElements(u, action, op.Type, key)
	if denied == nil && op.Previous {
		denied = checkElements(u, actionRead, op.Type, key)
	}
	if denied == nil && op.Replace {
		denied = checkCommand(u, "del", string(userKey(key)))
	}
	if denied == nil && op.TTL > 0 {
		denied = checkCommand(u, "expire", string(userKey(key)), "1")
	}
	return s.permissionError(ctx, denied)
}

// typeToDelete returns the key's type. If the key does not exist, it returns a type that u may delete from, so that a
// concurrently created key of a forbidden type is not affected.
func (s *service) typeToDelete(ctx context.Context, u *access.User, key []byte) (store.Kind, *connect.Error) {
	result, _, err := s.readElements(ctx, key, operations.ElementsQuery{Count: 1}, 0)
	if err == nil {
		return result.Type, nil
	}
	if err.Code() != connect.CodeNotFound {
		return store.String, err
	}
	for _, kind := range slices.Sorted(maps.Keys(elementCommands)) {
		if checkElements(u, actionDelete, kind, key) == nil {
			return kind, nil
		}
	}
	return store.String, err
}
