package lists

import (
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// LTRIM key start stop
func lTrim(c *command.Context, args [][]byte, r *command.Reply) {
	start, stop, ok := rangeArgs(args[2:], r)
	if !ok {
		return
	}
	l, ok := c.List(args[1], r)
	if !ok {
		return
	}
	if first, n := resolveRange(&l, start, stop); n < l.Len() {
		l.Trim(first, n)
		l.Save()
	} else if n > 0 && c.Allows(formats.NoOpWrites) {
		l.MarkChanged()
		l.Save()
	}
	r.OK()
}

// LREM key count element
func lRem(c *command.Context, args [][]byte, r *command.Reply) {
	count, ok := command.IntArg(args[2], r)
	if !ok {
		return
	}
	l, ok := c.List(args[1], r)
	if !ok {
		return
	}
	limit := max(count, -count)
	if limit <= 0 { // 0 means all, and negating MinInt64 overflows
		limit = math.MaxInt64
	}
	n := remove(c, &l, args[3], count < 0, limit)
	l.Save()
	r.Int(n)
}

// run is a contiguous range of elements to remove.
type run struct{ from, n int }

// maxRuns limits the runs collected before they are removed.
const maxRuns = 4096

// remove deletes up to limit occurrences of element and returns the number deleted.
func remove(c *command.Context, l *keyspace.List, element []byte, reverse bool, limit int64) (removed int64) {
	where := fullRange(l, reverse)
	for before := int64(-1); before < removed && removed < limit; {
		before = removed
		var runs []run
		search(c, l, element, where, func(i int) bool {
			runs = extendRuns(runs, i, reverse)
			removed++
			return removed < limit && len(runs) <= maxRuns
		})
		where.from = removeRuns(l, runs, reverse)
	}
	return removed
}

// extendRuns adds index i to the last run if it is adjacent, and otherwise starts a new run.
func extendRuns(runs []run, i int, reverse bool) []run {
	if k := len(runs) - 1; k >= 0 {
		last := &runs[k]
		switch {
		case reverse && i == last.from-1:
			last.from, last.n = i, last.n+1
			return runs
		case !reverse && i == last.from+last.n:
			last.n++
			return runs
		}
	}
	return append(runs, run{i, 1})
}

// removeRuns deletes the runs and returns the index at which the search continues.
func removeRuns(l *keyspace.List, runs []run, reverse bool) (next int) {
	if len(runs) == 0 {
		return 0
	}
	last := runs[len(runs)-1]
	if next = last.from + last.n; reverse {
		next = last.from - 1
	} else {
		slices.Reverse(runs) // remove from the tail first so that the other indexes stay valid
	}
	for _, r := range runs {
		l.Remove(r.from, r.n)
		if !reverse {
			next -= r.n
		}
	}
	return next
}
