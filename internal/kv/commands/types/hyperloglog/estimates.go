package hyperloglog

import (
	"hash/maphash"
	"sync/atomic"
)

// Redis keeps the estimate in the value's header, which PFCOUNT updates. Here only the log changes data, so the process remembers estimates
// by a hash of the value. The seed is secret, so no client can choose two values with the same hash.
var (
	recentEstimates [4096]atomic.Pointer[knownEstimate]
	valueSeed       = maphash.MakeSeed()
)

type knownEstimate struct{ hash, estimate uint64 }

// estimateOf returns the estimate for an encoded HyperLogLog, or false if the encoding is corrupt.
func estimateOf(value []byte) (estimate uint64, ok bool) {
	hash := maphash.Bytes(valueSeed, value)
	slot := &recentEstimates[hash%uint64(len(recentEstimates))]
	known := slot.Load()
	if known != nil && known.hash == hash {
		return known.estimate, true
	}
	var s sketch
	if !s.merge(value) {
		return 0, false
	}
	estimate = s.estimate()
	slot.Store(&knownEstimate{hash, estimate})
	return estimate, true
}
