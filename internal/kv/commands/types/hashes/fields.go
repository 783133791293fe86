package hashes

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// HSET key field value [field value ...]
func set(c *command.Context, args [][]byte, r *command.Reply) {
	if added, ok := setFields(c, args, "hset", r); ok {
		r.Int(added)
	}
}

// HMSET key field value [field value ...]
func mSet(c *command.Context, args [][]byte, r *command.Reply) {
	if _, ok := setFields(c, args, "hmset", r); ok {
		r.OK()
	}
}

// setFields sets the fields of an HSET call and returns the number of new fields.
func setFields(c *command.Context, args [][]byte, name string, r *command.Reply) (added int64, ok bool) {
	if len(args)%2 != 0 {
		r.Error(command.ArityError(name))
		return 0, false
	}
	h, ok := c.Hash(args[1], r)
	if !ok || !r.HasRoom(h.LenUpperBound(), len(args)/2-1) {
		return 0, false
	}
	for i := 2; i < len(args); i += 2 {
		if h.Put(keyspace.Field{Name: args[i], Value: args[i+1]}) {
			added++
		}
	}
	h.Save()
	return added, true
}

// HSETNX key field value
func setNX(c *command.Context, args [][]byte, r *command.Reply) {
	h, ok := c.Hash(args[1], r)
	if !ok {
		return
	}
	if _, found := h.Get(args[2]); found {
		r.Int(0)
		return
	}
	if putOne(&h, keyspace.Field{Name: args[2], Value: args[3]}, r) {
		r.Int(1)
	}
}

// putOne sets a field and saves the hash. If the hash is at its size limit, it writes an error reply and returns false.
func putOne(h *keyspace.Hash, f keyspace.Field, r *command.Reply) bool {
	if !r.HasRoom(h.LenUpperBound(), 1) {
		return false
	}
	h.Put(f)
	h.Save()
	return true
}

// HGET key field
func get(c *command.Context, args [][]byte, r *command.Reply) {
	if h, ok := c.Hash(args[1], r); ok {
		addValue(&h, args[2], r)
	}
}

// HMGET key field [field ...]
func mGet(c *command.Context, args [][]byte, r *command.Reply) {
	if h, ok := c.Hash(args[1], r); ok {
		addValues(&h, args[2:], r)
	}
}

// addValues appends the values of fields, with null for each missing field. It reports whether the reply is within the
// size limit.
func addValues(h *keyspace.Hash, names [][]byte, r *command.Reply) bool {
	from := len(r.Buf)
	r.Array(len(names))
	for _, name := range names {
		if addValue(h, name, r); !r.Fits(from, replyTooLargeHint) {
			return false
		}
	}
	return true
}

// addValue appends a field's value, or null if it is missing, and returns the field.
func addValue(h *keyspace.Hash, name []byte, r *command.Reply) (f keyspace.Field, found bool) {
	if f, found = h.Get(name); found {
		r.Bulk(f.Value)
	} else {
		r.Null()
	}
	return f, found
}

// HDEL key field [field ...]
func del(c *command.Context, args [][]byte, r *command.Reply) {
	h, ok := c.Hash(args[1], r)
	if !ok {
		return
	}
	deleted := int64(0)
	for _, name := range args[2:] {
		if h.Delete(name) {
			deleted++
		}
	}
	h.Save()
	r.Int(deleted)
}

// HEXISTS key field
func exists(c *command.Context, args [][]byte, r *command.Reply) {
	h, ok := c.Hash(args[1], r)
	if !ok {
		return
	}
	if _, found := h.Get(args[2]); found {
		r.Int(1)
	} else {
		r.Int(0)
	}
}

// HLEN key
func count(c *command.Context, args [][]byte, r *command.Reply) {
	if h, ok := c.Hash(args[1], r); ok {
		r.Int(int64(h.Len()))
	}
}

// HSTRLEN key field
func valueLength(c *command.Context, args [][]byte, r *command.Reply) {
	if h, ok := c.Hash(args[1], r); ok {
		f, _ := h.Get(args[2])
		r.Int(int64(len(f.Value)))
	}
}
