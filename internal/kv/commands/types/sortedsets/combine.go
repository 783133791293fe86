package sortedsets

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// ZUNION numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]
func zUnion(c *command.Context, args [][]byte, r *command.Reply) {
	replyCombined(c, args, combination{command: "zunion", compute: union}, r)
}

// ZINTER numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]
func zInter(c *command.Context, args [][]byte, r *command.Reply) {
	replyCombined(c, args, combination{command: "zinter", compute: intersection}, r)
}

// ZDIFF numkeys key [key ...] [WITHSCORES]
func zDiff(c *command.Context, args [][]byte, r *command.Reply) {
	replyCombined(c, args, combination{command: "zdiff", compute: difference, unweighted: true}, r)
}

func replyCombined(c *command.Context, args [][]byte, b combination, r *command.Reply) {
	if !b.parse(c, args[1:], r) || c.ShouldOffload(b.totalMembers()) {
		return
	}
	result := b.result()
	l := newMemberWriter(r, b.withScores)
	l.begin(len(result))
	for _, e := range result {
		if !l.add(e.member, e.score) {
			return
		}
	}
}

// ZUNIONSTORE destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]
func unionStore(c *command.Context, args [][]byte, r *command.Reply) {
	storeCombined(c, args, combination{command: "zunionstore", compute: union}, r)
}

// ZINTERSTORE destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]
func interStore(c *command.Context, args [][]byte, r *command.Reply) {
	storeCombined(c, args, combination{command: "zinterstore", compute: intersection}, r)
}

// ZDIFFSTORE destination numkeys key [key ...]
func diffStore(c *command.Context, args [][]byte, r *command.Reply) {
	storeCombined(c, args, combination{command: "zdiffstore", compute: difference, unweighted: true}, r)
}

func storeCombined(c *command.Context, args [][]byte, b combination, r *command.Reply) {
	b.stores = true
	if !b.parse(c, args[2:], r) || !r.HasRoom(0, b.totalMembers()) {
		return
	}
	set := keyspace.OpenSortedSet(c.Store, args[1], store.Item{})
	for _, e := range b.result() {
		set.Put(e.member, e.score)
	}
	storeResult(c, args[1], &set, r)
}

// ZINTERCARD numkeys key [key ...] [LIMIT limit]
func interCount(c *command.Context, args [][]byte, r *command.Reply) {
	b := combination{command: "zintercard", unweighted: true, counts: true}
	if !b.parse(c, args[1:], r) || c.ShouldOffload(b.totalMembers()) {
		return
	}
	n := int64(0)
	visited := b.eachInIntersection(func([]byte, float64) bool {
		n++
		return n != b.limit
	})
	c.CountWork(visited * int64(len(b.sources)) * lookupVisits)
	r.Int(n)
}

// combination describes a union, intersection or difference of several keys.
type combination struct {
	command string
	// compute returns the result, unsorted.
	compute func(b *combination) []scoredMember
	// These flags select the accepted options: unweighted rejects WEIGHTS and AGGREGATE, stores and counts reject
	// WITHSCORES, and counts accepts LIMIT.
	unweighted, stores, counts bool

	sources    []source
	aggregate  func(a, b float64) float64
	withScores bool
	limit      int64 // 0 means no limit
}

// parse parses numkeys key [key ...] and the options. On failure it writes an error reply. Type errors take precedence
// over invalid options.
func (cb *combination) parse(c *command.Context, args [][]byte, r *command.Reply) bool {
	n, ok := command.IntArg(args[0], r)
	switch {
	case !ok:
		return false
	case n < 1:
		r.Error("ERR at least 1 input key is needed for '" + cb.command + "' command")
		return false
	case n > int64(len(args)-1):
		r.Error(command.ErrSyntax)
		return false
	}
	cb.sources, cb.aggregate = make([]source, n), sum
	for i := range cb.sources {
		if cb.sources[i], ok = openSource(c, args[1+i], r); !ok {
			return false
		}
	}
	for options := args[1+n:]; len(options) > 0; {
		size := cb.option(c, options, r)
		if size == 0 {
			return false
		}
		options = options[size:]
	}
	return true
}

// option parses one option and returns the number of arguments consumed. On failure it writes an error reply and
// returns 0.
func (cb *combination) option(c *command.Context, args [][]byte, r *command.Reply) int {
	switch {
	case !cb.unweighted && len(args) > len(cb.sources) && command.Is(args[0], "WEIGHTS"):
		for i := range cb.sources {
			var ok bool
			if cb.sources[i].weight, ok = scoreArg(args[1+i], "ERR weight value is not a float", r); !ok {
				return 0
			}
		}
		return 1 + len(cb.sources)
	case !cb.unweighted && len(args) > 1 && command.Is(args[0], "AGGREGATE"):
		switch {
		case command.Is(args[1], "SUM"):
			cb.aggregate = sum
		case command.Is(args[1], "MIN"):
			cb.aggregate = minScore
		case command.Is(args[1], "MAX"):
			cb.aggregate = maxScore
		case command.Is(args[1], "COUNT") && c.Allows(formats.Redis8):
			cb.aggregate = sum
		default:
			r.Error(command.ErrSyntax)
			return 0
		}
		for i := range cb.sources {
			cb.sources[i].ignoresScores = command.Is(args[1], "COUNT")
		}
		return 2
	case !cb.stores && !cb.counts && command.Is(args[0], "WITHSCORES"):
		cb.withScores = true
		return 1
	case cb.counts && len(args) > 1 && command.Is(args[0], "LIMIT"):
		var ok bool
		if cb.limit, ok = command.IntBetween(args[1], 0, math.MaxInt64, "ERR LIMIT can't be negative", r); !ok {
			return 0
		}
		return 2
	}
	r.Error(command.ErrSyntax)
	return 0
}

// totalMembers returns the sum of the sizes of all sources.
func (cb *combination) totalMembers() (n int) {
	for i := range cb.sources {
		n += cb.sources[i].len()
	}
	return n
}

// aggregateFormat returns the batch format that the AGGREGATE option requires.
func aggregateFormat(args [][]byte) int {
	for i := 4; i < len(args); i++ {
		if command.Is(args[i], "COUNT") && command.Is(args[i-1], "AGGREGATE") {
			return formats.Redis8
		}
	}
	return 0
}
