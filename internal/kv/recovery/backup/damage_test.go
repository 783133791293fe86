package backup

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// memBucket is a bucket that is cheap to copy and to damage.
type memBucket struct {
	mu      sync.Mutex
	objects map[string][]byte
}

func newMemBucket() *memBucket { return &memBucket{objects: map[string][]byte{}} }

func (b *memBucket) String() string { return "memory" }

func (b *memBucket) clone() *memBucket {
	b.mu.Lock()
	defer b.mu.Unlock()
	return &memBucket{objects: maps.Clone(b.objects)}
}

func (b *memBucket) Put(ctx context.Context, name string, body io.Reader) error {
	content, err := io.ReadAll(body)
	if err != nil {
		return err
	}
	return b.Create(ctx, name, content)
}

func (b *memBucket) Create(_ context.Context, name string, body []byte) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.objects[name] = body
	return nil
}

func (b *memBucket) Delete(_ context.Context, name string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.objects, name)
	return nil
}

func (b *memBucket) Get(_ context.Context, name string) (io.ReadCloser, error) {
	content, ok := b.clone().objects[name]
	if !ok {
		return nil, bucket.ErrNotFound
	}
	return io.NopCloser(bytes.NewReader(content)), nil
}

func (b *memBucket) List(_ context.Context, prefix string, each func(bucket.Object) error) error {
	objects := b.clone().objects
	for _, name := range slices.Sorted(maps.Keys(objects)) {
		if strings.HasPrefix(name, prefix) {
			if err := each(bucket.Object{Name: name, Size: int64(len(objects[name])), Modified: day}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (b *memBucket) ListDirs(ctx context.Context, prefix string) (dirs []string, err error) {
	err = b.List(ctx, prefix, func(o bucket.Object) error {
		if dir, _, isNested := strings.Cut(o.Name[len(prefix):], "/"); isNested {
			dirs = append(dirs, dir)
		}
		return nil
	})
	return slices.Compact(dirs), err
}

// counters is a cluster that increments one key in each partition every second, so that a lost or repeated entry shows.
type counters struct {
	*testCluster
	archived int // entries
}

var counterKeys = func() (keys [2]string) {
	for i := 0; keys[0] == "" || keys[1] == ""; i++ {
		key := fmt.Sprint("n", i)
		keys[ring.Partition(ring.Slot([]byte(key)), 2)] = key
	}
	return keys
}()

func (c *counters) count(seconds int) {
	for range seconds {
		c.now = c.now.Add(time.Second)
		for i, r := range c.live {
			r.batch = command.AppendCommand(command.AppendBatchHeader(nil, 1, 0, c.now.UnixMilli()), words("INCR "+counterKeys[i]))
			c.batches[i] = append(c.batches[i], r.batch)
			require.NoError(c.t, r.apply())
		}
	}
}

// archiveAll archives each partition from its own node.
func (c *counters) archiveAll() {
	for i := range c.live {
		c.archive(fmt.Sprint("n", i), i, uint64(c.archived+1), 0)
	}
	c.archived = len(c.batches[0])
}

// complete takes a backup with all the objects that a manager writes.
func (c *counters) complete(name string) {
	m := c.backUp(name)
	m.LogSeconds = 2
	resave(c.t, c.location, m)
	require.NoError(c.t, markComplete(c.t.Context(), c.location, m))
	require.NoError(c.t, verify(c.t, c.location, m))
}

// saveCounters writes the backups "one" and "two", and optionally a log. It returns the final value of the counters.
func saveCounters(t *testing.T, b bucket.Bucket, withLog bool) (newest int) {
	c := &counters{testCluster: newTestCluster(t, b)}
	for _, name := range []string{"one", "two"} {
		c.count(1)
		c.complete(name)
		newest = len(c.batches[0])
		for range 2 {
			if c.count(2); withLog {
				c.archiveAll()
				newest = c.archived
			}
		}
	}
	return newest
}

// endWithHandover replaces the last object of each node of saveCounters with the three that a clean stop writes: the last entries, an
// empty part that proves them complete, and the next leader's first entry, which has no commands.
func endWithHandover(t *testing.T, b *memBucket, newest int) {
	end, last := second(newest), uint64(newest)
	for partition, key := range counterKeys {
		var previous LogPart
		for i, p := range []LogPart{
			{First: last - 1, Last: last, Term: 1, Through: at(second(newest - 1))},
			{First: last + 1, Last: last, Term: 1, Through: at(end)},
			{First: last + 1, Last: last + 1, Term: 2},
		} {
			lb, err := NewLogBuilder()
			require.NoError(t, err)
			lb.Begin(uint32(partition), p.First)
			for index := p.First; index <= last; index++ {
				header := command.AppendBatchHeader(nil, 1, 0, second(int(index)).UnixMilli())
				require.NoError(t, lb.Add(index, command.AppendCommand(header, words("INCR "+key))))
			}
			require.NoError(t, lb.End(p.Last, p.Term, p.Through))
			lb.KeepThrough(previous)
			previous = lb.Parts()[0]
			_, err = lb.Put(t.Context(), b, clusterA, fmt.Sprint("n", partition), LogOrigin{}, end.Add(time.Duration(i-2)*time.Millisecond))
			require.NoError(t, err)
		}
	}
}

func ignoreProgress(int) error { return nil }

// restoreCounters runs a whole restore, and returns the value of the counters.
func restoreCounters(t *testing.T, b bucket.Bucket, req cluster.RestoreRequest) (value int, err error) {
	found, _, err := Find(t.Context(), b, req)
	if err != nil {
		return 0, err
	}
	require.False(t, found.None)
	r, err := BeginRestore(t.Context(), b, &cluster.Map{ClusterID: "new", Partitions: 1, Restore: &found.Restore}, t.TempDir())
	require.NoError(t, err)
	defer r.Close()
	if err := r.ReadLog(t.Context(), allOf(1), ignoreProgress); err != nil {
		return 0, err
	}
	stores, err := r.Load(t.Context(), allOf(1), ignoreProgress)
	if err != nil {
		return 0, err
	}
	value = int(max(found.Restore.Until, found.Backup.Taken)-at(day)) / 1000
	for _, key := range counterKeys {
		it, _ := stores[0].Get([]byte(key))
		require.Equal(t, fmt.Sprint(value), string(it.Value), "the data matches the recovery point")
	}
	return value, nil
}

var suggestion = regexp.MustCompile(`restore with --restore-backup (\S+)(?: --restore-time (\S+))? \(.*spec\.restore\.backup`)

// suggestedBy returns the request with which an error says that the loss can be accepted.
func suggestedBy(t *testing.T, err error) cluster.RestoreRequest {
	require.Equal(t, cluster.BackupDamaged, reasonOf(t, err))
	require.Less(t, len(err.Error()), 480, "it fits into a condition of a KVCluster")
	match := suggestion.FindStringSubmatch(err.Error())
	require.NotNil(t, match, "%v", err)
	req := cluster.RestoreRequest{Backup: match[1]}
	if match[2] != "" {
		until, err := time.Parse(time.RFC3339, match[2])
		require.NoError(t, err)
		req.At = at(until)
	}
	return req
}

// verifyAll verifies every backup that has a manifest, and returns the backups.
func verifyAll(t *testing.T, b bucket.Bucket) []cluster.Backup {
	for _, name := range []string{"one", "two"} {
		if m, err := Load(t.Context(), b, clusterA, name); err == nil {
			_ = verify(t, b, m) // List has the result
		}
	}
	backups, err := List(t.Context(), b, clusterA)
	require.NoError(t, err)
	return backups
}

func flipped(content []byte, offset int) []byte {
	content = bytes.Clone(content)
	content[offset] ^= 1
	return content
}

// damages return the new content of an object, or nil to delete it.
var damages = map[string]func(content []byte) []byte{
	"deleted":        func([]byte) []byte { return nil },
	"emptied":        func(c []byte) []byte { return c[:0] },
	"halved":         func(c []byte) []byte { return c[:len(c)/2] },
	"one byte short": func(c []byte) []byte { return c[:len(c)-1] },
	"flipped early":  func(c []byte) []byte { return flipped(c, 10) },
	"flipped midway": func(c []byte) []byte { return flipped(c, len(c)/2) },
	"flipped late":   func(c []byte) []byte { return flipped(c, len(c)-6) },
}

// A default restore gives the newest data, or fails and names options that work. Verification and a standby agree with it.
func TestDamageToEveryObject(t *testing.T) {
	for _, ending := range []string{"no log", "log", "handover"} {
		intact := newMemBucket()
		newest := saveCounters(t, intact, ending != "no log")
		if ending == "handover" {
			endWithHandover(t, intact, newest)
		}
		for name, content := range intact.objects {
			for how, damage := range damages {
				t.Run(fmt.Sprintf("%s, %s %s", ending, name, how), func(t *testing.T) {
					t.Parallel()
					b, want := intact.clone(), newest
					if b.objects[name] = damage(content); b.objects[name] == nil {
						delete(b.objects, name)
						if ending == "log" && name == logName(clusterA, "n1", second(newest)) {
							want -= 2 // nothing refers to the last object
						}
					}
					requireReaderReachesOrReports(t, b, load(t, intact, "two"), want)
					requireNewestOrRefusal(t, b, want)
				})
			}
		}
	}
}

// requireReaderReachesOrReports reads the log after a backup as a standby does.
func requireReaderReachesOrReports(t *testing.T, b bucket.Bucket, m *Manifest, newest int) {
	r, reached := NewLogReader(b, m), []uint64{m.Partitions[0].Index, m.Partitions[1].Index}
	atEnd, err := r.Read(t.Context())
	require.NoError(t, err)
	require.True(t, atEnd)
	require.NoError(t, r.Drain(func(partition uint32, index uint64, _ []byte) error {
		reached[partition]++
		require.Equal(t, reached[partition], index, "no entry is skipped")
		return nil
	}))
	value := int(slices.Min(reached))
	damage, err := r.Damage(t.Context(), at(second(value)))
	require.NoError(t, err)
	require.Equal(t, value < newest, damage != "" || r.CheckGaps(true) != nil, "it has reached %d: %s", value, damage)
}

func requireNewestOrRefusal(t *testing.T, b bucket.Bucket, newest int) {
	restore := func() (accepted int, refusal error) {
		value, refusal := restoreCounters(t, b, cluster.RestoreRequest{IfExists: true})
		if refusal == nil {
			require.Equal(t, newest, value)
			return value, nil
		}
		value, err := restoreCounters(t, b, suggestedBy(t, refusal))
		require.NoError(t, err, "after %v", refusal)
		return value, refusal
	}
	best, before := restore()
	backups := verifyAll(t, b)
	if before != nil {
		require.NotEmpty(t, backups[0].Damage+backups[0].LogDamage, "verification misses: %v", before)
	}
	require.Equal(t, at(second(best)), backups[newestIntact(backups)].RestorableTo)
	value, after := restore()
	require.Equal(t, best, value)
	require.Equal(t, best < newest, after != nil, "only a loss is refused: %v", after)
	if _, _, err := Find(t.Context(), b, cluster.RestoreRequest{}); after != nil {
		require.Error(t, err, "known damage stops a restore before it creates a cluster")
	}
}

func TestEveryChangeToAManifestIsDetectedOrHarmless(t *testing.T) {
	b := newMemBucket()
	saveCounters(t, b, false)
	want, content := load(t, b, "two"), b.objects[backupDir(clusterA, "two")+manifestFile]
	for offset := range content {
		if m, err := parseManifest(flipped(content, offset), clusterA, "two"); err == nil {
			require.Equal(t, want, m, "offset %d", offset)
		}
	}
}

func TestInterruptedBackupDoesNotStopARestore(t *testing.T) {
	b := newMemBucket()
	saveCounters(t, b, false)
	delete(b.objects, backupDir(clusterA, "two")+manifestFile)
	b.objects[backupDir(clusterA, "two")+startMarkerFile] = fmt.Appendf(nil, `{"name":"two","at":%d,"attempts":1}`, at(second(6)))
	value, err := restoreCounters(t, b, cluster.RestoreRequest{})
	require.NoError(t, err)
	require.Equal(t, 1, value)
}

func TestRestoreRefusesWhenAPartitionStoppedArchivingEarly(t *testing.T) {
	c := &counters{testCluster: newTestCluster(t, newMemBucket())}
	c.complete("one")
	c.count(2)
	c.archiveAll()
	c.now = c.now.Add(time.Minute) // idle
	for _, seconds := range []int{1, 9} {
		c.count(seconds)
		c.archive("n0", 0, 3, 0)
		value, err := restoreCounters(t, c.location, cluster.RestoreRequest{})
		require.NoError(t, err, "nodes archive at different times")
		require.Equal(t, 2, value)
	}

	c.now = c.now.Add(time.Second)
	c.archive("n0", 0, 13, 0)
	_, err := restoreCounters(t, c.location, cluster.RestoreRequest{})
	require.ErrorContains(t, err, "continues until "+formatTime(at(c.now)))
	require.Equal(t, cluster.RestoreRequest{Backup: clusterA + "/one", At: at(second(2))}, suggestedBy(t, err))
}

// The missing objects may have had the only writes.
func TestRestoreRefusesWhenOnlyIdlePartitionsContinue(t *testing.T) {
	c := &counters{testCluster: newTestCluster(t, newMemBucket())}
	c.complete("one")
	c.count(2)
	c.archiveAll()
	c.now = c.now.Add(4 * time.Minute)
	c.archive("n0", 0, 3, 0)
	_, err := restoreCounters(t, c.location, cluster.RestoreRequest{})
	require.ErrorContains(t, err, "ends earlier for some partitions")
}

func TestCompactionDoesNotSpreadDamage(t *testing.T) {
	b := newMemBucket()
	newest := saveCounters(t, b, true)
	last := logName(clusterA, "n0", second(newest))
	b.objects[last] = damages["flipped late"](b.objects[last])
	require.NoError(t, compactor{b, clusterA}.compact(t.Context(), at(day), time.Now()))
	require.Equal(t, at(second(newest-2)), verifyAll(t, b)[0].RestorableTo)
}

func TestVerificationOfADamagedLogStartsABackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(second(60)))
		b := newMemBucket()
		newest := saveCounters(t, b, true)
		m := &cluster.Map{ClusterID: clusterA, Partitions: 2}
		m.Settings.Backups = cluster.Backups{Location: cluster.BackupLocation{URL: "s3://b"}, LogSeconds: 2}
		mgr := newTestManager(b, m)
		defer mgr.deactivate()
		active := mgr.syncActive()
		check := func(name string) *cluster.BackupsStatus {
			_, err := mgr.VerifyBackup(t.Context(), cluster.NamedBackup{ClusterID: clusterA, Name: name})
			require.NoError(t, err)
			active.tasks.Wait()
			return active.status()
		}
		object := logName(clusterA, "n1", second(newest))
		content := b.objects[object]
		b.objects[object] = damages["flipped late"](content)
		require.Nil(t, check("one").Problem, "only the log up to the next backup is read")

		s := check(latest)
		require.Equal(t, cluster.BackupDamaged, s.Problem.Reason)
		require.Contains(t, s.Problem.Message, object)
		require.Equal(t, at(second(newest-2)), s.ArchivedTo)
		require.Equal(t, s.ArchivedTo, s.Backups[1].RestorableTo)
		require.True(t, active.needsBase, "although the newest backup is recent")

		b.objects[object] = content
		require.Nil(t, check(latest).Problem, "it has been repaired")
		require.False(t, active.needsBase)
	})
}

// In the golden location, backup "two" has lost its manifest, and a verification has found a corrupt log object.
func TestDamageRecordsOfEarlierBuilds(t *testing.T) {
	golden.Read(t, "damaged", func(t *testing.T) []byte {
		dir := t.TempDir()
		b := openDirBucket(t, dir)
		saveCounters(t, b, true)
		name := logName(clusterA, "n0", second(5))
		content, err := readObject(t.Context(), b, name)
		require.NoError(t, err)
		require.NoError(t, b.Put(t.Context(), name, bytes.NewReader(damages["flipped late"](content))))
		require.NoError(t, b.Delete(t.Context(), backupDir(clusterA, "two")+manifestFile))
		verifyAll(t, b)
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		b := openDirBucket(t, golden.Unpack(t, content))
		_, _, err := Find(t.Context(), b, cluster.RestoreRequest{})
		require.ErrorContains(t, err, "two/manifest.json is missing")
		require.Equal(t, cluster.RestoreRequest{Backup: clusterA + "/one", At: at(second(3))}, suggestedBy(t, err))
		require.Equal(t, 2, load(t, b, "one").LogSeconds)
	})
}

func TestTurningTheLogOnStartsABackupAndLeavesNoDamage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(second(60)))
		c := &counters{testCluster: newTestCluster(t, newMemBucket())}
		c.count(1)
		c.backUp("without-log")
		m := &cluster.Map{ClusterID: clusterA, Partitions: 2}
		m.Settings.Backups = cluster.Backups{Location: cluster.BackupLocation{URL: "s3://b"}, LogSeconds: 2}
		mgr := newTestManager(c.location, m)
		defer mgr.deactivate()
		active := mgr.syncActive()
		require.NoError(t, active.refresh(t.Context()))
		require.True(t, active.needsBase, "although the newest backup is recent")

		c.count(2)
		c.archived = len(c.batches[0]) // the nodes have discarded these entries
		c.count(2)
		c.complete("with-log")
		c.archiveAll()
		require.NoError(t, active.refresh(t.Context()))
		require.False(t, active.needsBase)
		require.Empty(t, active.status().Backups[1].LogDamage)
	})
}
