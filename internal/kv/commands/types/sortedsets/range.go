package sortedsets

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// rangeQuery holds the parsed arguments of ZRANGE and its older variants.
type rangeQuery struct {
	interval
	// fixedMode is set if the command name determines the range kind and direction.
	fixedMode     bool
	reverse       bool
	withScores    bool
	offset, limit int64 // a negative limit means no limit
}

// parse parses the bounds and options. Score and lexicographic bounds are swapped in a reverse query. On failure it
// writes an error reply.
func (q *rangeQuery) parse(args [][]byte, stores bool, r *command.Reply) bool {
	q.limit = -1
	if !q.parseOptions(args[2:], stores, r) {
		return false
	}
	switch {
	case q.limit != -1 && q.by == byRank:
		r.Error("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX")
		return false
	case q.withScores && q.by == byLex:
		r.Error("ERR syntax error, WITHSCORES not supported in combination with BYLEX")
		return false
	}
	low, high := args[0], args[1]
	if q.reverse && q.by != byRank {
		low, high = high, low
	}
	var ok bool
	q.interval, ok = parseInterval(q.by, low, high, r)
	return ok
}

func (q *rangeQuery) parseOptions(options [][]byte, stores bool, r *command.Reply) bool {
	for i := 0; i < len(options); i++ {
		option := options[i]
		switch {
		case !stores && command.Is(option, "WITHSCORES"):
			q.withScores = true
		case command.Is(option, "LIMIT") && i+2 < len(options):
			var ok bool
			if q.offset, ok = command.IntArg(options[i+1], r); !ok {
				return false
			}
			if q.limit, ok = command.IntArg(options[i+2], r); !ok {
				return false
			}
			i += 2
		case !q.fixedMode && !q.reverse && command.Is(option, "REV"):
			q.reverse = true
		case !q.fixedMode && q.by == byRank && command.Is(option, "BYLEX"):
			q.by = byLex
		case !q.fixedMode && q.by == byRank && command.Is(option, "BYSCORE"):
			q.by = byScore
		default:
			r.Error(command.ErrSyntax)
			return false
		}
	}
	return true
}

// find returns the selected members as a half-open range of indexes.
func (q *rangeQuery) find(set *keyspace.SortedSet) (from, to int) {
	from, to = q.interval.find(set, q.reverse)
	if q.by == byRank {
		return from, to
	}
	n := int64(to - from)
	if q.offset < 0 || q.offset >= n {
		return from, from
	}
	n -= q.offset
	if q.limit >= 0 {
		n = min(n, q.limit)
	}
	if q.reverse {
		to -= int(q.offset)
		return to - int(n), to
	}
	from += int(q.offset)
	return from, from + int(n)
}

// ZRANGE key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]
func zRange(c *command.Context, args [][]byte, r *command.Reply) {
	replyRange(c, args, rangeQuery{}, r)
}

// ZREVRANGE key start stop [WITHSCORES]
func reverseRange(c *command.Context, args [][]byte, r *command.Reply) {
	replyRange(c, args, rangeQuery{fixedMode: true, reverse: true}, r)
}

// ZRANGEBYSCORE key min max [WITHSCORES] [LIMIT offset count]
func rangeByScore(c *command.Context, args [][]byte, r *command.Reply) {
	replyRange(c, args, rangeQuery{fixedMode: true, interval: interval{by: byScore}}, r)
}

// ZREVRANGEBYSCORE key max min [WITHSCORES] [LIMIT offset count]
func reverseRangeByScore(c *command.Context, args [][]byte, r *command.Reply) {
	replyRange(c, args, rangeQuery{fixedMode: true, reverse: true, interval: interval{by: byScore}}, r)
}

// ZRANGEBYLEX key min max [LIMIT offset count]
func rangeByLex(c *command.Context, args [][]byte, r *command.Reply) {
	replyRange(c, args, rangeQuery{fixedMode: true, interval: interval{by: byLex}}, r)
}

// ZREVRANGEBYLEX key max min [LIMIT offset count]
func reverseRangeByLex(c *command.Context, args [][]byte, r *command.Reply) {
	replyRange(c, args, rangeQuery{fixedMode: true, reverse: true, interval: interval{by: byLex}}, r)
}

// replyRange parses a range query and replies with the selected members.
func replyRange(c *command.Context, args [][]byte, s rangeQuery, r *command.Reply) {
	if !s.parse(args[2:], false, r) {
		return
	}
	set, ok := c.SortedSet(args[1], r)
	if !ok {
		return
	}
	from, to := s.find(&set)
	if c.ShouldOffload(to - from) {
		return
	}
	l := newMemberWriter(r, s.withScores)
	l.begin(to - from)
	walk(&set, from, to, s.reverse, l.add)
}

// ZRANGESTORE dst src min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]
func rangeStore(c *command.Context, args [][]byte, r *command.Reply) {
	var s rangeQuery
	if !s.parse(args[3:], true, r) {
		return
	}
	set, ok := c.SortedSet(args[2], r)
	if !ok {
		return
	}
	from, to := s.find(&set)
	result := keyspace.OpenSortedSet(c.Store, args[1], store.Item{})
	walk(&set, from, to, false, func(member []byte, score float64) bool {
		result.Put(member, score)
		return true
	})
	storeResult(c, args[1], &result, r)
}

// storeResult replaces the key's value with result and replies with its size.
func storeResult(c *command.Context, key []byte, result *keyspace.SortedSet, r *command.Reply) {
	if result.Len() == 0 && c.Head(key).Exists() {
		c.Store.Delete(key)
	}
	result.Save()
	r.Int(int64(result.Len()))
}

// ZCOUNT key min max
func countByScore(c *command.Context, args [][]byte, r *command.Reply) { countIn(c, args, byScore, r) }

// ZLEXCOUNT key min max
func countByLex(c *command.Context, args [][]byte, r *command.Reply) { countIn(c, args, byLex, r) }

func countIn(c *command.Context, args [][]byte, by rangeKind, r *command.Reply) {
	v, ok := parseInterval(by, args[2], args[3], r)
	if !ok {
		return
	}
	if set, ok := c.SortedSet(args[1], r); ok {
		from, to := v.find(&set, false)
		r.Int(int64(to - from))
	}
}

// ZREMRANGEBYRANK key start stop
func removeByRank(c *command.Context, args [][]byte, r *command.Reply) { removeIn(c, args, byRank, r) }

// ZREMRANGEBYSCORE key min max
func removeByScore(c *command.Context, args [][]byte, r *command.Reply) {
	removeIn(c, args, byScore, r)
}

// ZREMRANGEBYLEX key min max
func removeByLex(c *command.Context, args [][]byte, r *command.Reply) { removeIn(c, args, byLex, r) }

func removeIn(c *command.Context, args [][]byte, by rangeKind, r *command.Reply) {
	v, ok := parseInterval(by, args[2], args[3], r)
	if !ok {
		return
	}
	set, ok := c.SortedSet(args[1], r)
	if !ok {
		return
	}
	from, to := v.find(&set, false)
	if to > from {
		removeRange(c, args[1], &set, from, to-from)
	}
	r.Int(int64(to - from))
}
