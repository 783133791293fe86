package store

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
)

const (
	// A survey samples surveyKeys keys, and describes the 1/surveyShare of them that would be evicted first.
	surveyKeys, surveyShare = 64, 16
	// sampleSlotsPerKey bounds the slots that sampleUses visits, as a multiple of the sample's size.
	sampleSlotsPerKey = 32
)

// survey describes the next victims in absolute times, so it stays valid while the store is not used.
type survey struct {
	isValid  bool
	keys     int // in the store
	lastUse  period
	expireAt int64 // 0 unless all keys are evicted by their TTL
}

// EvictionOutlook describes the keys that ChooseVictims would take next. now is in Unix milliseconds. The caller must hold the write lock.
func (s *Store) EvictionOutlook(now int64) (o eviction.Outlook) {
	x := s.evictor
	if x == nil {
		return o
	}
	v := &x.survey
	if !v.isValid || max(s.Len()-v.keys, v.keys-s.Len()) > v.keys/4 {
		*v = s.takeSurvey()
	}
	if v.expireAt != 0 {
		return eviction.Outlook{TTL: max(v.expireAt-now, 0)/1000 + 1}
	}
	return v.lastUse.outlook(x.aging.now)
}

// outlook describes keys that were last used in the period.
func (p period) outlook(now int64) (o eviction.Outlook) {
	if p.until != anyTime.until {
		o.MinIdle = now - p.until
	}
	if p.from != anyTime.from {
		o.MaxIdle = now + 1 - p.from
	}
	return o
}

// exceedsOutlook reports whether the keys of a generation are clearly more recent than EvictionOutlook has announced.
func (e *evictor) exceedsOutlook(rank int) bool {
	now := e.aging.now
	return e.survey.isValid && e.survey.lastUse.outlook(now).Precedes(e.generations.list[rank].outlook(now))
}

func (s *Store) takeSurvey() survey {
	from, until, expiries := make([]int64, 0, surveyKeys), make([]int64, 0, surveyKeys), make([]int64, 0, surveyKeys)
	s.sampleUses(surveyKeys, func(e entry, u use, by scheme) {
		p := s.evictor.lastUse(u, by)
		if from, until = append(from, p.from), append(until, p.until); by == byExpiry {
			if r := s.ownRecord(e); r != nil {
				expiries = append(expiries, r.expireAt())
			}
		}
	})
	early := func(times []int64) int64 {
		slices.Sort(times)
		return times[len(times)/surveyShare]
	}
	v := survey{isValid: true, keys: s.Len(), lastUse: anyTime}
	switch len(from) {
	case 0:
	case len(expiries):
		v.expireAt = early(expiries)
	default:
		v.lastUse = period{early(from), early(until)}
	}
	return v
}

// sampleUses visits up to that many keys with a policy, in the segments that the hand reaches next.
func (s *Store) sampleUses(keys int, visit func(entry, use, scheme)) {
	x := s.evictor
	tag := s.index.segments[s.index.segmentOf(x.hand)].tagAfter(x.hand)
	for slots := min(keys*sampleSlotsPerKey, s.index.slots); slots > 0; {
		seg := &s.index.segments[s.index.segmentOf(tag)]
		slots, tag = slots-len(seg.slots), seg.tagAfter(tag)
		for i, e := range seg.slots {
			if x.onlyVolatile && !e.expires() {
				continue
			}
			u := seg.uses.get(i)
			if by := s.schemeAt(e, u); by != never {
				visit(e, u, by)
				if keys--; keys == 0 {
					return
				}
			}
		}
	}
}
