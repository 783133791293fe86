package workspace

import (
	"bytes"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// maxLockedBytes is the total length of the keys above which a transaction locks all partitions instead. Its commit names each lock.
const maxLockedBytes = 32 << 20

// need says how much of its strings a command uses.
type need uint8

const (
	noValues    need = iota
	someBytes        // through a command.StringView
	movedValues      // it only moves them to other partitions
	allValues
)

// usesStringView reports whether a command reads and changes strings only through a command.StringView.
func usesStringView(spec *command.Spec) bool {
	switch spec.Name {
	case "strlen", "append", "getrange", "substr", "setrange", "getbit", "setbit", "bitfield", "bitfield_ro", "bitcount", "bitpos":
		return true
	}
	return false
}

// ignoresValues reports whether a command never looks at the strings that its keys hold.
func ignoresValues(spec *command.Spec, args [][]byte) bool {
	switch spec.Name {
	case "del", "unlink", "exists", "touch", "type", "persist", "ttl", "pttl", "expiretime", "pexpiretime",
		"expire", "pexpire", "expireat", "pexpireat", "setex", "psetex", "setnx", "mset", "msetnx":
		return true
	case "set":
		return !slices.ContainsFunc(args[3:], func(option []byte) bool {
			return command.Is(option, "GET") || len(option) > 2 && command.Is(option[:2], "IF")
		})
	}
	return false
}

func keysOf(spec *command.Spec, args [][]byte) (keys [][]byte) {
	spec.AnyKey(args, func(key []byte) bool {
		keys = append(keys, key)
		return false
	})
	return keys
}

// Prepare implements command.Workspace.
func (x *execution) Prepare(spec *command.Spec, args [][]byte) {
	needed := allValues
	switch {
	case ignoresValues(spec, args):
		needed = noValues
	case usesStringView(spec):
		needed = someBytes
	case x.movesBetweenPartitions(spec, args):
		needed = movedValues
	}
	x.useFor(spec, keysOf(spec, args), needed)
}

// movesBetweenPartitions reports whether a command only copies a value, and is recorded by its result. A long string then goes from
// partition to partition as a Transfer.
func (x *execution) movesBetweenPartitions(spec *command.Spec, args [][]byte) bool {
	if spec.Name != "copy" && spec.Name != "rename" && spec.Name != "renamenx" && !isMove(spec, args) {
		return false
	}
	_, one := x.Router.OnePartition(spec, args)
	return !one
}

// Load implements command.Workspace.
func (x *execution) Load(key []byte) bool {
	if _, used := x.used[string(key)]; !used || x.omittedString(key) != nil || x.misordered[string(key)] {
		x.use([][]byte{key}, allValues)
	}
	return true
}

// use adds keys to the store, and to the keys that the result depends on.
func (x *execution) use(keys [][]byte, needed need) { x.useFor(nil, keys, needed) }

// useFor is use for the keys of a command.
func (x *execution) useFor(spec *command.Spec, keys [][]byte, needed need) {
	var fresh [][]byte
	for _, key := range keys {
		if _, used := x.used[string(key)]; !used {
			x.used[string(key)] = struct{}{}
			fresh, x.keyBytes = append(fresh, bytes.Clone(key)), x.keyBytes+len(key)
		}
	}
	if x.keyBytes > maxLockedBytes && x.probe == nil {
		x.requireExclusive()
	}
	x.keys = append(x.keys, fresh...)
	x.fetchIfListed(fresh)
	x.fetchMissing(spec, fresh, needed != noValues)
	for _, key := range fresh {
		if r := x.Cache.records[string(key)]; r != nil {
			it := r.Item
			switch {
			case x.all.isFlushed(key) && x.covers(key):
				it = store.Item{}
			case r.IsOmitted():
				it.Value = x.newPlaceholder(&stringVersion{stringSource: &stringSource{owner: key}, length: r.Length})
			case !r.Exists() && x.isInStore(key): // it was listed
				x.stop(ErrStale)
			}
			x.store.Adopt(key, it, r.Seed)
		} else if r := x.probe.guess(spec); r != nil {
			x.store.Adopt(key, r.Item, r.Seed)
		}
	}
	if needed == noValues || x.probe != nil {
		return
	}
	for _, key := range keys {
		x.reorder(key)
	}
	x.loadStrings(keys, needed)
}

// fetchMissing fetches the keys of a command that the cache lacks. A probe only collects them.
func (x *execution) fetchMissing(spec *command.Spec, keys [][]byte, needsValues bool) {
	missing := slices.DeleteFunc(slices.Clone(keys), func(key []byte) bool { return x.Cache.records[string(key)] != nil })
	switch {
	case x.probe != nil:
		if x.probe.add(missing) {
			x.stop(errProbed)
		}
		return
	case len(missing) == 0:
		return
	case x.missesLeft == 0:
		x.stop(errManyMisses)
	case needsValues:
		x.fetch(missing, longString)
	default:
		x.fetch(missing, shortString)
	}
	x.missesLeft--
	x.missed[spec] = x.Cache.records[string(missing[0])]
}

// hasChanged reports whether a watched key has changed since WATCH, in its partition or through an earlier call in the workspace.
// The keys are fetched first, so their validation also covers the time after this check.
func (x *execution) hasChanged(watched []command.Watched) bool {
	keys := make([][]byte, len(watched))
	for i, w := range watched {
		keys[i] = w.Key
	}
	if x.use(keys, noValues); x.probe != nil || len(keys) == 0 {
		return false
	}
	for _, w := range watched {
		if x.store.SetSince(w.Key, store.PartialRevision) || w.Token&1 != 0 && !x.context.Item(w.Key).Exists() {
			return true
		}
	}
	for _, r := range x.Cluster.Read(twophase.CheckWatched(x.Router, watched)...) {
		if r.Status == twophase.Changed {
			return true
		}
		if r.HasFailed() {
			x.fail(r)
		}
	}
	return false
}
