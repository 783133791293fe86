package keys

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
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
	encoding := valuetype.Of(it.Kind).Encoding(c, args[2], it)
	r.Simple("Value at:0x" + strconv.FormatUint(it.Version, 16) + " refcount:1 encoding:" + encoding +
		" serializedlength:" + strconv.Itoa(len(payload)-rdb.FrameBytes) + " lru:0 lru_seconds_idle:0")
}

const (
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
	r.BulkString(valuetype.Of(it.Kind).Encoding(c, args[2], it))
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

// OBJECT IDLETIME key. Access times are not recorded.
func objectIdleTime(c *command.Context, args [][]byte, r *command.Reply) {
	if !c.Head(args[2]).Exists() {
		r.Null()
		return
	}
	if c.IsLoggedScript() && !c.Allows(formats.ScriptReplies) {
		r.Int(0)
		return
	}
	r.Error("ERR idle time not tracked: ringkv does not record when a key was last used. To remove unused keys, give them a TTL or " +
		"select an LRU maxmemory policy")
}

// OBJECT FREQ key
func objectFreq(c *command.Context, args [][]byte, r *command.Reply) {
	if !c.Head(args[2]).Exists() {
		r.Null()
		return
	}
	if count, ok := c.UseCount(args[2]); ok {
		r.Int(int64(count))
		return
	}
	r.Error("ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between " +
		"policies at runtime LRU and LFU data will take some time to adjust.")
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
	it := c.Head(args[2])
	if !it.Exists() {
		r.Null()
		return
	}
	if len(args) == 3 {
		r.Int(c.Store.RoughSizeOf(args[2], it))
	} else { // clients ask for more samples than Redis's five, never for fewer
		r.Int(c.Store.SizeOf(args[2], it))
	}
}
