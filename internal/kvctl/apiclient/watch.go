package apiclient

import (
	"context"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/keywatch"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// Watch passes the messages of a watch to receive until a permanent error occurs, or returns nil when ctx is done. A broken stream
// resumes where it stopped, so each change is delivered once and the changes to a key stay in order. The request is updated with the
// latest resume token. onRetry is called before a retry, at most once between messages.
func (c *Client) Watch(
	ctx context.Context, request *kvv1.WatchRequest, receive func(*kvv1.WatchResponse) error, onRetry func(error),
) error {
	var receiveErr error
	reported := false
	yield := func(m *kvv1.WatchResponse) bool {
		reported = false
		receiveErr = receive(m)
		return receiveErr == nil
	}
	for range (retry.Schedule{Delay: RetryInterval}).Attempts(ctx) {
		node, err := c.node(ctx)
		if err == nil {
			err = keywatch.Receive(ctx, kvv1connect.NewKVClient(node, node.URL), request, yield)
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case receiveErr != nil:
			return receiveErr
		case !isRetryable(err), IsNotPrimary(err) && isStandby(ctx, c.Target):
			return err
		case !reported:
			onRetry(err)
			reported = true
		}
		c.resetNode()
	}
	return nil
}

// isStandby reports whether the nodes know that the cluster is not the primary.
func isStandby(ctx context.Context, t target.Target) bool {
	o, err := t.Observe(ctx)
	return err == nil && o.Standby().IsConfirmed() && o.Standby().Role != cluster.Primary
}
