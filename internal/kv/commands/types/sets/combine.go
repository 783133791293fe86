package sets

import (
	"cmp"
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A combination calls f for each member of the intersection, union or difference of sets, until f returns false.
type combination func(sets []keyspace.Set, f func(member []byte) bool)

// SINTER key [key ...]
func inter(c *command.Context, args [][]byte, r *command.Reply) {
	replyCombined(c, args[1:], intersection, minSize, r)
}

// SUNION key [key ...]
func union(c *command.Context, args [][]byte, r *command.Reply) {
	replyCombined(c, args[1:], eachDistinct, totalSize, r)
}

// SDIFF key [key ...]
func diff(c *command.Context, args [][]byte, r *command.Reply) {
	replyCombined(c, args[1:], difference, totalSize, r)
}

// SINTERSTORE destination key [key ...]
func interStore(c *command.Context, args [][]byte, r *command.Reply) {
	storeCombined(c, args, intersection, r)
}

// SUNIONSTORE destination key [key ...]
func unionStore(c *command.Context, args [][]byte, r *command.Reply) {
	storeCombined(c, args, eachMember, r)
}

// SDIFFSTORE destination key [key ...]
func diffStore(c *command.Context, args [][]byte, r *command.Reply) {
	storeCombined(c, args, difference, r)
}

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
	if !ok || c.ShouldOffload(minSize(sets)) {
		return
	}
	found := int64(0)
	visited := intersect(sets, func([]byte) bool {
		found++
		return found != limit
	})
	c.CountWork(visited * n * lookupVisits)
	r.Int(found)
}

// open opens sets for reading. On failure it writes an error reply.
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

func totalSize(sets []keyspace.Set) (members int) {
	for i := range sets {
		members += sets[i].Len()
	}
	return members
}

// minSize returns the size of the smallest set.
func minSize(sets []keyspace.Set) int {
	members := math.MaxInt
	for i := range sets {
		members = min(members, sets[i].Len())
	}
	return members
}

// replyCombined replies with a combination of sets. The members function estimates how many members it visits.
func replyCombined(c *command.Context, keys [][]byte, combine combination, members func([]keyspace.Set) int, r *command.Reply) {
	sets, ok := open(c, keys, r)
	if !ok || c.ShouldOffload(members(sets)) {
		return
	}
	n, fits := 0, true
	found := r.Nested(c.Scratch())
	combine(sets, func(member []byte) bool {
		n++
		found.Bulk(member)
		fits = found.Fits(0, replyTooLargeHint)
		return fits
	})
	if fits {
		r.Set(n)
	}
	r.Join(&found)
	c.KeepScratch(found.Buf)
}

// storeCombined replaces the destination key's value with a combination of sets and replies with its size.
func storeCombined(c *command.Context, args [][]byte, combine combination, r *command.Reply) {
	sets, ok := open(c, args[2:], r)
	if !ok || !r.HasRoom(0, totalSize(sets)) {
		return
	}
	result := keyspace.OpenSet(c.Store, args[1], store.Item{})
	combine(sets, func(member []byte) bool {
		result.Add(member)
		return true
	})
	if result.Len() == 0 && c.Head(args[1]).Exists() {
		c.Store.Delete(args[1])
	}
	result.Save()
	r.Int(int64(result.Len()))
}

// intersection iterates over the smallest set and looks up each member in the others.
func intersection(sets []keyspace.Set, f func(member []byte) bool) { intersect(sets, f) }

// intersect is intersection, and returns how many members it has tested.
func intersect(sets []keyspace.Set, f func(member []byte) bool) (visited int64) {
	slices.SortStableFunc(sets, func(a, b keyspace.Set) int { return cmp.Compare(a.Len(), b.Len()) })
	sets[0].Each(0, func(member []byte) bool {
		visited++
		return !isInAll(sets[1:], member) || f(member)
	})
	return visited
}

func isInAll(sets []keyspace.Set, member []byte) bool {
	for i := range sets {
		if !sets[i].Has(member) {
			return false
		}
	}
	return true
}

// eachMember visits the members of all sets, including duplicates.
func eachMember(sets []keyspace.Set, f func(member []byte) bool) {
	more := true
	for i := 0; i < len(sets) && more; i++ {
		sets[i].Each(0, func(member []byte) bool {
			more = f(member)
			return more
		})
	}
}

// eachDistinct visits each member of the union once.
func eachDistinct(sets []keyspace.Set, f func(member []byte) bool) {
	if len(sets) == 1 {
		eachMember(sets, f)
		return
	}
	seen := map[string]struct{}{}
	eachMember(sets, func(member []byte) bool {
		if _, again := seen[string(member)]; again {
			return true
		}
		seen[string(member)] = struct{}{}
		return f(member)
	})
}

// difference visits the members of the first set that are in no other set.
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
