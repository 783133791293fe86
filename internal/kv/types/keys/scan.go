package keys

import (
	"bytes"
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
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
	return o.kind == nil || bytes.EqualFold(command.CString(o.kind), []byte(typeNames[it.Kind]))
}

// maxScanVisits is roughly how many keys one SCAN call visits while skipping keys of other databases. Skipping avoids a
// long series of empty pages when a small database shares a partition with a large one.
const maxScanVisits = 10_000

// SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]. Each call scans one partition. At the end of a partition, the
// cursor moves to the next.
func scan(c *command.Context, args [][]byte, r *command.Reply) {
	cursor, ok := c.Cursor(args[1], r)
	if !ok {
		return
	}
	o, ok := parseScanOptions(args[2:], r)
	if !ok || c.ShouldOffload(int(min(o.count, int64(c.Store.Len())))) {
		return
	}
	found, visited, others := 0, 0, 0
	keys := r.Nested(c.Scratch())
	count, next := int(min(o.count, math.MaxInt32)), cursor
	for again := true; again; again = next != 0 && others > 0 && visited-others < count && visited < maxScanVisits {
		next = c.Store.Scan(next, count, func(stored []byte, it store.Item) bool {
			visited++
			database, key := ring.ParseStoredKey(stored)
			if database != c.Database {
				others++
				return true
			}
			if o.pattern != nil && !command.GlobMatch(o.pattern, key) || it.Expired(c.Now) || !o.isKind(it) {
				return true
			}
			found++
			keys.Bulk(key)
			return true
		})
	}
	c.KeepScratch(keys.Buf)
	r.Array(2)
	var digits [20]byte
	r.Bulk(strconv.AppendUint(digits[:0], c.CursorAfter(next), 10))
	r.Array(found)
	r.Join(&keys)
}

// KEYS pattern
func keys(c *command.Context, args [][]byte, r *command.Reply) {
	if c.ShouldOffload(c.Store.Len()) {
		return
	}
	all := string(args[1]) == "*"
	found := 0
	keys := r.Nested(c.Scratch())
	collect := func(stored []byte, it store.Item) bool {
		database, key := ring.ParseStoredKey(stored)
		if database == c.Database && !it.Expired(c.Now) && (all || command.GlobMatch(args[1], key)) {
			found++
			keys.Bulk(key)
		}
		return true
	}
	for next, there := uint64(0), c.Store.Database(c.Database).Keys > 0; there; there = next != 0 {
		next = c.Store.Scan(next, 1000, collect)
	}
	c.KeepScratch(keys.Buf)
	r.Array(found)
	r.Join(&keys)
}
