package apiclient

import (
	"context"
	"encoding/base64"
	"errors"
	"time"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/tasks"
)

// watchIdleTimeout is how long a stream may be idle before the watch moves to another node. It equals three heartbeat intervals.
const watchIdleTimeout = 15 * time.Second

// Watch passes the messages of a watch to receive until a permanent error occurs, or returns nil when ctx is done. A broken stream
// resumes where it stopped, so each change is delivered once and the changes to a key stay in order. The request is updated with the
// latest resume token. onRetry is called before a retry, at most once between messages.
func (c *Client) Watch(
	ctx context.Context, request *kvv1.WatchRequest, receive func(*kvv1.WatchResponse) error, onRetry func(error),
) error {
	reported := false
	for attempt := 0; ; attempt++ {
		address, err := Address(ctx, c.Target, attempt)
		if err == nil {
			err = c.stream(ctx, address, request, func(m *kvv1.WatchResponse) error {
				reported = false
				return receive(m)
			})
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case !isRetryable(err), IsNotPrimary(err) && isStandby(ctx, c.Target):
			return err
		case !reported:
			onRetry(err)
			reported = true
		}
		if tasks.Sleep(ctx, RetryInterval) != nil {
			return nil
		}
	}
}

// stream reads from one node, advancing the request's resume token after each message.
func (c *Client) stream(ctx context.Context, address string, request *kvv1.WatchRequest, receive func(*kvv1.WatchResponse) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// Cancel an idle stream. The resulting error is retryable.
	idleTimer := time.AfterFunc(watchIdleTimeout, cancel)
	defer idleTimer.Stop()
	l, err := c.Login(ctx)
	if err != nil {
		return err
	}
	ctx, info := connect.NewClientContext(ctx)
	if l.IsSet() {
		info.RequestHeader().Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(l.String()+":"+l.Password)))
	}
	stream, err := kvv1connect.NewKVClient(noRedirectClient, "http://"+address).Watch(ctx, request)
	if err != nil {
		return err
	}
	defer stream.Close()
	for stream.Receive() {
		idleTimer.Reset(watchIdleTimeout)
		m := stream.Msg()
		if err := receive(m); err != nil {
			return permanentError{err}
		}
		request.Start = &kvv1.WatchRequest_ResumeToken{ResumeToken: m.GetResumeToken()}
		idleTimer.Reset(watchIdleTimeout) // receive may have blocked
	}
	if stream.Err() != nil {
		return stream.Err()
	}
	return errors.New("the node closed the watch")
}

// isStandby reports whether the nodes know that the cluster is not the primary.
func isStandby(ctx context.Context, t target.Target) bool {
	o, err := t.Observe(ctx)
	return err == nil && o.Standby().IsConfirmed() && o.Standby().Role != cluster.Primary
}
