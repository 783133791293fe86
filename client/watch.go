package client

import (
	"context"
	"errors"
	"iter"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/keywatch"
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
	about(c, r)
	return func(yield func(Change, error) bool) {
		failures, pause := 0, firstPause
		a := attempt{login: c.login}
		for {
			c.refresh(ctx)
			candidates := c.route.candidates("")
			a.begins()
			node := c.service(candidates[failures%len(candidates)], longestValue)
			err := keywatch.Receive(ctx, node, r, func(m *kvv1.WatchResponse) bool {
				a.worked()
				if len(m.GetEvents()) > 0 {
					failures, pause = 0, firstPause
				}
				return yieldChanges(m, yield)
			})
			if err == nil {
				return
			}
			failures++
			if err = translate(err, true); a.again(err) {
				continue
			}
			if !errors.Is(err, ErrUnavailable) || failures > maxFailures || wait(ctx, &pause) != nil {
				yield(Change{}, err)
				return
			}
			c.route.suspect()
		}
	}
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
