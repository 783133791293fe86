package httpapi

import (
	"bytes"
	"context"
	"math"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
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
	allValues            // strings, documents and the elements of collections
)

// valueBytes returns the limit on inline values per fetch.
func (m scanMode) valueBytes() int {
	if m == keysOnly {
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
	if _, err := s.keyFilterFor(ctx, r.GetDatabase(), mode != keysOnly); err != nil {
		return err
	}
	prefix, err := s.storagePrefix(r.GetDatabase(), r.GetPrefix())
	if err != nil {
		return err
	}
	at, err := readPageToken(r.GetPageToken(), prefix)
	if err != nil {
		return err
	}
	stamp := s.layoutStamp(r.GetDatabase())
	if t, ok := s.backend.Placement(); ok && at.cursor>>command.CursorBits >= uint64(t.Map.Count()) {
		at.stamp = stamp // no layout has such a cursor, so the scan reports it instead of starting over
	}
	if at.stamp != stamp {
		at = scanPosition{stamp: stamp}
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
		if now := s.layoutStamp(r.GetDatabase()); now != at.stamp { // keys have moved to partitions that the scan has passed
			at = scanPosition{stamp: now}
			continue
		}
		done := next == scanPosition{}
		next.stamp = at.stamp
		sent += uint64(len(keys))
		items, err := s.itemsOf(ctx, keys, mode, r.GetConsistency(), func(items []*kvv1.KeyValue) error {
			return send(items, pageToken(prefix, at))
		})
		if err != nil {
			return err
		}
		done = done || r.GetLimit() > 0 && sent >= r.GetLimit() || o.expired()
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

// layoutStamp returns the command.LayoutStamp for a scan of a database.
func (s *service) layoutStamp(database uint32) uint64 {
	if t, ok := s.backend.Placement(); ok && database == 0 {
		return command.LayoutStamp(t.LayoutChange.Count)
	}
	return 0
}

// itemsOf converts scanned keys to items. If some values were not returned inline, it instead sends the other items, and then
// fetches and sends those values, each in its own messages.
func (s *service) itemsOf(ctx context.Context, keys []operations.ScannedKey, mode scanMode, consistency kvv1.Consistency,
	send func([]*kvv1.KeyValue) error) ([]*kvv1.KeyValue, *connect.Error) {
	items, omitted, err := inlineItems(keys, mode)
	if err != nil || len(omitted) == 0 {
		return items, err
	}
	// A request is charged for one page at a time, so nothing may refer to this one when the next is read.
	clear(keys)
	if len(items) > 0 {
		if err := send(items); err != nil {
			return nil, connect.NewError(connect.CodeCanceled, err)
		}
	}
	for _, k := range omitted {
		if valuetype.Of(k.kind).IsCollection() {
			err = s.sendElements(ctx, k, consistency, send)
		} else {
			err = s.sendValue(ctx, k, consistency, send)
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// omittedValue is a scanned key whose value did not fit in the page.
type omittedValue struct {
	key  []byte // a copy, which does not keep the page in memory
	kind store.Kind
}

// inlineItems returns the items that are complete in a page, and the keys of the others.
func inlineItems(keys []operations.ScannedKey, mode scanMode) (items []*kvv1.KeyValue, omitted []omittedValue, _ *connect.Error) {
	for i := range keys {
		k := &keys[i]
		item, complete := itemOf(k.Key, &k.Item), k.HasValue
		switch {
		case mode == keysOnly:
			item.Value, complete = nil, true
		case k.Item.Type != store.String && mode == stringsOnly:
			return nil, nil, wrongType("the key %q holds a %s: set with_elements to dump it (an older client may need an upgrade), or choose "+
				"a prefix that excludes it",
				item.Key, typeName(k.Item.Type))
		case valuetype.Of(k.Item.Type).IsCollection() && k.HasValue:
			found, err := operations.DecodeElements(&k.Item)
			if err != nil {
				return nil, nil, malformedResponse(err)
			}
			item.Value, item.Elements, complete = nil, elementsOf(found.Elements), found.Next == 0
		}
		if complete {
			items = append(items, item)
		} else {
			omitted = append(omitted, omittedValue{key: bytes.Clone(k.Key), kind: k.Item.Type})
		}
	}
	return items, omitted, nil
}

// sendValue fetches a string, a document or a Bloom filter and sends it.
func (s *service) sendValue(
	ctx context.Context, k omittedValue, consistency kvv1.Consistency, send func([]*kvv1.KeyValue) error,
) *connect.Error {
	spec, args := operations.ReadArgs(k.key)
	if k.kind != store.String {
		spec, args = operations.ReadDocumentArgs(k.key)
	}
	item, err := s.readPage(ctx, spec, args, consistency).item(k.key)
	if err != nil && (err.Code() == connect.CodeNotFound || detailOf(err).GetReason() == kvv1.Reason_REASON_WRONG_TYPE) {
		return nil // deleted or recreated since the scan saw it
	}
	if err != nil {
		return err
	}
	return s.sendIfPermitted(ctx, k.key, item, send)
}

// sendIfPermitted sends the item of a storage key in its own message if the caller's current permissions allow it.
func (s *service) sendIfPermitted(ctx context.Context, key []byte, item *kvv1.KeyValue, send func([]*kvv1.KeyValue) error) *connect.Error {
	filter, err := s.keyFilterFor(ctx, uint32(ring.Database(key)), true)
	if err != nil || !filter.allows(key, store.Kind(item.Type)) {
		return err
	}
	if err := send([]*kvv1.KeyValue{item}); err != nil {
		return connect.NewError(connect.CodeCanceled, err)
	}
	return nil
}

// sendElements fetches the elements of a collection and sends them, one page per message.
func (s *service) sendElements(
	ctx context.Context, k omittedValue, consistency kvv1.Consistency, send func([]*kvv1.KeyValue) error,
) *connect.Error {
	for query := (operations.ElementsQuery{Count: operations.PageElements, Unordered: true}); ; {
		result, found, err := s.readElements(ctx, k.key, query, consistency)
		if err != nil && (err.Code() == connect.CodeNotFound || detailOf(err).GetReason() == kvv1.Reason_REASON_WRONG_TYPE) ||
			err == nil && result.Type != k.kind {
			return nil // deleted or recreated since the scan saw it
		}
		if err != nil {
			return err
		}
		page := itemOf(k.key, result)
		page.Value, page.Elements, page.Continued = nil, elementsOf(found.Elements), query.From != 0
		if err := s.sendIfPermitted(ctx, k.key, page, send); err != nil || found.Next == 0 {
			return err
		}
		query.From = int64(found.Next)
	}
}
