package backup

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// testCluster simulates a two-partition cluster that takes writes, is backed up, and archives its log.
type testCluster struct {
	t        *testing.T
	location bucket.Bucket
	random   *rand.Rand
	now      time.Time
	term     uint64
	live     [2]*replay
	batches  [2][][]byte // element i is entry i+1; nil for an entry without commands
	hashes   [2]map[cluster.Millis]uint64
	uploaded []string // what the next log object refers to
	rollback cluster.Millis
	writes   []string      // if set, they replace the usual commands
	pending  [2][][][]byte // commands for the next batch of each partition
}

// newLiveReplay returns an empty partition of a testCluster.
func newLiveReplay(partition int) *replay {
	return newReplay(store.New(uint64(partition)), uint32(partition), 2, "", 1<<62)
}

func newTestCluster(t *testing.T, location bucket.Bucket) *testCluster {
	h := &testCluster{t: t, location: location, random: rand.New(rand.NewPCG(1, 2)), now: day, term: 1}
	for i := range h.live {
		h.live[i] = newLiveReplay(i)
		h.hashes[i] = map[cluster.Millis]uint64{at(day): h.live[i].store.Hash()}
	}
	return h
}

// write advances time one second at a time, and usually writes a batch to each partition.
func (c *testCluster) write(seconds int) {
	for range seconds {
		c.now = c.now.Add(time.Second)
		for i, r := range c.live {
			if c.random.IntN(5) == 0 {
				c.batches[i] = append(c.batches[i], nil) // a leader or membership change
				continue
			}
			batch := command.AppendBatchHeader(nil, 1, uint64(len(c.batches[i])), c.now.UnixMilli())
			for range c.random.IntN(4) + 1 {
				batch = command.AppendCommand(batch, c.randomWrite())
			}
			for _, args := range c.pending[i] {
				batch = command.AppendCommand(batch, args)
			}
			c.pending[i] = nil
			command.SetFormat(batch, formats.Latest)
			c.batches[i] = append(c.batches[i], batch)
			r.batch = batch
			require.NoError(c.t, r.apply())
			c.hashes[i][at(c.now)] = r.store.Hash()
		}
	}
}

func (c *testCluster) randomWrite() [][]byte {
	key := fmt.Sprintf("%d", c.random.IntN(20))
	writes := []string{
		"SET string" + key + " " + strings.Repeat("x", c.random.IntN(200)), "INCR number" + key, "DEL string" + key,
		"PEXPIREAT number" + key + " " + fmt.Sprint(c.now.UnixMilli()+100_000), "SADD set" + key + " a b c d e", "SPOP set" + key,
		"RPUSH list" + key + " 1 2 3", "LPOP list" + key, "HSET hash" + key + " f v", "ZADD sorted" + key + " 1 a 2 b",
	}
	if c.writes != nil {
		writes = c.writes
	}
	var args [][]byte
	for word := range strings.FieldsSeq(writes[c.random.IntN(len(writes))]) {
		args = append(args, []byte(word))
	}
	if len(args) == 2 && string(args[0]) == "SET" {
		args = append(args, nil)
	}
	return args
}

// backUp takes a backup at the current time.
func (c *testCluster) backUp(name string) *Manifest {
	m := &Manifest{Format: Format, Name: name, ClusterID: clusterA, Attempt: "1", Taken: at(c.now), Partitions: make([]Partition, 2)}
	for i, r := range c.live {
		snapshot := r.store.Snapshot()
		size, crc, err := PutSnapshot(c.t.Context(), c.location, SnapshotObjectName(clusterA, name, "1", i), func(w io.Writer) error {
			_, err := snapshot.WriteTo(w)
			return err
		})
		require.NoError(c.t, err)
		m.Partitions[i] = Partition{
			Index: uint64(len(c.batches[i])), Revision: r.store.Revision(), Keys: uint64(r.store.Len()), Size: size, CRC: crc,
		}
		snapshot.Release()
	}
	require.NoError(c.t, m.Save(c.t.Context(), c.location))
	return m
}

// archive writes entries first through last of a partition as one log object from node. If last is 0, it archives up to
// the newest entry and sets Through.
func (c *testCluster) archive(node string, partition int, first, last uint64) {
	s, err := NewLogBuilder()
	require.NoError(c.t, err)
	s.Begin(uint32(partition), first)
	through := cluster.Millis(0)
	if last == 0 {
		last, through = uint64(len(c.batches[partition])), at(c.now)
	}
	for i := first; i <= last; i++ {
		if batch := c.batches[partition][i-1]; batch != nil {
			require.NoError(c.t, s.Add(i, batch))
		}
	}
	require.NoError(c.t, s.End(last, c.term, through))
	origin := LogOrigin{Version: "v0.3.0", Identity: cluster.Identity{Name: "shop"}, After: c.uploaded, Rollback: c.rollback}
	name, err := s.Put(c.t.Context(), c.location, clusterA, node, origin, c.now)
	require.NoError(c.t, err)
	c.uploaded = []string{name}
}

func (c *testCluster) list() (*Catalog, []cluster.Backup) {
	cat := NewCatalog(c.location, clusterA)
	backups, err := cat.List(c.t.Context())
	require.NoError(c.t, err)
	return cat, backups
}

// hashAt returns a partition's hash at the given time.
func (c *testCluster) hashAt(partition int, target cluster.Millis) uint64 {
	for ; target >= at(day); target-- {
		if hash, ok := c.hashes[partition][target]; ok {
			return hash
		}
	}
	c.t.Fatalf("no state was recorded for %d", target)
	return 0
}

func (c *testCluster) requireRestoresAt(target cluster.Millis) {
	c.t.Helper()
	pointInTime, err := At(c.t.Context(), c.location, target, c.t.TempDir(), clusterA)
	require.NoError(c.t, err)
	defer pointInTime.Close()
	require.NoError(c.t, pointInTime.Fetch(c.t.Context(), []int{0, 1}))
	for i := range c.live {
		s, err := pointInTime.Store(c.t.Context(), i)
		require.NoError(c.t, err)
		require.Equal(c.t, c.hashAt(i, target), s.Hash(), "partition %d at %s", i, target)
	}
}

func TestRestoreToEveryPointInTime(t *testing.T) {
	h := newTestCluster(t, openDirBucket(t, t.TempDir()))
	h.write(20)
	first := h.backUp("first")
	h.write(30)
	h.archive("n1", 0, 1, 0) // overlaps the backup
	h.archive("n2", 1, first.Partitions[1].Index+1, 40)
	h.write(10)
	from := uint64(len(h.batches[0]) - 9)
	h.archive("n1", 0, from, 0)
	h.archive("n3", 1, 35, 0) // a new leader that archives some entries again
	end := at(h.now)

	_, backups := h.list()
	require.Equal(t, end, backups[0].RestorableTo)
	for target := first.Taken; target <= end; target += 4500 {
		h.requireRestoresAt(target)
	}
	found, _, err := Find(t.Context(), h.location, cluster.RestoreRequest{})
	require.NoError(t, err)
	require.Equal(t, end, found.Restore.Until, "the default is the latest recovery point")
	_, err = At(t.Context(), h.location, end+1, t.TempDir(), clusterA)
	require.Equal(t, cluster.BackupNotCovered, reasonOf(t, err))
	require.ErrorContains(t, err, "after the end of the archived log: choose a time from ")
	require.ErrorContains(t, err, "to "+formatTime(end))

	pointInTime, err := At(t.Context(), h.location, end, t.TempDir(), clusterA)
	require.NoError(t, err)
	r, err := pointInTime.Open(t.Context(), 1)
	require.NoError(t, err)
	s := store.New(0)
	require.NoError(t, s.Restore(r))
	require.Equal(t, h.hashAt(1, end), s.Hash(), "streamed, without Fetch")
}

func TestGapInTheArchivedLogIsLogged(t *testing.T) {
	synctest.Test(t, testGapIsLogged) // on the real clock, the archive's hour is long over and would not be listed again
}

func testGapIsLogged(t *testing.T) {
	h := newTestCluster(t, openDirBucket(t, t.TempDir()))
	h.backUp("first")
	h.write(20)
	h.archive("n1", 0, 1, 10)
	h.archive("n1", 1, 1, 0)
	m := &cluster.Map{ClusterID: clusterA, Partitions: 2}
	m.Settings.Backups = cluster.Backups{Location: cluster.BackupLocation{URL: "s3://b"}, LogSeconds: 10}
	var out strings.Builder
	mgr := newTestManager(h.location, m)
	mgr.opts.Logger = slog.New(slog.NewTextHandler(&out, nil))
	defer mgr.deactivate()
	warnings := func() int {
		require.NoError(t, mgr.syncActive().refresh(t.Context()))
		return strings.Count(out.String(), "the archived log has a gap")
	}
	require.Zero(t, warnings())

	h.now = h.now.Add(time.Second)
	h.archive("n1", 0, 12, 0)
	require.Equal(t, 1, warnings())
	require.Equal(t, 1, warnings(), "it is logged once")
}

func TestPartitionWhoseLogEndsEarlyCausesABackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestCluster(t, openDirBucket(t, t.TempDir()))
		time.Sleep(time.Until(h.now))
		h.backUp("first")
		h.write(20)
		m := &cluster.Map{ClusterID: clusterA, Partitions: 2}
		m.Settings.Backups = cluster.Backups{Location: cluster.BackupLocation{URL: "s3://b"}, LogSeconds: 10}
		mgr := newTestManager(h.location, m)
		defer mgr.deactivate()
		needsBaseAfter := func(wait time.Duration, archived ...int) bool {
			h.now = h.now.Add(wait)
			time.Sleep(time.Until(h.now))
			for _, p := range archived {
				h.archive(fmt.Sprint("n", p), p, 1, 0)
			}
			am := mgr.syncActive()
			require.NoError(t, am.refresh(t.Context()))
			am.mu.Lock()
			defer am.mu.Unlock()
			return am.needsBase
		}
		require.False(t, needsBaseAfter(minBaseInterval, 0, 1))
		require.False(t, needsBaseAfter(maxLogLag, 0))
		require.True(t, needsBaseAfter(time.Minute, 0))
	})
}

func TestRestoreDoesNotCrossLogGap(t *testing.T) {
	h := newTestCluster(t, openDirBucket(t, t.TempDir()))
	h.backUp("first")
	h.write(20)
	h.archive("n1", 0, 1, 10)
	h.archive("n1", 1, 1, 0)
	tenth := at(day.Add(10 * time.Second))
	cat, backups := h.list()
	require.False(t, cat.NeedsBase(backups))
	require.Less(t, backups[0].RestorableTo, tenth)

	h.now = h.now.Add(time.Second)
	h.archive("n1", 0, 12, 0)
	cat, backups = h.list()
	require.True(t, cat.NeedsBase(backups), "the 11th entry can no longer be archived")
	require.Less(t, backups[0].RestorableTo, tenth)
	h.requireRestoresAt(backups[0].RestorableTo)

	h.backUp("second")
	h.write(1)
	h.archive("n1", 0, uint64(len(h.batches[0])), 0)
	h.archive("n2", 1, uint64(len(h.batches[1])), 0)
	cat, backups = h.list()
	require.False(t, cat.NeedsBase(backups))
	require.Equal(t, at(h.now), backups[0].RestorableTo)
	h.requireRestoresAt(at(h.now))
}

func TestRestoreUpToLogGap(t *testing.T) {
	h := newTestCluster(t, openDirBucket(t, t.TempDir()))
	h.backUp("first")
	h.write(5)
	h.archive("n1", 0, 1, 0)
	before, archived := at(h.now), uint64(len(h.batches[0]))
	h.write(5)
	h.archive("n1", 0, archived+2, 0)
	h.archive("n2", 1, 1, 0)
	_, backups := h.list()
	require.Equal(t, before, backups[0].RestorableTo)
	h.requireRestoresAt(before)
}

func TestOldLogIsMergedThenDeleted(t *testing.T) {
	h := newTestCluster(t, openDirBucket(t, t.TempDir()))
	first := h.backUp("first")
	for range 30 {
		from := [2]int{len(h.batches[0]), len(h.batches[1])}
		h.write(5)
		h.archive("n1", 0, uint64(from[0]+1), 0)
		h.archive("n2", 1, uint64(from[1]+1), 0)
	}
	count := func() (n int) {
		require.NoError(t, h.location.List(t.Context(), logDir(clusterA), func(bucket.Object) error { n++; return nil }))
		return n
	}
	require.Equal(t, 60, count())
	cat, before := h.list()
	require.NoError(t, cat.CompactLog(t.Context(), before))
	require.Equal(t, 1, count())
	after, err := cat.List(t.Context())
	require.NoError(t, err)
	require.Equal(t, before, after)
	for target := first.Taken; target <= at(h.now); target += 17_000 {
		h.requireRestoresAt(target)
	}

	h.now = h.now.Add(3 * time.Hour)
	h.backUp("second")
	require.NoError(t, Delete(t.Context(), h.location, clusterA, "first"))
	cat, backups := h.list()
	require.NoError(t, cat.CompactLog(t.Context(), backups))
	require.Zero(t, count())
}

// A cluster that does not sync every write can lose the tail of its log in a power failure, and then write different
// entries at the same indexes.
func TestHigherTermSupersedesLostEntries(t *testing.T) {
	h := newTestCluster(t, openDirBucket(t, t.TempDir()))
	h.backUp("first")
	h.write(20)
	h.archive("n3", 1, 1, 0)
	kept, state := h.batches[0][:15:15], newLiveReplay(0)
	h.archive("n1", 0, 1, 18)
	h.archive("n2", 0, 19, 0)

	for _, batch := range kept {
		if state.batch = batch; batch != nil {
			require.NoError(t, state.apply())
		}
	}
	h.live[0], h.batches[0], h.term = state, kept, 3
	h.write(2)
	h.archive("n1", 0, 10, 0)
	h.write(10)
	h.archive("n1", 0, 18, 0)
	h.archive("n2", 1, 21, 0)
	h.requireRestoresAt(at(h.now))
}

func TestDamagedLogObjectIsAGap(t *testing.T) {
	for name, change := range map[string]func(c []byte) []byte{
		"index":   func(c []byte) []byte { c[logHeader+3] ^= 1; return c },
		"no log":  func([]byte) []byte { return []byte("something else") },
		"entries": func(c []byte) []byte { c[len(c)-5] ^= 1; return c },
		"short":   func(c []byte) []byte { return c[:len(c)-1] },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			h := newTestCluster(t, openDirBucket(t, dir))
			h.backUp("first")
			h.write(20)
			h.archive("n1", 0, 1, 0)
			h.archive("n2", 1, 1, 0)
			_, backups := h.list()
			file := filepath.Join(dir, logName(clusterA, "n1", h.now))
			content, err := os.ReadFile(file)
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(file, change(content), 0o600))
			cat := NewCatalog(h.location, clusterA)
			_, err = cat.List(t.Context())
			require.NoError(t, err)
			require.NoError(t, cat.CompactLog(t.Context(), backups), "compaction leaves it unchanged")
			pointInTime := OpenPointInTime(h.location, load(t, h.location, "first"), backups[0].RestorableTo, t.TempDir())
			_, err = pointInTime.Store(t.Context(), 0)
			require.Equal(t, cluster.BackupDamaged, reasonOf(t, err))
			_, err = pointInTime.Store(t.Context(), 1)
			require.NoError(t, err)
		})
	}
}

func load(t *testing.T, b bucket.Bucket, name string) *Manifest {
	m, err := Load(t.Context(), b, clusterA, name)
	require.NoError(t, err)
	return m
}

func TestLastArchivedGivesResumePoint(t *testing.T) {
	h := newTestCluster(t, openDirBucket(t, t.TempDir()))
	h.write(100)
	h.archive("n1", 0, 1, 40)
	h.now = h.now.Add(10 * time.Second)
	h.archive("n1", 0, 41, 60)
	h.archive("n2", 0, 30, 50)
	archived, err := LastArchived(t.Context(), h.location, clusterA, 0, h.now.Add(90*time.Second))
	require.NoError(t, err)
	require.Len(t, archived, 1)
	require.EqualValues(t, 60, archived[0].Last)
	archived, err = LastArchived(t.Context(), h.location, clusterA, 0, h.now.Add(time.Hour))
	require.NoError(t, err)
	require.Empty(t, archived)
}

// documentWrites creates a small and a large JSON document, and edits them.
var documentWrites = []string{
	`JSON.SET small $ {"n":1.50,"l":[]} NX`, "JSON.SET large $ [" + strings.Repeat(`{"n":1,"s":"text"},`, 1500) + "0] NX",
	"JSON.ARRAPPEND small $.l 1", "JSON.NUMINCRBY large $[::9].n 7", "JSON.DEL large $[100:120]",
}

// filterWrites creates and expands Bloom filters.
var filterWrites = []string{"BF.INSERT filter CAPACITY 2 EXPANSION 3000 ITEMS a b c d e", "BF.MADD filter a f g", "BF.ADD default a"}

func TestArchivesOfEarlierBuilds(t *testing.T) {
	const expected = "expected.json" // the hash of each partition at the end
	golden.Read(t, "archive", func(t *testing.T) []byte {
		dir := t.TempDir()
		h := newTestCluster(t, openDirBucket(t, dir))
		h.write(5)
		h.writes = documentWrites[:2] // since generation 28
		h.changeIndexes(0, goldenHashIndex)
		h.changeIndexes(2, "flushed SCHEMA f TAG")
		h.write(5)
		h.writes = filterWrites[:1] // since generation 29
		h.write(3)
		h.backUp("first")
		h.writes = filterWrites
		h.write(6)
		h.writes = documentWrites
		h.changeIndexes(1, goldenDocumentIndex)
		h.changeIndexes(2, "")
		h.write(15)
		h.writes = nil
		h.write(6)
		h.archive("n1", 0, 5, 0)
		h.archive("n2", 1, 11, 0)
		hashes, err := json.Marshal([]uint64{h.hashAt(0, at(h.now)), h.hashAt(1, at(h.now))})
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, expected), hashes, 0o600))
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		dir := golden.Unpack(t, content)
		content, err := os.ReadFile(filepath.Join(dir, expected))
		require.NoError(t, err)
		var hashes []uint64
		require.NoError(t, json.Unmarshal(content, &hashes))
		pointInTime, err := At(t.Context(), openDirBucket(t, dir), at(day.Add(40*time.Second)), t.TempDir(), clusterA)
		require.NoError(t, err)
		for i, hash := range hashes {
			s, err := pointInTime.Store(t.Context(), i)
			require.NoError(t, err)
			require.Equal(t, hash, s.Hash())
			requireGoldenIndexes(t, s)
		}
	})
}
