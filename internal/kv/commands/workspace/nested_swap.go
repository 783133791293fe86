package workspace

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

// runSwap runs a SWAPDB among other commands, which must see its result. It renames the keys of both databases in the store, and records
// that as a flush followed by the values. As for RENAME, large values stay in their partitions until they are transferred.
func (x *execution) runSwap(spec *command.Spec, args [][]byte, r *command.Reply) {
	first, ok := command.DatabaseArg(args[1], "", r)
	if !ok {
		return
	}
	second, ok := command.DatabaseArg(args[2], "", r)
	if !ok {
		return
	}
	if r.OK(); first == second {
		return
	}
	x.requireExclusive()
	if x.probe != nil {
		x.stop(errProbed)
	}
	sources := x.useDatabases(spec, first, second)
	swap, destinations := Swap{Router: x.Router, SwapKeys: twophase.SwapKeys{First: first, Second: second}}, make([][]byte, len(sources))
	for i, key := range sources {
		destinations[i] = swap.swapped(key)
	}
	x.all.flushed |= 1<<first | 1<<second
	x.useInPages(destinations, noValues) // their records have the seeds of their partitions
	x.exchange(sources, destinations)

	for _, p := range x.Router.AffectedPartitions(spec, args) {
		x.log.add(p, twophase.AppendCommand(nil, twophase.SwapUnstage(x.Router.PartitionLockKey(p), first, second, 0)), 0)
	}
	for _, key := range destinations {
		x.recordValue(key, nil)
	}
}

// useDatabases uses all keys of the databases, deletes the expired ones from the store, and returns the others.
func (x *execution) useDatabases(spec *command.Spec, databases ...int) [][]byte {
	for _, database := range databases {
		x.LoadMatching(spec, x.Router.Databases.WithoutKeyGroups().AppendStoredKey(nil, database, []byte("*")))
	}
	keys := slices.DeleteFunc(x.keysInStore(), func(key []byte) bool { return !slices.Contains(databases, ring.Database(key)) })
	x.useInPages(keys, movedValues)
	return slices.DeleteFunc(keys, func(key []byte) bool {
		it, _ := x.store.Get(key)
		if it.Expired(x.Now) {
			x.store.Delete(key)
		}
		return it.Expired(x.Now)
	})
}

// useInPages is like use for any number of keys.
func (x *execution) useInPages(keys [][]byte, needed need) {
	for page := range slices.Chunk(keys, listedPage) {
		x.fetch(page, shortString)
		x.use(page, needed)
		x.reserve(0)
	}
}

// exchange renames each source to its destination. A destination that exists is itself a source, with the opposite destination.
func (x *execution) exchange(sources, destinations [][]byte) {
	done := map[string]bool{}
	for i, from := range sources {
		switch to := destinations[i]; {
		case done[string(from)]:
		case x.isInStore(to):
			x.store.Rename(to, placeholder) // no client can know that name
			x.store.Rename(from, to)
			x.store.Rename(placeholder, from)
			done[string(to)] = true
		default:
			x.store.Rename(from, to)
		}
	}
}
