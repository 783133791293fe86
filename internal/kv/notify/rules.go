package notify

import (
	"strings"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/keyspace"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// rule emits the events for an executed command.
type rule func(x *execution)

// rules covers the commands whose event is not simply their name; see byType.
var rules = map[string]rule{
	"set": sets, "setnx": sets, "getset": sets, "msetex": sets, "setex": sets, "psetex": sets,
	"mset": setsMany, "msetnx": setsMany,
	"bitop":    puts(str, "set"),
	"setrange": puts(str, "setrange"),
	"setbit":   setsBit, "bitfield": puts(str, "setbit"),
	"append": always(str, "append"),
	"incr":   puts(str, "incrby"), "decr": puts(str, "incrby"), "incrby": puts(str, "incrby"), "decrby": puts(str, "incrby"),
	"pfmerge": puts(str, "pfadd"),
	"getex":   ends(generic, "expire", "persist"), "getdel": deletes, "delifeq": deletes,

	"del": deletes, "unlink": deletes,
	"expire": ends(generic, "expire", ""), "pexpire": ends(generic, "expire", ""),
	"expireat": ends(generic, "expire", ""), "pexpireat": ends(generic, "expire", ""),
	"persist": puts(generic, "persist"),
	"rename":  renames("rename_from", "rename_to"), "renamenx": renames("rename_from", "rename_to"), "ringkv.move": renames("move_from", "move_to"),
	"copy": replaces("copy_to"), "restore": replaces("restore"),
	"sort":          puts(list, "sortstore"),
	"ringkv.expire": expires,
	"ringkv.swapdb": silent, "ringkv.swapdb.fill": silent,
	"ringkv.run": func(x *execution) { x.takeBack() }, // a script; its commands emit their own events

	"lpush": puts(list, "lpush"), "lpushx": puts(list, "lpush"), "rpush": puts(list, "rpush"), "rpushx": puts(list, "rpush"),
	"lpop": takes(list, "lpop"), "rpop": takes(list, "rpop"), "blpop": takes(list, "lpop"), "brpop": takes(list, "rpop"),
	"lrem": takes(list, "lrem"), "ltrim": trims,
	"lmpop": takesFrom(list, "LEFT", "lpop", "rpop"), "blmpop": takesFrom(list, "LEFT", "lpop", "rpop"),
	"lmove": movesElement, "blmove": movesElement, "rpoplpush": movesElement, "brpoplpush": movesElement,

	"srem": takes(set, "srem"), "spop": takes(set, "spop"),
	"smove": func(x *execution) {
		if len(x.keys) == 0 || string(x.args[1]) == string(x.args[2]) {
			return
		}
		x.take(x.args[1], set, "srem")
		if x.changed(x.args[2]) {
			x.note(x.args[2], set, "sadd")
		}
	},

	"zadd": func(x *execution) {
		event := "zadd"
		for _, option := range x.args[2:] {
			if command.Is(option, "INCR") {
				event = "zincr"
			}
		}
		puts(zset, event)(x)
	},
	"zincrby": puts(zset, "zincr"), "geoadd": puts(zset, "zadd"),
	"zrem": takes(zset, "zrem"), "zremrangebyrank": takes(zset, "zremrangebyrank"),
	"zremrangebyscore": takes(zset, "zremrangebyscore"), "zremrangebylex": takes(zset, "zremrangebylex"),
	"zpopmin": takes(zset, "zpopmin"), "zpopmax": takes(zset, "zpopmax"), "bzpopmin": takes(zset, "zpopmin"), "bzpopmax": takes(zset, "zpopmax"),
	"zmpop": takesFrom(zset, "MIN", "zpopmin", "zpopmax"), "bzmpop": takesFrom(zset, "MIN", "zpopmin", "zpopmax"),
	"georadius": puts(zset, "georadiusstore"), "georadiusbymember": puts(zset, "georadiusstore"),

	"hmset": puts(hash, "hset"), "hsetnx": puts(hash, "hset"), "hsetex": setsFields,
	"hdel": takes(hash, "hdel"), "hgetdel": takes(hash, "hdel"),
	"hpexpire": expiresFields, "hexpireat": expiresFields, "hpexpireat": expiresFields, "hexpire": expiresFields,
	"hgetex": getsFields,

	"xadd": addsEntry, "xack": silent,
	"xreadgroup": reads, "xclaim": reads, "xautoclaim": reads,

	// Writes from the HTTP and gRPC APIs.
	"ringkv.write": sets, "ringkv.writeonce": sets, "ringkv.delete": sets, "ringkv.deleteonce": sets,
	"ringkv.elements.change": elements, "ringkv.elements.delete": elements,
}

// classByType maps each value type to its event class.
var types = [...]Classes{store.String: str, store.Hash: hash, store.List: list, store.Set: set, store.SortedSet: zset, store.Stream: stream}

func silent(*execution) {}

// changed reports whether the command changed key.
func (x *execution) changed(key []byte) bool {
	for i := range x.keys {
		if string(x.keys[i].Key) == string(key) {
			return true
		}
	}
	return false
}

// forEachChanged calls f for each changed key that exists, and emits "del" for each key that the command deleted.
func (x *execution) each(f func(key []byte)) {
	for _, k := range x.keys {
		if x.holds(k.Key) {
			f(k.Key)
		} else if k.Was {
			x.tell(k.Key, generic, "del")
		}
	}
}

// emitRemoval emits an event for the removal of elements, followed by "del" if that deleted the key.
func (x *execution) take(key []byte, class Classes, event string) {
	x.note(key, class, event)
	if !x.holds(key) {
		x.tell(key, generic, "del")
	}
}

// writeRule returns the rule for a command that writes a key, or deletes it if the result is empty.
func puts(class Classes, event string) rule {
	return func(x *execution) { x.each(func(key []byte) { x.note(key, class, event) }) }
}

// alwaysRule is like writeRule, but emits the event even if nothing changed, as Redis does for some commands.
func always(class Classes, event string) rule {
	return func(x *execution) {
		if len(x.keys) == 0 && len(x.reply) > 0 && x.reply[0] != '-' && x.holds(x.args[1]) {
			x.tell(x.args[1], class, event)
		}
		puts(class, event)(x)
	}
}

// byType emits an event that is named after the command, in the class of the key's type.
func (x *execution) byType() {
	if strings.HasPrefix(x.spec.Name, "ringkv.") {
		elements(x) // a write computed by a cross-partition transaction
		return
	}
	x.each(func(key []byte) {
		it, _ := x.context.Store.Get(key)
		x.note(key, types[it.Kind], strings.ReplaceAll(x.spec.FullName, "|", "-"))
	})
}

func deletes(x *execution) { x.each(func([]byte) {}) }

// setRule is the rule for commands that set strings, optionally with a TTL.
func sets(x *execution) {
	keeps := false
	for _, option := range x.args[min(3, len(x.args)):] {
		keeps = keeps || x.spec.Name == "set" && command.Is(option, "KEEPTTL")
	}
	x.each(func(key []byte) {
		x.note(key, str, "set")
		if it, _ := x.context.Store.Get(key); it.ExpireAt != 0 && !keeps {
			x.tell(key, generic, "expire")
		}
	})
}

// msetRule is the rule for MSET, which may name a key twice.
func setsMany(x *execution) {
	for i := 1; i < len(x.args) && len(x.keys) > 0; i += 2 {
		x.note(x.args[i], str, "set")
	}
}

// setbitRule is the rule for SETBIT, which emits an event only if the bit changed or the string grew.
func setsBit(x *execution) {
	for _, k := range x.keys {
		it, _ := x.context.Store.Get(k.Key)
		if !k.Was || len(it.Value) != k.Length || string(x.reply) != ":"+string(x.args[3])+"\r\n" {
			x.note(k.Key, str, "setbit")
		}
	}
}

// ttlRule returns the rule for a command that sets or clears a key's TTL.
func ends(class Classes, later, never string) rule {
	return func(x *execution) {
		x.each(func(key []byte) {
			if it, _ := x.context.Store.Get(key); it.ExpireAt != 0 {
				x.tell(key, class, later)
			} else {
				x.tell(key, class, never)
			}
		})
	}
}

// expiredRule is the rule for the expiry of keys and hash fields.
func expires(x *execution) {
	for _, k := range x.keys {
		if k.Kind == store.ChangeExpire && k.Expires != 0 && k.Expires <= x.context.Now {
			x.tell(k.Key, expired, "expired")
		} else {
			x.take(k.Key, hash, "hexpired")
		}
	}
}

// renameRule returns the rule for a command that renames or moves a key. The destination counts as new.
func renames(from, to string) rule {
	return func(x *execution) {
		if len(x.keys) > 0 {
			x.fresh[string(x.args[2])] = true
			x.begin(x.args[2])
			x.tell(x.args[1], generic, from)
			x.tell(x.args[2], generic, to)
		}
	}
}

// replaceRule returns the rule for a command that creates a key, replacing any existing one.
func replaces(event string) rule {
	return func(x *execution) {
		x.each(func(key []byte) {
			x.fresh[string(key)] = true
			x.note(key, generic, event)
		})
	}
}

// removeRule returns the rule for a command that removes elements.
func takes(class Classes, event string) rule {
	return func(x *execution) {
		for _, k := range x.keys {
			if k.Was || x.holds(k.Key) {
				x.take(k.Key, class, event)
			}
		}
	}
}

// removeFromEndRule is like removeRule for a command whose keys are followed by the end to pop from.
func takesFrom(class Classes, end, event, otherwise string) rule {
	return func(x *execution) {
		keys := x.spec.KeyArgs(x.args)
		if len(keys) == 0 || len(x.keys) == 0 {
			return
		}
		if at := keys[len(keys)-1].Index + 1; at < len(x.args) && !command.Is(x.args[at], end) {
			takes(class, otherwise)(x)
			return
		}
		takes(class, event)(x)
	}
}

// ltrimRule is the rule for LTRIM, for which Redis emits an event even if nothing was removed.
func trims(x *execution) {
	if len(x.keys) == 0 && len(x.reply) > 0 && x.reply[0] == '+' && x.holds(x.args[1]) {
		x.tell(x.args[1], list, "ltrim")
	}
	takes(list, "ltrim")(x)
}

// lmoveRule is the rule for commands that move an element between lists. The push is emitted before the pop.
func movesElement(x *execution) {
	if len(x.keys) == 0 {
		return
	}
	from, to := "rpop", "lpush"
	if strings.HasSuffix(x.spec.Name, "lmove") {
		if command.Is(x.args[3], "LEFT") {
			from = "lpop"
		}
		if command.Is(x.args[4], "RIGHT") {
			to = "rpush"
		}
	}
	x.note(x.args[2], list, to)
	x.take(x.args[1], list, from)
}

// streams calls f with the old and new state of each stream that the command changed.
func (x *execution) streams(f func(key []byte, before, now keyspace.Stream)) {
	for _, k := range x.keys {
		st := x.context.Store
		var was store.Item
		if k.Stream != nil {
			was = store.Item{Kind: store.Stream, Value: k.Stream, Version: 1}
		}
		if it, _ := st.Get(k.Key); it.Exists() && it.Kind == store.Stream {
			f(k.Key, keyspace.OpenStream(st, k.Key, was), keyspace.OpenStream(st, k.Key, it))
		}
	}
}

// xaddRule is the rule for XADD, which may also trim the stream.
func addsEntry(x *execution) {
	gone := func(s keyspace.Stream) uint64 { return s.State().Added - uint64(s.Len()) }
	x.streams(func(key []byte, before, now keyspace.Stream) {
		x.note(key, stream, "xadd")
		if gone(now) > gone(before) {
			x.tell(key, stream, "xtrim")
		}
	})
}

// groupReadRule is the rule for consumer group reads, which emit an event only if they create a consumer.
func reads(x *execution) {
	x.streams(func(key []byte, before, now keyspace.Stream) {
		if now.Members() > before.Members() {
			x.tell(key, stream, "xgroup-createconsumer")
		}
	})
}

// elementsRule is the rule for writes whose original command is unknown, and for collection changes over HTTP. It emits
// the event of the command that adds elements to the key's type.
func elements(x *execution) {
	for _, k := range x.keys {
		it, there := x.context.Store.Get(k.Key)
		if !there {
			x.tell(k.Key, generic, "del")
			continue
		}
		x.note(k.Key, types[it.Kind], map[store.Kind]string{store.String: "set", store.Stream: "xadd", store.Hash: "hset", store.List: "rpush", store.Set: "sadd", store.SortedSet: "zadd"}[it.Kind])
	}
}
