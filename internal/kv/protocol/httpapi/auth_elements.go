package httpapi

import (
	"context"
	"slices"

	"connectrpc.com/connect"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// elementsAction is a kind of access to the elements of a key.
type elementsAction int

const (
	actionRead elementsAction = iota
	actionPut
	actionDelete
	actionIncrement
)

// command returns the equivalent Redis command for a type, without the key.
func (a elementsAction) command(t *valuetype.Type) []string {
	c := &t.Commands
	return [...][]string{actionRead: c.Read, actionPut: c.Put, actionDelete: c.Delete, actionIncrement: c.Increment}[a]
}

// checkElements returns why u may not perform the action on a storage key's elements, or nil. Pass store.String if the type
// is not known yet; permission for any collection type then suffices.
func checkElements(u *access.User, action elementsAction, kind store.Kind, key []byte) (denied *access.Denied) {
	types := []*valuetype.Type{valuetype.Of(kind)}
	if kind == store.String {
		types = valuetype.Collections()
	}
	database, name := splitKey(key)
	for _, t := range types {
		words := action.command(t)
		if denied = checkCommand(u, database, slices.Concat(words[:1], []string{name}, words[1:])...); denied == nil {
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
	database, name := splitKey(key)
	if denied == nil && op.Replace {
		denied = checkCommand(u, database, "del", name)
	}
	if denied == nil && op.TTL > 0 {
		denied = checkCommand(u, database, "expire", name, "1")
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
	for _, t := range valuetype.Collections() {
		if checkElements(u, actionDelete, t.Kind, key) == nil {
			return t.Kind, nil
		}
	}
	return store.String, err
}
