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

// Outlook describes the keys that ChooseVictims would take next. now is in Unix milliseconds. The caller must hold the write lock.
func (x *Evictor) Outlook(now int64) (o eviction.Outlook) {
	if x == nil {
		return o
	}
	v := &x.survey
	if !v.isValid || max(x.keys.Len()-v.keys, v.keys-x.keys.Len()) > v.keys/4 {
		*v = x.takeSurvey()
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

// exceedsOutlook reports whether the keys of a generation are clearly more recent than Outlook has announced.
func (x *Evictor) exceedsOutlook(rank int) bool {
	now := x.aging.now
	return x.survey.isValid && x.survey.lastUse.outlook(now).Precedes(x.generations.list[rank].outlook(now))
}

func (x *Evictor) takeSurvey() survey {
	from, until, expiries := make([]int64, 0, surveyKeys), make([]int64, 0, surveyKeys), make([]int64, 0, surveyKeys)
	x.sampleUses(surveyKeys, func(e entry, u use, by scheme) {
		p := x.lastUse(u, by)
		if from, until = append(from, p.from), append(until, p.until); by == byExpiry {
			if r := x.keys.ownRecord(e); r != nil {
				expiries = append(expiries, r.expireAt())
			}
		}
	})
	early := func(times []int64) int64 {
		slices.Sort(times)
		return times[len(times)/surveyShare]
	}
	v := survey{isValid: true, keys: x.keys.Len(), lastUse: anyTime}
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
func (x *Evictor) sampleUses(keys int, visit func(entry, use, scheme)) {
	tag := x.keys.index.segments[x.keys.index.segmentOf(x.hand)].tagAfter(x.hand)
	for slots := min(keys*sampleSlotsPerKey, x.keys.index.slots); slots > 0; {
		seg := &x.keys.index.segments[x.keys.index.segmentOf(tag)]
		slots, tag = slots-len(seg.slots), seg.tagAfter(tag)
		for i, e := range seg.slots {
			if x.onlyVolatile && !e.expires() {
				continue
			}
			u := seg.uses.get(i)
			if by := x.schemeAt(e, u); by != never {
				visit(e, u, by)
				if keys--; keys == 0 {
					return
				}
			}
		}
	}
}
