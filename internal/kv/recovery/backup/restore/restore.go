// Package restore turns a backup and its archived log into the stores of a point in time.
//
// A PointInTime yields the partitions as they were, and a Restorer distributes their keys in a new cluster. Verify reads
// a backup without keeping it.
package restore

import (
	"context"
	"fmt"
	"hash/fnv"
	"io"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Restorer builds the partitions of a new cluster from a backup. The two clusters may differ in partition count and
// database layout. Each node restores its own replicas, and all get the same result, because it depends only on the
// backup and the initial cluster map.
//
// A Restorer must be closed. It is not safe for concurrent use.
type Restorer struct {
	source   *PointInTime
	manifest *backup.Manifest
	restore  cluster.Restore
	// slots is the new cluster's slot assignment, and old is the backup's.
	slots, old *ring.SlotMap
	databases  ring.Layout
	revision   uint64
	// logChangesLayout is set by ReadLog if the layout at the recovery point may not be the backup's.
	logChangesLayout bool
}

// A restored cluster starts at a revision far above the original's, so that a version that a client remembers from the
// original never identifies a different value. The offset depends on the cluster ID, because two clusters may be
// restored from one backup.
const (
	revisionJump   = 1 << 40
	revisionSpread = 1 << 39
)

// Begin loads the manifest of the backup named in first, the initial cluster map. dir is used for the archived
// log; see OpenPointInTime.
func Begin(ctx context.Context, location bucket.Bucket, first *cluster.Map, dir string) (*Restorer, error) {
	clusterID, name, ok := strings.Cut(first.Restore.Backup, "/")
	if !ok {
		return nil, backup.NotFound("invalid backup reference %q: use CLUSTERID/NAME", first.Restore.Backup)
	}
	m, err := backup.Load(ctx, location, clusterID, name)
	if err != nil {
		return nil, err
	}
	if m.BatchFormat > formats.Latest {
		return nil, backup.TooNew(name, m.Version, fmt.Sprintf("its log has format %d, and this version supports up to %d",
			m.BatchFormat, formats.Latest))
	}
	r := &Restorer{
		source: OpenRestorePoint(location, m, first.Restore, dir), manifest: m, restore: *first.Restore, databases: first.Databases,
	}
	r.slots, r.old = first.SlotMap(), m.SlotMap()
	for _, p := range m.Partitions {
		r.revision = max(r.revision, p.Revision)
	}
	h := fnv.New64a()
	_, _ = io.WriteString(h, first.ClusterID) // never fails
	r.revision += revisionJump + h.Sum64()%revisionSpread
	return r, nil
}

// ReadLog downloads the archived log for the given new partitions, which must be sorted. It does nothing unless the
// recovery point is after the backup. It may change the Groups and their ReadBytes. read is as in Load, but is called concurrently.
func (r *Restorer) ReadLog(ctx context.Context, partitions []uint32, read func(bytes int) error) error {
	r.source.onRead = read
	if err := r.source.Fetch(ctx, r.sources(partitions...)); err != nil {
		return backup.SuggestFallback(ctx, r.source.bucket, r.manifest, r.restore.Until, err)
	}
	if r.source.log == nil || !r.source.log.changesLayout || r.mayMoveKeys() {
		return nil
	}
	err := r.source.Close()
	if r.source.log, r.logChangesLayout = nil, true; err != nil {
		return err
	}
	return r.ReadLog(ctx, partitions, read) // now of all partitions
}

// SetNewStore sets the function that creates the stores to restore into, and those in which the archived log is replayed. It may be nil.
func (r *Restorer) SetNewStore(f func() *store.Store) { r.source.SetNewStore(f) }

// Close deletes the downloaded log.
func (r *Restorer) Close() error { return r.source.Close() }

// hasLog reports whether the restore replays the archived log.
func (r *Restorer) hasLog() bool { return r.restore.Until > r.manifest.Taken }

// layoutChanged reports whether the keys of database 0 move to other slots, because it is single-partition in only one
// of the two clusters.
func (r *Restorer) layoutChanged() bool { return r.databases != r.manifest.Databases }

// mayMoveKeys reports whether any partition of the backup may hold keys of database 0 for any new partition.
func (r *Restorer) mayMoveKeys() bool { return r.layoutChanged() || r.logChangesLayout }

// sources returns the partitions of the backup that hold the keys of some new partitions, in slot order.
func (r *Restorer) sources(partitions ...uint32) (old []int) {
	for _, p := range r.old.InOrder() {
		if slices.ContainsFunc(partitions, func(q uint32) bool { return r.mayMoveKeys() || r.old.Ranges[p].Overlap(r.slots.Ranges[q]) > 0 }) {
			old = append(old, int(p))
		}
	}
	return old
}

// Groups divides the sorted new partitions into groups without common source partitions. Each group is loaded together,
// so that nothing is read twice.
func (r *Restorer) Groups(partitions []uint32) (groups [][]uint32) {
	last := -1
	for _, p := range r.slots.InOrder() {
		if _, wanted := slices.BinarySearch(partitions, p); !wanted {
			continue
		}
		sources := r.sources(p)
		if !slices.Contains(sources, last) {
			groups = append(groups, nil)
		}
		last = sources[len(sources)-1]
		groups[len(groups)-1] = append(groups[len(groups)-1], p)
	}
	return groups
}

// Size estimates the number of keys and the bytes of keys and values in a new partition.
func (r *Restorer) Size(partition uint32) (keys, bytes uint64) {
	slots := uint64(r.slots.Ranges[partition].Len())
	for _, old := range r.sources(partition) {
		p, had := &r.manifest.Partitions[old], uint64(r.old.Ranges[old].Len())
		share, of := uint64(r.old.Ranges[old].Overlap(r.slots.Ranges[partition])), had
		switch {
		case r.layoutChanged() && !r.databases.IsSinglePartition(0):
			share, of = slots, ring.Slots
		case r.layoutChanged() && !r.slots.Ranges[partition].Has(r.databases.DefaultDatabaseSlot(0)):
			share = 0 // negligible compared with the partition that holds database 0
		case r.layoutChanged():
			share = had
		}
		keys, bytes = keys+p.Keys*share/of, bytes+p.Bytes*share/of
	}
	return keys, bytes
}

// ReadBytes estimates how many bytes Load reads for a group.
func (r *Restorer) ReadBytes(group []uint32) (bytes uint64) {
	for _, p := range r.sources(group...) {
		bytes += r.manifest.Partitions[p].Bytes
		if log := r.source.log; log != nil && slices.Contains(log.partitions, p) {
			bytes += uint64(log.file.end.Load()) / uint64(len(log.partitions))
		}
	}
	return bytes
}

// Newest returns an upper bound on the time of the latest write in a new partition.
func (r *Restorer) Newest(partition uint32) (at cluster.Millis) {
	at = r.restore.Until
	for _, p := range r.sources(partition) {
		at = max(at, r.manifest.Partitions[p].Newest)
	}
	return at
}

// Load builds the stores of a group, in the group's order. It periodically calls read with the number of bytes read
// since the last call, and aborts if read returns an error.
func (r *Restorer) Load(ctx context.Context, group []uint32, read func(bytes int) error) ([]*store.Store, error) {
	if r.source.onRead = read; r.hasLog() { // the data is read twice: for the replay, and from its result
		r.source.onRead = func(bytes int) error { return read(bytes / 2) }
	}
	stores := make([]*store.Store, len(group))
	for i := range stores {
		stores[i] = r.source.newStore()
	}
	var catalogs IndexCatalogs
	for _, old := range r.sources(group...) {
		if err := r.loadOne(ctx, old, group, stores, &catalogs); err != nil {
			return nil, backup.SuggestFallback(ctx, r.source.bucket, r.manifest, r.restore.Until, err)
		}
	}
	for i, s := range stores {
		catalogs.saveTo(s, r.slots.Ranges[group[i]])
		s.ForgetLayoutChange()
		s.StartAtRevision(r.revision)
	}
	return stores, nil
}

// loadOne distributes the keys of one backup partition among the stores of a group.
func (r *Restorer) loadOne(ctx context.Context, old int, group []uint32, stores []*store.Store, catalogs *IndexCatalogs) error {
	state, err := r.source.Open(ctx, old)
	if err != nil {
		return err
	}
	defer state.Close()
	keys, wrongPartition := uint64(0), false
	var keyBuf []byte
	bySlot := make([]*store.Store, ring.Slots)
	for i, p := range group {
		for slot := r.slots.Ranges[p].First; slot < r.slots.Ranges[p].End; slot++ {
			bySlot[slot] = stores[i]
		}
	}
	to := func(key []byte) (*store.Store, []byte) {
		slot := ring.Slot(key)
		keys++
		wrongPartition = wrongPartition || !r.old.Ranges[old].Has(slot)
		if database, name := ring.ParseStoredKey(key); database == 0 && r.mayMoveKeys() {
			keyBuf = r.databases.AppendStoredKey(keyBuf[:0], database, name)
			key, slot = keyBuf, ring.Slot(keyBuf)
		}
		return bySlot[slot], key
	}
	metadata, err := store.DistributeAs(backup.WithProgress(state, r.source.noteRead), to, r.restore.ShiftExpiry)
	switch written := r.manifest.Partitions[old].Keys; {
	case err != nil:
		return backup.ClassifyReadError(r.manifest, old, err)
	case wrongPartition || keys != written && !r.hasLog():
		return backup.Damaged(r.manifest.Name, "the snapshot of partition %d has the wrong number of keys or keys of another partition (%d "+
			"found, %d written)", old, keys, written)
	}
	for _, s := range stores {
		metadata.CopySharedTo(s)
	}
	catalogs.Add(metadata, r.old.Ranges[old])
	if old > 0 || group[0] > 0 {
		return nil
	}
	revision, encoded := metadata.Users()
	return r.restoreUsers(ctx, stores[0], storedUsers{revision, encoded})
}
