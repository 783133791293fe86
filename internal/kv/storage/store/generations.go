package store

import (
	"math"
	"slices"
)

// The LRU and LRM policies divide time into generations, and stamp each key with the generation of its last use. Within a generation, keys
// are ordered by their versions. That is the order of their last writes, which a replica also knows for the time before it recorded uses.
//
// Five bits allow only 32 stamps. When they run low, the neighboring generations with the fewest keys are merged, and a sweep over the
// index frees their stamps (use_aging.go). A merged generation has up to about an eighth of the keys, so the order is equally precise
// whether a cache turns over in a second or in a month.
const (
	stamps = int(policyBits) + 1
	// Once there are mergeAbove generations, they are merged into mergeInto. The other stamps last until the sweep has ended.
	mergeAbove, mergeInto = 24, 17
	// A generation ends with each second in which it was used, or once 1/generationShare of the keys have been created in it.
	generationShare = 16
	// levels is the number of values to which a use is reduced when it moves to another store or policy.
	levels = int(maxUses) + 1
)

// period bounds the time of a use, in seconds of the monotonic clock.
type period struct{ from, until int64 }

// anyTime is the period of a use whose time is unknown.
var anyTime = period{math.MinInt64, math.MaxInt64}

type generation struct {
	stamp use
	period
}

// generations maps stamps to generations. It holds no pointers, so a copy is independent.
type generations struct {
	// list[:len] is sorted by time. The first has stamp 0, like the keys whose uses were not recorded, and the last is the current one.
	list [stamps]generation
	len  int
	// ranks holds each stamp's position in list. A retired stamp has the rank of the generation into which it was merged.
	ranks   [stamps]uint8
	current use
	// taken has a bit for each stamp that keys may have, and retired for each such stamp that is no longer in list.
	taken, retired uint32
}

// newGenerations returns one generation for each level.
func newGenerations() (g generations) {
	for range levels {
		g.begin(anyTime.from)
	}
	return g
}

// begin starts a generation, unless no stamp is free.
func (g *generations) begin(from int64) {
	for stamp := range use(stamps) {
		if g.taken&(1<<stamp) == 0 {
			g.list[g.len], g.ranks[stamp] = generation{stamp, period{from, anyTime.until}}, uint8(g.len)
			g.len, g.current, g.taken = g.len+1, stamp, g.taken|1<<stamp
			return
		}
	}
}

// endPast records that all generations but the current one have ended by now.
func (g *generations) endPast(now int64) {
	for i := range g.len - 1 {
		g.list[i].until = min(g.list[i].until, now)
	}
}

// rank returns the number of generations that are older than a use.
func (g *generations) rank(u use) int { return int(g.ranks[u&policyBits]) }

func (g *generations) of(u use) *generation { return &g.list[g.rank(u)] }

func (g *generations) isRetired(u use) bool { return g.retired&(1<<(u&policyBits)) != 0 }

// level returns the quarter of the generations that a use is in, and stampAt returns a stamp from the middle of such a quarter.
func (g *generations) level(u use) use { return use(g.rank(u) * levels / g.len) }

func (g *generations) stampAt(level use) use { return g.list[(2*int(level)+1)*g.len/(2*levels)].stamp }

// merge reduces the number of generations to mergeInto. keys has the size of each in a sample, by rank.
func (g *generations) merge(keys []int) {
	for g.len > mergeInto {
		at := 0
		for i := range g.len - 2 {
			if g.mergeCost(keys, i) < g.mergeCost(keys, at) {
				at = i
			}
		}
		switch older, newer := &g.list[at], g.list[at+1]; {
		case keys[at] == 0:
			older.period = newer.period
		case keys[at+1] > 0:
			older.until = newer.until
		}
		g.retired |= 1 << g.list[at+1].stamp
		keys[at] += keys[at+1]
		keys, g.len = slices.Delete(keys, at+1, at+2), len(slices.Delete(g.list[:g.len], at+1, at+2))
		for stamp, rank := range g.ranks {
			if int(rank) > at {
				g.ranks[stamp]--
			}
		}
	}
}

// mergeCost returns the size of generation i with the next. A long pause between them counts extra, because the new keys would look old.
// That includes keys which the sample has missed.
func (g *generations) mergeCost(keys []int, i int) int {
	cost, ended, began := keys[i]+keys[i+1], g.list[i].until, g.list[i+1].from
	if keys[i] > 0 && began > ended && began-ended > g.list[g.len-1].from-began {
		cost += censusKeys / poolShare
	}
	return cost
}

// freeRetired makes the retired stamps available again. No key may have them any more.
func (g *generations) freeRetired() { g.taken, g.retired = g.taken&^g.retired, 0 }
