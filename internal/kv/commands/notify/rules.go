package notify

import (
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// rule emits the events for an executed command.
type rule func(x *execution)

// rules covers the commands whose event is not simply their name; see byType.
var rules = map[string]rule{
	"set": setRule, "setnx": setRule, "getset": setRule, "setex": setRule, "psetex": setRule,
	"mset": msetRule, "msetnx": msetRule, "msetex": msetexRule,
	"bitop":    writeRule(str, "set"),
	"setrange": writeRule(str, "setrange"),
	"setbit":   setbitRule, "bitfield": writeRule(str, "setbit"),
	"append": alwaysRule(str, "append"),
	"incr":   writeRule(str, "incrby"), "decr": writeRule(str, "incrby"),
	"incrby": writeRule(str, "incrby"), "decrby": writeRule(str, "incrby"),
	"pfmerge": writeRule(str, "pfadd"),
	"getex":   ttlRule(generic, "expire", "persist"), "getdel": deleteRule, "delifeq": deleteRule, "delex": deleteRule,
	"increx": increxRule,

	"del": deleteRule, "unlink": deleteRule,
	"expire": ttlRule(generic, "expire", ""), "pexpire": ttlRule(generic, "expire", ""),
	"expireat": ttlRule(generic, "expire", ""), "pexpireat": ttlRule(generic, "expire", ""),
	"persist": writeRule(generic, "persist"),
	"rename":  renameRule("rename_from", "rename_to"), "renamenx": renameRule("rename_from", "rename_to"),
	"ringkv.move": renameRule("move_from", "move_to"),
	"copy":        replaceRule("copy_to"), "restore": replaceRule("restore"),
	"sort":           writeRule(list, "sortstore"),
	"ringkv.expire":  expiredRule,
	"ringkv.evict":   evictedRule,
	"ringkv.store":   capturedRule,
	"ringkv.unstage": capturedRule,
	"ringkv.replay":  silent, // its commands emit their own events
	"ringkv.swapdb":  silent, "ringkv.swapdb.fill": silent, "ringkv.swapdb.unstage": silent, "ringkv.layout": silent,
	"ringkv.regroup": silent,
	"ringkv.run":     func(x *execution) { x.rollback() }, // a script; its commands emit their own events

	"lpush": writeRule(list, "lpush"), "lpushx": writeRule(list, "lpush"),
	"rpush": writeRule(list, "rpush"), "rpushx": writeRule(list, "rpush"),
	"lpop": removeRule(list, "lpop"), "rpop": removeRule(list, "rpop"), "blpop": removeRule(list, "lpop"), "brpop": removeRule(list, "rpop"),
	"lrem": removeRule(list, "lrem"), "ltrim": ltrimRule,
	"lmpop": removeFromEndRule(list, "LEFT", "lpop", "rpop"), "blmpop": removeFromEndRule(list, "LEFT", "lpop", "rpop"),
	"lmove": lmoveRule, "blmove": lmoveRule, "rpoplpush": lmoveRule, "brpoplpush": lmoveRule,

	"srem": removeRule(set, "srem"), "spop": removeRule(set, "spop"),
	"smove": func(x *execution) {
		if len(x.keys) == 0 || string(x.args[1]) == string(x.args[2]) {
			return
		}
		x.emitRemoval(x.args[1], set, "srem")
		if x.changed(x.args[2]) {
			x.emitWrite(x.args[2], set, "sadd")
		}
	},

	"zadd": func(x *execution) {
		event := "zadd"
		for _, option := range x.args[2:] {
			if command.Is(option, "INCR") {
				event = "zincr"
			}
		}
		writeRule(zset, event)(x)
	},
	"zincrby": writeRule(zset, "zincr"), "geoadd": writeRule(zset, "zadd"),
	"zrem": removeRule(zset, "zrem"), "zremrangebyrank": removeRule(zset, "zremrangebyrank"),
	"zremrangebyscore": removeRule(zset, "zremrangebyscore"), "zremrangebylex": removeRule(zset, "zremrangebylex"),
	"zpopmin": removeRule(zset, "zpopmin"), "zpopmax": removeRule(zset, "zpopmax"),
	"bzpopmin": removeRule(zset, "zpopmin"), "bzpopmax": removeRule(zset, "zpopmax"),
	"zmpop": removeFromEndRule(zset, "MIN", "zpopmin", "zpopmax"), "bzmpop": removeFromEndRule(zset, "MIN", "zpopmin", "zpopmax"),
	"georadius": writeRule(zset, "georadiusstore"), "georadiusbymember": writeRule(zset, "georadiusstore"),

	"hmset": writeRule(hash, "hset"), "hsetnx": writeRule(hash, "hset"), "hsetex": hsetexRule,
	"hdel": removeRule(hash, "hdel"), "hgetdel": removeRule(hash, "hdel"),
	"hpexpire": hexpireRule, "hexpireat": hexpireRule, "hpexpireat": hexpireRule, "hexpire": hexpireRule,
	"hgetex": hgetexRule,

	"xadd": xaddRule, "xack": silent, "xnack": silent, "xcfgset": silent, "xidmprecord": silent,
	"xdelex": xdelexRule, "xackdel": xdelexRule,
	"xreadgroup": groupReadRule, "xclaim": groupReadRule, "xautoclaim": groupReadRule,

	"json.del": removeRule(module, "json.del"), "json.forget": removeRule(module, "json.del"),

	// Writes from the HTTP and gRPC APIs.
	"ringkv.write": setRule, "ringkv.writeonce": setRule, "ringkv.delete": setRule, "ringkv.deleteonce": setRule,
	"ringkv.elements.change": elementsRule, "ringkv.elements.delete": elementsRule,
	"ringkv.document.set": documentRule("json.set"), "ringkv.document.merge": documentRule("json.merge"),
	"ringkv.document.delete": removeRule(module, "json.del"),
}

func silent(*execution) {}

// changed reports whether the command changed key.
func (x *execution) changed(key []byte) bool {
	return slices.ContainsFunc(x.keys, func(k store.Event) bool { return string(k.Key) == string(key) })
}

// forEachChanged calls f for each changed key that exists, and emits "del" for each key that the command deleted.
func (x *execution) forEachChanged(f func(key []byte)) {
	for _, k := range x.keys {
		if x.exists(k.Key) {
			f(k.Key)
		} else if k.Before.Exists() {
			x.emit(k.Key, generic, "del")
		}
	}
}

// emitRemoval emits an event for the removal of elements, followed by "del" if that deleted the key.
func (x *execution) emitRemoval(key []byte, class Classes, event string) {
	x.emitWrite(key, class, event)
	if !x.exists(key) {
		x.emit(key, generic, "del")
	}
}

// writeRule returns the rule for a command that writes a key, or deletes it if the result is empty.
func writeRule(class Classes, event string) rule {
	return func(x *execution) { x.forEachChanged(func(key []byte) { x.emitWrite(key, class, event) }) }
}

// documentRule is the rule for a write of a document that may also set its TTL.
func documentRule(event string) rule {
	return func(x *execution) {
		x.forEachChanged(func(key []byte) {
			x.emitWrite(key, module, event)
			if it, _ := x.context.Store.Head(key); it.ExpireAt != 0 && it.ExpireAt != x.keys[0].Before.ExpireAt {
				x.emit(key, generic, "expire")
			}
		})
	}
}

// alwaysRule is like writeRule, but emits the event even if nothing changed, as Redis does for some commands.
func alwaysRule(class Classes, event string) rule {
	return func(x *execution) {
		if len(x.keys) == 0 && len(x.reply) > 0 && x.reply[0] != '-' && x.exists(x.args[1]) {
			x.emit(x.args[1], class, event)
		}
		writeRule(class, event)(x)
	}
}

// byType emits an event that is named after the command, in the class of the key's type.
func (x *execution) byType() {
	if strings.HasPrefix(x.spec.Name, "ringkv.") {
		elementsRule(x) // a write computed by a cross-partition transaction
		return
	}
	x.forEachChanged(func(key []byte) {
		it, _ := x.context.Store.Head(key)
		x.emitWrite(key, classOf(it.Kind), strings.ReplaceAll(x.spec.FullName, "|", "-"))
	})
}

func deleteRule(x *execution) { x.forEachChanged(func([]byte) {}) }

// setRule is the rule for commands that set strings, optionally with a TTL.
func setRule(x *execution) {
	keeps := false
	for _, option := range x.args[min(3, len(x.args)):] {
		keeps = keeps || x.spec.Name == "set" && command.Is(option, "KEEPTTL")
	}
	x.forEachChanged(func(key []byte) {
		x.emitWrite(key, str, "set")
		if it, _ := x.context.Store.Head(key); it.ExpireAt != 0 && !keeps {
			x.emit(key, generic, "expire")
		}
	})
}

// increxRule is the rule for INCREX.
func increxRule(x *execution) {
	event, setsTTL, onlyNew := "incrby", false, false
	for _, option := range x.args[2:] {
		if command.Is(option, "BYFLOAT") {
			event = "incrbyfloat"
		}
		setsTTL, onlyNew = setsTTL || command.ExpireUnitOf(option) != command.NoUnit, onlyNew || command.Is(option, "ENX")
	}
	x.forEachChanged(func(key []byte) {
		x.emitWrite(key, str, event)
		hadTTL := x.keys[0].Before.Exists() && x.keys[0].Before.ExpireAt != 0
		if it, _ := x.context.Store.Head(key); setsTTL && !(onlyNew && hadTTL) {
			x.emit(key, generic, "expire")
		} else if hadTTL && it.ExpireAt == 0 {
			x.emit(key, generic, "persist")
		}
	})
}

// msetRule is the rule for MSET, which may name a key twice.
func msetRule(x *execution) {
	for i := 1; i < len(x.args) && len(x.keys) > 0; i += 2 {
		x.emitWrite(x.args[i], str, "set")
	}
}

// msetexRule is the rule for MSETEX. Unlike SET, it emits "expire" before "set", as Redis does.
func msetexRule(x *execution) {
	first, last, step := x.spec.KeyRange(x.args)
	if len(x.keys) == 0 || !x.exists(x.args[first]) { // nothing was written, or the time has passed
		setRule(x)
		return
	}
	setsTTL := slices.ContainsFunc(x.args[last+step:], func(option []byte) bool { return command.ExpireUnitOf(option) != command.NoUnit })
	for i := first; i <= last; i += step {
		if x.emitIfNew(x.args[i]); setsTTL {
			x.emit(x.args[i], generic, "expire")
		}
		x.emit(x.args[i], str, "set")
	}
}

// setbitRule is the rule for SETBIT, which emits an event only if the bit changed or the string grew.
func setbitRule(x *execution) {
	for _, k := range x.keys {
		it, _ := x.context.Store.Head(k.Key)
		if !k.Before.Exists() || it.Len() != k.Before.Len() || string(x.reply) != ":"+string(x.args[3])+"\r\n" {
			x.emitWrite(k.Key, str, "setbit")
		}
	}
}

// ttlRule returns the rule for a command that sets or clears a key's TTL.
func ttlRule(class Classes, withTTL, withoutTTL string) rule {
	return func(x *execution) {
		x.forEachChanged(func(key []byte) {
			if it, _ := x.context.Store.Head(key); it.ExpireAt != 0 {
				x.emit(key, class, withTTL)
			} else {
				x.emit(key, class, withoutTTL)
			}
		})
	}
}

// expiredRule is the rule for the expiry of keys and hash fields.
func expiredRule(x *execution) {
	for _, k := range x.keys {
		if k.Kind == store.ChangeExpire && k.Before.ExpireAt != 0 && k.Before.ExpireAt <= x.context.Now {
			x.emit(k.Key, expired, "expired")
		} else {
			x.emitRemoval(k.Key, hash, "hexpired")
		}
	}
}

func evictedRule(x *execution) {
	for _, k := range x.keys {
		if k.Kind == store.ChangeExpire {
			x.emit(k.Key, expired, "expired")
		} else {
			x.emit(k.Key, evicted, "evicted")
		}
	}
}

// renameRule returns the rule for a command that renames or moves a key. The destination counts as new.
func renameRule(from, to string) rule {
	return func(x *execution) {
		if len(x.keys) > 0 {
			x.isNew[string(x.args[2])] = true
			x.emitIfNew(x.args[2])
			x.emit(x.args[1], generic, from)
			x.emit(x.args[2], generic, to)
		}
	}
}

// replaceRule returns the rule for a command that creates a key, replacing any existing one.
func replaceRule(event string) rule {
	return func(x *execution) {
		x.forEachChanged(func(key []byte) {
			x.isNew[string(key)] = true
			x.emitWrite(key, generic, event)
		})
	}
}

// removeRule returns the rule for a command that removes elements.
func removeRule(class Classes, event string) rule {
	return func(x *execution) {
		for _, k := range x.keys {
			if k.Before.Exists() || x.exists(k.Key) {
				x.emitRemoval(k.Key, class, event)
			}
		}
	}
}

// removeFromEndRule is like removeRule for a command whose keys are followed by the end to pop from.
func removeFromEndRule(class Classes, end, event, otherwise string) rule {
	return func(x *execution) {
		keys := x.spec.KeyArgs(x.args)
		if len(keys) == 0 || len(x.keys) == 0 {
			return
		}
		if at := keys[len(keys)-1].Index + 1; at < len(x.args) && !command.Is(x.args[at], end) {
			removeRule(class, otherwise)(x)
			return
		}
		removeRule(class, event)(x)
	}
}

// ltrimRule is the rule for LTRIM, for which Redis emits an event even if nothing was removed.
func ltrimRule(x *execution) {
	if len(x.keys) == 0 && len(x.reply) > 0 && x.reply[0] == '+' && x.exists(x.args[1]) {
		x.emit(x.args[1], list, "ltrim")
	}
	removeRule(list, "ltrim")(x)
}

// lmoveRule is the rule for commands that move an element between lists. The push is emitted before the pop.
func lmoveRule(x *execution) {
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
	x.emitWrite(x.args[2], list, to)
	x.emitRemoval(x.args[1], list, from)
}

// streams calls f with the old and new state of each stream that the command changed.
func (x *execution) streams(f func(key []byte, before, now keyspace.Stream)) {
	for _, k := range x.keys {
		st := x.context.Store
		var was store.Item
		if k.Before.Kind == store.Stream && !k.Before.IsCold() {
			was = store.Item{Kind: store.Stream, Value: k.Before.Value, Version: 1}
		}
		if it, _ := st.Get(k.Key); it.Exists() && it.Kind == store.Stream {
			f(k.Key, keyspace.OpenStream(st, k.Key, was), keyspace.OpenStream(st, k.Key, it))
		}
	}
}

// xaddRule is the rule for XADD, which may also trim the stream.
func xaddRule(x *execution) {
	gone := func(s keyspace.Stream) uint64 { return s.State().Added - uint64(s.Len()) }
	x.streams(func(key []byte, before, now keyspace.Stream) {
		if now.State().Added == before.State().Added {
			return // a duplicate
		}
		x.emitWrite(key, stream, "xadd")
		if gone(now) > gone(before) {
			x.emit(key, stream, "xtrim")
		}
	})
}

// xdelexRule is the rule for commands that may change consumer groups without deleting an entry.
func xdelexRule(x *execution) {
	x.streams(func(key []byte, before, now keyspace.Stream) {
		if now.Len() < before.Len() {
			x.emit(key, stream, "xdel")
		}
	})
}

// groupReadRule is the rule for consumer group reads, which emit an event only if they create a consumer.
func groupReadRule(x *execution) {
	x.streams(func(key []byte, before, now keyspace.Stream) {
		if now.NumGroupsAndConsumers() > before.NumGroupsAndConsumers() {
			x.emit(key, stream, "xgroup-createconsumer")
		}
	})
}

// elementsRule is the rule for writes whose original command is unknown, and for collection changes over HTTP. It emits
// the event of the command that adds elements to the key's type.
func elementsRule(x *execution) {
	for _, k := range x.keys {
		it, there := x.context.Store.Head(k.Key)
		if !there {
			x.emit(k.Key, generic, "del")
			continue
		}
		x.emitWrite(k.Key, classOf(it.Kind), valuetype.Of(it.Kind).WriteEvent)
	}
}
