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

// Restoring makes the partitions of a new cluster from a backup, whatever the two numbers of
// partitions are, and whichever databases are whole. Every node does it for the copies that it holds, and all get the same: what it
// depends on is in the backup and in the first map. It must be closed. Only one goroutine may use it.
type Restoring struct {
	past       *Past
	manifest   *Manifest
	restore    cluster.Restore
	partitions int // of the new cluster
	// slots are those of its partitions, and old those of the backup's.
	slots, old *ring.Division
	databases  ring.Layout
	revision   uint64
}

// Revisions of a restored cluster are far above those of the one that was backed up, so that a
// version which a client remembers from there never names another value here. How far differs from
// cluster to cluster: two may be restored from one backup.
const (
	revisionJump   = 1 << 40
	revisionSpread = 1 << 39
)

// BeginRestore reads what the backup is made of. The first map says what to restore. dir is for
// the archived log: see OpenPast.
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

// ReadLog reads the archived log for new partitions, which are in their order, if the cluster goes
// back to a moment after the backup.
func (r *Restoring) ReadLog(ctx context.Context, partitions []uint32) error {
	var old []int
	for _, run := range r.Runs(partitions) {
		old = append(old, r.sources(run[0])...)
	}
	return r.past.Fetch(ctx, old)
}

// Close gives the archived log back.
func (r *Restoring) Close() error { return r.past.Close() }

// hasLog tells whether there is more to restore than the backup.
func (r *Restoring) hasLog() bool { return r.restore.Until > r.manifest.Taken }

// moves tells whether the keys of database 0 come elsewhere: it is whole here and was spread, or the other way round.
func (r *Restoring) moves() bool { return r.databases != r.manifest.Databases }

// sources returns which partitions of the backup have the keys of a new one.
func (r *Restoring) sources(partition uint32) (old []int) {
	slots := r.slots.Ranges[partition]
	for _, p := range r.old.InOrder() {
		if r.moves() || r.old.Ranges[p].First < slots.End && slots.First < r.old.Ranges[p].End {
			old = append(old, int(p))
		}
	}
	return old
}

// Runs sorts new partitions, which are in their order, into those that come from the same part of
// the backup: these are loaded together, so that nothing is read twice.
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

// Size returns about how much there is of a new partition: keys, and bytes of keys and values.
func (r *Restoring) Size(partition uint32) (keys, bytes uint64) {
	slots := uint64(r.slots.Ranges[partition].Len())
	for _, old := range r.sources(partition) {
		p, had := &r.manifest.Partitions[old], uint64(r.old.Ranges[old].Len())
		share, of := min(slots, had), had
		switch {
		case r.moves() && !r.databases.IsWhole(0):
			share, of = slots, ring.Slots
		case r.moves() && partition != ring.Partition(r.databases.Home(0), r.partitions):
			share = 0 // next to nothing, beside the one with database 0
		case r.moves():
			share = had
		}
		keys, bytes = keys+p.Keys*share/of, bytes+p.Bytes*share/of
	}
	return keys, bytes
}

// ReadBytes returns about how many bytes Load reads for a run.
func (r *Restoring) ReadBytes(run []uint32) (bytes uint64) {
	for _, p := range r.sources(run[0]) {
		bytes += r.manifest.Partitions[p].Bytes
	}
	return bytes
}

// Newest returns a time that is not before the newest write in a new partition.
func (r *Restoring) Newest(partition uint32) (at cluster.Millis) {
	at = r.restore.Until
	for _, p := range r.sources(partition) {
		at = max(at, r.manifest.Partitions[p].Newest)
	}
	return at
}

// Load makes the stores of a run, in its order. read is called now and then with how many bytes
// were read since; an error that it returns ends the work.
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

// loadOne puts the keys of a partition of the backup into the stores of a run.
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

// watchedReader tells how much is read.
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
