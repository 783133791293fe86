package eviction

// Outlook describes the keys that a partition would evict next, so that partitions can be compared. The times are in seconds, and 0 means
// unknown. An outlook has either idle times or a TTL.
type Outlook struct {
	// MinIdle and MaxIdle bound the time since the keys were last used.
	MinIdle, MaxIdle int64
	// TTL is the time until they expire, with the order SoonestExpiry.
	TTL int64
}

// Precedes reports whether o's keys should clearly be evicted before other's. Partitions with the same workload differ by less.
func (o Outlook) Precedes(other Outlook) bool {
	isFarBelow := func(a, b int64) bool { return a > 0 && a+a/2 < b }
	return isFarBelow(other.MaxIdle, o.MinIdle) || isFarBelow(o.TTL, other.TTL)
}

// Join returns an outlook that precedes whatever o or other precedes.
func (o Outlook) Join(other Outlook) Outlook {
	if o.TTL == 0 || other.TTL != 0 && other.TTL < o.TTL {
		o.TTL = other.TTL
	}
	return Outlook{MinIdle: max(o.MinIdle, other.MinIdle), TTL: o.TTL}
}
