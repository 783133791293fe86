package main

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
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/internal/tasks"
)

const (
	// watchIdleTimeout is how long a stream may be idle before the watch moves to another node. It equals three
	// heartbeat intervals.
	watchIdleTimeout = 15 * time.Second
	// retryInterval is the delay before trying another node.
	retryInterval = 200 * time.Millisecond
)

// keyWatch watches keys through any node that responds. A broken stream resumes where it stopped, so each change is
// delivered once and the changes to a key stay in order.
type keyWatch struct {
	target  target.Target
	request *kvv1.WatchRequest
	login   func(context.Context) (respclient.Login, error)
	print   func(*kvv1.WatchResponse) error
	onRetry func(error) // called before a retry, at most once between messages
}

// run watches until a permanent error occurs, or returns nil when ctx is done.
func (w *keyWatch) run(ctx context.Context) error {
	reported := false
	for attempt := 0; ; attempt++ {
		address, err := httpAddress(ctx, w.target, attempt)
		if err == nil {
			err = w.stream(ctx, address, func() { reported = false })
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case !isRetryable(err), isNotPrimary(err) && isStandby(ctx, w.target):
			return err
		case !reported:
			w.onRetry(err)
			reported = true
		}
		if tasks.Sleep(ctx, retryInterval) != nil {
			return nil
		}
	}
}

// stream reads from one node, advancing the request's resume token after each message.
func (w *keyWatch) stream(ctx context.Context, address string, onMessage func()) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// Cancel an idle stream. The resulting error is retryable.
	idleTimer := time.AfterFunc(watchIdleTimeout, cancel)
	defer idleTimer.Stop()
	l, err := w.login(ctx)
	if err != nil {
		return err
	}
	ctx, info := connect.NewClientContext(ctx)
	if l.IsSet() {
		info.RequestHeader().Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(l.String()+":"+l.Password)))
	}
	stream, err := kvv1connect.NewKVClient(noRedirectClient, "http://"+address).Watch(ctx, w.request)
	if err != nil {
		return err
	}
	defer stream.Close()
	for stream.Receive() {
		idleTimer.Reset(watchIdleTimeout)
		onMessage()
		m := stream.Msg()
		if err := w.print(m); err != nil {
			return permanentError{err}
		}
		w.request.Start = &kvv1.WatchRequest_ResumeToken{ResumeToken: m.GetResumeToken()}
		idleTimer.Reset(watchIdleTimeout) // printing may have blocked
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
