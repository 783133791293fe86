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
	// With an LFU policy, keys count as idle for these times, so that a partition of unread keys precedes one of popular keys.
	popularIdleSeconds, unreadIdleSeconds = 1, 2
)

// survey describes the next victims in absolute times, so it stays valid while the store is not used.
type survey struct {
	isValid  bool
	keys     int // in the store
	lastUse  period
	expireAt int64 // 0 unless all keys are evicted by their TTL
	// With an LFU policy, isPopular means that even the next victims are in use, and isUnread that most keys have never been used.
	// Partitions with the same workload do not differ that much.
	isPopular, isUnread bool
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
	return v.outlook(now, x.aging.now)
}

// outlook takes the time in Unix milliseconds, and in seconds of the monotonic clock.
func (v *survey) outlook(wall, second int64) eviction.Outlook {
	if v.expireAt != 0 {
		return expiryOutlook(v.expireAt, wall)
	}
	o := v.lastUse.outlook(second)
	if v.isPopular {
		o.MaxIdle = popularIdleSeconds
	} else if v.isUnread {
		o.MinIdle = max(o.MinIdle, unreadIdleSeconds)
	}
	return o
}

func expiryOutlook(expireAt, now int64) eviction.Outlook {
	return eviction.Outlook{TTL: max(expireAt-now, 0)/1000 + 1}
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

func (x *Evictor) takeSurvey() survey {
	from, until, expiries := make([]int64, 0, surveyKeys), make([]int64, 0, surveyKeys), make([]int64, 0, surveyKeys)
	var inUse, unread int
	x.sampleUses(surveyKeys, func(e entry, u use, by scheme) {
		if by == byFrequency && u.count() > 0 && !u.isIdle() {
			inUse++
		} else if by == byFrequency && u.count() == 0 && u&onProbation != 0 {
			unread++
		}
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
		if !x.schemes.has(byRecency) { // otherwise, other partitions report exact idle times
			v.isPopular, v.isUnread = len(from)-inUse <= len(from)/surveyShare, 2*unread > len(from)
		}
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
