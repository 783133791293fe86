package store

// Usage separates the memory that a store needs from the memory that it can free.
type Usage struct {
	// Data is about the size of a snapshot, and almost the same on all replicas with the same content.
	Data int64
	// Cold is the size of the data in value files, which Data excludes.
	Cold int64
	// Live is the memory that the content needs, including the index and the history.
	Live int64
	// Garbage is the memory of dead records, and the memory that only snapshots use.
	Garbage int64
	// NextShrink is a lower bound, in Unix milliseconds, on when Live next shrinks without a write, because a key
	// expires or a deleted collection is freed. It is math.MaxInt64 for never. Only calls to Expired raise the bound.
	NextShrink int64
	// Estimated is set after a split, while Data and Live are only this store's presumed share of what both halves hold,
	// and while PackNodes is about to lower Live.
	Estimated bool
	// Frozen is set while a snapshot is open. Until it is released, most garbage cannot be freed.
	Frozen bool
	// Compactable is set while Compact has work to do.
	Compactable bool
	// Divisor is the value set by LimitGarbage.
	Divisor int
}

// Usage returns the store's memory usage. The caller must hold the read lock.
func (s *Store) Usage() Usage {
	u := Usage{
		Data:        s.Bytes() + 8*int64(s.Len()) + s.metadata.bytes + s.blocks.bytes + s.Incoming.data(),
		Garbage:     s.arena.used - s.arena.live + s.pinned + s.index.copied,
		NextShrink:  s.expiry.earliest,
		Estimated:   s.splitLeftovers.remain() || s.Tiering.ShouldPackNodes(),
		Frozen:      s.hasHolders(),
		Compactable: s.compact.victim != 0 || s.hasGarbage(),
		Divisor:     s.wantedDivisor,
	}
	if s.Tiering.tier != nil {
		if u.Cold = s.Tiering.ColdBytes(); s.Incoming.store != nil {
			u.Cold += s.Incoming.store.Tiering.ColdBytes()
		}
	}
	u.Live = max(0, s.MemoryBytes()-u.Garbage)
	if s.splitLeftovers.keys > 0 { // both halves of a split have the whole index until they are pruned
		u.Live = max(0, u.Live-int64(float64(s.index.bytes())*float64(s.splitLeftovers.keys)/float64(s.index.count)))
	}
	if s.HasGarbageTrees() {
		u.NextShrink = 0
	}
	return u
}
