package backup_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket/buckettest"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// layered takes incremental backups of one partition, in the steps of a manager and a node.
type layered struct {
	t      *testing.T
	bucket bucket.Bucket
	store  *store.Store
	random *rand.ChaCha8
	taken  time.Time
}

const layeredKeys = 200

func newLayered(t *testing.T, b bucket.Bucket) *layered {
	l := &layered{t: t, bucket: b, store: store.New(0), random: rand.NewChaCha8([32]byte{}), taken: Day}
	l.change(0, layeredKeys)
	return l
}

// change gives some keys values that cannot be compressed.
func (l *layered) change(from, count int) {
	for i := range count {
		value := make([]byte, 50+(from+i)%3*100)
		_, _ = l.random.Read(value)
		l.store.Set(fmt.Append(nil, "key", from+i), value, 0)
	}
}

func (l *layered) claim(name string) *backup.UploadRequest {
	all, err := backup.NewCatalog(l.bucket, ClusterA).DescribeAll(l.t.Context())
	require.NoError(l.t, err)
	u := &backup.UploadRequest{ClusterID: ClusterA, Backup: name, Attempt: "of-" + name}
	u.Layers, err = backup.ClaimLayers(l.t.Context(), l.bucket, u, backup.ChooseBase(all))
	require.NoError(l.t, err)
	return u
}

func (l *layered) upload(u *backup.UploadRequest) *backup.Manifest {
	snapshot := l.store.Snapshot()
	defer snapshot.Release()
	snapshot.Sort()
	p := backup.Partition{Revision: l.store.Revision(), Keys: uint64(l.store.Len()), Bytes: uint64(l.store.Bytes())}
	var err error
	p.Layers, err = backup.NewLayerUploader(l.bucket, u).Put(l.t.Context(), 0, p.Bytes, func(w io.Writer) error {
		_, err := snapshot.WriteTo(w)
		return err
	})
	require.NoError(l.t, err)
	l.taken = l.taken.Add(time.Hour)
	m := &backup.Manifest{
		Name: u.Backup, ClusterID: ClusterA, Attempt: u.Attempt, Taken: At(l.taken), BatchFormat: 6, Partitions: []backup.Partition{p},
	}
	m.Format = backup.FormatFor(m.History, m.Partitions)
	return m
}

// commit saves a backup, and checks that it has the store's current state.
func (l *layered) commit(m *backup.Manifest) []backup.Layer {
	require.NoError(l.t, backup.RequireLayers(l.t.Context(), l.bucket, m))
	require.NoError(l.t, m.Save(l.t.Context(), l.bucket))
	l.requireRestores(m.Name, l.store.Hash())
	return m.Partitions[0].Layers
}

func (l *layered) backUp(name string) []backup.Layer { return l.commit(l.upload(l.claim(name))) }

func (l *layered) load(name string) *backup.Manifest {
	m, err := backup.Load(l.t.Context(), l.bucket, ClusterA, name)
	require.NoError(l.t, err)
	return m
}

func (l *layered) requireRestores(name string, hash uint64) {
	s := store.New(0)
	require.NoError(l.t, restore.LoadPartition(l.t.Context(), l.bucket, l.load(name), 0, s, IgnoreProgress))
	require.Equal(l.t, hash, s.Hash())
}

func (l *layered) list() map[string]cluster.Backup {
	all, err := backup.List(l.t.Context(), l.bucket, ClusterA)
	require.NoError(l.t, err)
	byName := map[string]cluster.Backup{}
	for _, b := range all {
		byName[b.Name] = b
	}
	return byName
}

// remove deletes backups, collects the layers, and returns the number of those that remain.
func (l *layered) remove(names ...string) int {
	for _, name := range names {
		require.NoError(l.t, backup.Delete(l.t.Context(), l.bucket, ClusterA, name))
	}
	require.NoError(l.t, backup.CollectLayers(l.t.Context(), l.bucket, ClusterA))
	sizes, err := backup.ListLayers(backup.NewCatalog(l.bucket, ClusterA), l.t.Context())
	require.NoError(l.t, err)
	return len(sizes) / 2
}

func TestLayersLiveAsLongAsTheirBackups(t *testing.T) {
	for name, b := range map[string]bucket.Bucket{"directory": OpenDirBucket(t, t.TempDir()), "S3": buckettest.New(t).Open(t)} {
		t.Run(name, func(t *testing.T) {
			l := newLayered(t, b)
			l.backUp("first")
			first := l.store.Hash()
			l.change(7, layeredKeys/100)
			require.Len(t, l.backUp("second"), 2)
			require.Len(t, l.backUp("unchanged"), 2)
			require.Equal(t, 4, l.load("second").Format)
			require.Equal(t, 2, l.remove())

			stored := l.list()
			require.Less(t, stored["second"].Stored, stored["first"].Stored/8)
			l.requireRestores("first", first)
			require.Equal(t, 2, l.remove("first", "second"))
			l.requireRestores("unchanged", l.store.Hash())
			require.Greater(t, l.list()["unchanged"].Stored, stored["first"].Stored, "the remaining backup accounts for the layers")
			foreign := backup.LayersDir(ClusterA) + "notes.txt"
			require.NoError(t, b.Put(t.Context(), foreign, strings.NewReader("not a layer")))
			require.Zero(t, l.remove("unchanged"))
			_, err := backup.ReadObject(t.Context(), b, foreign)
			require.NoError(t, err)
		})
	}
}

func TestLayersAreBounded(t *testing.T) {
	l := newLayered(t, OpenDirBucket(t, t.TempDir()))
	for i := range backup.MaxLayers + 1 {
		l.change(i, 1)
		require.Len(t, l.backUp(fmt.Sprint(i)), i%backup.MaxLayers+1)
	}
	l.change(0, layeredKeys)
	require.Len(t, l.backUp("all-changed"), 1)
	for i := range layeredKeys * 3 / 4 {
		l.store.Delete(fmt.Append(nil, "key", i))
	}
	require.Len(t, l.backUp("mostly-deleted"), 1)
}

func TestRunningBackupKeepsItsLayers(t *testing.T) {
	l := newLayered(t, OpenDirBucket(t, t.TempDir()))
	l.backUp("base")
	l.change(0, 1)
	running := l.upload(l.claim("running"))
	require.Equal(t, 2, l.remove("base"))
	require.Len(t, l.commit(running), 2)

	// The base is deleted and collected between its choice and the claim.
	u := &backup.UploadRequest{ClusterID: ClusterA, Backup: "late", Attempt: "of-late"}
	require.Zero(t, l.remove("running"))
	var err error
	u.Layers, err = backup.ClaimLayers(t.Context(), l.bucket, u, running)
	require.NoError(t, err)
	abandoned := l.upload(u)
	require.Len(t, abandoned.Partitions[0].Layers, 1)
	require.Zero(t, l.remove("late"))
	require.Equal(t, cluster.BackupDamaged, reasonOf(t, backup.RequireLayers(t.Context(), l.bucket, abandoned)))
}

// overtakenBucket changes the backups during their first listing, which misses them all.
type overtakenBucket struct {
	bucket.Bucket
	meanwhile func()
}

func (b *overtakenBucket) List(ctx context.Context, prefix string, each func(bucket.Object) error) error {
	if f := b.meanwhile; f != nil && strings.HasSuffix(prefix, "/backups/") {
		b.meanwhile = nil
		f()
		return nil
	}
	return b.Bucket.List(ctx, prefix, each)
}

func TestCollectorSeesAClaimThatOvertakesItsListing(t *testing.T) {
	l := newLayered(t, OpenDirBucket(t, t.TempDir()))
	l.backUp("z")
	l.change(0, 1)
	var running *backup.Manifest
	require.NoError(t, backup.CollectLayers(t.Context(), &overtakenBucket{l.bucket, func() {
		running = l.upload(l.claim("a"))
		require.NoError(t, backup.Delete(t.Context(), l.bucket, ClusterA, "z"))
	}}, ClusterA))
	require.Len(t, l.commit(running), 2)
}

func TestUnreadableManifestStopsTheCollector(t *testing.T) {
	l := newLayered(t, OpenDirBucket(t, t.TempDir()))
	layers := l.backUp("newer")
	require.NoError(t, l.bucket.Put(t.Context(), backup.Dir(ClusterA, "newer")+backup.ManifestFile, strings.NewReader(`{"format": 9}`)))
	require.Equal(t, cluster.BackupTooNew, reasonOf(t, backup.CollectLayers(t.Context(), l.bucket, ClusterA)))
	_, err := backup.ReadObject(t.Context(), l.bucket, layers[0].ObjectName(ClusterA, 0, backup.DataPart))
	require.NoError(t, err)
}

func TestBackupDoesNotBuildOnADamagedLayer(t *testing.T) {
	flip := func(name string) error {
		content, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		content[len(content)/2] ^= 1
		return os.WriteFile(name, content, 0o600)
	}
	for name, c := range map[string]struct {
		part   backup.LayerPart
		damage func(name string) error
	}{
		"missing data": {backup.DataPart, os.Remove}, "corrupt data": {backup.DataPart, flip},
		"missing index": {backup.IndexPart, os.Remove}, "corrupt index": {backup.IndexPart, flip},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			l := newLayered(t, OpenDirBucket(t, dir))
			object := l.backUp("first")[0].ObjectName(ClusterA, 0, c.part)
			l.change(0, 1)
			l.backUp("second")
			require.NoError(t, c.damage(filepath.Join(dir, object)))

			if err := Verify(t, l.bucket, l.load("first")); c.part == backup.IndexPart {
				require.NoError(t, err, "a restore does not need the index")
			} else {
				require.Equal(t, cluster.BackupDamaged, reasonOf(t, err))
				require.Contains(t, l.list()["second"].Damage, object)
			}
			require.Len(t, l.backUp("third"), 1)
			require.Empty(t, l.list()["third"].Damage)
		})
	}
}
