package keystats

import (
	"math"
	"time"

	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

const (
	// frequencyHalfLife is long enough for a client to scan the keys and ask for the frequency of each.
	frequencyHalfLife = int64(time.Minute)
	// minFrequentUses is the count from which a key has a frequency.
	minFrequentUses = 32
)

// frequentKeys counts the uses of the most used keys in constant space. Each key maps to a pair of counters. A key without a counter
// lowers the smaller one, and takes it over at zero.
type frequentKeys struct {
	pairs    [2048][2]useCounter
	halvedAt int64 // monotonic nanoseconds
}

type useCounter struct{ tag, uses uint32 }

// find returns the key's tag, and its counter or the one that it competes for.
func (f *frequentKeys) find(key []byte, now int64) (tag uint32, c *useCounter) {
	if times := (now - f.halvedAt) / frequencyHalfLife; times > 0 {
		f.halvedAt += times * frequencyHalfLife
		for i := range f.pairs {
			f.pairs[i][0].uses >>= times
			f.pairs[i][1].uses >>= times
		}
	}
	hash := wyhash.Sum64(key, 0)
	tag, pair := uint32(hash>>32), &f.pairs[hash%uint64(len(f.pairs))]
	if pair[0].tag == tag || pair[1].tag != tag && pair[0].uses <= pair[1].uses {
		return tag, &pair[0]
	}
	return tag, &pair[1]
}

func (f *frequentKeys) add(key []byte, weight uint32, now int64) {
	switch tag, c := f.find(key, now); {
	case c.tag == tag && c.uses > 0:
		c.uses = min(c.uses+weight, math.MaxInt32)
	case c.uses > weight:
		c.uses -= weight
	default:
		*c = useCounter{tag, 1} // a single sample may come from a rarely used key
	}
}

// Frequency returns how much this node's clients have used a stored key in the last minutes, or 0 if that is little. The scale resembles
// the LFU counter of Redis: 19 for a thousand uses, and at most 255.
func (s *Stats) Frequency(key []byte, now int64) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	tag, c := s.frequent.find(key, now)
	if c.tag != tag || c.uses < minFrequentUses {
		return 0
	}
	return min(5+int(math.Sqrt(float64(c.uses)/5)), math.MaxUint8)
}
