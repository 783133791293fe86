package sets

import (
	"cmp"
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/keyspace"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// combination gives the members of several sets' intersection, union or difference to f, until
// that returns false.
type combination func(sets []keyspace.Set, f func(member []byte) bool)

// SINTER key [key ...]
func inter(c *command.Context, args [][]byte, r *command.Reply) {
	reply(c, args[1:], intersection, least, r)
}

// SUNION key [key ...]
func union(c *command.Context, args [][]byte, r *command.Reply) {
	reply(c, args[1:], eachOnce, total, r)
}

// SDIFF key [key ...]
func diff(c *command.Context, args [][]byte, r *command.Reply) {
	reply(c, args[1:], difference, total, r)
}

// SINTERSTORE destination key [key ...]
func interStore(c *command.Context, args [][]byte, r *command.Reply) { keep(c, args, intersection, r) }

// SUNIONSTORE destination key [key ...]
func unionStore(c *command.Context, args [][]byte, r *command.Reply) { keep(c, args, allOf, r) }

// SDIFFSTORE destination key [key ...]
func diffStore(c *command.Context, args [][]byte, r *command.Reply) { keep(c, args, difference, r) }

// SINTERCARD numkeys key [key ...] [LIMIT limit]
func interCount(c *command.Context, args [][]byte, r *command.Reply) {
	n, ok := command.IntBetween(args[1], 1, math.MaxInt64, "ERR numkeys should be greater than 0", r)
	if !ok {
		return
	}
	if n > int64(len(args)-2) {
		r.Error("ERR Number of keys can't be greater than number of args")
		return
	}
	limit := int64(0)
	for options := args[2+n:]; len(options) > 0; options = options[2:] {
		if len(options) == 1 || !command.Is(options[0], "LIMIT") {
			r.Error(command.ErrSyntax)
			return
		}
		if limit, ok = command.IntBetween(options[1], 0, math.MaxInt64, "ERR LIMIT can't be negative", r); !ok {
			return
		}
	}
	sets, ok := open(c, args[2:2+n], r)
	if !ok || c.TakesLong(least(sets)) {
		return
	}
	found := int64(0)
	intersection(sets, func([]byte) bool {
		found++
		return found != limit
	})
	r.Int(found)
}

// open opens sets to read, or adds the error reply.
func open(c *command.Context, keys [][]byte, r *command.Reply) ([]keyspace.Set, bool) {
	sets := make([]keyspace.Set, len(keys))
	for i, key := range keys {
		var ok bool
		if sets[i], ok = c.Set(key, r); !ok {
			return nil, false
		}
	}
	return sets, true
}

func total(sets []keyspace.Set) (members int) {
	for i := range sets {
		members += sets[i].Len()
	}
	return members
}

// least returns how many members the smallest set has.
func least(sets []keyspace.Set) int {
	members := math.MaxInt
	for i := range sets {
		members = min(members, sets[i].Len())
	}
	return members
}

// reply replies with what a combination of sets has, which looks at so many members.
func reply(c *command.Context, keys [][]byte, combine combination, members func([]keyspace.Set) int, r *command.Reply) {
	sets, ok := open(c, keys, r)
	if !ok || c.TakesLong(members(sets)) {
		return
	}
	n, fits := 0, true
	found := r.Nested(c.Scratch())
	combine(sets, func(member []byte) bool {
		n++
		found.Bulk(member)
		fits = found.Fits(0, fewer)
		return fits
	})
	if fits {
		r.Set(n)
	}
	r.Join(&found)
	c.Keep(found.Buf)
}

// keep makes a key hold what a combination of sets has, whatever it held before.
func keep(c *command.Context, args [][]byte, combine combination, r *command.Reply) {
	sets, ok := open(c, args[2:], r)
	if !ok || !r.HasRoom(0, total(sets)) {
		return
	}
	result := keyspace.OpenSet(c.Store, args[1], store.Item{})
	combine(sets, func(member []byte) bool {
		result.Add(member)
		return true
	})
	if result.Len() == 0 && c.Item(args[1]).Exists() {
		c.Store.Delete(args[1])
	}
	result.Save()
	r.Int(int64(result.Len()))
}

// intersection begins with the smallest set, since it looks at all of its members.
func intersection(sets []keyspace.Set, f func(member []byte) bool) {
	slices.SortStableFunc(sets, func(a, b keyspace.Set) int { return cmp.Compare(a.Len(), b.Len()) })
	sets[0].Each(0, func(member []byte) bool {
		return !isInAll(sets[1:], member) || f(member)
	})
}

func isInAll(sets []keyspace.Set, member []byte) bool {
	for i := range sets {
		if !sets[i].Has(member) {
			return false
		}
	}
	return true
}

// allOf is the union, with members that several sets have as often.
func allOf(sets []keyspace.Set, f func(member []byte) bool) {
	more := true
	for i := 0; i < len(sets) && more; i++ {
		sets[i].Each(0, func(member []byte) bool {
			more = f(member)
			return more
		})
	}
}

// eachOnce is the union.
func eachOnce(sets []keyspace.Set, f func(member []byte) bool) {
	if len(sets) == 1 {
		allOf(sets, f)
		return
	}
	seen := map[string]struct{}{}
	allOf(sets, func(member []byte) bool {
		if _, again := seen[string(member)]; again {
			return true
		}
		seen[string(member)] = struct{}{}
		return f(member)
	})
}

// difference is what the first set has and none of the others.
func difference(sets []keyspace.Set, f func(member []byte) bool) {
	others := sets[1:]
	sets[0].Each(0, func(member []byte) bool {
		return isInAny(others, member) || f(member)
	})
}

func isInAny(sets []keyspace.Set, member []byte) bool {
	for i := range sets {
		if sets[i].Has(member) {
			return true
		}
	}
	return false
}
