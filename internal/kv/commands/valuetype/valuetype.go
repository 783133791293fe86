// Package valuetype describes each type of value in one place, for the code that handles keys of any type: the generic
// commands, keyspace notifications, the HTTP API, dump files and the importer.
//
// Each type has one file here and one row in the table below. Its commands are in a package under types. Measuring, copying
// and snapshotting a value need no code per type: package store derives them from the type's row in store/layout.go.
//
// The tests in test/local/paths_test.go send every type in the table through each way into and out of a cluster.
package valuetype

import (
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

var table = [store.NumKinds]*Type{
	store.String:    &stringType,
	store.Hash:      &hashType,
	store.List:      &listType,
	store.Set:       &setType,
	store.SortedSet: &sortedSetType,
	store.Stream:    &streamType,
	store.Document:  &documentType,
	store.Bloom:     &bloomType,
}

// Type is the descriptor of a value type. Its functions require the lock of the context's store.
type Type struct {
	Kind store.Kind
	// Name is the name that TYPE returns. JSONName is the name in the HTTP API and in dump files.
	Name, JSONName string
	// Format is the first batch format that may create a value of this type.
	Format int
	// EventClass is the type's letter in notify-keyspace-events. WriteEvent is the event for a write whose command is unknown.
	EventClass byte
	WriteEvent string

	// Encoding returns the reply to OBJECT ENCODING.
	Encoding func(c *command.Context, key []byte, it store.Item) string
	// AppendRDB appends the RDB type and value. It may stop early once it has appended more than limit bytes.
	AppendRDB func(dst []byte, c *command.Context, key []byte, it store.Item, limit int) []byte
	// Restore replaces key with the value in a DUMP payload, or deletes it if the value has expired. An expireAt of 0 means no
	// expiry. If the payload is malformed, Restore changes nothing and returns false.
	Restore func(c *command.Context, key, payload []byte, expireAt int64) bool
	// Value returns the value in the HTTP API and in dump files, for a type that is neither a string nor a collection. It may alias
	// the store.
	Value func(c *command.Context, key []byte, it store.Item) []byte

	// The remaining fields are zero for a type without elements, except for Commands.Read of a type with Value.

	// Parts lists the parts of an Element that the type uses.
	Parts Parts
	// Ordered is set if elements have indexes, in which case Open returns an Ordered.
	Ordered bool
	// Writable is set if the HTTP and gRPC APIs can add elements.
	Writable bool
	// Open opens the collection at key, or an empty one if the item does not exist.
	Open func(c *command.Context, key []byte, it store.Item) Collection
	// Commands are the Redis commands for the basic operations on elements.
	Commands Commands
}

// Commands holds a Redis command for each basic operation, as its name and sample arguments without the key. The HTTP API
// requires the permission for the equivalent command.
type Commands struct {
	Length, Read, Put, Delete, Increment []string
}

// All returns all types, in the order of their kinds. The caller must not modify them.
func All() []*Type { return table[:] }

// Collections returns the types that have elements.
func Collections() (types []*Type) {
	for _, t := range table {
		if t.IsCollection() {
			types = append(types, t)
		}
	}
	return types
}

// Of returns the descriptor of a kind, or nil if this version does not know it.
func Of(kind store.Kind) *Type {
	if int(kind) >= len(table) {
		return nil
	}
	return table[kind]
}

// ByJSONName returns the type with the given JSONName, or nil.
func ByJSONName(name string) *Type {
	for _, t := range table {
		if t.JSONName == name {
			return t
		}
	}
	return nil
}

// IsCollection reports whether values of the type have elements.
func (t *Type) IsCollection() bool { return t.Open != nil }

// Has reports whether the type's elements have a part.
func (t *Type) Has(part Parts) bool { return t.Parts&part != 0 }

// JSONNames lists two or more types for an error message, as in "hash, list or set".
func JSONNames(types []*Type) string {
	names := make([]string, len(types))
	for i, t := range types {
		names[i] = t.JSONName
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " or " + names[last]
}
