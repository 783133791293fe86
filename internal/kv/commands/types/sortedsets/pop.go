package sortedsets

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// End is one of the two ends of a sorted set.
type End bool

// The ends of a sorted set, by score.
const (
	Lowest  End = false
	Highest End = true
)

// popMany removes up to count members from the given end of the first non-empty sorted set, and replies with the key and an
// array of member-score pairs. If it reaches a key of another type first, it writes an error reply. If all keys are empty, it
// writes nothing and returns false.
func popMany(c *command.Context, keys [][]byte, from End, count int, r *command.Reply) (replied bool) {
	for _, key := range keys {
		set, ok := c.SortedSet(key, r)
		if !ok {
			return true
		}
		if !set.Exists() {
			continue
		}
		begin, n := len(r.Buf), min(count, set.Len())
		r.Array(2)
		r.Key(key)
		r.Array(n)
		fits := from.each(&set, n, func(member []byte, score float64) bool {
			r.Array(2)
			r.Bulk(member)
			r.Double(score)
			return r.Fits(begin, replyTooLargeHint)
		})
		if fits {
			removeRange(c, key, &set, from.first(&set, n), n)
		}
		return true
	}
	return false
}

// first returns the lowest index among the n members at end e.
func (e End) first(set *keyspace.SortedSet, n int) int {
	if e == Highest {
		return set.Len() - n
	}
	return 0
}

// each calls f for n members, starting at end e, until f returns false. It returns the last result of f.
func (e End) each(set *keyspace.SortedSet, n int, f func(member []byte, score float64) bool) (more bool) {
	if e == Highest {
		return walk(set, set.Len()-n, set.Len(), true, f)
	}
	return walk(set, 0, n, false, f)
}

// walk calls f for the members with indexes in [from, to), in descending order if reverse is set, until f returns
// false. It reports whether f never returned false.
func walk(set *keyspace.SortedSet, from, to int, reverse bool, f func(member []byte, score float64) bool) (more bool) {
	left, more := to-from, true
	if left <= 0 {
		return true
	}
	next := func(member []byte, score float64) bool {
		left--
		more = f(member, score)
		return more && left > 0
	}
	if reverse {
		set.EachBack(to-1, next)
	} else {
		set.Each(from, next)
	}
	return more
}

// removeRange removes n members starting at index i and saves the set.
func removeRange(c *command.Context, key []byte, set *keyspace.SortedSet, i, n int) {
	if n == set.Len() {
		c.Store.Delete(key) // avoids visiting each member
		return
	}
	set.RemoveRange(i, n)
	set.Save()
}

// ZPOPMIN key [count]
func popMin(c *command.Context, args [][]byte, r *command.Reply) { pop(c, args, Lowest, r) }

// ZPOPMAX key [count]
func popMax(c *command.Context, args [][]byte, r *command.Reply) { pop(c, args, Highest, r) }

func pop(c *command.Context, args [][]byte, from End, r *command.Reply) {
	count := int64(1)
	switch len(args) {
	case 2:
	case 3:
		var ok bool
		if count, ok = command.IntBetween(args[2], 0, math.MaxInt64, command.ErrNotPositive, r); !ok {
			return
		}
	default:
		r.Error(command.ErrSyntax)
		return
	}
	set, ok := c.SortedSet(args[1], r)
	if !ok {
		return
	}
	n := int(min(count, int64(set.Len())))
	l := newMemberWriter(r, true)
	if len(args) == 2 && n == 1 { // a flat array, even in RESP3
		r.Array(2)
		member, score := set.At(from.first(&set, 1))
		r.Bulk(member)
		r.Double(score)
	} else if l.begin(n); !from.each(&set, n, l.add) {
		return
	}
	if n > 0 {
		removeRange(c, args[1], &set, from.first(&set, n), n)
	}
}

// ZMPOP numkeys key [key ...] <MIN | MAX> [COUNT count]
func mPop(c *command.Context, args [][]byte, r *command.Reply) {
	keys, from, count, ok := PopManyArgs(args[1:], r)
	if ok && !popMany(c, keys, from, count, r) {
		r.NullArray()
	}
}

// PopManyArgs parses numkeys key [key ...] <MIN | MAX> [COUNT count]. On failure it writes an error reply.
func PopManyArgs(args [][]byte, r *command.Reply) (keys [][]byte, from End, count int, ok bool) {
	n, ok := command.IntBetween(args[0], 1, math.MaxInt64, "ERR numkeys should be greater than 0", r)
	if !ok {
		return nil, Lowest, 0, false
	}
	if n >= int64(len(args)-1) {
		r.Error(command.ErrSyntax)
		return nil, Lowest, 0, false
	}
	keys, args = args[1:1+n], args[1+n:]
	isMax := command.Is(args[0], "MAX")
	if !isMax && !command.Is(args[0], "MIN") {
		r.Error(command.ErrSyntax)
		return nil, Lowest, 0, false
	}
	wanted := int64(0)
	for options := args[1:]; len(options) > 0; options = options[2:] {
		if wanted != 0 || len(options) == 1 || !command.Is(options[0], "COUNT") {
			r.Error(command.ErrSyntax)
			return nil, Lowest, 0, false
		}
		if wanted, ok = command.IntBetween(options[1], 1, math.MaxInt64, "ERR count should be greater than 0", r); !ok {
			return nil, Lowest, 0, false
		}
	}
	return keys, End(isMax), int(max(wanted, 1)), true
}
