package backup_test

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// endWithHandover replaces the last object of each node of SaveCounters with the three that a clean stop writes: the last entries, an
// empty part that proves them complete, and the next leader's first entry, which has no commands.
func endWithHandover(t *testing.T, b *MemBucket, newest int) {
	end, last := Second(newest), uint64(newest)
	for partition, key := range CounterKeys {
		var previous backup.LogPart
		for i, p := range []backup.LogPart{
			{First: last - 1, Last: last, Term: 1, Through: At(Second(newest - 1))},
			{First: last + 1, Last: last, Term: 1, Through: At(end)},
			{First: last + 1, Last: last + 1, Term: 2},
		} {
			lb, err := backup.NewLogBuilder()
			require.NoError(t, err)
			lb.Begin(uint32(partition), p.First)
			for index := p.First; index <= last; index++ {
				header := batch.AppendHeader(nil, 1, 0, Second(int(index)).UnixMilli())
				require.NoError(t, lb.Add(index, batch.AppendCommand(header, Words("INCR "+key))))
			}
			require.NoError(t, lb.End(p.Last, p.Term, p.Through))
			lb.KeepThrough(previous)
			previous = lb.Parts()[0]
			_, err = lb.Put(t.Context(), b, ClusterA, fmt.Sprint("n", partition), backup.LogOrigin{}, end.Add(time.Duration(i-2)*time.Millisecond))
			require.NoError(t, err)
		}
	}
}

// restoreCounters runs a whole restore, and returns the value of the counters.
func restoreCounters(t *testing.T, b bucket.Bucket, req cluster.RestoreRequest) (value int, err error) {
	found, _, err := backup.Find(t.Context(), b, req)
	if err != nil {
		return 0, err
	}
	require.False(t, found.None)
	r, err := restore.Begin(t.Context(), b, &cluster.Map{ClusterID: "new", Partitions: 1, Restore: &found.Restore}, t.TempDir())
	require.NoError(t, err)
	defer r.Close()
	if err := r.ReadLog(t.Context(), AllOf(1), IgnoreProgress); err != nil {
		return 0, err
	}
	stores, err := r.Load(t.Context(), AllOf(1), IgnoreProgress)
	if err != nil {
		return 0, err
	}
	value = int(max(found.Restore.Until, found.Backup.Taken)-At(Day)) / 1000
	for _, key := range CounterKeys {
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
		req.At = At(until)
	}
	return req
}

// verifyAll verifies every backup that has a manifest, and returns the backups.
func verifyAll(t *testing.T, b bucket.Bucket) []cluster.Backup {
	for _, name := range []string{"one", "two"} {
		if m, err := backup.Load(t.Context(), b, ClusterA, name); err == nil {
			_ = Verify(t, b, m) // List has the result
		}
	}
	backups, err := backup.List(t.Context(), b, ClusterA)
	require.NoError(t, err)
	return backups
}

// A default restore gives the newest data, or fails and names options that work. Verification and a standby agree with it.
func TestDamageToEveryObject(t *testing.T) {
	for _, ending := range []string{"no log", "log", "handover"} {
		intact := NewMemBucket()
		newest := SaveCounters(t, intact, ending != "no log")
		if ending == "handover" {
			endWithHandover(t, intact, newest)
		}
		for name, content := range intact.Objects {
			for how, damage := range Damages {
				t.Run(fmt.Sprintf("%s, %s %s", ending, name, how), func(t *testing.T) {
					t.Parallel()
					b, want := intact.Clone(), newest
					b.Objects[name] = damage(content)
					if b.Objects[name] == nil {
						delete(b.Objects, name)
						if ending == "log" && name == backup.LogName(ClusterA, "n1", Second(newest)) {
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
func requireReaderReachesOrReports(t *testing.T, b bucket.Bucket, m *backup.Manifest, newest int) {
	r, reached := backup.NewLogReader(b, m), []uint64{m.Partitions[0].Index, m.Partitions[1].Index}
	atEnd, err := r.Read(t.Context())
	require.NoError(t, err)
	require.True(t, atEnd)
	require.NoError(t, r.Drain(func(partition uint32, index uint64, _ []byte) error {
		reached[partition]++
		require.Equal(t, reached[partition], index, "no entry is skipped")
		return nil
	}))
	value := int(slices.Min(reached))
	damage, err := r.Damage(t.Context(), At(Second(value)))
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
	require.Equal(t, At(Second(best)), backups[backup.NewestIntact(backups)].RestorableTo)
	value, after := restore()
	require.Equal(t, best, value)
	require.Equal(t, best < newest, after != nil, "only a loss is refused: %v", after)
	if _, _, err := backup.Find(t.Context(), b, cluster.RestoreRequest{}); after != nil {
		require.Error(t, err, "known damage stops a restore before it creates a cluster")
	}
}

func TestEveryChangeToAManifestIsDetectedOrHarmless(t *testing.T) {
	b := NewMemBucket()
	SaveCounters(t, b, false)
	want, content := load(t, b, "two"), b.Objects[backup.Dir(ClusterA, "two")+backup.ManifestFile]
	for offset := range content {
		if m, err := backup.ParseManifest(Flipped(content, offset), ClusterA, "two"); err == nil {
			require.Equal(t, want, m, "offset %d", offset)
		}
	}
}

func TestInterruptedBackupDoesNotStopARestore(t *testing.T) {
	b := NewMemBucket()
	SaveCounters(t, b, false)
	delete(b.Objects, backup.Dir(ClusterA, "two")+backup.ManifestFile)
	b.Objects[backup.Dir(ClusterA, "two")+backup.StartMarkerFile] = fmt.Appendf(nil, `{"name":"two","at":%d,"attempts":1}`, At(Second(6)))
	value, err := restoreCounters(t, b, cluster.RestoreRequest{})
	require.NoError(t, err)
	require.Equal(t, 1, value)
}

func TestRestoreRefusesWhenAPartitionStoppedArchivingEarly(t *testing.T) {
	c := &Counters{Cluster: NewCluster(t, NewMemBucket())}
	c.Complete("one")
	c.Count(2)
	c.ArchiveAll()
	c.Now = c.Now.Add(time.Minute) // idle
	for _, seconds := range []int{1, 9} {
		c.Count(seconds)
		c.Archive("n0", 0, 3, 0)
		value, err := restoreCounters(t, c.Location, cluster.RestoreRequest{})
		require.NoError(t, err, "nodes archive at different times")
		require.Equal(t, 2, value)
	}

	c.Now = c.Now.Add(time.Second)
	c.Archive("n0", 0, 13, 0)
	_, err := restoreCounters(t, c.Location, cluster.RestoreRequest{})
	require.ErrorContains(t, err, "continues until "+backup.FormatTime(At(c.Now)))
	require.Equal(t, cluster.RestoreRequest{Backup: ClusterA + "/one", At: At(Second(2))}, suggestedBy(t, err))
}

// The missing objects may have had the only writes.
func TestRestoreRefusesWhenOnlyIdlePartitionsContinue(t *testing.T) {
	c := &Counters{Cluster: NewCluster(t, NewMemBucket())}
	c.Complete("one")
	c.Count(2)
	c.ArchiveAll()
	c.Now = c.Now.Add(4 * time.Minute)
	c.Archive("n0", 0, 3, 0)
	_, err := restoreCounters(t, c.Location, cluster.RestoreRequest{})
	require.ErrorContains(t, err, "ends earlier for some partitions")
}

func TestCompactionDoesNotSpreadDamage(t *testing.T) {
	b := NewMemBucket()
	newest := SaveCounters(t, b, true)
	last := backup.LogName(ClusterA, "n0", Second(newest))
	b.Objects[last] = Damages["flipped late"](b.Objects[last])
	require.NoError(t, backup.Compact(t.Context(), b, ClusterA, At(Day), time.Now()))
	require.Equal(t, At(Second(newest-2)), verifyAll(t, b)[0].RestorableTo)
}

// In the golden location, backup "two" has lost its manifest, and a verification has found a corrupt log object.
func TestDamageRecordsOfEarlierBuilds(t *testing.T) {
	golden.Read(t, "damaged", func(t *testing.T) []byte {
		dir := t.TempDir()
		b := OpenDirBucket(t, dir)
		SaveCounters(t, b, true)
		name := backup.LogName(ClusterA, "n0", Second(5))
		content, err := backup.ReadObject(t.Context(), b, name)
		require.NoError(t, err)
		require.NoError(t, b.Put(t.Context(), name, bytes.NewReader(Damages["flipped late"](content))))
		require.NoError(t, b.Delete(t.Context(), backup.Dir(ClusterA, "two")+backup.ManifestFile))
		verifyAll(t, b)
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		b := OpenDirBucket(t, golden.Unpack(t, content))
		_, _, err := backup.Find(t.Context(), b, cluster.RestoreRequest{})
		require.ErrorContains(t, err, "two/manifest.json is missing")
		require.Equal(t, cluster.RestoreRequest{Backup: ClusterA + "/one", At: At(Second(3))}, suggestedBy(t, err))
		require.Equal(t, 2, load(t, b, "one").LogSeconds)
	})
}
