package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

const (
	requestLatency = 50 * time.Millisecond
	pageSize       = 1000
	oldPartitions  = 3 // partitions with a node each; a fourth shares a node
)

// largeBucket is a slow bucket with weeks of backups and log, which it generates on demand. Three nodes each archive a
// 2 MiB object at every interval. Use it inside synctest, where latency takes no real time.
type largeBucket struct {
	start, ended time.Time
	interval     time.Duration
	lost         func(written time.Time, node int) bool // nil if no object is lost
	logFails     atomic.Bool
	requests     atomic.Int64

	mu     sync.Mutex
	stored map[string][]byte // all objects except the log
}

func newLargeBucket(t *testing.T, days int, logEvery, backupEvery time.Duration) *largeBucket {
	b := &largeBucket{ended: time.Now().UTC(), interval: logEvery, stored: map[string][]byte{}}
	b.start = b.ended.AddDate(0, 0, -days)
	for taken := b.start; taken.Before(b.ended); taken = taken.Add(backupEvery) {
		m := &Manifest{Format: 1, Name: taken.Format(nameLayout), ClusterID: clusterA, Attempt: "a", Taken: at(taken)}
		for p := range oldPartitions + 1 {
			m.Partitions = append(m.Partitions, Partition{Index: b.index(taken), Keys: 1})
			b.stored[SnapshotObjectName(clusterA, m.Name, "a", p)] = nil
		}
		content, err := json.Marshal(m)
		require.NoError(t, err)
		b.stored[backupDir(clusterA, m.Name)+manifestFile] = content
	}
	return b
}

// index returns the index of the last log entry at t.
func (b *largeBucket) index(t time.Time) uint64 { return 10 + uint64(t.Sub(b.start)/b.interval) }

func (b *largeBucket) request(ctx context.Context, name string, results int) error {
	for range max(1, (results+pageSize-1)/pageSize) {
		b.requests.Add(1)
		time.Sleep(requestLatency)
	}
	if b.logFails.Load() && strings.HasPrefix(name, logDir(clusterA)) {
		return errors.New("the store is too slow")
	}
	return ctx.Err()
}

func (b *largeBucket) Put(ctx context.Context, name string, body io.Reader) error {
	content, err := io.ReadAll(body)
	b.mu.Lock()
	b.stored[name] = content
	b.mu.Unlock()
	return errors.Join(err, b.request(ctx, name, 0))
}

func (b *largeBucket) Create(ctx context.Context, name string, body []byte) error {
	return b.Put(ctx, name, bytes.NewReader(body))
}

func (b *largeBucket) Delete(ctx context.Context, name string) error {
	b.mu.Lock()
	delete(b.stored, name)
	b.mu.Unlock()
	return b.request(ctx, name, 0)
}

func (b *largeBucket) String() string { return "old" }

func (b *largeBucket) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := b.request(ctx, name, 0); err != nil {
		return nil, err
	}
	if rest, isLog := strings.CutPrefix(name, logDir(clusterA)); isLog {
		return b.logObject(ctx, rest)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	content, ok := b.stored[name]
	if !ok {
		return nil, bucket.ErrNotFound
	}
	return io.NopCloser(bytes.NewReader(content)), nil
}

func (b *largeBucket) logObject(ctx context.Context, name string) (io.ReadCloser, error) {
	written, err := time.Parse(timestampLayout, name[:len(timestampLayout)])
	if err != nil {
		return nil, err
	}
	var index logIndex
	for p := int(name[len(timestampLayout)+1] - '0'); p <= oldPartitions; p += oldPartitions {
		index.Parts = append(index.Parts, LogPart{Partition: uint32(p), First: b.index(written), Last: b.index(written), Through: at(written)})
	}
	out := &capture{}
	err = putLog(ctx, out, name, index, strings.NewReader(""))
	return io.NopCloser(out.body), err
}

// capture is a bucket that records the content passed to Put.
type capture struct {
	bucket.Bucket
	body io.Reader
}

func (c *capture) Put(_ context.Context, _ string, body io.Reader) error {
	c.body = body
	return nil
}

func (b *largeBucket) objects(prefix string) (objects []bucket.Object) {
	hour, err := time.Parse(hourLayout+"/", strings.TrimPrefix(prefix, logDir(clusterA)))
	if err != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		for name, content := range b.stored {
			if strings.HasPrefix(name, prefix) {
				objects = append(objects, bucket.Object{Name: name, Size: int64(len(content)), Modified: b.ended})
			}
		}
		return objects
	}
	for written := hour; written.Before(hour.Add(time.Hour)) && !written.After(b.ended); written = written.Add(b.interval) {
		for node := range oldPartitions {
			if b.lost == nil || !b.lost(written, node) {
				objects = append(objects, bucket.Object{Name: logName(clusterA, fmt.Sprint(node), written), Size: 2 << 20})
			}
		}
	}
	return objects
}

func (b *largeBucket) List(ctx context.Context, prefix string, each func(bucket.Object) error) error {
	objects := b.objects(prefix)
	err := b.request(ctx, prefix, len(objects))
	for _, o := range objects {
		if err == nil {
			err = each(o)
		}
	}
	return err
}

func (b *largeBucket) ListDirs(ctx context.Context, prefix string) ([]string, error) {
	dirNames := map[string]bool{}
	for hour := b.start; prefix == logDir(clusterA) && !hour.After(b.ended); hour = hour.Add(time.Hour) {
		dirNames[hour.Format(hourLayout)] = true
	}
	for _, o := range b.objects(prefix) {
		if dirName, _, is := strings.Cut(o.Name[len(prefix):], "/"); is {
			dirNames[dirName] = true
		}
	}
	return slices.Sorted(maps.Keys(dirNames)), b.request(ctx, prefix, len(dirNames))
}

// findQuickly is Find with limits on requests and on simulated time.
func (b *largeBucket) findQuickly(t *testing.T, req cluster.RestoreRequest) *cluster.FoundBackup {
	t.Helper()
	before, start := b.requests.Load(), time.Now()
	found, _, err := Find(t.Context(), b, req)
	require.NoError(t, err)
	t.Logf("%d requests in %s", b.requests.Load()-before, time.Since(start))
	require.Less(t, b.requests.Load()-before, int64(600))
	require.Less(t, time.Since(start), 3*time.Second)
	return found
}

// The archive has no summary, as if an earlier release had written it.
func TestFindingABackupInAMonthOfArchiveTakesFewRequests(t *testing.T) {
	for name, every := range map[string][2]time.Duration{
		"busy, hourly backups": {10 * time.Second, time.Hour},
		"busy, daily backups":  {10 * time.Second, 24 * time.Hour},
		"busy, one backup":     {10 * time.Second, 1000 * time.Hour},
		"merged, one backup":   {time.Hour, 1000 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newLargeBucket(t, 30, every[0], every[1])
				require.Equal(t, at(b.ended), b.findQuickly(t, cluster.RestoreRequest{}).Restore.Until)

				past := b.start.Add(200*time.Hour + 30*time.Minute)
				found := b.findQuickly(t, cluster.RestoreRequest{At: at(past)})
				require.Equal(t, at(past), found.Restore.Until)
				require.Equal(t, at(b.start.Add(past.Sub(b.start).Truncate(every[1]))), found.Backup.Taken, "the latest earlier backup is used")

				require.Equal(t, at(b.start), b.findQuickly(t, cluster.RestoreRequest{Backup: b.start.Format(nameLayout)}).Backup.Taken)
			})
		})
	}
}

func TestRestoreReadsOnlyNeededLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLargeBucket(t, 30, 10*time.Second, 24*time.Hour)
		m := load(t, b, b.start.AddDate(0, 0, 1).Format(nameLayout))
		archived, err := fetchRecoveryLog(t.Context(), OpenPointInTime(b, m, m.Taken+600_000, t.TempDir()), []int{0})
		require.NoError(t, err)
		require.NoError(t, archived.Close())
		require.Less(t, b.requests.Load(), int64(500), "ten minutes before the backup, and eleven after it")
	})
}

func TestSummaryRecordsOldGaps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLargeBucket(t, 4, 5*time.Minute, 48*time.Hour)
		gap := b.start.Add(5 * time.Hour)
		b.lost = func(written time.Time, node int) bool { return written.Equal(gap) && node == 1 }
		req := cluster.RestoreRequest{At: at(gap.Add(time.Hour))}

		// Without a summary, the search misses the gap but the restore detects it.
		_, m, err := Find(t.Context(), b, req)
		require.NoError(t, err)
		_, err = fetchRecoveryLog(t.Context(), OpenPointInTime(b, m, req.At, t.TempDir()), []int{1})
		require.ErrorContains(t, err, "the latest time that can be restored is "+formatTime(at(gap.Add(-b.interval))))

		cat := NewCatalog(b, clusterA)
		backups, err := cat.List(t.Context())
		require.NoError(t, err)
		require.NoError(t, cat.CompactLog(t.Context(), backups))
		_, _, err = Find(t.Context(), b, req)
		require.Equal(t, cluster.BackupNotCovered, reasonOf(t, err))
		require.ErrorContains(t, err, "to "+formatTime(at(gap.Add(-b.interval))))
		require.Equal(t, at(b.ended), b.findQuickly(t, cluster.RestoreRequest{}).Restore.Until)

		before := b.requests.Load()
		backups, err = cat.List(t.Context())
		require.NoError(t, err)
		require.NoError(t, cat.CompactLog(t.Context(), backups))
		require.Less(t, b.requests.Load()-before, int64(12), "nothing is read twice")
		require.Equal(t, []cluster.Millis{at(b.ended), at(gap.Add(-b.interval))}, []cluster.Millis{
			backups[0].RestorableTo, backups[1].RestorableTo,
		})
	})
}

func TestRestorableTimeIsMinimumOverPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLargeBucket(t, 2, 10*time.Second, 24*time.Hour)
		stopped := b.ended.Add(-90 * time.Minute)
		b.lost = func(written time.Time, node int) bool { return node == 1 && written.After(stopped) }
		_, _, err := Find(t.Context(), b, cluster.RestoreRequest{})
		found, _, err := Find(t.Context(), b, suggestedBy(t, err))
		require.NoError(t, err)
		require.Equal(t, at(stopped), found.Restore.Until)
	})
}

// fakeHost is a node that leads no partition, so its backups start and do not finish.
type fakeHost struct {
	Member
	m *cluster.Map
}

func (fakeHost) ID() cluster.NodeID                        { return "n1" }
func (h fakeHost) Cluster() (*cluster.Map, cluster.NodeID) { return h.m, "n1" }
func (fakeHost) Pace() func()                              { return func() {} }

func newTestManager(b bucket.Bucket, m *cluster.Map) *Manager {
	open := func(cluster.BackupLocation) (bucket.Bucket, error) { return b, nil }
	return NewManager(Options{Host: fakeHost{m: m}, OpenBackups: open, OpenRestore: open, Logger: slog.New(slog.DiscardHandler)})
}

func TestTheScheduleAndExpiryDoNotDependOnTheArchive(t *testing.T) {
	for _, logFails := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			b := newLargeBucket(t, 30, 10*time.Second, 24*time.Hour)
			b.logFails.Store(logFails)
			m := &cluster.Map{ClusterID: clusterA, Partitions: 4}
			m.Settings.Backups = cluster.Backups{
				Location: cluster.BackupLocation{URL: "s3://old"}, Schedule: "0 3 * * *", KeepDays: 25, LogSeconds: 10,
			}
			mgr := newTestManager(b, m)
			ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
			defer cancel()
			var s *cluster.BackupsStatus
			go mgr.Run(ctx)
			for s == nil || s.Running == nil {
				require.NoError(t, ctx.Err(), "the backup that is due starts")
				time.Sleep(100 * time.Millisecond)
				var err error
				s, err = mgr.BackupsStatus(ctx)
				require.NoError(t, err)
			}
			require.Len(t, s.Backups, 24)
			if !logFails {
				require.Equal(t, at(b.ended), s.ArchivedTo)
			}
			cancel()
			time.Sleep(time.Minute) // simulated time; lets in-flight requests finish
		})
	}
}

func TestASearchOutlivesItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLargeBucket(t, 30, 10*time.Second, 24*time.Hour)
		mgr := newTestManager(b, nil)
		for try := 1; ; try++ {
			ctx, cancel := context.WithTimeout(t.Context(), 4*requestLatency)
			found, err := mgr.FindBackup(ctx, cluster.RestoreRequest{})
			if cancel(); err == nil {
				require.Greater(t, try, 1)
				require.Equal(t, at(b.ended), found.Restore.Until)
				break
			}
			require.Less(t, try, 20)
		}
		require.Less(t, b.requests.Load(), int64(600))
	})
}
