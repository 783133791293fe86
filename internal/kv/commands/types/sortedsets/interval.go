package sortedsets

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// rangeKind specifies how the bounds of an interval are interpreted.
type rangeKind uint8

const (
	byRank rangeKind = iota
	byScore
	byLex
)

// interval is a contiguous range of members.
type interval struct {
	by          rangeKind
	start, stop int64 // inclusive ranks, for byRank
	low, high   bound
}

// bound is one end of a score or lexicographic interval.
type bound struct {
	score float64
	name  []byte
	// exclusive is set if members equal to the bound are outside the interval.
	exclusive bool
	// infinity is negative for "-", positive for "+", and 0 otherwise.
	infinity int
}

// parseInterval parses the two bounds of an interval. On failure it writes an error reply.
func parseInterval(by rangeKind, low, high []byte, r *command.Reply) (v interval, ok bool) {
	v.by = by
	switch by {
	case byRank:
		if v.start, ok = command.IntArg(low, r); ok {
			v.stop, ok = command.IntArg(high, r)
		}
		return v, ok
	case byScore:
		if !v.low.parseScore(low) || !v.high.parseScore(high) {
			r.Error("ERR min or max is not a float")
			return v, false
		}
	case byLex:
		if !v.low.parseLex(low) || !v.high.parseLex(high) {
			r.Error("ERR min or max not valid string range item")
			return v, false
		}
	}
	return v, true
}

// parseScore parses a score bound as strtod does: an empty string is 0, and leading white space is ignored.
func (b *bound) parseScore(arg []byte) bool {
	arg = command.CString(arg)
	if len(arg) > 0 && arg[0] == '(' {
		b.exclusive, arg = true, arg[1:]
	}
	if len(arg) == 0 {
		return true
	}
	var ok bool
	b.score, _, ok = command.ParseFloat(bytes.TrimLeft(arg, " \t\n\v\f\r"))
	return ok
}

// parseLex parses a lexicographic bound: "-", "+", "(member" or "[member".
func (b *bound) parseLex(arg []byte) bool {
	if len(arg) == 0 {
		return false
	}
	switch arg[0] {
	case '-', '+':
		b.infinity = ',' - int(arg[0])
		return len(command.CString(arg)) == 1
	case '(', '[':
		b.name, b.exclusive = arg[1:], arg[0] == '('
		return true
	}
	return false
}

// find returns the interval as a half-open range of indexes. If reverse is set, ranks count from the highest score.
func (v *interval) find(set *keyspace.SortedSet, reverse bool) (from, to int) {
	switch v.by {
	case byRank:
		from, to = rankRange(v.start, v.stop, int64(set.Len()))
		if reverse {
			from, to = set.Len()-to, set.Len()-from
		}
	case byScore:
		from, to = set.CountBelowScore(v.low.score, v.low.exclusive), set.CountBelowScore(v.high.score, !v.high.exclusive)
	case byLex:
		from, to = v.low.countBefore(set, v.low.exclusive), v.high.countBefore(set, !v.high.exclusive)
	}
	return from, max(from, to)
}

// countBefore returns the number of members below the bound, including those equal to it if inclusive is set.
func (b *bound) countBefore(set *keyspace.SortedSet, inclusive bool) int {
	switch {
	case b.infinity < 0:
		return 0
	case b.infinity > 0:
		return set.Len()
	}
	return set.CountBeforeName(b.name, inclusive)
}

// rankRange converts inclusive ranks to a half-open range of indexes. Negative ranks count from the end.
func rankRange(start, stop, n int64) (from, to int) {
	if start < 0 {
		start = max(n+start, 0)
	}
	if stop < 0 {
		stop += n
	}
	stop = min(stop, n-1)
	if start > stop {
		return 0, 0
	}
	return int(start), int(stop + 1)
}
