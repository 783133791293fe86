package client

import (
	"context"
	"errors"
	"iter"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
)

// Scan iterates over the keys with the given prefix, without their values. A key that exists throughout the scan is
// returned exactly once, except that some keys may be repeated if a node fails or partitions split or merge. The iteration
// ends after an error.
func (c *Client) Scan(ctx context.Context, prefix string) iter.Seq2[Item, error] {
	return pages(ctx, c, kvv1connect.KVClient.Scan, func(page []byte) *kvv1.ScanRequest {
		return about(c, &kvv1.ScanRequest{Prefix: []byte(prefix), PageToken: page})
	})
}

// Dump is like [Client.Scan], but includes values. It is not a point-in-time snapshot. It ends with [ErrWrongType] at
// the first key that is not a [String].
func (c *Client) Dump(ctx context.Context, prefix string) iter.Seq2[Item, error] {
	return pages(ctx, c, kvv1connect.KVClient.Dump, func(page []byte) *kvv1.DumpRequest {
		return about(c, &kvv1.DumpRequest{Prefix: []byte(prefix), PageToken: page})
	})
}

// DumpAll is like [Client.Dump], but supports all types. A large collection is split across several items; see [Item].
func (c *Client) DumpAll(ctx context.Context, prefix string) iter.Seq2[Item, error] {
	return pages(ctx, c, kvv1connect.KVClient.Dump, func(page []byte) *kvv1.DumpRequest {
		return about(c, &kvv1.DumpRequest{Prefix: []byte(prefix), PageToken: page, WithElements: true})
	})
}

// message is implemented by pointers to ScanResponse and DumpResponse.
type message[M any] interface {
	*M
	GetItems() []*kvv1.KeyValue
	GetPageToken() []byte
}

// pages reads a stream to its end, resuming on another node if the stream breaks.
func pages[Q, M any, P message[M]](ctx context.Context, c *Client,
	open func(kvv1connect.KVClient, context.Context, *Q) (*connect.ServerStreamForClient[M], error), request func(page []byte) *Q,
) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var page []byte
		err := c.stream(ctx, func(node kvv1connect.KVClient, progress func()) error {
			stream, err := open(node, ctx, request(page))
			if err != nil {
				return err
			}
			for stream.Receive() {
				progress()
				m := P(stream.Msg())
				for _, item := range m.GetItems() {
					if !yield(itemOf(item), nil) {
						return nil
					}
				}
				page = m.GetPageToken()
			}
			return errors.Join(stream.Err(), stream.Close())
		})
		if err != nil {
			yield(Item{}, err)
		}
	}
}
