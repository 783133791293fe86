package standby_test

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/changefeed"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// archivingPair is like directPair, but both clusters back up to location. They archive their logs only when they have a reason to.
func archivingPair(t *testing.T, location cluster.BackupLocation) (east, west *site) {
	east, west = newSite(t, 1, location), newSite(t, 1, location)
	east.spec.Settings.Backups.LogSeconds, west.spec.Settings.Backups.LogSeconds = 3600, 3600
	east.spec.Settings.Follow = west.direct()
	east.createPrimary(2).awaitBackup()
	return east, west.createStandby(east.direct())
}

func (s *site) awaitBackup() {
	fixture.WaitFor(s.t, "a backup", func() bool {
		status, err := s.nodes[0].Server.Backups.BackupsStatus(s.t.Context())
		return err == nil && len(status.Backups) > 0 && !status.Backups[0].Incomplete
	})
}

// readCounter reads a feed of one counter, which must rise by one from the value after, until it has reached last.
func readCounter(t *testing.T, f *changefeed.Feed, after, last int) (tokens [][]byte) {
	t.Helper()
	fixture.WaitFor(t, fmt.Sprint("the feed to reach ", last), func() bool {
		for after < last {
			changes, err := f.Next(t.Context())
			if errors.Is(err, io.EOF) {
				return false
			}
			require.NoError(t, err)
			for _, c := range changes {
				after++
				require.Equal(t, fmt.Sprint(after), string(c.Value))
				tokens = append(tokens, f.Token())
			}
		}
		return true
	})
	return tokens
}

func TestFeedContinuesThroughSwitchovers(t *testing.T) {
	t.Parallel()
	location := newBucket(t)
	b, err := openBucket(location)
	require.NoError(t, err)
	east, west := archivingPair(t, location)
	o := changefeed.Options{ClusterID: east.id(), Filter: changefeed.Filter{Name: []byte("count"), Exact: true}}
	open := func() *changefeed.Feed {
		f, err := changefeed.Open(t.Context(), b, o)
		require.NoError(t, err)
		return f
	}
	count := 0
	increment := func(s *site) {
		count++
		require.Equal(t, fmt.Sprintf(":%d\r\n", count), s.do("EVAL", "return redis.call('incr', KEYS[1])", "2", "count", "other"))
	}
	early, live := open(), open()
	var tokens [][]byte
	for timeline := uint64(2); timeline <= 4; timeline++ {
		increment(east)
		west.act(cluster.ActionSwitchover, timeline)
		increment(west) // usually before its first backup
		east.act(cluster.ActionWait, 0)
		tokens = append(tokens, readCounter(t, live, len(tokens), count-1)...)
		east, west = west, east
	}
	require.NoError(t, east.nodes[0].Node.ArchiveNow(t.Context()))
	readCounter(t, early, 0, count)

	east.awaitBackup()
	sources, err := backup.Sources(t.Context(), b, "")
	require.NoError(t, err)
	for _, source := range sources {
		o.ClusterID = source.ClusterID
		o.Related, err = changefeed.Related(t.Context(), b, &source, sources)
		require.NoError(t, err)
		require.Len(t, o.Related, 1)
		for i, encoded := range tokens {
			token, _ := operations.DecodeResumeToken(encoded)
			o.Resume = &token
			readCounter(t, open(), i+1, count)
		}
	}

	west.act(cluster.ActionFailover, 5)
	fixture.WaitFor(t, "the end of the feed", func() bool {
		_, err = early.Next(t.Context())
		return err != nil && !errors.Is(err, io.EOF)
	})
	require.ErrorContains(t, err, "cluster "+west.id()+" took over by a failover")
}

// saveBackup writes a backup whatever the cluster's role, like one that starts before a switchover and takes its snapshots after it.
func (s *site) saveBackup(b bucket.Bucket, name string) {
	ctx := s.t.Context()
	set, err := s.nodes[0].Server.Backups.Snapshot(ctx)
	require.NoError(s.t, err)
	defer set.Close()
	m := set.Manifest(s.nodes[0].Node.Role().Map())
	m.Name = name
	for _, i := range set.Existing() {
		r, err := set.Open(ctx, i)
		require.NoError(s.t, err)
		p := &m.Partitions[i]
		p.Size, p.CRC, err = backup.PutSnapshot(ctx, b, backup.SnapshotObjectName(m.ClusterID, name, m.Attempt, i), func(w io.Writer) error {
			_, err := io.Copy(w, r)
			return err
		})
		require.NoError(s.t, errors.Join(err, r.Close()))
	}
	require.NoError(s.t, m.Save(ctx, b))
}

func TestFeedSkipsBackupTakenAfterSwitchover(t *testing.T) {
	t.Parallel()
	location := newBucket(t)
	b, err := openBucket(location)
	require.NoError(t, err)
	east, west := archivingPair(t, location)
	west.act(cluster.ActionSwitchover, 2)
	east.act(cluster.ActionWait, 0)
	east.saveBackup(b, "late")
	require.Equal(t, ":1\r\n", west.do("INCR", "count"))
	require.NoError(t, west.nodes[0].Node.ArchiveNow(t.Context()))

	f, err := changefeed.Open(t.Context(), b, changefeed.Options{ClusterID: east.id()})
	require.NoError(t, err)
	readCounter(t, f, 0, 1)
}
