package sortedsets

import "github.com/ringkv/ringkv/internal/kv/command"

// ZCARD key
func count(c *command.Context, args [][]byte, r *command.Reply) {
	if set, ok := c.SortedSet(args[1], r); ok {
		r.Int(int64(set.Len()))
	}
}

// ZSCORE key member
func score(c *command.Context, args [][]byte, r *command.Reply) {
	if set, ok := c.SortedSet(args[1], r); ok {
		addScoreOf(&set, args[2], r)
	}
}

// ZMSCORE key member [member ...]
func scores(c *command.Context, args [][]byte, r *command.Reply) {
	set, ok := c.SortedSet(args[1], r)
	if !ok {
		return
	}
	r.Array(len(args) - 2)
	for _, member := range args[2:] {
		addScoreOf(&set, member, r)
	}
}

// ZRANK key member [WITHSCORE]
func rank(c *command.Context, args [][]byte, r *command.Reply) { place(c, args, "zrank", Lowest, r) }

// ZREVRANK key member [WITHSCORE]
func reverseRank(c *command.Context, args [][]byte, r *command.Reply) {
	place(c, args, "zrevrank", Highest, r)
}

// replyRank replies with a member's rank, counted from the given end.
func place(c *command.Context, args [][]byte, name string, from End, r *command.Reply) {
	withScore := len(args) > 3
	switch {
	case len(args) > 4:
		r.Error(command.ArityError(name))
		return
	case withScore && !command.Is(args[3], "WITHSCORE"):
		r.Error(command.ErrSyntax)
		return
	}
	set, ok := c.SortedSet(args[1], r)
	if !ok {
		return
	}
	i, score, isThere := set.Rank(args[2])
	if from == Highest {
		i = set.Len() - 1 - i
	}
	switch {
	case !isThere && withScore:
		r.NullArray()
	case !isThere:
		r.Null()
	case withScore:
		r.Array(2)
		r.Int(int64(i))
		r.Double(score)
	default:
		r.Int(int64(i))
	}
}

// ZSCAN key cursor [MATCH pattern] [COUNT count] [NOSCORES]
func scan(c *command.Context, args [][]byte, r *command.Reply) {
	wanted, ok := command.ScanCursor(args[2], r)
	if !ok {
		return
	}
	set, ok := c.SortedSet(args[1], r)
	if !ok {
		return
	}
	options, noScores := command.CutOption(args[3:], "NOSCORES")
	if set.Exists() && !wanted.Options(options, r) {
		return
	}
	appendScore := appendAllDigits
	if set.Encoding() == "listpack" {
		appendScore = command.AppendDouble
	}
	var room [32]byte
	wanted.TakeAllIfCompact(c, set.EncodingBySettings())
	if c.TakesLong(min(wanted.Count, set.AtMost())) {
		return
	}
	found := c.Found()
	next := set.Scan(wanted.Cursor, wanted.Count, func(member []byte, score float64) bool {
		if !wanted.Matches(member) {
			return true
		}
		found.Add(member)
		if !noScores {
			found.Add(appendScore(room[:0], score))
		}
		return !found.IsLong()
	})
	c.Scanned(next, &found, r)
}
