package keys

import (
	"bytes"
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// scanOptions are the options of SCAN.
type scanOptions struct {
	count   int64
	pattern []byte // nil: all keys
	kind    []byte // nil: all types
}

func parseScanOptions(options [][]byte, r *command.Reply) (o scanOptions, ok bool) {
	o.count = 10
	for i := 0; i < len(options); i += 2 {
		if i+1 == len(options) {
			r.Error(command.ErrSyntax)
			return o, false
		}
		value := options[i+1]
		switch {
		case command.Is(options[i], "COUNT"):
			if o.count, ok = command.IntArg(value, r); !ok {
				return o, false
			}
			if o.count < 1 {
				r.Error(command.ErrSyntax)
				return o, false
			}
		case command.Is(options[i], "MATCH"):
			o.pattern = value
			if string(value) == "*" {
				o.pattern = nil
			}
		case command.Is(options[i], "TYPE"):
			o.kind = value
		default:
			r.Error(command.ErrSyntax)
			return o, false
		}
	}
	return o, true
}

// isKind reports whether an item matches the TYPE option.
func (o *scanOptions) isKind(it store.Item) bool {
	return o.kind == nil || bytes.EqualFold(command.CString(o.kind), []byte(valuetype.Of(it.Kind).Name))
}

// maxScanVisits is roughly how many keys one SCAN call visits while skipping keys of other databases. Skipping avoids a
// long series of empty pages when a small database shares a partition with a large one.
const maxScanVisits = 10_000

// SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]. Each call scans one partition. At the end of a partition, the
// cursor moves to the next.
func scan(c *command.Context, args [][]byte, r *command.Reply) {
	from, stamp, stale := unstampCursor(c, args[1])
	cursor, ok := c.Cursor(from, r)
	if !ok {
		return
	}
	o, ok := parseScanOptions(args[2:], r)
	if !ok || c.ShouldOffload(int(min(o.count, int64(c.Store.Len())))) {
		return
	}
	if stale { // start over
		r.Array(2)
		r.BulkString(strconv.FormatUint(stamp, 10))
		r.Array(0)
		return
	}
	found, visited, others := 0, 0, 0
	glob := c.NewGlob(o.pattern)
	keys := r.Nested(c.Scratch())
	count, next := int(min(o.count, math.MaxInt32)), cursor
	for again := true; again; again = next != 0 && others > 0 && visited-others < count && visited < maxScanVisits {
		next = c.ScanKeys(next, count, func(stored []byte, it store.Item) bool {
			visited++
			database, key := ring.ParseStoredKey(stored)
			if database != c.Database {
				others++
				return true
			}
			if (o.pattern != nil && !glob.Match(key)) || it.Expired(c.Now) || !o.isKind(it) {
				return true
			}
			found++
			keys.Bulk(key)
			return true
		})
	}
	c.KeepScratch(keys.Buf)
	if glob.IsExceeded() {
		r.Error(command.ErrPatternTooSlow)
		return
	}
	r.Array(2)
	var digits [20]byte
	if next = c.CursorAfter(next); next != 0 {
		next |= stamp
	}
	r.Bulk(strconv.AppendUint(digits[:0], next, 10))
	r.Array(found)
	r.Join(&keys)
}

// unstampCursor removes the command.LayoutStamp from a cursor. It also returns the current stamp, and whether the cursor had another.
func unstampCursor(c *command.Context, arg []byte) (cursor []byte, stamp uint64, stale bool) {
	n, ok := command.ParseCursor(arg)
	if !ok || c.Database != 0 || c.LayoutChange.Count == 0 {
		return arg, 0, false
	}
	if stamp = command.LayoutStamp(c.LayoutChange.Count); n != 0 && n&command.LayoutStampMask != stamp {
		return nil, stamp, true
	}
	return strconv.AppendUint(nil, n&^command.LayoutStampMask, 10), stamp, false
}

// KEYS pattern
func keys(c *command.Context, args [][]byte, r *command.Reply) {
	if c.ShouldOffload(c.Store.Len()) {
		return
	}
	all := string(args[1]) == "*"
	found, glob := 0, c.NewGlob(args[1])
	keys := r.Nested(c.Scratch())
	collect := func(stored []byte, it store.Item) bool {
		database, key := ring.ParseStoredKey(stored)
		if database == c.Database && !it.Expired(c.Now) && (all || glob.Match(key)) {
			found++
			keys.Bulk(key)
		}
		return true
	}
	for next, exists := uint64(0), c.Store.Database(c.Database).Keys > 0; exists; exists = next != 0 {
		next = c.ScanKeys(next, 1000, collect)
	}
	c.KeepScratch(keys.Buf)
	if glob.IsExceeded() {
		r.Error(command.ErrPatternTooSlow)
		return
	}
	r.Array(found)
	r.Join(&keys)
}
