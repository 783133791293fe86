package workspace

import (
	"bytes"
	"crypto/rand"
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/command/twophase"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// placeholder, followed by the key that has the value in its partition, stands in for a long string until a command needs it. Clients
// cannot know it.
var placeholder = []byte(rand.Text())

// maxLockedBytes is the total length of the keys above which a transaction locks all partitions instead. Its commit names each lock.
const maxLockedBytes = 32 << 20

// The lengths up to which a command needs strings, besides Transaction.BlockBytes for one that only moves them.
const (
	noValues  = 0
	allValues = math.MaxInt
)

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
	if ignoresValues(spec, args) {
		needed = noValues
	} else if x.movesBetweenPartitions(spec, args) {
		needed = x.BlockBytes
	}
	x.use(keysOf(spec, args), needed)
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
	if _, used := x.used[string(key)]; !used || x.holdsPlaceholder(key) || x.misordered[string(key)] {
		x.use([][]byte{key}, allValues)
	}
	return true
}

// use adds keys to the store, and to the keys that the result depends on. It loads the strings up to the needed length.
func (x *execution) use(keys [][]byte, needed int) {
	var fresh, omitted, sources [][]byte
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
	x.fetchOrGuess(fresh, needed != noValues)
	for _, key := range fresh {
		if r := x.Cache.records[string(key)]; r != nil {
			it := r.Item
			switch {
			case x.all.isFlushed(key):
				it = store.Item{}
			case r.IsOmitted():
				it.Value = slices.Concat(placeholder, key)
			case !r.Exists() && x.isInStore(key): // it was listed
				x.stop(ErrStale)
			}
			x.store.Adopt(key, it, r.Seed)
		}
	}
	if needed == noValues || x.probe != nil {
		return
	}
	for _, key := range keys {
		x.reorder(key)
		if source, ok := x.placeholderSource(key); ok && x.Cache.records[string(source)].Length <= needed {
			omitted, sources = append(omitted, key), append(sources, bytes.Clone(source))
		}
	}
	x.fetchValues(sources)
	for i, key := range omitted {
		it, _ := x.store.Get(key) // its expiry time may have changed
		it.Value = x.Cache.records[string(sources[i])].Value
		x.store.Adopt(key, it, x.Cache.records[string(key)].Seed)
	}
}

// placeholderSource reports whether a key holds a placeholder. If so, it returns the key whose fetched record that stands for.
func (x *execution) placeholderSource(key []byte) (source []byte, ok bool) {
	it, _ := x.store.Get(key)
	source, ok = bytes.CutPrefix(it.Value, placeholder)
	return source, ok && it.Kind == store.String
}

func (x *execution) holdsPlaceholder(key []byte) bool {
	_, ok := x.placeholderSource(key)
	return ok
}

// fetchOrGuess fetches the keys that the cache lacks. A probe only records them, and so guesses that they do not exist.
func (x *execution) fetchOrGuess(keys [][]byte, needsValues bool) {
	missing := slices.DeleteFunc(slices.Clone(keys), func(key []byte) bool { return x.Cache.records[string(key)] != nil })
	switch {
	case len(missing) == 0:
	case x.probe != nil:
		if x.probe.keys = append(x.probe.keys, missing...); len(x.probe.keys) >= x.probe.limit {
			x.stop(errProbed)
		}
	case x.missesLeft == 0:
		x.stop(errManyMisses)
	case needsValues:
		x.missesLeft--
		x.fetch(missing, longString)
	default:
		x.missesLeft--
		x.fetch(missing, shortString)
	}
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
	for _, reply := range x.Cluster.Read(twophase.CheckWatched(x.Router, watched)) {
		if twophase.HasChanged(reply) {
			return true
		}
		if !twophase.IsExecuted(reply) {
			x.stop(&Failure{Reply: reply})
		}
	}
	return false
}
