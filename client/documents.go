package client

import (
	"context"
	"encoding/json"
	"fmt"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
)

// GetDocument reads the value at a JSONPath of a document, and unmarshals it into the pointer into, unless that is nil. The path "$" is
// the whole document. The item has the value's JSON text, and the key's version.
//
// A path with a wildcard, a slice, a union, a filter or ".." yields an array of its matches. Any other path without a match fails with
// [ErrPathNotFound], and a missing key with [ErrNotFound].
func (c *Client) GetDocument(ctx context.Context, key, path string, into any) (Item, error) {
	r, err := callService(ctx, c, kvv1connect.NewDocumentsClient, key, true, &kvv1.GetDocumentRequest{Key: []byte(key), Path: path},
		kvv1connect.DocumentsClient.GetDocument)
	if err != nil {
		return Item{}, err
	}
	item := Item{Key: key, Value: []byte(r.Json), Version: r.Version, Expires: timeOf(r.ExpireTime), Type: JSON}
	if into == nil {
		return item, nil
	}
	return item, decode(key, item.Value, into)
}

// PutDocument stores a document at the path "$", replaces the values at another path, or adds a member to an object. It marshals value
// with encoding/json, so pass JSON text as a [json.RawMessage]. The key keeps its TTL unless you set [TTL].
//
// It fails with [ErrNotFound] or [ErrPathNotFound] if the path has no parent, and with [ErrWrongType] if the key is not a document.
func (c *Client) PutDocument(ctx context.Context, key, path string, value any, options ...PutOption) (version uint64, err error) {
	return c.putDocument(ctx, &kvv1.PutDocumentRequest{Key: []byte(key), Path: path}, value, options)
}

// MergeDocument is like [Client.PutDocument], but applies a merge patch (RFC 7396): objects are merged, and a null removes a member.
func (c *Client) MergeDocument(ctx context.Context, key, path string, patch any, options ...PutOption) (version uint64, err error) {
	return c.putDocument(ctx, &kvv1.PutDocumentRequest{Key: []byte(key), Path: path, Merge: true}, patch, options)
}

func (c *Client) putDocument(ctx context.Context, r *kvv1.PutDocumentRequest, value any, options []PutOption) (uint64, error) {
	text, err := json.Marshal(value)
	if err != nil {
		return 0, because(ErrInvalid, err)
	}
	o := putRequest("", nil, append([]PutOption{randomKey()}, options...))
	r.Json, r.Ttl, r.IfVersion, r.IfAbsent, r.IdempotencyKey = string(text), o.Ttl, o.IfVersion, o.IfAbsent, o.IdempotencyKey
	response, err := callService(ctx, c, kvv1connect.NewDocumentsClient, string(r.Key), false, r, kvv1connect.DocumentsClient.PutDocument)
	return response.GetVersion(), err
}

// DeleteDocument removes the values at a path, and returns their number. It deletes the key if nothing is left of its document.
func (c *Client) DeleteDocument(ctx context.Context, key, path string, options ...DeleteOption) (deleted int, err error) {
	o := deleteRequest(key, append([]DeleteOption{randomKey()}, options...))
	r, err := callService(ctx, c, kvv1connect.NewDocumentsClient, key, false,
		&kvv1.DeleteDocumentRequest{Key: o.Key, Path: path, IfVersion: o.IfVersion, IdempotencyKey: o.IdempotencyKey},
		kvv1connect.DocumentsClient.DeleteDocument)
	return int(r.GetDeleted()), err
}

func decode(key string, text []byte, into any) error {
	if err := json.Unmarshal(text, into); err != nil {
		return fmt.Errorf("decode the value of %q: %w", key, err)
	}
	return nil
}
