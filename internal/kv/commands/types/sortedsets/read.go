package sortedsets

import "github.com/ringkv/ringkv/internal/kv/commands/command"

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
func rank(c *command.Context, args [][]byte, r *command.Reply) {
	replyRank(c, args, "zrank", Lowest, r)
}

// ZREVRANK key member [WITHSCORE]
func reverseRank(c *command.Context, args [][]byte, r *command.Reply) {
	replyRank(c, args, "zrevrank", Highest, r)
}

// replyRank replies with a member's rank, counted from the given end.
func replyRank(c *command.Context, args [][]byte, name string, from End, r *command.Reply) {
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
	i, score, exists := set.Rank(args[2])
	if from == Highest {
		i = set.Len() - 1 - i
	}
	switch {
	case !exists && withScore:
		r.NullArray()
	case !exists:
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
	opts, ok := command.ScanCursor(args[2], r)
	if !ok {
		return
	}
	set, ok := c.SortedSet(args[1], r)
	if !ok {
		return
	}
	options, noScores := command.CutOption(args[3:], "NOSCORES")
	if set.Exists() && !opts.Options(options, r) {
		return
	}
	appendScore := appendAllDigits
	if set.Encoding() == "listpack" {
		appendScore = command.AppendDouble
	}
	var buf [32]byte
	opts.TakeAllIfCompact(c, set.EncodingBySettings())
	if c.ShouldOffload(min(opts.Count, set.LenUpperBound())) {
		return
	}
	found := c.NewScanResult(&opts)
	next := set.Scan(opts.Cursor, opts.Count, func(member []byte, score float64) bool {
		if !found.Matches(member) {
			return true
		}
		found.Add(member)
		if !noScores {
			found.Add(appendScore(buf[:0], score))
		}
		return !found.IsFull()
	})
	c.ReplyScan(next, &found, r)
}
