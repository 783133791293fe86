package client

import (
	"context"
	"errors"
	"iter"
	"time"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
)

// Change is one change reported by a watch.
type Change struct {
	Kind ChangeKind
	// Item holds the key and, for a [Put], its new value.
	Item Item
	// ValueOmitted means that Item lacks the value; read the key to get it. This happens if the value is too large to
	// retain for watches, or if a collection has many elements or has changed again since.
	ValueOmitted bool
	// Token resumes a watch after this change; see [After]. Changes arrive in batches, and only the last change of each
	// batch has a token.
	Token []byte
}

// ChangeKind is the kind of a [Change].
type ChangeKind = kvv1.Event_Kind

// The kinds of changes.
const (
	Put     = kvv1.Event_KIND_PUT
	Deleted = kvv1.Event_KIND_DELETE
	Expired = kvv1.Event_KIND_EXPIRE
	// Cleared means that all keys in one partition were deleted. The change has no key.
	Cleared = kvv1.Event_KIND_CLEAR
)

// WatchOption sets where a watch starts.
type WatchOption func(*kvv1.WatchRequest)

// AfterVersion starts a watch after the change that created this version of the key. It works with [Client.Watch], but
// not with [Client.WatchPrefix].
func AfterVersion(version uint64) WatchOption {
	return func(r *kvv1.WatchRequest) { r.Start = &kvv1.WatchRequest_AfterVersion{AfterVersion: version} }
}

// After resumes a watch after the change with this token.
func After(token []byte) WatchOption {
	return func(r *kvv1.WatchRequest) { r.Start = &kvv1.WatchRequest_ResumeToken{ResumeToken: token} }
}

// Watch iterates over the changes to a key until ctx ends or the caller stops. It starts with the next change, unless
// an option selects an earlier position. Changes are delivered exactly once and in order, even across leader changes
// and node failures. The iteration ends after an error. [ErrCompacted] means that the watch missed changes that the
// cluster no longer retains.
func (c *Client) Watch(ctx context.Context, key string, options ...WatchOption) iter.Seq2[Change, error] {
	return c.watch(ctx, &kvv1.WatchRequest{Target: &kvv1.WatchRequest_Key{Key: []byte(key)}}, options)
}

// WatchPrefix is like [Client.Watch] for all keys with the given prefix. Changes to the same key are ordered; changes
// to different keys may not be.
func (c *Client) WatchPrefix(ctx context.Context, prefix string, options ...WatchOption) iter.Seq2[Change, error] {
	return c.watch(ctx, &kvv1.WatchRequest{Target: &kvv1.WatchRequest_Prefix{Prefix: []byte(prefix)}}, options)
}

func (c *Client) watch(ctx context.Context, r *kvv1.WatchRequest, options []WatchOption) iter.Seq2[Change, error] {
	for _, o := range options {
		o(r)
	}
	return func(yield func(Change, error) bool) {
		for m, err := range c.WatchMessages(ctx, r) {
			if err != nil {
				yield(Change{}, err)
				return
			}
			if !yieldChanges(m, yield) {
				return
			}
		}
	}
}

// WatchMessages is like [Client.Watch], but iterates over the messages of the gRPC API. These include heartbeats, whose tokens let an
// application resume after a long time without changes. It updates request, which thus always resumes after the last message.
func (c *Client) WatchMessages(ctx context.Context, request *kvv1.WatchRequest) iter.Seq2[*kvv1.WatchResponse, error] {
	about(c, request)
	return func(yield func(*kvv1.WatchResponse, error) bool) {
		err := c.stream(ctx, func(node kvv1connect.KVClient, progress func()) error {
			first := true
			return receive(ctx, node, request, func(m *kvv1.WatchResponse) bool {
				if !first || len(m.GetEvents()) > 0 { // even a node that fails at once confirms the watch
					progress()
				}
				first = false
				return yield(m, nil)
			})
		})
		if err != nil {
			yield(nil, err)
		}
	}
}

// silenceLimit is three heartbeat intervals. A node that cannot reach a leader sends nothing, and another node may be able to reach it.
const silenceLimit = 15 * time.Second

// receive passes the messages of one node to yield. It returns nil once yield returns false, and an error if the stream ends, breaks or
// stays silent.
func receive(ctx context.Context, node kvv1connect.KVClient, request *kvv1.WatchRequest, yield func(*kvv1.WatchResponse) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(silenceLimit, cancel)
	defer silence.Stop()
	stream, err := node.Watch(ctx, request)
	if err != nil {
		return err
	}
	defer stream.Close()
	for stream.Receive() {
		silence.Stop() // a slow caller is not a silent node
		request.Start = &kvv1.WatchRequest_ResumeToken{ResumeToken: stream.Msg().GetResumeToken()}
		if !yield(stream.Msg()) {
			return nil
		}
		silence.Reset(silenceLimit)
	}
	if err := stream.Err(); err != nil {
		return err
	}
	return errors.New("the node closed the watch")
}

// yieldChanges passes the changes of a message to yield, and reports whether the caller wants more.
func yieldChanges(m *kvv1.WatchResponse, yield func(Change, error) bool) bool {
	for i, e := range m.GetEvents() {
		change := Change{Kind: e.GetKind(), Item: itemOf(e.GetItem()), ValueOmitted: e.GetValueOmitted()}
		if i == len(m.GetEvents())-1 {
			change.Token = m.GetResumeToken()
		}
		if !yield(change, nil) {
			return false
		}
	}
	return true
}
