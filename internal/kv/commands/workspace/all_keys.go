package workspace

import (
	"bytes"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Some commands concern all keys or all partitions. Locks on keys would not keep others from being created, so a listing, DBSIZE, a
// flush and SCRIPT LOAD need Transaction.Exclusive, and then nothing in the partitions can change:
//
//   - DBSIZE adds the changes in the store to the counts of the partitions.
//   - A listed key is only a name in the store until a command uses it.
//   - A flush deletes the keys in the store, and the keys that are used later start out missing.

const (
	// listedMisses is the number of listed keys that are fetched one at a time. After that, all are fetched, in groups of listedPage.
	listedMisses = 64
	listedPage   = 16 << 10
	// listingCopies is how often a listed name is in memory besides the store: in the replies, and in two tables.
	listingCopies = 4
)

// allKeys is an execution's state for these commands.
type allKeys struct {
	patterns  map[string]bool // that have been listed
	names     [][]byte        // listed keys whose records have not been fetched together yet
	nameBytes int64
	misses    int
	flushed   uint16 // a bit for each database
	covered   []bool // by partition; see coversPartition
}

func (a *allKeys) isFlushed(key []byte) bool { return a.flushed>>ring.Database(key)&1 != 0 }

func (x *execution) requireExclusive() {
	if !x.Exclusive {
		x.stop(ErrNotExclusive)
	}
}

// LoadMatching implements command.Workspace.
func (x *execution) LoadMatching(spec *command.Spec, pattern []byte) bool {
	x.requireExclusive()
	needsNames := !isFlush(spec) && spec.Name != "dbsize" && (spec.Name != "scan" || x.context.SinglePartition)
	if !needsNames || x.all.patterns[string(pattern)] || x.all.isFlushed(pattern) {
		return true
	}
	if x.probe != nil {
		x.stop(errProbed)
	}
	x.all.patterns[string(pattern)] = true
	r := x.Cluster.Keys(pattern)
	names, ok := command.ListedKeys(x.Router.Databases, pattern, r.Reply)
	if !ok {
		x.fail(r)
	}
	x.all.nameBytes += listingCopies * int64(len(r.Reply))
	x.addNames(x.onlyCovered(names))
	return true
}

// addNames adds an empty string to the store for each listed key that no command has used.
func (x *execution) addNames(names [][]byte) {
	for page := range slices.Chunk(names, listedPage) {
		x.reserve(0)
		for _, key := range page {
			if _, used := x.used[string(key)]; !used && !x.isInStore(key) {
				x.store.Adopt(key, store.Item{Kind: store.String, Version: 1}, 0)
				x.all.names = append(x.all.names, key)
			}
		}
	}
}

func (x *execution) isInStore(key []byte) bool {
	_, found := x.store.Get(key)
	return found
}

// fetchIfListed fetches keys that are about to be used for the first time, if one of them is only a name. A probe could not find those.
func (x *execution) fetchIfListed(keys [][]byte) {
	if len(x.all.names) == 0 || !slices.ContainsFunc(keys, x.isInStore) {
		return
	}
	if x.all.misses++; x.all.misses > listedMisses {
		x.fetchListed()
	}
	x.fetch(keys, shortString)
}

func (x *execution) fetchListed() {
	for page := range slices.Chunk(x.all.names, listedPage) {
		x.fetch(page, shortString)
	}
	x.all.names = nil
}

// prepareScan loads the types of the listed keys for a SCAN that filters by type.
func (x *execution) prepareScan(args [][]byte) {
	if slices.ContainsFunc(args[2:], func(option []byte) bool { return command.Is(option, "TYPE") }) {
		x.fetchListed()
		x.use(x.keysInStore(), noValues)
	}
}

func (x *execution) keysInStore() (keys [][]byte) {
	for cursor, more := uint64(0), true; more; more = cursor != 0 {
		cursor = x.store.Scan(cursor, listedPage, func(key []byte, _ store.Item) bool {
			keys = append(keys, bytes.Clone(key))
			return true
		})
	}
	return keys
}

// countKeys returns the reply to DBSIZE.
func (x *execution) countKeys(database int) int64 {
	x.requireExclusive()
	if x.all.flushed>>database&1 != 0 {
		return int64(x.store.Database(database).Keys)
	}
	count := x.fetchCount(database)
	for name := range x.used {
		if r, key := x.Cache.records[name], []byte(name); r != nil && ring.Database(key) == database && x.covers(key) {
			switch exists := x.isInStore(key); {
			case exists && !r.Exists():
				count++
			case !exists && r.Exists():
				count--
			}
		}
	}
	return count
}

// fetchCount returns the number of keys that a database has in the partitions.
func (x *execution) fetchCount(database int) int64 {
	total, known := x.Cache.counts[database]
	if known {
		return total
	}
	var requests []twophase.Request
	for _, p := range x.coveredPartitions() {
		requests = append(requests, twophase.Count(x.Router, p, database))
	}
	if len(requests) == 0 {
		return 0
	}
	for _, r := range x.Cluster.Read(requests...) {
		count, _, ok := command.ReplyHeader(r.Reply, ':')
		if !ok {
			x.fail(r)
		}
		total += count
	}
	if x.Cache.counts == nil {
		x.Cache.counts = map[int]int64{}
	}
	x.Cache.counts[database] = total
	return total
}

// isBroadcast reports whether a command is a flush, or another write that every partition executes, such as SCRIPT LOAD.
func isBroadcast(spec *command.Spec) bool {
	return spec.Scope == command.Partitions && spec.IsWrite() && (spec.Group == scriptingGroup || isFlush(spec))
}

func isFlush(spec *command.Spec) bool {
	return spec.Name == "flushall" || spec.Name == "flushdb" || spec.Name == "ringkv.flushdb"
}

// runBroadcast runs a command for which isBroadcast is true, and records it for its partitions.
func (x *execution) runBroadcast(spec *command.Spec, args [][]byte, r *command.Reply) {
	x.requireExclusive()
	c, from := x.context, len(r.Buf)
	if isFlush(spec) {
		c.Store = store.New(0) // only its reply is needed
	}
	spec.Run(c, args, r)
	if c.Store = x.store.Store; bytes.HasPrefix(r.Buf[min(from, len(r.Buf)):], []byte("-")) {
		return
	}
	partitions := x.coveredPartitions()
	switch {
	case spec.Name == "flushall":
		x.flush(1<<ring.Databases - 1)
	case !isFlush(spec):
		partitions = x.Router.AllPartitions()
	case c.Database == 0:
		x.flush(1)
		args = [][]byte{[]byte("ringkv.flushdb")}
	default:
		x.flush(1 << c.Database)
		_, args = command.InDatabase(c.Database, spec, args)
		partitions = []uint32{x.partitionOf(args[1])}
	}
	for _, p := range partitions {
		x.log.add(p, twophase.AppendCommand(nil, args), 0)
	}
}

// flush deletes keys one by one, because undoing Store.Clear would lose the keys that are adopted after it.
func (x *execution) flush(databases uint16) {
	x.all.flushed |= databases
	for _, key := range x.onlyCovered(x.keysInStore()) {
		if databases>>ring.Database(key)&1 != 0 {
			x.store.Delete(key)
		}
	}
}

// undoFlushes makes the keys that a stopped script was the first to use load again, if it has flushed a database.
func (x *execution) undoFlushes() {
	if x.all.flushed != x.script.flushed {
		for _, key := range x.keys[x.script.keys:] {
			delete(x.used, string(key))
		}
		x.all.flushed = x.script.flushed
	}
}
