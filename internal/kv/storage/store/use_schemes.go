package store

import (
	"math/bits"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
)

// scheme is the way in which a policy ranks keys. It determines the meaning of the policyBits of a use.
type scheme uint8

const (
	never scheme = iota
	byRecency
	byFrequency
	byChance
	byExpiry
)

var schemeOfOrder = [...]scheme{
	eviction.LeastRecentlyUsed: byRecency, eviction.LeastRecentlyModified: byRecency, eviction.LeastFrequentlyUsed: byFrequency,
	eviction.Random: byChance, eviction.SoonestExpiry: byExpiry,
}

// schemeSet has a bit for each scheme.
type schemeSet uint8

func (s schemeSet) has(by scheme) bool { return s&(1<<by) != 0 }

// only returns the member of a set that has exactly one.
func (s schemeSet) only() (by scheme, ok bool) {
	return scheme(bits.TrailingZeros8(uint8(s))), s != 0 && s&(s-1) == 0
}

// useCodec holds what gives the uses of a store their meaning. A copy is independent, and the zero value has no policies.
type useCodec struct {
	policies    eviction.Policies
	schemes     schemeSet // of the policies
	generations generations
}

func (x *Evictor) codec() (c useCodec) {
	if x != nil {
		c = x.useCodec
	}
	return c
}

func (c *useCodec) schemeOf(key []byte) scheme { return schemeOfOrder[c.policies.Of(key).Order] }

// schemeIn returns the scheme of an index slot of keys. Reading a record is a cache miss, so it does that only if the policies and the use
// leave a choice.
func (c *useCodec) schemeIn(keys *table, e entry, u use) scheme {
	possible := c.schemes
	if u&policyBits != 0 {
		possible &= 1<<byRecency | 1<<byFrequency
	}
	if e == 0 || possible == 0 {
		return never
	}
	if by, ok := possible.only(); ok {
		return by
	}
	if r := keys.ownRecord(e); r != nil {
		return c.schemeOf(r.key())
	}
	return never
}

func (x *Evictor) schemeAt(e entry, u use) scheme { return x.schemeIn(x.keys, e, u) }

// level reduces a use to a number from 0 to maxUses that means the same in every store: keys with a lower one are evicted first.
func (c *useCodec) level(u use, by scheme) use {
	if by == byRecency {
		return c.generations.level(u)
	}
	return u.count()
}

// useAt returns a use that has the given level.
func (c *useCodec) useAt(level use, by scheme) use {
	switch by {
	case byRecency:
		return c.generations.stampAt(level)
	case byFrequency:
		return level
	default:
		return 0
	}
}

// convertUses gives the index new use tables for the store's policies, with the content that the previous ones had under old.
func (s *Store) convertUses(old *useCodec) {
	now := s.Evictor.codec()
	hasChanged := now.policies != old.policies
	for n := range s.index.segments {
		seg := &s.index.segments[n]
		before := seg.uses
		if seg.uses = nil; !s.TracksUses() || seg.slots == nil {
			continue
		}
		seg.uses = newUseTable(len(seg.slots))
		for i, e := range seg.slots {
			u := before.get(i)
			from := old.schemeIn(&s.table, e, u)
			to := from
			if hasChanged {
				to = now.schemeIn(&s.table, e, 0)
			}
			switch {
			case to == byFrequency && from == to:
				u &^= onProbation // the new queue is empty
			case to == byFrequency:
				u = u.with(idleness | old.level(u, from)) // until its next use, it does not displace new keys
			case from == byFrequency && u.count() > 0 && !u.isIdle():
				u = u.with(now.useAt(1, to))
			case from != to:
				u = u.with(0)
			}
			seg.uses.set(i, u)
		}
	}
}
