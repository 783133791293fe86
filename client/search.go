package client

import (
	"context"
	"encoding/json"
	"fmt"

	"google.golang.org/protobuf/types/known/structpb"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
)

// Search describes a search. The zero value returns the first 10 keys of an index. Future versions may add fields.
type Search struct {
	// Query has the syntax of FT.SEARCH in dialect 2, as in "@kind:{city} @price:[0 $most]". By default, all keys match.
	Query      string
	Parameters Parameters
	// Verbatim turns off stemming.
	Verbatim bool
	// SortBy names a field or a distance. By default, the nearest or the best matches come first.
	SortBy     string
	Descending bool
	// Offset and Limit select a page of the matches. A Limit of 0 means 10.
	Offset, Limit int
	// Fields selects fields of the index, hash fields or JSON paths to return instead of whole values.
	Fields []string
	// KeysOnly leaves out [Hit.Value], and WithScores sets [Hit.Score].
	KeysOnly, WithScores bool
}

// Parameters holds the value of each $name in a query: a string, which needs no escapes, a number, a bool, or a vector such as a
// []float32.
type Parameters map[string]any

// Hit is a key that matches a query.
type Hit struct {
	Key string
	// Value is the document, or an object with the fields of the hash or with [Search.Fields].
	Value json.RawMessage
	Score float64
	// Distances holds the distances that the vector clauses of the query yield, by name.
	Distances map[string]float64
}

// Decode unmarshals Value into the pointer into.
func (h Hit) Decode(into any) error { return decode(h.Key, h.Value, into) }

// Search returns one page of matches and the number on all pages, or [ErrIndexNotFound]. It sees every write that was acknowledged before
// the call, and waits for an index that is being built.
func (c *Client) Search(ctx context.Context, index string, s Search) (hits []Hit, total uint64, err error) {
	if s.Offset < 0 || s.Limit < 0 {
		return nil, 0, fmt.Errorf("%w: Offset is %d and Limit is %d: neither may be negative", ErrInvalid, s.Offset, s.Limit)
	}
	search := &kvv1.Search{
		Query: s.Query, Verbatim: s.Verbatim, SortBy: s.SortBy, Descending: s.Descending, Offset: saturated(s.Offset),
		Fields: s.Fields, KeysOnly: s.KeysOnly, WithScores: s.WithScores,
	}
	if s.Limit != 0 {
		search.Limit = new(saturated(s.Limit))
	}
	if search.Parameters, err = s.Parameters.messages(); err != nil {
		return nil, 0, err
	}
	r, err := callIndexes(ctx, c, true, &kvv1.SearchRequest{Index: index, Search: search}, kvv1connect.IndexesClient.Search)
	for _, h := range r.GetHits() {
		hits = append(hits, Hit{Key: string(h.Key), Value: append([]byte(nil), h.Json...), Score: h.GetScore(), Distances: h.Distances})
	}
	return hits, r.GetTotal(), err
}

func (p Parameters) messages() (map[string]*structpb.Value, error) {
	messages := make(map[string]*structpb.Value, len(p))
	for name, value := range p {
		var err error
		if messages[name], err = parameterMessage(value); err != nil {
			return nil, because(ErrInvalid, fmt.Errorf("parameter %q: %w", name, err))
		}
	}
	return messages, nil
}

func parameterMessage(value any) (*structpb.Value, error) {
	switch v := value.(type) {
	case []byte:
		return structpb.NewValue(string(v))
	case float64: // which may be infinite
		return structpb.NewNumberValue(v), nil
	}
	text, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	message := &structpb.Value{}
	err = message.UnmarshalJSON(text)
	if _, isNumber := message.Kind.(*structpb.Value_NumberValue); isNumber { // a 64-bit integer would lose digits
		return structpb.NewStringValue(string(text)), nil
	}
	return message, err
}
