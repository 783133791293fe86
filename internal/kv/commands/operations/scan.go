package operations

import (
	"bytes"
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// ScanArgs returns the command that scans the keys with the given prefix. It starts at cursor (0 for a new scan),
// visits about count keys, and returns at most valueBytes of values.
func ScanArgs(cursor uint64, prefix []byte, count, valueBytes int) (*command.Spec, [][]byte) {
	return scanSpec, [][]byte{[]byte(scanSpec.Name), strconv.AppendUint(nil, cursor, 10), prefix,
		strconv.AppendInt(nil, int64(count), 10), strconv.AppendInt(nil, int64(valueBytes), 10)}
}

// scanForLayout implements command.LayoutHooks.ForLayout.
func scanForLayout(s *command.Spec, args [][]byte, layout ring.Layout) (*command.Spec, [][]byte) {
	if layout = layout.WithoutKeyGroups(); !layout.IsForeign(args[2]) {
		return s, args
	}
	return s, [][]byte{args[0], args[1], layout.Convert(args[2]), args[3], args[4]}
}

// hasPrefix reports whether a stored key begins with a stored prefix, which never names a key group.
func hasPrefix(key, prefix []byte) bool { return bytes.HasPrefix(ring.WithoutGroup(key), prefix) }

// ReadArgs returns the command that reads keys.
func ReadArgs(keys ...[]byte) (*command.Spec, [][]byte) {
	return readSpec, append([][]byte{[]byte(readSpec.Name)}, keys...)
}

// ScannedKey is a key that a scan found.
type ScannedKey struct {
	Key []byte
	// Item describes the key. Its value is omitted if it exceeds the remaining byte limit.
	Item OpResult
	// HasValue reports whether Item includes the value.
	HasValue bool
}

// IsScan reports whether spec is RINGKV.SCAN.
func IsScan(spec *command.Spec) bool { return spec == scanSpec }

// scan implements RINGKV.SCAN cursor prefix count bytes. The reply is the next cursor, as in SCAN, followed for each
// key by its name, an OpResult, and 1 or 0 depending on whether the value is included.
func scan(c *command.Context, args [][]byte, r *command.Reply) {
	pos, ok := c.Cursor(args[1], r)
	if !ok {
		return
	}
	prefix := args[2]
	count, ok := command.IntArg(args[3], r)
	if !ok {
		return
	}
	left, ok := command.IntArg(args[4], r)
	if !ok {
		return
	}
	if count < 1 || left < 0 {
		r.Error(command.ErrSyntax)
		return
	}
	if c.Partitions > 1 && ring.IsSinglePartition(prefix) && !c.Store.Slots.Owns(prefix) {
		pos = store.CursorEnd // all keys are in another partition
	}
	found, database := 0, ring.Database(prefix)
	if c.Store.Database(database).Keys == 0 {
		pos = store.CursorEnd // a dump scans every database, and most are empty
	}
	items := command.Reply{Buf: c.Scratch()}
	next := c.Store.Scan(pos, int(min(count, math.MaxInt32)), func(key []byte, it store.Item) bool {
		if it.Expired(c.Now) || !hasPrefix(key, prefix) || ring.Database(key) != database {
			return true
		}
		found++
		result, complete := scanResult(c, key, it, left)
		whole := "0"
		if complete {
			whole, left = "1", left-int64(len(result.Value))
		}
		items.Bulk(key)
		result.append(&items)
		items.BulkString(whole)
		return true
	})
	c.KeepScratch(items.Buf)
	r.Array(1 + 3*found)
	var digits [20]byte
	r.Bulk(strconv.AppendUint(digits[:0], c.CursorAfter(next), 10))
	r.Raw(items.Buf)
}

// scanResult returns the result for one key. It includes the string, the document or all elements if they fit in limit
// bytes, and reports whether they did. It never includes a Bloom filter.
func scanResult(c *command.Context, key []byte, it store.Item, limit int64) (result OpResult, complete bool) {
	result = OpResult{Found: true, Type: it.Kind, Version: it.Version, ItemVersion: it.Version, ExpireAt: it.ExpireAt}
	if it.IsCold() && int64(it.Len()) <= limit {
		it, _ = c.Store.Get(key)
	}
	switch {
	case int64(it.Len()) > limit:
		return result, false
	case it.Kind == store.String:
		result.Value = it.Value
		return result, true
	}
	if elements := it.Collection(); elements.IsLarge() || it.Kind == store.Bloom {
		return result, false
	}
	if it.Kind == store.Document {
		result.Value = valuetype.Of(it.Kind).Value(c, key, it)
		return result, true
	}
	all := ElementsQuery{Count: PageElements}
	result.Value = all.read(valuetype.Of(it.Kind).Open(c, key, it), it.Kind, nil)
	return result, true
}

// DecodeScan decodes a successful RINGKV.SCAN reply. next is 0 once the whole cluster has been scanned. The keys alias
// reply.
func DecodeScan(reply []byte) (next uint64, keys []ScannedKey, err error) {
	elements, err := decodeStrings(reply)
	if err != nil {
		return 0, nil, err
	}
	if len(elements)%3 != 1 {
		return 0, nil, errBadResult
	}
	if next, err = strconv.ParseUint(string(elements[0]), 10, 64); err != nil {
		return 0, nil, errBadResult
	}
	for e := elements[1:]; len(e) > 0; e = e[3:] {
		item, err := decodeResult(e[1])
		if err != nil {
			return 0, nil, err
		}
		keys = append(keys, ScannedKey{Key: e[0], Item: item, HasValue: string(e[2]) == "1"})
	}
	return next, keys, nil
}
