package store

import "github.com/ringkv/ringkv/internal/kv/storage/wyhash"

// tombstoneBuckets is the number of hash buckets in a tombstoneSummary.
const tombstoneBuckets = 512

// tombstoneSummary holds, for each hash bucket, the highest version of any deleted key. It lets a reader determine
// whether an absent key may have existed since some revision. It is part of the replicated state and of snapshots,
// because replicas use it to decide whether a transaction commits.
type tombstoneSummary [tombstoneBuckets]uint64

func (ts *tombstoneSummary) add(hash, version uint64) {
	b := &ts[hash%tombstoneBuckets]
	*b = max(*b, version)
}

// tombstoneBucket is the content of one bucket.
type tombstoneBucket struct {
	number  int
	version uint64
}

func (ts *tombstoneSummary) bucketOf(hash uint64) tombstoneBucket {
	number := int(hash % tombstoneBuckets)
	return tombstoneBucket{number, ts[number]}
}

// priorTombstones holds the buckets of a summary as they were before their first change.
type priorTombstones struct {
	buckets []tombstoneBucket
	isSaved [tombstoneBuckets / 64]uint64 // a bit for each bucket
}

func (p *priorTombstones) save(b tombstoneBucket) {
	word, bit := &p.isSaved[b.number/64], uint64(1)<<(b.number%64)
	if *word&bit == 0 {
		*word |= bit
		p.buckets = append(p.buckets, b)
	}
}

func (p *priorTombstones) saveAll(ts *tombstoneSummary) {
	for number, version := range ts {
		p.save(tombstoneBucket{number, version})
	}
}

// restored returns a summary without the changes since the buckets were saved.
func (p *priorTombstones) restored(ts tombstoneSummary) tombstoneSummary {
	for _, b := range p.buckets {
		ts[b.number] = b.version
	}
	return ts
}

// tombstoneAllKeys adds all keys to the summary before the store is cleared. If there are more keys than buckets, it
// conservatively sets every bucket to the current revision.
func (s *Store) tombstoneAllKeys() {
	if s.Len() > tombstoneBuckets {
		for i := range s.tombstones {
			s.tombstones[i] = s.revision
		}
		return
	}
	for n := range s.index.segments {
		for _, e := range s.index.segments[n].slots {
			if r := s.ownRecord(e); r != nil {
				s.tombstones.add(wyhash.Sum64(r.key(), s.seed), r.version())
			}
		}
	}
}

// SetSince reports whether a key was set after a revision, whether or not it still exists. For an absent key it can
// return a false positive, if another key in the same hash bucket was set after the revision and then deleted. The
// caller must hold the read lock.
func (s *Store) SetSince(key []byte, revision uint64) bool {
	hash := wyhash.Sum64(key, s.seed)
	if _, _, r := s.find(key, hash); r != nil {
		return r.version() > revision
	}
	return s.tombstones[hash%tombstoneBuckets] > revision
}
