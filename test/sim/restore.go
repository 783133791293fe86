package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// memBackup is an unreliable in-memory bucket that holds the backup from which the cluster is restored.
type memBackup struct {
	bucket.Bucket // nil; the remaining methods are never called
	w             *world
	random        *rand.Rand
	objects       map[string][]byte
	values        map[string]string
	revision      uint64 // the highest revision of the source cluster
}

const backupName = "first"

// createBackup creates a backup of another cluster with a random number of partitions.
func (w *world) createBackup() {
	k := &memBackup{w: w, random: w.random("backup"), objects: map[string][]byte{}, values: map[string]string{}}
	w.backup = k
	stores := make([]*store.Store, 1<<k.random.IntN(5))
	for i := range stores {
		stores[i] = store.New(k.random.Uint64())
	}
	for i := range 200 {
		key, value := fmt.Sprintf("old%d", i), fmt.Sprintf("%d of the old cluster", i)
		k.values[key] = value
		stores[ring.Partition(ring.Slot([]byte(key)), len(stores))].Set([]byte(key), []byte(value), 0)
	}
	m := &backup.Manifest{Format: backup.Format, Name: backupName, ClusterID: "old", Attempt: "a", BatchFormat: formats.Base}
	for i, s := range stores {
		p := backup.Partition{Revision: s.Revision(), Keys: uint64(s.Len()), Bytes: uint64(s.Bytes())}
		snapshot := s.Snapshot()
		var err error
		p.Size, p.CRC, err = backup.PutSnapshot(context.Background(), k, backup.SnapshotObjectName("old", backupName, "a", i),
			func(to io.Writer) error {
				_, err := snapshot.WriteTo(to)
				return err
			})
		if err != nil {
			panic(err) // in-memory writes cannot fail
		}
		snapshot.Release()
		m.Partitions = append(m.Partitions, p)
		k.revision = max(k.revision, p.Revision)
	}
	if err := m.Save(context.Background(), k); err != nil {
		panic(err)
	}
}

// Put implements bucket.Bucket.
func (b *memBackup) Put(_ context.Context, name string, body io.Reader) (err error) {
	b.objects[name], err = io.ReadAll(body)
	return err
}

// Create implements bucket.Bucket.
func (b *memBackup) Create(_ context.Context, name string, body []byte) error {
	b.objects[name] = body
	return nil
}

// Get implements bucket.Bucket.
func (b *memBackup) Get(_ context.Context, name string) (io.ReadCloser, error) {
	if b.random.IntN(10) == 0 {
		return nil, errors.New("the bucket is unavailable")
	}
	return io.NopCloser(bytes.NewReader(b.objects[name])), nil
}

// String implements bucket.Bucket.
func (b *memBackup) String() string { return "memory" }

// openBackup gives a node access to the bucket.
func (w *world) openBackup(cluster.BackupLocation) (bucket.Bucket, error) { return w.backup, nil }

// restoreSpec returns the restore request for the coordinator, or nil if there is no backup.
func (b *memBackup) restoreSpec() *cluster.Restore {
	if b == nil {
		return nil
	}
	return &cluster.Restore{Backup: "old/" + backupName}
}

// check verifies that every replica has its keys from the backup, and that no new write reused a version of the source
// cluster.
func (b *memBackup) check() {
	if b == nil {
		return
	}
	found := 0
	for _, m := range b.w.machines {
		if m.running() == nil {
			continue
		}
		for _, r := range m.process.node.Replicas() {
			check := func(key []byte, it store.Item) bool {
				want, old := b.values[string(key)]
				switch {
				case old && string(it.Value) != want:
					b.w.fail("%s has %q for %s of the backup", m.name, it.Value, key)
				case old:
					found++
				case it.Version < b.revision+1<<40:
					b.w.fail("%s was written with version %d, which the old cluster may have used", key, it.Version)
				}
				return true
			}
			r.State().View(func(st *store.Store) { st.Scan(0, 1<<20, check) })
		}
	}
	if want := len(b.values) * b.w.replicas; found != want {
		b.w.fail("found %d replicas of keys from the backup, expected %d", found, want)
	}
}
