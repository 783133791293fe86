package keys

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/keyspace"
	"github.com/ringkv/ringkv/internal/kv/rdb"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// DebugObject implements DEBUG OBJECT key. It reports the value's version in place of the memory address, which
// likewise distinguishes successive values of a key.
func DebugObject(c *command.Context, args [][]byte, r *command.Reply) {
	it := c.Item(args[2])
	if !it.Exists() {
		r.Error("ERR no such key")
		return
	}
	payload := appendDump(c, args[2], it, c.Scratch())
	c.KeepScratch(payload)
	r.Simple("Value at:0x" + strconv.FormatUint(it.Version, 16) + " refcount:1 encoding:" + encodingOf(c, args[2], it) +
		" serializedlength:" + strconv.Itoa(len(payload)-rdb.FrameBytes) + " lru:0 lru_seconds_idle:0")
}

const (
	// embeddedBytes is the maximum length of a string that Redis encodes as embstr.
	embeddedBytes = 44
	// Redis shares one object for each integer below sharedIntegers, and reports sharedIntegerRefCount references to
	// it.
	sharedIntegers        = 10_000
	sharedIntegerRefCount = 1<<31 - 1
)

// OBJECT ENCODING key. The reply is the encoding that Redis would choose for a newly set value.
func objectEncoding(c *command.Context, args [][]byte, r *command.Reply) {
	it := c.Item(args[2])
	if !it.Exists() {
		r.Null()
		return
	}
	if it.Kind != store.String && c.Store.MetadataCount(store.Settings) > 0 && c.ShouldOffload(int(it.Collection().Trees[0].Count)) {
		return
	}
	r.BulkString(encodingOf(c, args[2], it))
}

// encodingOf returns the name of the encoding that Redis would use for an item.
func encodingOf(c *command.Context, key []byte, it store.Item) string {
	switch it.Kind {
	case store.Hash:
		h := keyspace.OpenHash(c.Store, key, it, c.Now)
		return h.EncodingBySettings()
	case store.List:
		l := keyspace.OpenList(c.Store, key, it)
		return l.EncodingBySettings()
	case store.Set:
		s := keyspace.OpenSet(c.Store, key, it)
		return s.EncodingBySettings()
	case store.SortedSet:
		s := keyspace.OpenSortedSet(c.Store, key, it)
		return s.EncodingBySettings()
	case store.Stream:
		return "stream"
	}
	return encoding(it.Value)
}

func encoding(value []byte) string {
	_, integer := command.ParseInt(value)
	switch {
	case integer:
		return "int"
	case len(value) <= embeddedBytes:
		return "embstr"
	}
	return "raw"
}

// OBJECT REFCOUNT key
func objectRefCount(c *command.Context, args [][]byte, r *command.Reply) {
	it := c.Item(args[2])
	n, integer := command.ParseInt(it.Value)
	switch {
	case !it.Exists():
		r.Null()
	case it.Kind == store.String && integer && n >= 0 && n < sharedIntegers:
		r.Int(sharedIntegerRefCount)
	default:
		r.Int(1)
	}
}

// OBJECT IDLETIME key. Accesses are not tracked, so the idle time is always 0.
func objectIdleTime(c *command.Context, args [][]byte, r *command.Reply) {
	if !c.Item(args[2]).Exists() {
		r.Null()
		return
	}
	r.Int(0)
}

// OBJECT FREQ key
func objectFreq(c *command.Context, args [][]byte, r *command.Reply) {
	if !c.Item(args[2]).Exists() {
		r.Null()
		return
	}
	r.Error("ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.")
}

// MEMORY USAGE key [SAMPLES count]
func memoryUsage(c *command.Context, args [][]byte, r *command.Reply) {
	for i := 3; i < len(args); i += 2 {
		if !command.Is(args[i], "SAMPLES") || i+1 == len(args) {
			r.Error(command.ErrSyntax)
			return
		}
		n, ok := command.IntArg(args[i+1], r)
		if !ok {
			return
		}
		if n < 0 {
			r.Error(command.ErrSyntax)
			return
		}
	}
	it := c.Item(args[2])
	if !it.Exists() {
		r.Null()
		return
	}
	r.Int(c.Store.SizeOf(args[2], it))
}
