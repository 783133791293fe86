package keys

import (
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/keyspace"
	"github.com/ringkv/ringkv/internal/kv/rdb"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// restoreOptions are the options of RESTORE. IDLETIME and FREQ are validated but ignored, because there is no eviction.
type restoreOptions struct{ replace, absolute bool }

func parseRestoreOptions(options [][]byte, r *command.Reply) (o restoreOptions, ok bool) {
	idle, freq := false, false
	for i := 0; i < len(options); i++ {
		more := i+1 < len(options)
		switch {
		case command.Is(options[i], "REPLACE"):
			o.replace = true
		case command.Is(options[i], "ABSTTL"):
			o.absolute = true
		case command.Is(options[i], "IDLETIME") && more && !freq:
			i++
			idle = true
			n, ok := command.IntArg(options[i], r)
			if !ok {
				return o, false
			}
			if n < 0 {
				r.Error("ERR Invalid IDLETIME value, must be >= 0")
				return o, false
			}
		case command.Is(options[i], "FREQ") && more && !idle:
			i++
			freq = true
			n, ok := command.IntArg(options[i], r)
			if !ok {
				return o, false
			}
			if n < 0 || n > 255 {
				r.Error("ERR Invalid FREQ value, must be >= 0 and <= 255")
				return o, false
			}
		default:
			r.Error(command.ErrSyntax)
			return o, false
		}
	}
	return o, true
}

// RESTORE key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME s] [FREQ frequency]
func restore(c *command.Context, args [][]byte, r *command.Reply) {
	o, ok := parseRestoreOptions(args[4:], r)
	if !ok {
		return
	}
	if !o.replace && c.Item(args[1]).Exists() {
		r.Error(command.ErrBusyKey)
		return
	}
	expireAt, ok := command.IntArg(args[2], r)
	if !ok {
		return
	}
	if expireAt < 0 {
		r.Error("ERR Invalid TTL value, must be >= 0")
		return
	}
	if !rdb.VerifyChecksum(args[3]) {
		r.Error("ERR DUMP payload version or checksum are wrong")
		return
	}
	kind, ok := rdb.KindOf(args[3])
	stream := keyspace.OpenStream(c.Store, args[1], store.Item{})
	if !ok || kind != store.Stream && !rdb.Read(args[3], func(rdb.Element) {}) || kind == store.Stream && !rdb.ReadStream(args[3][0], args[3][1:], &stream) {
		stream.Discard()
		r.Error("ERR Bad data format")
		return
	}
	r.OK()
	if expireAt != 0 && !o.absolute {
		if expireAt += c.Now; expireAt < 0 {
			expireAt = 1 // Redis treats an overflow as a time in the past
		}
	}
	if kind == store.String {
		rdb.Read(args[3], func(e rdb.Element) { c.SetString(args[1], e.Name, expireAt) })
		return
	}
	if expireAt != 0 && expireAt <= c.Now {
		stream.Discard()
		c.Store.Delete(args[1])
		return
	}
	if kind == store.Stream {
		stream.Save()
	}
	switch loaded := load(c, args[1], args[3], kind); {
	case !loaded:
		c.Store.Delete(args[1])
	case expireAt != 0:
		c.Store.SetExpiry(args[1], expireAt)
	}
}

// load replaces the key's value with the collection in payload. If all elements have expired, it does nothing and
// returns false.
func load(c *command.Context, key, payload []byte, kind store.Kind) bool {
	switch kind {
	case store.Hash:
		h := keyspace.OpenHash(c.Store, key, store.Item{}, c.Now)
		rdb.Read(payload, func(e rdb.Element) {
			if e.ExpireAt == 0 || e.ExpireAt > c.Now {
				h.Put(keyspace.Field{Name: e.Name, Value: e.Value, ExpireAt: e.ExpireAt})
			}
		})
		h.Save()
		return h.Exists()
	case store.List:
		l := keyspace.OpenList(c.Store, key, store.Item{})
		rdb.Read(payload, func(e rdb.Element) { l.Insert(l.Len(), e.Name) })
		l.Save()
	case store.Set:
		s := keyspace.OpenSet(c.Store, key, store.Item{})
		rdb.Read(payload, func(e rdb.Element) { s.Add(e.Name) })
		s.Save()
	case store.SortedSet:
		s := keyspace.OpenSortedSet(c.Store, key, store.Item{})
		rdb.Read(payload, func(e rdb.Element) { s.Put(e.Name, e.Score) })
		s.Save()
	}
	return true
}

func restoreLength(_ *store.Store, args [][]byte) (key []byte, length int64) {
	rdb.Read(args[3], func(e rdb.Element) { length += int64(len(e.Name) + len(e.Value)) })
	return args[1], length
}

// restoreFormat returns the first batch format that supports the type of the RESTORE payload.
func restoreFormat(args [][]byte) int {
	switch kind, _ := rdb.KindOf(args[3]); kind {
	case store.String:
		return formats.Base
	case store.Stream:
		return formats.Streams
	}
	return formats.Collections
}
