package sets

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// SRANDMEMBER key [count]
func randomMember(c *command.Context, args [][]byte, r *command.Reply) {
	switch len(args) {
	case 2:
		set, ok := c.Set(args[1], r)
		switch {
		case !ok:
		case !set.Exists():
			r.Null()
		default:
			r.Bulk(set.At(c.ChooseIndex(set.Len())))
		}
	case 3:
		count, ok := command.IntBetween(args[2], -math.MaxInt64, math.MaxInt64, "", r)
		if ok {
			randomMembers(c, args[1], count, r)
		}
	default:
		r.Error(command.ErrSyntax)
	}
}

// randomMembers replies with up to count distinct members or, if count is negative, with -count members that may
// repeat.
func randomMembers(c *command.Context, key []byte, count int64, r *command.Reply) {
	set, ok := c.Set(key, r)
	if !ok || c.ShouldOffload(int(max(count, -count))) {
		return
	}
	from, n := len(r.Buf), set.Len()
	switch {
	case n == 0 || count == 0:
		r.Array(0)
	case count < 0 && !r.MayFit(-count, command.Shortest(-count, n, func(i int) int { return len(set.At(i)) }), replyTooLargeHint):
	case count < 0:
		r.Array(int(-count))
		for ; count < 0 && r.Fits(from, replyTooLargeHint); count++ {
			r.Bulk(set.At(c.ChooseIndex(n)))
		}
	case count >= int64(n):
		r.Array(n)
		addAll(&set, from, r)
	default:
		r.Array(int(count))
		addChosen(&set, command.SampleIndexes(int(count), n, c.Choice), from, r)
	}
}

// addChosen appends the members with the given indexes to a reply that starts at offset from. It reports whether the
// reply is within the size limit.
func addChosen(set *keyspace.Set, chosen []int, from int, r *command.Reply) bool {
	for _, i := range chosen {
		if r.Bulk(set.At(i)); !r.Fits(from, replyTooLargeHint) {
			return false
		}
	}
	return true
}
