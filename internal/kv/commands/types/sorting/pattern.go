package sorting

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// pattern is a BY or GET pattern. Substituting an element for its * yields a key. An optional "->field" suffix selects
// a field of the hash at that key.
type pattern struct {
	dbPrefix []byte // prefix of the database's stored key names
	key      []byte
	star     int    // index of * in key, or -1
	field    []byte // nil if the key holds a string
	self     bool   // the pattern "#", which yields the element itself
}

var arrow = []byte("->")

func parsePattern(arg, dbPrefix []byte) pattern {
	p := pattern{dbPrefix: dbPrefix, key: arg, star: bytes.IndexByte(command.CString(arg), '*'), self: string(command.CString(arg)) == "#"}
	if p.star < 0 {
		return p
	}
	if at := bytes.Index(arg[p.star:], arrow); at >= 0 && p.star+at+len(arrow) < len(arg) {
		p.key, p.field = arg[:p.star+at], arg[p.star+at+len(arrow):]
	}
	return p
}

// isInSlotOf reports whether every key that the pattern can name is in the same slot as key. That requires a complete
// hash tag before the *.
func (p *pattern) isInSlotOf(key []byte) bool {
	if len(p.dbPrefix) > 0 { // a single-partition database has only one slot
		return true
	}
	before := p.key[:p.star]
	open := bytes.IndexByte(before, '{')
	return open >= 0 && bytes.IndexByte(before[open:], '}') > 1 && ring.Slot(before) == ring.Slot(key)
}

// lookup returns the value that the pattern selects for an element, and reports whether it exists.
func (p *pattern) lookup(c *command.Context, element []byte) (value []byte, found bool) {
	switch {
	case p.self:
		return element, true
	case p.star < 0:
		return nil, false
	}
	key := append(append(append(append(c.Scratch(), p.dbPrefix...), p.key[:p.star]...), element...), p.key[p.star+1:]...)
	if c.KeepScratch(key); c.Databases.HasKeyGroups() {
		key = c.Databases.Convert(key)
	}
	c.CanAccess(key) // records the key as needed in a cross-partition run
	it := c.Item(key)
	c.CountLookup(it.Exists())
	switch {
	case !it.Exists():
		return nil, false
	case p.field == nil && it.Kind == store.String:
		return it.Value, true
	case p.field == nil || it.Kind != store.Hash:
		return nil, false
	}
	h := keyspace.OpenHash(c.Store, key, it, c.Now)
	f, found := h.Get(p.field)
	return f.Value, found
}
