package backup_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// saveKeys writes a backup with the given number of partitions, with each key in the partition that owns it.
func saveKeys(t testing.TB, b bucket.Bucket, partitions, keys, valueBytes int) *backup.Manifest {
	stores := make([]*store.Store, partitions)
	for i := range stores {
		stores[i] = store.New(uint64(i))
	}
	random := rand.New(rand.NewPCG(1, 2))
	value := make([]byte, valueBytes)
	for k := range keys {
		for i := range value {
			value[i] = "0123456789abcdef"[random.IntN(16)] // compresses to half its size
		}
		key := fmt.Appendf(nil, "key:%012d", k)
		stores[ring.Partition(ring.Slot(key), partitions)].Set(key, value, 0)
	}
	return saveStores(t, b, stores, ring.Spread)
}

// saveStores writes a backup with one partition for each store.
func saveStores(t testing.TB, b bucket.Bucket, stores []*store.Store, databases ring.Layout) *backup.Manifest {
	partitions := len(stores)
	m := &backup.Manifest{
		Format: backup.Format, Name: "keys", ClusterID: ClusterA, Attempt: "a", BatchFormat: 1, Databases: databases,
		Partitions: make([]backup.Partition, partitions),
	}
	for i, s := range stores {
		snapshot := s.Snapshot()
		size, crc, err := backup.PutSnapshot(t.Context(), b, backup.SnapshotObjectName(ClusterA, "keys", "a", i), func(w io.Writer) error {
			_, err := snapshot.WriteTo(w)
			return err
		})
		require.NoError(t, err)
		snapshot.Release()
		m.Partitions[i] = backup.Partition{Revision: s.Revision(), Keys: uint64(s.Len()), Bytes: uint64(s.Bytes()), Size: size, CRC: crc}
	}
	require.NoError(t, m.Save(t.Context(), b))
	return m
}

func initialMap(clusterID string, partitions int) *cluster.Map {
	return &cluster.Map{ClusterID: clusterID, Partitions: partitions, Restore: &cluster.Restore{Backup: ClusterA + "/keys"}}
}

func loadAll(t *testing.T, location bucket.Bucket, first *cluster.Map) (stores []*store.Store, err error) {
	r, err := restore.Begin(t.Context(), location, first, t.TempDir())
	if err != nil {
		return nil, err
	}
	defer r.Close()
	for _, group := range r.Groups(AllOf(first.Partitions)) {
		of, err := r.Load(t.Context(), group, func(int) error { return nil })
		if err != nil {
			return nil, err
		}
		stores = append(stores, of...)
	}
	return stores, nil
}

// A backup in which database 0 is spread over all partitions can be restored to a cluster with only single-partition
// databases, and vice versa. Names, values and versions are preserved.
func TestRestoreAcrossDatabaseLayouts(t *testing.T) {
	for _, to := range []ring.Layout{ring.Whole, ring.Spread} {
		from := map[ring.Layout]ring.Layout{ring.Whole: ring.Spread, ring.Spread: ring.Whole}[to]
		location, before := OpenDirBucket(t, t.TempDir()), make([]*store.Store, 4)
		for i := range before {
			before[i] = store.New(uint64(i))
		}
		version := map[int]uint64{}
		for k := range 400 {
			key := from.AppendStoredKey(nil, k%2, fmt.Append(nil, "key:", k))
			s := before[ring.Partition(ring.Slot(key), len(before))]
			s.Set(key, fmt.Append(nil, k), 0)
			version[k] = s.Revision()
		}
		saveStores(t, location, before, from)
		first := initialMap("new", 8)
		first.Databases = to
		stores, err := loadAll(t, location, first)
		require.NoError(t, err)
		keys := 0
		for _, s := range stores {
			keys += s.Len()
		}
		require.Equal(t, 400, keys)
		for k := range 400 {
			key := to.AppendStoredKey(nil, k%2, fmt.Append(nil, "key:", k))
			it, ok := stores[ring.Partition(ring.Slot(key), len(stores))].Get(key)
			require.True(t, ok, "%q", key)
			require.Equal(t, fmt.Sprint(k), string(it.Value))
			require.Equal(t, version[k], it.Version)
		}
	}
}

func TestRestoredClusterUsesDistinctVersions(t *testing.T) {
	location := OpenDirBucket(t, t.TempDir())
	m := saveKeys(t, location, 4, 100, 10)
	seen := map[uint64]bool{}
	for _, clusterID := range []string{"one", "another"} {
		stores, err := loadAll(t, location, initialMap(clusterID, 2))
		require.NoError(t, err)
		require.Len(t, stores, 2)
		require.Equal(t, stores[0].Revision(), stores[1].Revision())
		require.Greater(t, stores[0].Revision(), m.Partitions[0].Revision+1<<40)
		seen[stores[0].Revision()] = true
	}
	require.Len(t, seen, 2, "two clusters restored from one backup assign different versions")
}

func TestRestoreFailureReasons(t *testing.T) {
	for name, test := range map[string]struct {
		reason  cluster.BackupReason
		corrupt func(location, state string, m *backup.Manifest) error
	}{
		"snapshot is missing": {cluster.BackupDamaged, func(_, state string, _ *backup.Manifest) error { return os.Remove(state) }},
		"snapshot is corrupt": {cluster.BackupDamaged, func(_, state string, _ *backup.Manifest) error { return os.Truncate(state, 100) }},
		"log has a newer format": {cluster.BackupTooNew, func(location, _ string, m *backup.Manifest) error {
			m.BatchFormat = 1000
			content, err := json.Marshal(m)
			return errors.Join(err, os.WriteFile(filepath.Join(location, ClusterA, "backups", "keys", backup.ManifestFile), content, 0o600))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			location := OpenDirBucket(t, dir)
			m := saveKeys(t, location, 4, 1000, 10)
			require.NoError(t, test.corrupt(dir, filepath.Join(dir, backup.SnapshotObjectName(ClusterA, "keys", "a", 2)), m))
			_, err := loadAll(t, location, initialMap("c", 1))
			require.Equal(t, test.reason, reasonOf(t, err))
		})
	}
}

// cpuTime returns the CPU time that the process has used.
func cpuTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkRestore restores partitions from a backup in a directory, including their hash and first snapshot, as a node
// does. On a busy machine, compare CPU time rather than wall time.
func BenchmarkRestore(b *testing.B) {
	for _, valueBytes := range []int{100, 4096} {
		b.Run(fmt.Sprint(valueBytes), func(b *testing.B) {
			location, err := backup.OpenLocation(cluster.BackupLocation{URL: "file://" + b.TempDir()}, "")
			require.NoError(b, err)
			m := saveKeys(b, location, 16, 200<<20/(valueBytes+32), valueBytes)
			size := uint64(0)
			for _, p := range m.Partitions {
				size += p.Bytes
			}
			for _, partitions := range []int{1, 16, 64} {
				b.Run(fmt.Sprint(partitions, " partitions"), func(b *testing.B) {
					b.SetBytes(int64(size))
					before := cpuTime(b)
					for b.Loop() {
						r, err := restore.Begin(b.Context(), location, initialMap("c", partitions), b.TempDir())
						require.NoError(b, err)
						for _, group := range r.Groups(AllOf(partitions)) {
							stores, err := r.Load(b.Context(), group, func(int) error { return nil })
							require.NoError(b, err)
							for _, s := range stores {
								s.Hash()
								snapshot := s.Snapshot()
								_, err := snapshot.WriteTo(io.Discard)
								require.NoError(b, err)
								snapshot.Release()
							}
						}
					}
					b.ReportMetric((cpuTime(b)-before).Seconds()/float64(b.N)/float64(size)*1e9, "cpu-s/GB")
				})
			}
		})
	}
}
