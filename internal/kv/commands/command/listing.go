package command

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

var matchAll = []byte("*")

// KeyPattern returns the pattern of the keys that a command enumerates, which may be in any partition. It returns false
// if the command does not enumerate keys.
func (s *Spec) KeyPattern(args [][]byte) (pattern []byte, ok bool) {
	switch s.Name {
	case "dbsize", "randomkey", "flushdb", "ringkv.flushdb":
		return matchAll, true
	case "keys":
		return args[1], true
	case "scan":
		for i := 2; i+1 < len(args); i += 2 {
			if Is(args[i], "MATCH") {
				return args[i+1], true
			}
		}
		return matchAll, true
	}
	return nil, false
}

// IsListing reports whether the command is KEYS or DBSIZE, whose reply describes all keys at one instant.
func (s *Spec) IsListing() bool {
	return s.Scope == Partitions && (s.Name == "keys" || s.Name == "dbsize")
}

// HasKeysMatching reports whether the store holds all keys of the current database that match a command's pattern.
func (c *Context) HasKeysMatching(spec *Spec, pattern []byte) bool {
	if c.Workspace == nil {
		return c.Partitions <= 1
	}
	if c.SinglePartition {
		pattern = append(ring.Anchor(c.Database), pattern...)
	}
	return c.Workspace.LoadMatching(spec, pattern)
}

// ListKeys returns the call that lists the keys for Workspace.LoadMatching.
func (t *Table) ListKeys(pattern []byte) *Call {
	database, local := ring.ParseStoredKey(pattern)
	spec, args := t.byName["keys"], [][]byte{[]byte("keys"), local}
	if ring.IsSinglePartition(pattern) {
		spec, args = InDatabase(database, spec, args)
	}
	return NewCall(spec, args, 2)
}

// ListedKeys returns the stored names of the keys in the reply to ListKeys, or false if the reply is an error.
func ListedKeys(layout ring.Layout, pattern, reply []byte) (keys [][]byte, ok bool) {
	keys, ok = Elements(reply)
	for i := range keys {
		name, _ := Text(keys[i])
		if keys[i] = slices.Concat(ring.Prefix(pattern), name); layout.HasKeyGroups() {
			keys[i] = layout.Convert(keys[i])
		}
	}
	return keys, ok
}

// FilteredListing adds the reply of a command that returns key names, with only the visible ones. It returns false and adds nothing
// if RANDOMKEY has found no such key.
func (r *Reply) FilteredListing(spec *Spec, reply []byte, visible func(key []byte) bool) bool {
	names, isArray := Elements(reply)
	switch {
	case !isArray:
		if name, isName := Text(reply); reply[0] != '-' && (!isName || !visible(name)) {
			return false
		}
		r.Buf = append(r.Buf, reply...)
		return true
	case spec.Name == "scan" && len(names) == 2:
		r.Array(2)
		r.Buf = append(r.Buf, names[0]...)
		names, _ = Elements(names[1])
	}
	names = slices.DeleteFunc(names, func(name []byte) bool { return !visible(BulkText(name)) })
	r.Array(len(names))
	for _, name := range names {
		r.Buf = append(r.Buf, name...)
	}
	return true
}
