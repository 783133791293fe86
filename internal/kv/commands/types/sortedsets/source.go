package sortedsets

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// source is one input of a combination: a sorted set, or a set whose members all have score 1.
type source struct {
	sorted keyspace.SortedSet
	set    keyspace.Set
	isSet  bool
	weight float64
	// ignoresScores makes every score 1, for AGGREGATE COUNT.
	ignoresScores bool
}

// openSource opens a key for reading. On failure it writes an error reply.
func openSource(c *command.Context, key []byte, r *command.Reply) (s source, ok bool) {
	s.weight = 1
	if s.isSet = c.Head(key).Kind == store.Set; s.isSet {
		s.set, ok = c.Set(key, r)
	} else {
		s.sorted, ok = c.SortedSet(key, r)
	}
	return s, ok
}

func (s *source) len() int {
	if s.isSet {
		return s.set.Len()
	}
	return s.sorted.Len()
}

// score returns a member's weighted score, which may be NaN, and reports whether the member exists.
func (s *source) score(member []byte) (score float64, exists bool) {
	if s.isSet {
		return s.weight, s.set.Has(member)
	}
	score, exists = s.sorted.Score(member)
	return s.weigh(score), exists
}

// each calls f for the members and their weighted scores until it returns false.
func (s *source) each(f func(member []byte, score float64) bool) {
	if s.isSet {
		s.set.Each(0, func(member []byte) bool { return f(member, s.weight) })
		return
	}
	s.sorted.Each(0, func(member []byte, score float64) bool { return f(member, zeroIfNaN(s.weigh(score))) })
}

// weigh applies the source's weight. The explicit conversion prevents a fused multiply-add, whose rounding would make
// replicas on different CPUs diverge.
func (s *source) weigh(score float64) float64 {
	if s.ignoresScores {
		return s.weight
	}
	return float64(score * s.weight) //nolint:unconvert // see above
}

// zeroIfNaN maps NaN, such as infinity times 0, to 0.
func zeroIfNaN(score float64) float64 {
	if math.IsNaN(score) {
		return 0
	}
	return score
}

// sum, minScore and maxScore are the AGGREGATE functions.

func sum(a, b float64) float64 { return zeroIfNaN(a + b) }

func minScore(a, b float64) float64 {
	if b < a {
		return b
	}
	return a
}

func maxScore(a, b float64) float64 {
	if b > a {
		return b
	}
	return a
}
