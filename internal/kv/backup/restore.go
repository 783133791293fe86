package backup

import (
	"context"
	"fmt"
	"hash/fnv"
	"io"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/access"
	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// Restorer builds the partitions of a new cluster from a backup. The two clusters may differ in partition count and
// database layout. Each node restores its own replicas, and all get the same result, because it depends only on the
// backup and the initial cluster map.
//
// A Restorer must be closed. It is not safe for concurrent use.
type Restoring struct {
	past       *Past
	manifest   *Manifest
	restore    cluster.Restore
	partitions int // of the new cluster
	// slots is the new cluster's slot assignment, and old is the backup's.
	slots, old *ring.Division
	databases  ring.Layout
	revision   uint64
}

// A restored cluster starts at a revision far above the original's, so that a version that a client remembers from the
// original never identifies a different value. The offset depends on the cluster ID, because two clusters may be
// restored from one backup.
const (
	revisionJump   = 1 << 40
	revisionSpread = 1 << 39
)

// BeginRestore loads the manifest of the backup named in first, the initial cluster map. dir is used for the archived
// log; see OpenPointInTime.
func BeginRestore(ctx context.Context, place bucket.Bucket, first *cluster.Map, dir string) (*Restoring, error) {
	clusterID, name, ok := strings.Cut(first.Restore.Backup, "/")
	if !ok {
		return nil, notFound("invalid backup reference %q: use CLUSTERID/NAME", first.Restore.Backup)
	}
	m, err := Load(ctx, place, clusterID, name)
	if err != nil {
		return nil, err
	}
	if m.BatchFormat > formats.Latest {
		return nil, tooNew(name, m.Version, fmt.Sprintf("its log has format %d, and this version supports up to %d",
			m.BatchFormat, formats.Latest))
	}
	r := &Restoring{past: OpenPast(place, m, first.Restore.Until, dir), manifest: m, restore: *first.Restore, partitions: first.Partitions, databases: first.Databases}
	r.slots, r.old = ring.Divide(first.Partitions, nil), m.Division()
	for _, p := range m.Partitions {
		r.revision = max(r.revision, p.Revision)
	}
	h := fnv.New64a()
	_, _ = io.WriteString(h, first.ClusterID) // never fails
	r.revision += revisionJump + h.Sum64()%revisionSpread
	return r, nil
}

// ReadLog downloads the archived log for the given new partitions, which must be sorted. It does nothing unless the
// recovery point is after the backup.
func (r *Restoring) ReadLog(ctx context.Context, partitions []uint32) error {
	var old []int
	for _, run := range r.Runs(partitions) {
		old = append(old, r.sources(run[0])...)
	}
	return r.past.Fetch(ctx, old)
}

// Close deletes the downloaded log.
func (r *Restoring) Close() error { return r.past.Close() }

// hasLog reports whether the restore replays the archived log.
func (r *Restoring) hasLog() bool { return r.restore.Until > r.manifest.Taken }

// layoutChanged reports whether the keys of database 0 move to other slots, because it is single-partition in only one
// of the two clusters.
func (r *Restoring) moves() bool { return r.databases != r.manifest.Databases }

// sources returns the partitions of the backup that hold the keys of a new partition.
func (r *Restoring) sources(partition uint32) (old []int) {
	slots := r.slots.Ranges[partition]
	for _, p := range r.old.InOrder() {
		if r.moves() || r.old.Ranges[p].First < slots.End && slots.First < r.old.Ranges[p].End {
			old = append(old, int(p))
		}
	}
	return old
}

// Groups divides the sorted new partitions into groups with the same source partitions. Each group is loaded together,
// so that nothing is read twice.
func (r *Restoring) Runs(partitions []uint32) (runs [][]uint32) {
	last := -1
	for _, p := range partitions {
		first := r.sources(p)[0]
		if first != last {
			runs = append(runs, nil)
		}
		last = first
		runs[len(runs)-1] = append(runs[len(runs)-1], p)
	}
	return runs
}

// Size estimates the number of keys and the bytes of keys and values in a new partition.
func (r *Restoring) Size(partition uint32) (keys, bytes uint64) {
	slots := uint64(r.slots.Ranges[partition].Len())
	for _, old := range r.sources(partition) {
		p, had := &r.manifest.Partitions[old], uint64(r.old.Ranges[old].Len())
		share, of := min(slots, had), had
		switch {
		case r.moves() && !r.databases.IsWhole(0):
			share, of = slots, ring.Slots
		case r.moves() && partition != ring.Partition(r.databases.Home(0), r.partitions):
			share = 0 // negligible compared with the partition that holds database 0
		case r.moves():
			share = had
		}
		keys, bytes = keys+p.Keys*share/of, bytes+p.Bytes*share/of
	}
	return keys, bytes
}

// ReadBytes estimates how many bytes Load reads for a group.
func (r *Restoring) ReadBytes(run []uint32) (bytes uint64) {
	for _, p := range r.sources(run[0]) {
		bytes += r.manifest.Partitions[p].Bytes
	}
	return bytes
}

// Newest returns an upper bound on the time of the latest write in a new partition.
func (r *Restoring) Newest(partition uint32) (at cluster.Millis) {
	at = r.restore.Until
	for _, p := range r.sources(partition) {
		at = max(at, r.manifest.Partitions[p].Newest)
	}
	return at
}

// Load builds the stores of a group, in the group's order. It periodically calls read with the number of bytes read
// since the last call, and aborts if read returns an error.
func (r *Restoring) Load(ctx context.Context, run []uint32, read func(bytes int) error) ([]*store.Store, error) {
	stores := make([]*store.Store, len(run))
	for i := range stores {
		stores[i] = store.New(0)
	}
	for _, old := range r.sources(run[0]) {
		if err := r.loadOne(ctx, old, run, stores, read); err != nil {
			return nil, err
		}
	}
	for _, s := range stores {
		s.BeginAt(r.revision)
	}
	return stores, nil
}

// loadOne distributes the keys of one backup partition among the stores of a group.
func (r *Restoring) loadOne(ctx context.Context, old int, run []uint32, stores []*store.Store, read func(int) error) error {
	state, err := r.past.Open(ctx, old)
	if err != nil {
		return err
	}
	defer state.Close()
	keys, astray := uint64(0), false
	var room []byte
	to := func(key []byte) (*store.Store, []byte) {
		slot := ring.Slot(key)
		keys++
		astray = astray || !r.old.Ranges[old].Has(slot)
		if database, name := ring.Named(key); database == 0 && r.moves() {
			room = r.databases.Stored(room[:0], database, name)
			key, slot = room, ring.Slot(room)
		}
		if i, here := slices.BinarySearch(run, ring.Partition(slot, r.partitions)); here {
			return stores[i], key
		}
		return nil, nil
	}
	beside, err := store.DistributeAs(&watchedReader{r: state, read: read}, to, r.restore.ShiftExpiry)
	switch written := r.manifest.Partitions[old].Keys; {
	case err != nil:
		return unreadable(r.manifest, old, err)
	case astray || keys != written && !r.hasLog():
		return damaged(r.manifest.Name, "the snapshot of partition %d has the wrong number of keys or keys of another partition (%d "+
			"found, %d written)", old, keys, written)
	}
	for _, s := range stores {
		beside.Share(s)
	}
	revision, document := beside.Users()
	if old > 0 || run[0] > 0 || revision == 0 {
		return nil
	}
	users, err := access.Decode(document)
	if err != nil {
		return tooNew(r.manifest.Name, r.manifest.Version, err.Error())
	}
	stores[0].SetUsers(revision, users.Restored(r.restore.OwnUsers).Encode())
	return nil
}

// progressReader reports the size of each read to a callback.
type watchedReader struct {
	r    io.Reader
	read func(bytes int) error
}

// Read implements io.Reader.
func (w *watchedReader) Read(p []byte) (int, error) {
	n, err := w.r.Read(p)
	if err == nil {
		err = w.read(n)
	}
	return n, err
}
