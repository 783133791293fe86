package standby_test

import (
	"context"
	"testing"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/test/nodetest"
)

// unconditionalBucket is in a store that ignores the condition of a write.
type unconditionalBucket struct{ bucket.Bucket }

func (unconditionalBucket) IgnoresConditions(context.Context, string) (bool, error) { return true, nil }

func TestStandbyReportsABucketWithoutConditionalWrites(t *testing.T) {
	t.Parallel()
	location := newBucket(t)
	newSite(t, 1, location).createPrimary(1)
	west := newSite(t, 1, cluster.BackupLocation{}, func(n *nodetest.Node) {
		n.Options.OpenFollow = func(l cluster.BackupLocation) (bucket.Bucket, error) {
			b, err := openBucket(l)
			return unconditionalBucket{b}, err
		}
	})
	west.createStandby(cluster.Follow{Location: location})
	west.awaitStatus("the warning", func(s *cluster.StandbyStatus) bool { return s.LacksConditionalWrites })
}
