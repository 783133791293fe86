package apiclient

import (
	"context"
	"errors"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// Watch passes the messages of a watch to receive until a permanent error occurs, or returns nil when ctx is done. A broken stream
// resumes where it stopped, so each change is delivered once and the changes to a key stay in order. The request is updated with the
// latest resume token. onRetry is called before a retry, at most once between messages.
func (c *Client) Watch(
	ctx context.Context, request *kvv1.WatchRequest, receive func(*kvv1.WatchResponse) error, onRetry func(error),
) error {
	// A node that knew the deadline would end the stream just before it, which looks like a failure.
	deadline := ctx
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(deadline, cancel)()
	reported := false
	watcher, err := c.connect(func(ctx context.Context, failure error) error {
		if IsNotPrimary(failure) && isStandby(ctx, c.Target) {
			return failure
		}
		if !reported {
			onRetry(failure)
		}
		reported = true
		return nil
	})
	if err != nil {
		return err
	}
	defer watcher.Close()
	for ctx.Err() == nil { // the Go client gives up after some seconds
		for m, err := range watcher.WatchMessages(ctx, request) {
			if err != nil && (ctx.Err() != nil || errors.Is(err, client.ErrUnavailable)) {
				break
			}
			if err != nil {
				return detailsOf(err)
			}
			reported = false
			if err := receive(m); err != nil {
				return err
			}
		}
	}
	return nil
}

// isStandby reports whether the nodes know that the cluster is not the primary.
func isStandby(ctx context.Context, t target.Target) bool {
	o, err := t.Observe(ctx)
	return err == nil && o.Standby().IsConfirmed() && o.Standby().Role != cluster.Primary
}
