package httpapi

import (
	"context"
	"encoding/binary"
	"math"
	"strings"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// GetElements implements the KV service.
func (s *service) GetElements(ctx context.Context, r *kvv1.GetElementsRequest) (*kvv1.GetElementsResponse, error) {
	response, err := s.getElements(ctx, r)
	if err != nil {
		return nil, err
	}
	return response, nil
}

func (s *service) getElements(ctx context.Context, r *kvv1.GetElementsRequest) (*kvv1.GetElementsResponse, *connect.Error) {
	query, err := elementsQuery(r)
	if err != nil {
		return nil, err
	}
	key, err := s.storageKey(r.GetDatabase(), r.GetKey())
	if err == nil {
		err = s.authorizeElements(ctx, actionRead, store.String, key)
	}
	if err != nil {
		return nil, err
	}
	result, found, err := s.readElements(ctx, key, query, r.GetConsistency(), r.GetNames()...)
	if err == nil { // authorize for the actual type before returning any data
		err = s.authorizeElements(ctx, actionRead, result.Type, key)
	}
	switch {
	case err != nil:
		return nil, err
	case len(r.GetNames()) > 0 && !valuetype.Of(result.Type).Has(valuetype.NamePart):
		return nil, invalid("the key holds a %s, whose elements have no names: use start", typeName(result.Type))
	case r.GetStart() != 0 && !valuetype.Of(result.Type).Ordered:
		return nil, invalid("the key holds a %s, which is unordered: start applies only to lists, sorted sets and streams",
			typeName(result.Type))
	}
	return &kvv1.GetElementsResponse{
		Type: kvv1.Type(result.Type), Version: result.Version, ExpireTime: timeOf(result.ExpireAt), Length: found.Length,
		Elements: elementsOf(found.Elements), PageToken: elementsToken(found.Next),
	}, nil
}

// readElements reads elements without checking permissions.
func (s *service) readElements(ctx context.Context, key []byte, query operations.ElementsQuery, consistency kvv1.Consistency,
	names ...[]byte) (*operations.OpResult, *operations.Elements, *connect.Error) {
	spec, args := operations.GetElementsArgs(key, query, names...)
	results, err := s.readPage(ctx, spec, args, consistency).results(1)
	if err != nil {
		return nil, nil, err
	}
	if err := resultError(&results[0], 0); err != nil {
		return nil, nil, err
	}
	if !results[0].Found {
		return nil, nil, noSuchKey()
	}
	found, derr := operations.DecodeElements(&results[0])
	if derr != nil {
		return nil, nil, malformedResponse(derr)
	}
	return &results[0], found, nil
}

func elementsQuery(r *kvv1.GetElementsRequest) (q operations.ElementsQuery, err *connect.Error) {
	if len(r.GetNames()) > operations.MaxElements {
		return q, invalid("too many names (%d): the limit is %d per request", len(r.GetNames()), operations.MaxElements)
	}
	if len(r.GetNames()) > 0 && r.GetStart() != 0 {
		return q, invalid("names and start are mutually exclusive")
	}
	q = operations.ElementsQuery{From: r.GetStart(), Count: int64(r.GetLimit())}
	if q.Count == 0 {
		q.Count = operations.PageElements
	}
	if token := r.GetPageToken(); len(token) > 0 {
		if len(token) != elementsTokenBytes || token[0] != elementsFormat {
			return q, invalid("invalid page_token: pass it unchanged, or omit it to start over")
		}
		q.From = int64(binary.LittleEndian.Uint64(token[1:]) & math.MaxInt64)
	}
	return q, checkKey(r.GetKey())
}

// An elements page token is a format byte followed by the position to resume from.
const (
	elementsFormat     = 1
	elementsTokenBytes = 9
)

func elementsToken(next uint64) []byte {
	if next == 0 {
		return nil
	}
	return binary.LittleEndian.AppendUint64([]byte{elementsFormat}, next)
}

// PutElements implements the KV service.
func (s *service) PutElements(ctx context.Context, r *kvv1.PutElementsRequest) (*kvv1.PutElementsResponse, error) {
	op := operations.ElementsOp{
		Kind: operations.OpPut, Type: store.Kind(r.GetType()), Replace: r.GetReplace(),
		HasVersion: r.IfVersion != nil, IfVersion: r.GetIfVersion(), IfAbsent: r.GetIfAbsent(),
	}
	elements, err := elementsToPut(r)
	if err == nil {
		op.TTL, err = ttlMillis(r.GetTtl())
	}
	if err != nil {
		return nil, err
	}
	switch place := r.GetPlace().(type) {
	case *kvv1.PutElementsRequest_Before:
		op.Mode, op.At = operations.InsertBefore, place.Before
	case *kvv1.PutElementsRequest_At:
		op.Mode, op.At = operations.Overwrite, place.At
	}
	if op.Mode != operations.InsertAtEnd && (op.Type != store.List || op.Replace) {
		return nil, invalid("before and at apply only to an existing list: omit them")
	}
	if op.IfAbsent && op.HasVersion {
		return nil, invalid("if_absent and if_version are mutually exclusive")
	}
	result, changed, err := s.changeElements(ctx, r, op, elements)
	if err != nil {
		return nil, err
	}
	return &kvv1.PutElementsResponse{Version: result.Version, Added: changed.Changed, Length: changed.Length}, nil
}

// DeleteElements implements the KV service.
func (s *service) DeleteElements(ctx context.Context, r *kvv1.DeleteElementsRequest) (*kvv1.DeleteElementsResponse, error) {
	op := operations.ElementsOp{
		Kind: operations.OpDelete, HasVersion: r.IfVersion != nil, IfVersion: r.GetIfVersion(),
		At: r.GetStart(), Count: int64(max(r.GetCount(), 1)), Previous: r.GetReturnElements(),
	}
	switch {
	case (len(r.GetNames()) > 0) == (r.Start != nil):
		return nil, invalid("no elements are selected: set names or start")
	case len(r.GetNames()) > 0 && r.GetCount() > 0:
		return nil, invalid("count can be used only with start, not with names")
	case max(len(r.GetNames()), int(r.GetCount())) > operations.MaxElements:
		return nil, invalid("too many elements to delete (%d): the limit is %d per request",
			max(len(r.GetNames()), int(r.GetCount())), operations.MaxElements)
	}
	elements := make([]operations.Element, len(r.GetNames()))
	for i, name := range r.GetNames() {
		elements[i].Name = name
	}
	result, changed, err := s.changeElements(ctx, r, op, elements)
	switch {
	case err != nil:
		return nil, err
	case r.Start != nil && result.Found && !valuetype.Of(result.Type).Ordered:
		return nil, invalid("the key holds a %s, which is unordered: use names", typeName(result.Type))
	case r.Start == nil && valuetype.Of(result.Type).IsCollection() && !valuetype.Of(result.Type).Has(valuetype.NamePart):
		return nil, invalid("the key holds a %s, whose elements have no names: use start", typeName(result.Type))
	}
	return &kvv1.DeleteElementsResponse{
		Deleted: changed.Changed, Elements: elementsOf(changed.Elements), Length: changed.Length, Version: result.Version,
		Type: kvv1.Type(result.Type),
	}, nil
}

// IncrementElement implements the KV service.
func (s *service) IncrementElement(ctx context.Context, r *kvv1.IncrementElementRequest) (*kvv1.IncrementElementResponse, error) {
	op := operations.ElementsOp{Kind: operations.OpIncrement}
	switch by := r.GetBy().(type) {
	case *kvv1.IncrementElementRequest_Delta:
		op.Type, op.Delta = store.Hash, by.Delta
	case *kvv1.IncrementElementRequest_Score:
		op.Type, op.Score = store.SortedSet, by.Score
	}
	if op.Type == store.String || math.IsNaN(op.Score) {
		return nil, invalid("set delta to increment a hash field, or a numeric score to increment a sorted set member")
	}
	result, changed, err := s.changeElements(ctx, r, op, []operations.Element{{Name: r.GetName()}})
	if err != nil {
		return nil, err
	}
	if len(changed.Elements) != 1 {
		return nil, malformedResponse(nil)
	}
	return &kvv1.IncrementElementResponse{Element: elementsOf(changed.Elements)[0], Version: result.Version}, nil
}

// elementsChange is implemented by all requests that modify elements.
type elementsChange interface {
	GetDatabase() uint32
	GetKey() []byte
	GetIdempotencyKey() string
}

// changeElements authorizes and executes a change. With an idempotency key, the change is applied at most once.
func (s *service) changeElements(ctx context.Context, r elementsChange, op operations.ElementsOp,
	elements []operations.Element) (*operations.OpResult, *operations.Elements, *connect.Error) {
	if err := checkKey(r.GetKey()); err != nil {
		return nil, nil, err
	}
	key, err := s.storageKey(r.GetDatabase(), r.GetKey())
	if err != nil {
		return nil, nil, err
	}
	return s.changeElementsOf(ctx, key, r.GetIdempotencyKey(), op, elements)
}

// changeElementsOf is changeElements for a storage key.
func (s *service) changeElementsOf(ctx context.Context, key []byte, once string, op operations.ElementsOp,
	elements []operations.Element) (*operations.OpResult, *operations.Elements, *connect.Error) {
	if err := s.authorizeChange(ctx, key, &op); err != nil {
		return nil, nil, err
	}
	name, err := requestIdempotencyKey(ctx, once)
	if err != nil {
		return nil, nil, err
	}
	spec, args := operations.ElementsArgs(key, op, elements, name)
	results, err := s.submit(ctx, spec, args, 0).results(1)
	if err != nil {
		return nil, nil, err
	}
	result := &results[0]
	if result.Status == operations.OpWrongType && op.Type != store.String && result.Type != store.String {
		return nil, nil, wrongType("the key holds a %s, but this operation requires a %s", typeName(result.Type), typeName(op.Type))
	}
	if err := resultError(result, 0); err != nil {
		return nil, nil, err
	}
	changed, derr := operations.DecodeElements(result)
	if derr != nil {
		return nil, nil, malformedResponse(derr)
	}
	return result, changed, nil
}

// elementsToPut validates and converts the elements of a request.
func elementsToPut(r *kvv1.PutElementsRequest) ([]operations.Element, *connect.Error) {
	kind := store.Kind(r.GetType())
	t := valuetype.Of(kind)
	if t == nil || !t.Writable {
		return nil, invalid("invalid type %s: specify a hash, list, set or sorted set", typeJSONName(r.GetType()))
	}
	if n := len(r.GetElements()); n == 0 || n > operations.MaxElements {
		return nil, invalid("the request has %d elements: it must have 1 to %d", n, operations.MaxElements)
	}
	out, bytes := make([]operations.Element, len(r.GetElements())), 0
	for i, e := range r.GetElements() {
		out[i] = operations.Element{Name: e.GetName(), Value: e.GetValue(), Score: e.GetScore()}
		if e.ExpireTime != nil {
			if out[i].ExpireAt = e.GetExpireTime().AsTime().UnixMilli(); e.GetExpireTime().CheckValid() != nil || out[i].ExpireAt <= 0 {
				return nil, invalid("element %d: invalid expiration time", i)
			}
		}
		if extra := unsupportedField(t, &out[i]); extra != "" {
			return nil, invalid("element %d: a %s has no %s", i, typeName(kind), extra)
		}
		bytes += len(e.GetName()) + len(e.GetValue())
	}
	if bytes > MaxValueBytes {
		return nil, invalid("the elements have %d bytes: the limit is %d per request", bytes, MaxValueBytes)
	}
	return out, nil
}

// unsupportedField names a field of e that the type does not support, or returns "".
func unsupportedField(t *valuetype.Type, e *operations.Element) string {
	switch {
	case !t.Has(valuetype.NamePart) && len(e.Name) > 0:
		return "names"
	case !t.Has(valuetype.ValuePart) && len(e.Value) > 0:
		return "values, only names"
	case !t.Has(valuetype.ScorePart) && e.Score != 0:
		return "scores"
	case math.IsNaN(e.Score):
		return "NaN scores"
	case !t.Has(valuetype.ExpiryPart) && e.ExpireAt != 0:
		return "per-element expiration"
	}
	return ""
}

// elementsOf converts elements to their protobuf form.
func elementsOf(elements []operations.Element) []*kvv1.Element {
	out := make([]*kvv1.Element, len(elements))
	for i, e := range elements {
		out[i] = &kvv1.Element{Name: e.Name, Value: e.Value, Score: e.Score, ExpireTime: timeOf(e.ExpireAt)}
		if len(e.Fields) > 0 {
			out[i].Fields = elementsOf(e.Fields)
		}
	}
	return out
}

// typeName returns the name of a type for error messages.
func typeName(kind store.Kind) string {
	if kind == store.Document {
		return "JSON document"
	}
	if kind == store.Bloom {
		return "Bloom filter"
	}
	return strings.ReplaceAll(valuetype.Of(kind).JSONName, "_", " ")
}

// typeJSONName returns the name of a type in JSON.
func typeJSONName(t kvv1.Type) string {
	return strings.ToLower(strings.TrimPrefix(t.String(), "TYPE_"))
}
