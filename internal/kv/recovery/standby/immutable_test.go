package standby_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/test/nodetest"
)

// immutableBucket refuses to replace or delete objects, as a bucket with a retention policy does.
type immutableBucket struct{ bucket.Bucket }

func (b immutableBucket) Put(ctx context.Context, name string, body io.Reader) error {
	content, err := io.ReadAll(body)
	if err != nil {
		return err
	}
	if r, err := b.Get(ctx, name); err == nil {
		return errors.Join(bucket.ErrAccessDenied, r.Close())
	}
	return b.Bucket.Put(ctx, name, bytes.NewReader(content))
}

func (immutableBucket) Delete(context.Context, string) error { return bucket.ErrAccessDenied }

func TestRolesChangeRepeatedlyThroughAnImmutableBucket(t *testing.T) {
	t.Parallel()
	open := func(l cluster.BackupLocation) (bucket.Bucket, error) {
		b, err := openBucket(l)
		return immutableBucket{b}, err
	}
	immutable := func(n *nodetest.Node) { n.Options.OpenBackups, n.Options.OpenFollow = open, open }
	location := newBucket(t)
	east := newSite(t, 1, location, immutable).createPrimary(1)
	west := newSite(t, 1, location, immutable).createStandby(cluster.Follow{Location: location})
	west.act(cluster.ActionSwitchover, 2)
	east.act(cluster.ActionWait, 0)
	east.act(cluster.ActionSwitchover, 3)
	east.awaitWrite("who", "east")
	west.act(cluster.ActionWait, 0)
	west.act(cluster.ActionFailover, 4)
	east.awaitReason(cluster.StandbySuperseded)
	require.Equal(t, nodetest.Bulk("east"), west.do("GET", "who"))
}
