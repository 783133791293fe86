package client

import (
	"context"
	"errors"
	"iter"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
)

// Scan iterates over the keys with the given prefix, without their values. A key that exists throughout the scan is
// returned exactly once, except that some keys may be repeated if a node fails or partitions split or merge. The iteration
// ends after an error.
func (c *Client) Scan(ctx context.Context, prefix string) iter.Seq2[Item, error] {
	return pages(ctx, c, func(ctx context.Context, address string, page []byte) (*connect.ServerStreamForClient[kvv1.ScanResponse], error) {
		return c.service(address, longestValue).Scan(ctx, about(c, &kvv1.ScanRequest{Prefix: []byte(prefix), PageToken: page}))
	})
}

// Dump is like [Client.Scan], but includes values. It is not a point-in-time snapshot. It ends with [ErrWrongType] at
// the first key that is not a [String].
func (c *Client) Dump(ctx context.Context, prefix string) iter.Seq2[Item, error] {
	return pages(ctx, c, func(ctx context.Context, address string, page []byte) (*connect.ServerStreamForClient[kvv1.DumpResponse], error) {
		return c.service(address, longestValue).Dump(ctx, about(c, &kvv1.DumpRequest{Prefix: []byte(prefix), PageToken: page}))
	})
}

// DumpAll is like [Client.Dump], but supports all types. A large collection is split across several items; see [Item].
func (c *Client) DumpAll(ctx context.Context, prefix string) iter.Seq2[Item, error] {
	return pages(ctx, c, func(ctx context.Context, address string, page []byte) (*connect.ServerStreamForClient[kvv1.DumpResponse], error) {
		return c.service(address, longestValue).
			Dump(ctx, about(c, &kvv1.DumpRequest{Prefix: []byte(prefix), PageToken: page, WithElements: true}))
	})
}

// message is implemented by ScanResponse and DumpResponse.
type message interface {
	GetItems() []*kvv1.KeyValue
	GetPageToken() []byte
}

// pages reads a stream to its end, resuming on another node if the stream breaks.
func pages[M any, P interface {
	*M
	message
}](ctx context.Context, c *Client, open func(
	context.Context, string, []byte,
) (*connect.ServerStreamForClient[M], error)) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var page []byte
		failures, pause := 0, firstPause
		a := attempt{login: c.login}
		for {
			c.refresh(ctx)
			candidates := c.route.candidates("")
			a.begins()
			stream, err := open(ctx, candidates[failures%len(candidates)], page)
			for err == nil && stream.Receive() {
				failures, pause = 0, firstPause
				a.worked()
				m := P(stream.Msg())
				for _, item := range m.GetItems() {
					if !yield(itemOf(item), nil) {
						return
					}
				}
				page = m.GetPageToken()
			}
			if err == nil {
				err = errors.Join(stream.Err(), stream.Close())
			}
			if err == nil {
				return
			}
			failures++
			if err = translate(err, true); a.again(err) {
				continue
			}
			if !errors.Is(err, ErrUnavailable) || failures > maxFailures || wait(ctx, &pause) != nil {
				yield(Item{}, err)
				return
			}
			c.route.suspect()
		}
	}
}

// maxFailures is the number of consecutive stream failures tolerated before the error is returned.
const maxFailures = 20
