package sortedsets

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// ZRANDMEMBER key [count [WITHSCORES]]
func randomMember(c *command.Context, args [][]byte, r *command.Reply) {
	if len(args) > 2 {
		if count, withScores, ok := randomArgs(args[2:], r); ok {
			randomMembers(c, args[1], count, withScores, r)
		}
		return
	}
	set, ok := c.SortedSet(args[1], r)
	switch {
	case !ok:
	case !set.Exists():
		r.Null()
	default:
		member, _ := set.At(c.ChooseIndex(set.Len()))
		r.Bulk(member)
	}
}

func randomArgs(args [][]byte, r *command.Reply) (count int64, withScores, ok bool) {
	count, ok = command.IntBetween(args[0], -math.MaxInt64, math.MaxInt64, "", r)
	withScores = len(args) > 1
	switch {
	case !ok:
		return 0, false, false
	case len(args) > 2, withScores && !command.Is(args[1], "WITHSCORES"):
		r.Error(command.ErrSyntax)
		return 0, false, false
	case withScores && (count < -math.MaxInt64/2 || count > math.MaxInt64/2):
		r.Error("ERR value is out of range")
		return 0, false, false
	}
	return count, withScores, true
}

// shortestMember returns a lower bound on the reply size of each of count randomly drawn members.
func shortestMember(set *keyspace.SortedSet, count int64, withScores bool) int {
	shortest := command.Shortest(count, set.Len(), func(i int) int {
		member, _ := set.At(i)
		return len(member)
	})
	if withScores {
		shortest += len("$1\r\n0\r\n")
	}
	return shortest
}

// randomMembers replies with up to count distinct members or, if count is negative, with -count members that may
// repeat.
func randomMembers(c *command.Context, key []byte, count int64, withScores bool, r *command.Reply) {
	set, ok := c.SortedSet(key, r)
	if !ok || c.ShouldOffload(int(max(count, -count))) {
		return
	}
	l, n := newMemberWriter(r, withScores), set.Len()
	switch {
	case n == 0 || count == 0:
		l.begin(0)
	case count < 0 && !r.MayFit(-count, shortestMember(&set, -count, withScores), replyTooLargeHint):
	case count < 0:
		l.begin(int(-count))
		for ; count < 0 && l.add(set.At(c.ChooseIndex(n))); count++ {
		}
	case count >= int64(n):
		l.begin(n)
		walk(&set, 0, n, false, l.add)
	default:
		l.begin(int(count))
		for _, i := range command.SampleIndexes(int(count), n, c.Choice) {
			if !l.add(set.At(i)) {
				return
			}
		}
	}
}
