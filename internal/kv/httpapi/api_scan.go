package httpapi

import (
	"context"
	"math"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/operations"
	"github.com/ringkv/ringkv/internal/kv/store"
)

const (
	// scanKeys is the target number of keys per fetch from a partition.
	scanKeys = 1000
	// scanValueBytes limits the values returned inline by one fetch. Values that do not fit are fetched individually.
	scanValueBytes = 1 << 20
)

// scanRequest is what ScanRequest and DumpRequest have in common.
type scanRequest interface {
	GetDatabase() uint32
	GetPrefix() []byte
	GetPageToken() []byte
	GetLimit() uint64
	GetConsistency() kvv1.Consistency
}

// Scan implements the KV service.
func (s *service) Scan(ctx context.Context, r *kvv1.ScanRequest, stream *connect.ServerStream[kvv1.ScanResponse]) error {
	return s.scan(ctx, r, keysOnly, scanOptions{}, func(items []*kvv1.KeyValue, token []byte) error {
		return stream.Send(&kvv1.ScanResponse{Items: items, PageToken: token})
	})
}

// Dump implements the KV service.
func (s *service) Dump(ctx context.Context, r *kvv1.DumpRequest, stream *connect.ServerStream[kvv1.DumpResponse]) error {
	mode := stringsOnly
	if r.GetWithElements() {
		mode = allValues
	}
	return s.scan(ctx, r, mode, scanOptions{}, func(items []*kvv1.KeyValue, token []byte) error {
		return stream.Send(&kvv1.DumpResponse{Items: items, PageToken: token})
	})
}

// scanMode selects which values a scan returns.
type scanMode int

const (
	keysOnly    scanMode = iota
	stringsOnly          // the scan fails on a key of another type
	allValues            // strings and the elements of collections
)

// valueBytes returns the limit on inline values per fetch.
func (c scanMode) valueBytes() int {
	if c == keysOnly {
		return 0
	}
	return scanValueBytes
}

// scan iterates over the keys of the cluster, fetching from one partition at a time.
func (s *service) scan(ctx context.Context, r scanRequest, mode scanMode, o scanOptions,
	send func([]*kvv1.KeyValue, []byte) error) error {
	if err := checkKey(r.GetPrefix()); err != nil {
		return err
	}
	if _, err := s.keyFilterFor(ctx, mode != keysOnly); err != nil {
		return err
	}
	prefix, err := s.storageKey(r.GetDatabase(), r.GetPrefix())
	if err != nil {
		return err
	}
	at, err := readPageToken(r.GetPageToken(), prefix)
	if err != nil {
		return err
	}
	l := scanner{service: s, ctx: ctx, request: r, options: o, prefix: prefix, valueBytes: mode.valueBytes()}
	for sent := uint64(0); ; {
		left := uint64(math.MaxUint64)
		if r.GetLimit() > 0 {
			left = r.GetLimit() - sent
		}
		keys, next, err := l.page(at, left)
		if err != nil {
			return err
		}
		items, err := s.itemsOf(ctx, keys, mode, r.GetConsistency(), func(items []*kvv1.KeyValue) error {
			return send(items, pageToken(prefix, at))
		})
		if err != nil {
			return err
		}
		sent += uint64(len(keys))
		done := next == scanPosition{} || r.GetLimit() > 0 && sent >= r.GetLimit() || o.expired()
		if len(items) > 0 || done {
			if err := send(items, pageToken(prefix, next)); err != nil {
				return err
			}
		}
		if done {
			return nil
		}
		at = next
	}
}

// itemsOf converts scanned keys to items. Values that were not returned inline are instead fetched and sent
// immediately, each in its own message.
func (s *service) itemsOf(ctx context.Context, keys []operations.ScannedKey, mode scanMode, consistency kvv1.Consistency,
	send func([]*kvv1.KeyValue) error) ([]*kvv1.KeyValue, *connect.Error) {
	var items []*kvv1.KeyValue
	for i := range keys {
		k := &keys[i]
		item := itemOf(k.Key, &k.Item)
		switch {
		case mode == keysOnly:
			item.Value = nil
		case k.Item.Type != store.String && mode == stringsOnly:
			return nil, wrongType("the key %q holds a %s: set with_elements to dump it (an older client may need an upgrade), or choose "+
				"a prefix that excludes it",
				item.Key, typeName(k.Item.Type))
		case k.Item.Type != store.String:
			item.Value = nil
			all, err := s.loadElements(ctx, k, item, consistency, send)
			if err != nil {
				return nil, err
			}
			if !all {
				continue
			}
		case !k.HasValue:
			if err := s.sendValue(ctx, k.Key, consistency, send); err != nil {
				return nil, err
			}
			continue
		}
		items = append(items, item)
	}
	return items, nil
}

// sendValue fetches a string and sends it.
func (s *service) sendValue(ctx context.Context, key []byte, consistency kvv1.Consistency, send func([]*kvv1.KeyValue) error) *connect.Error {
	spec, args := operations.ReadArgs(key)
	item, err := s.readPage(ctx, spec, args, consistency).item(key)
	if err != nil && (err.Code() == connect.CodeNotFound || detailOf(err).GetReason() == kvv1.Reason_REASON_WRONG_TYPE) {
		return nil // deleted or recreated since the scan saw it
	}
	if err != nil {
		return err
	}
	return s.sendIfPermitted(ctx, item, send)
}

// sendIfPermitted sends an item in its own message if the caller's current permissions allow it.
func (s *service) sendIfPermitted(ctx context.Context, item *kvv1.KeyValue, send func([]*kvv1.KeyValue) error) *connect.Error {
	filter, err := s.keyFilterFor(ctx, true)
	if err != nil || !filter.allows(item.Key, store.Kind(item.Type)) {
		return err
	}
	if err := send([]*kvv1.KeyValue{item}); err != nil {
		return connect.NewError(connect.CodeCanceled, err)
	}
	return nil
}

// loadElements sets item's elements if the scan returned all of them inline. Otherwise it fetches and sends them, one
// page per message, and returns false.
func (s *service) loadElements(ctx context.Context, k *operations.ScannedKey, item *kvv1.KeyValue, consistency kvv1.Consistency,
	send func([]*kvv1.KeyValue) error) (all bool, _ *connect.Error) {
	if k.HasValue {
		found, err := operations.DecodeElements(&k.Item)
		if err != nil {
			return false, malformedResponse(err)
		}
		if found.Next == 0 {
			item.Elements = elementsOf(found.Elements)
			return true, nil
		}
	}
	for query := (operations.ElementsQuery{Count: operations.PageElements, Unordered: true}); ; {
		result, found, err := s.readElements(ctx, k.Key, query, consistency)
		if err != nil && (err.Code() == connect.CodeNotFound || detailOf(err).GetReason() == kvv1.Reason_REASON_WRONG_TYPE) ||
			err == nil && result.Type != k.Item.Type {
			return false, nil // deleted or recreated since the scan saw it
		}
		if err != nil {
			return false, err
		}
		page := itemOf(k.Key, result)
		page.Value, page.Elements, page.Continued = nil, elementsOf(found.Elements), query.From != 0
		if err := s.sendIfPermitted(ctx, page, send); err != nil || found.Next == 0 {
			return false, err
		}
		query.From = int64(found.Next)
	}
}
