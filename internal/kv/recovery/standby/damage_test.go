package standby_test

import (
	"context"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/test/nodetest"
)

// truncatedLog returns empty log objects while damaged is set.
type truncatedLog struct {
	bucket.Bucket
	damaged *atomic.Bool
}

func (b truncatedLog) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if strings.Contains(name, "/log/") && b.damaged.Load() {
		return io.NopCloser(strings.NewReader("")), nil
	}
	return b.Bucket.Get(ctx, name)
}

func TestStandbyNamesADamagedLogObject(t *testing.T) {
	t.Parallel()
	location, damaged := newBucket(t), new(atomic.Bool)
	east := newSite(t, 1, location).createPrimary(1)
	west := newSite(t, 1, location, func(n *nodetest.Node) {
		n.Options.OpenFollow = func(d cluster.BackupLocation) (bucket.Bucket, error) {
			b, err := openBucket(d)
			return truncatedLog{b, damaged}, err
		}
	}).createStandby(cluster.Follow{Location: location})
	west.act(cluster.ActionWait, 0)
	writeDamaged := func() {
		damaged.Store(true)
		east.do("INCR", "n")
		west.awaitStatus("the damage", func(s *cluster.StandbyStatus) bool { return strings.Contains(s.Message, ".log is corrupt") })
	}

	writeDamaged()
	damaged.Store(false)
	west.act(cluster.ActionWait, 0)
	west.awaitReason("")
	require.Equal(t, nodetest.Bulk("1"), west.read("GET", "n"), "it continues after a repair")

	writeDamaged()
	east.stop()
	require.Contains(t, west.act(cluster.ActionFailover, 2).LogDamage, ".log is corrupt")
	require.Equal(t, nodetest.Bulk("1"), west.do("GET", "n"))
}
