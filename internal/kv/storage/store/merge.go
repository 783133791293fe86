package store

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// In a merge, a partition (the parent) absorbs the next one (the child). The parent first builds a copy of the child in a separate store
// (incoming.go). It then takes over that store's chunks and tree nodes, so only the index entries are inserted one by one.

// Frozen is the extent of a store whose content is moving to its parent. No router has it, so every call for the
// store's keys is rejected.
const Frozen ring.Extent = -1

// Absorb adds the keys of the frozen copy of a child with their versions, its idempotency records, its commit records and its
// index catalogs, and extends the store's slots by the child's. The revision jumps past the child's, so that the versions of every
// key keep increasing. The caller must hold the write lock.
func (s *Store) Absorb() error {
	status, child := s.Incoming.status, s.Incoming.store
	if !status.Frozen || status.Slots().First != s.splitLeftovers.own.End {
		return errors.New("there is no complete copy of the adjacent partition")
	}
	s.Incoming.mergeCopy = mergeCopy{}
	s.swap.Add(child) // its blocks are needed until the end
	defer s.swap.remove(child)
	s.Slots.Prune(math.MaxInt) // the stale copies of the child's keys would become visible again
	both := ring.Range{First: s.splitLeftovers.own.First, End: status.Slots().End}
	s.Slots.Set(both, s.Slots.extent.Resized(s.splitLeftovers.own, both))
	s.adoptCounts(&child.table)
	s.adoptKeys(child)
	latest := slices.Max(child.tombstones[:])
	for i, version := range child.tombstones {
		if child.seed != s.seed { // its keys are in other buckets
			version = latest
		}
		s.tombstones[i] = max(s.tombstones[i], version)
	}
	s.attempt.saveRequests(&s.requests)
	s.requests.absorb(&child.requests)
	for id, record := range child.metadata.namespaces[CommitRecords] {
		s.metadata.put(CommitRecords, id, record)
	}
	for name, at := range child.metadata.namespaces[BorrowedTimes] {
		if bytes.Compare(at, s.Metadata(BorrowedTimes, name)) > 0 { // the times are big endian
			s.metadata.put(BorrowedTimes, name, at)
		}
	}
	s.AdoptIndexCatalogs(child, status.Slots())
	marker := s.revision + 1
	s.revision = max(marker, child.revision+1)
	if s.Feed.history != nil {
		s.Feed.history.addMerge(marker, Absorbed{status.Child, status.Slots(), child.revision, s.revision, child.Feed.history})
	}
	s.Stamps.reset()
	s.announce(Change{Kind: ChangeMerge, Into: status.Child}, status.Slots())
	return nil
}

func (tb *table) adoptCounts(child *table) {
	tb.expiry.addAll(&child.expiry.expirySum)
	for kind, count := range child.collections {
		tb.collections[kind] += count
	}
	for number := range child.databases {
		d := &child.databases[number]
		tb.databases[number].Keys += d.Keys
		tb.databases[number].addAll(&d.expirySum)
	}
	for n, page := range child.slots {
		for i := 0; page != nil && i < slotsInPage; i++ {
			tb.slots.add(uint16(n*slotsInPage+i), int(page[i]))
		}
	}
}

// adoptKeys moves the records and trees of child, which must not be used afterwards.
func (s *Store) adoptKeys(child *Store) {
	isShared, epoch := child.index.snapshots > 0, s.index.epoch
	if isShared { // with snapshots of this store, which include the copy
		epoch = 0
	}
	numbers := s.arena.adopt(&child.arena, epoch)
	ours, theirs := s.Evictor.codec(), child.Evictor.codec()
	var withTrees [][]byte
	for n := range child.index.segments {
		s.swap.relieve()
		from := &child.index.segments[n]
		for i, e := range from.slots {
			if e == 0 {
				continue
			}
			l, u := e.location(), from.uses.get(i)
			by := theirs.schemeIn(&child.table, e, u)
			level := theirs.level(u, by)
			if by == byFrequency && u&onProbation != 0 { // this store's queue does not have the key
				level = max(level, 1)
			}
			u = ours.useAt(level, ours.schemeIn(&child.table, e, 0))
			tag := e.tag()
			if child.seed != s.seed {
				tag = tagOf(wyhash.Sum64(child.arena.record(l).key(), s.seed))
			}
			seg := s.index.insert(makeEntry(tag, makeLocation(numbers[l.chunk()], l.offset()), e.expires()), u)
			s.adjustSweepAfterMove(seg)
			if e.expires() {
				s.lowerExpiryBounds(seg, from.earliest)
			}
			if !child.arena.chunks[l.chunk()].isWithin(child.splitLeftovers.own) { // see anySlot
				if r := child.arena.record(l); r.hasTrees() {
					withTrees = append(withTrees, bytes.Clone(r.key()))
				}
			}
		}
	}
	for _, key := range withTrees {
		it, _ := s.Head(key)
		c := it.Collection()
		for i, root := range c.roots() {
			c.Trees[i].Node = s.adoptNode(&child.table, root.Node, root.Height, isShared)
			s.keepOrder(&c.Trees[i], it.Kind, i, child.seed)
		}
		s.set(key, c.append(nil), it.Kind, it.ExpireAt, it.Version, true)
	}
	s.compact.notBefore = 0
}

// adopt takes over the chunks of another arena, and returns their new numbers.
func (a *arena) adopt(other *arena, epoch uint32) (numbers []uint32) {
	numbers = make([]uint32, len(other.chunks))
	a.coldKeys, a.stubBytes, a.coldBytes = a.coldKeys+other.coldKeys, a.stubBytes+other.stubBytes, a.coldBytes+other.coldBytes
	for n, c := range other.chunks {
		if c.live == 0 {
			continue
		}
		numbers[n], c.epoch = a.vacantNumber(), epoch
		a.chunks[numbers[n]] = c
		a.allocated, a.used, a.live = a.allocated+int64(cap(c.data)), a.used+int64(len(c.data)), a.live+c.liveBytes()
	}
	return numbers
}

// adoptNode takes over a subtree of child, and returns its new ID.
func (tb *table) adoptNode(child *table, id uint32, height uint8, isShared bool) uint32 {
	body := (*treeNodes)(child).Node(id)
	if isShared && !isLeafStub(body) {
		tb.pinned += int64(cap(body))
		body = append(make([]byte, 0, cap(body)), body...)
	}
	if height > 0 {
		children := tree.Children(body)
		tree.ReplaceChildren(body, func(i int, _ uint32) uint32 { return tb.adoptNode(child, children[i], height-1, isShared) })
	}
	return (*treeNodes)(tb).New(body, height > 0)
}

// mergeIdempotency returns the records of two logs that expire last and fit into limit bytes, in order of expiry. Records from before
// the split are in both logs.
func mergeIdempotency(limit int, a, b *idempotencyLog) (merged idempotencyLog) {
	all := append(a.records(), b.records()...)
	slices.SortFunc(all, func(a, b idempotencyRecord) int {
		return cmp.Or(cmp.Compare(a.expireAt(), b.expireAt()), bytes.Compare(a, b))
	})
	for _, a := range slices.CompactFunc(all, func(a, b idempotencyRecord) bool { return bytes.Equal(a, b) }) {
		for merged.count > 0 && merged.size+idempotencyOverhead+len(a.reply()) > limit {
			merged.evictOldest()
		}
		merged.add(a.id(), a.fingerprint(), a.reply(), a.expireAt())
	}
	return merged
}
