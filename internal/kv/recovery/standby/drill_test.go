package standby_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// countingBucket counts the changes to a bucket.
type countingBucket struct {
	bucket.Bucket
	changes *atomic.Int64
}

func (b countingBucket) Put(ctx context.Context, name string, body io.Reader) error {
	b.changes.Add(1)
	return b.Bucket.Put(ctx, name, body)
}

func (b countingBucket) Create(ctx context.Context, name string, body []byte) error {
	b.changes.Add(1)
	return b.Bucket.Create(ctx, name, body)
}

// startCopy starts a copy of a single node's volume at other addresses, and counts its changes to buckets.
func (s *site) startCopy() (drill *site, changes *atomic.Int64) {
	s.stop()
	volume, changes := s.nodes[0].Options.FS.(*crashfs.FS), new(atomic.Int64)
	s.nodes[0].Options.FS = volume.Kill()
	s.start()
	open := func(l cluster.BackupLocation) (bucket.Bucket, error) {
		b, err := openBucket(l)
		return countingBucket{b, changes}, err
	}
	return newSite(s.t, 1, cluster.BackupLocation{}, func(n *nodetest.Node) {
		n.Options.FS, n.Options.OpenBackups, n.Options.OpenFollow = volume.Kill(), open, open
	}), changes
}

func (s *site) awaitWrite(key, value string) {
	fixture.WaitFor(s.t, "a write", func() bool { return s.do("SET", key, value) == "+OK\r\n" })
}

func TestCopyOfAPrimaryLeavesBackupsAndStandbyAlone(t *testing.T) {
	t.Parallel()
	location := newBucket(t)
	east := newSite(t, 1, location).createPrimary(1)
	west := newSite(t, 1, location).createStandby(cluster.Follow{Location: location})
	drill, changes := east.startCopy()
	east.awaitWrite("who", "production")
	drill.awaitWrite("who", "drill")
	_, err := drill.nodes[0].Server.Backups.StartBackup(t.Context(), cluster.StartBackup{ClusterID: east.id()})
	problem, _ := errors.AsType[*cluster.BackupProblem](err)
	require.True(t, problem != nil && problem.Reason.IsHold(), "%v", err)
	require.Error(t, drill.nodes[0].Node.ArchiveNow(t.Context()))
	west.requireIdentical()
	require.Zero(t, changes.Load())

	west.setFollow(drill.direct()) // as if the copy had the primary's address
	west.awaitReason(cluster.StandbyPrimaryUnreachable)
	require.Equal(t, nodetest.Bulk("production"), west.read("GET", "who"))
}

func TestFailoverOnACopyOfAStandbyLeavesThePrimaryAlone(t *testing.T) {
	t.Parallel()
	for name, location := range map[string]cluster.BackupLocation{"direct": {}, "bucket": newBucket(t)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			east := newSite(t, 1, location).createPrimary(1)
			follow := east.direct()
			follow.Location = location
			west := newSite(t, 1, location).createStandby(follow)
			west.act(cluster.ActionWait, 0)
			west.act(cluster.ActionWait, 0) // the point that names it as the accepted standby
			drill, changes := west.startCopy()
			fixture.WaitFor(t, "the failover", func() bool {
				_, err := drill.nodes[0].Server.Standby.Standby(t.Context(),
					cluster.StandbyRequest{ClusterID: west.id(), Action: cluster.ActionFailover, Timeline: 2, AcceptLoss: true})
				return err == nil
			})
			drill.awaitWrite("who", "drill")
			east.awaitWrite("who", "production")
			west.requireIdentical()
			require.Zero(t, changes.Load())
			west.act(cluster.ActionSwitchover, 2)
		})
	}
}

func TestReplacedOriginalRepliesReadOnly(t *testing.T) {
	t.Parallel()
	location := newBucket(t)
	east := newSite(t, 1, location).createPrimary(1)
	id := east.id()
	east.awaitWrite("who", "original")
	east.stop()
	b, err := openBucket(location)
	require.NoError(t, err)
	require.NoError(t, backup.CreateOwner(t.Context(), b, id, backup.Owner{Number: 2, Claim: "second", Replaces: []string{"first"}}))
	east.start()
	fixture.WaitFor(t, "a refusal", func() bool {
		reply := east.do("SET", "who", "lost")
		require.NotEqual(t, "+OK\r\n", reply, "not even while it starts")
		return strings.HasPrefix(reply, "-READONLY")
	})
	require.Contains(t, east.do("GET", "who"), "-READONLY")
	fixture.WaitFor(t, "a stale read", func() bool { return east.read("GET", "who") == nodetest.Bulk("original") })
	fixture.WaitFor(t, "/writable to agree", func() bool {
		_, reason := east.nodes[0].Node.Writable()
		return reason == "a copy of this cluster has taken over"
	})
}
