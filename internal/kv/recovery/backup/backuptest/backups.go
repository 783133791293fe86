package backuptest

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// ClusterA is the ID of a Cluster.
const ClusterA = "a000000000000001"

// Day is the time at which a Cluster begins.
var Day = time.Date(2026, 12, 20, 3, 0, 0, 0, time.UTC)

// At converts a time.
func At(t time.Time) cluster.Millis { return cluster.MillisOf(t) }

// OpenDirBucket opens a directory as a backup location.
func OpenDirBucket(t *testing.T, dir string) bucket.Bucket {
	b, err := backup.OpenLocation(cluster.BackupLocation{URL: "file://" + dir}, "")
	require.NoError(t, err)
	return b
}

// BackupSpec describes a test backup: the cluster's ID, its name in the namespace "web", the cluster that it was
// restored from, and the hour. A name such as HOST:DIR is that of a directory, and =NAME has no namespace.
type BackupSpec = struct {
	ID, Name, From string
	Hour           int
}

// SaveAll returns a new location with the given backups.
func SaveAll(t *testing.T, backups ...BackupSpec) bucket.Bucket {
	b := OpenDirBucket(t, t.TempDir())
	for _, one := range backups {
		when := Day.Add(time.Duration(one.Hour) * time.Hour)
		m := Save(t, b, one.ID, when.Format(backup.NameLayout), when, 1)
		m.RestoredFrom = one.From
		if one.Name != "" {
			m.Identity = IdentityOf(one.Name)
		}
		Resave(t, b, m)
	}
	return b
}

// Save writes a backup of two partitions with a few keys each.
func Save(t *testing.T, b bucket.Bucket, clusterID, name string, taken time.Time, keys int) *backup.Manifest {
	m := &backup.Manifest{
		Format: backup.Format, Name: name, ClusterID: clusterID, Version: "v0.3.0", Attempt: "0011223344556677",
		Taken: At(taken), BatchFormat: 6, Partitions: make([]backup.Partition, 2),
	}
	for i := range m.Partitions {
		s := store.New(uint64(i))
		for k := range keys {
			s.Set(fmt.Appendf(nil, "key-%d-%d", i, k), fmt.Appendf(nil, "value %d", k), 0)
		}
		snapshot := s.Snapshot()
		size, crc, err := backup.PutSnapshot(t.Context(), b, backup.SnapshotObjectName(clusterID, name, m.Attempt, i), func(w io.Writer) error {
			_, err := snapshot.WriteTo(w)
			return err
		})
		require.NoError(t, err)
		m.Partitions[i] = backup.Partition{Index: 7, Term: 1, Revision: s.Revision(), Keys: uint64(s.Len()), Bytes: 100, Size: size, CRC: crc}
		snapshot.Release()
	}
	require.NoError(t, m.Save(t.Context(), b))
	return m
}

// IdentityOf parses the Name of a BackupSpec.
func IdentityOf(name string) cluster.Identity {
	if host, dir, ok := strings.Cut(name, ":"); ok {
		return cluster.DirectoryIdentity(host, dir)
	}
	if plain, ok := strings.CutPrefix(name, "="); ok {
		return cluster.Identity{Name: plain}
	}
	return cluster.Identity{Namespace: "web", Name: name}
}

// Resave replaces the stored manifest of a backup.
func Resave(t *testing.T, b bucket.Bucket, m *backup.Manifest) {
	require.NoError(t, b.Delete(t.Context(), backup.Dir(m.ClusterID, m.Name)+backup.ManifestFile))
	require.NoError(t, m.Save(t.Context(), b))
}

// Words splits a command at its spaces.
func Words(line string) (args [][]byte) {
	for word := range strings.FieldsSeq(line) {
		args = append(args, []byte(word))
	}
	return args
}

// Verify verifies a backup and its log.
func Verify(t *testing.T, b bucket.Bucket, m *backup.Manifest) error {
	return restore.Verify(t.Context(), b, m, func(uint64) {})
}

// AllOf returns the partitions from 0 to partitions-1.
func AllOf(partitions int) (all []uint32) {
	for p := range partitions {
		all = append(all, uint32(p))
	}
	return all
}
