package workspace

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
)

// scanPartitions runs a SCAN of a database that spans partitions. It asks them for one page, so it has the cursors and the cost of a
// client's SCAN. It uses the keys of the page, and leaves out the ones that the calls have deleted. The first page also has the keys that
// the calls have created.
func (x *execution) scanPartitions(args [][]byte, r *command.Reply) {
	if x.probe != nil {
		x.stop(errProbed)
	}
	// The router manages the stamp of a cursor in a transaction, but does not see the cursors of a script.
	stamps := !x.context.InScript && x.Router.SlotMap != nil
	from, isCursor := command.ParseCursor(args[1])
	if stamps && isCursor {
		args = slices.Clone(args)
		args[1] = strconv.AppendUint(nil, command.StampCursor(from, x.Router.SlotMap.Merges()), 10)
	}
	scanned := x.Cluster.Scan(args)
	page, _ := command.Elements(scanned.Reply)
	switch {
	case bytes.HasPrefix(scanned.Reply, []byte("-ERR ")):
		r.Raw(scanned.Reply)
		return
	case len(page) != 2:
		x.fail(scanned)
	}
	names, _ := command.ListedKeys(x.Router.Databases, nil, page[1])
	names = x.onlyCovered(names)
	x.fetch(names, shortString)
	if x.use(names, noValues); from == 0 {
		names = distinct(append(names, x.onlyCovered(x.createdKeys())...))
	}
	names = slices.DeleteFunc(names, func(key []byte) bool { return !x.isScanned(key, args[2:]) })

	cursor, _ := command.Text(page[0])
	if next, _ := command.ParseCursor(cursor); stamps {
		cursor = strconv.AppendUint(nil, command.WithoutStamp(next), 10)
	}
	r.Array(2)
	r.Bulk(cursor)
	r.Array(len(names))
	for _, key := range names {
		r.Key(key)
	}
}

// createdKeys returns the keys of database 0 that exist in the store, and not with the same type in their partitions.
func (x *execution) createdKeys() (keys [][]byte) {
	for _, key := range x.keys {
		it, exists := x.store.Get(key)
		if r := x.Cache.records[string(key)]; exists && !ring.IsSinglePartition(key) && (!r.Exists() || r.Kind != it.Kind || r.Expired(x.Now)) {
			keys = append(keys, key)
		}
	}
	return keys
}

// isScanned reports whether a used key exists, and matches the valid options of a SCAN.
func (x *execution) isScanned(key []byte, options [][]byte) bool {
	it, exists := x.store.Get(key)
	if !exists || it.Expired(x.Now) {
		return false
	}
	hasName, hasType := true, true
	for option := range slices.Chunk(options, 2) {
		if command.Is(option[0], "MATCH") {
			hasName = string(option[1]) == "*" || command.GlobMatch(option[1], ring.WithoutGroup(key))
		} else if command.Is(option[0], "TYPE") {
			hasType = bytes.EqualFold(command.CString(option[1]), []byte(valuetype.Of(it.Kind).Name))
		}
	}
	return hasName && hasType
}
