package client

import (
	"context"
	"fmt"
	"math"

	"google.golang.org/protobuf/proto"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
)

// Index defines a search index. Future versions may add fields.
type Index struct {
	// OnHashes makes the index cover hashes instead of JSON documents.
	OnHashes bool
	// Prefixes selects the keys. By default, the index covers all keys of its type.
	Prefixes []string
	Fields   []Field
	// StopWords lists the words that text fields leave out. If it is nil, these are common English words.
	StopWords []string
}

// FieldType determines how a [Field] can be searched.
type FieldType string

// The types of fields.
const (
	TagField     FieldType = "tag" // exact strings
	NumericField FieldType = "numeric"
	TextField    FieldType = "text" // words
	GeoField     FieldType = "geo"  // "longitude,latitude"
	VectorField  FieldType = "vector"
)

// Field is an indexed part of a value. It needs a Name, a Type and, for a vector, Dimensions.
type Field struct {
	// Name is what queries call the field.
	Name string
	Type FieldType
	// Path is a JSON path, which defaults to "$." and Name, or the name of a hash field, which defaults to Name.
	Path string
	// Sortable makes sorting by a tag or a text faster. With NoIndex, no query matches the field.
	Sortable, NoIndex bool
	// IndexMissing allows the query ismissing(@name), and IndexEmpty a search for an empty tag or text.
	IndexMissing, IndexEmpty bool

	// Separator divides the value of a tag. By default, it is a comma in hashes, and none in documents.
	Separator     string
	CaseSensitive bool

	// Weight multiplies the occurrences of a text's words in scores. 0 means 1.
	Weight float64
	NoStem bool

	Dimensions int
	// Metric is "cosine", which is the default, "l2" or "ip".
	Metric string
	// ElementType is "float32", which is the default, "float64", "float16" or "bfloat16".
	ElementType string
}

// IndexInfo describes an existing index.
type IndexInfo struct {
	Name string
	Index
	// Keys is the number of keys in the index, and Bytes its memory for one replica of each partition.
	Keys, Bytes uint64
	// Failures is the number of keys that are left out, because a value does not fit its field. Failure names one, and the cause.
	Failures uint64
	Failure  string
}

// CreateIndex creates an index, which also covers the keys that already exist. Repeating the call has no effect, so an application can
// make it at every start. It fails with [ErrIndexExists] if the name has another definition.
func (c *Client) CreateIndex(ctx context.Context, name string, index Index) error {
	_, err := callIndexes(ctx, c, false, &kvv1.CreateIndexRequest{Index: name, Definition: index.message()},
		kvv1connect.IndexesClient.CreateIndex)
	return err
}

// ListIndexes returns the sorted names of the indexes that the user may use.
func (c *Client) ListIndexes(ctx context.Context) ([]string, error) {
	r, err := callIndexes(ctx, c, true, &kvv1.ListIndexesRequest{}, kvv1connect.IndexesClient.ListIndexes)
	return r.GetIndexes(), err
}

// GetIndex waits until an index is built and describes it, or returns [ErrIndexNotFound].
func (c *Client) GetIndex(ctx context.Context, name string) (IndexInfo, error) {
	r, err := callIndexes(ctx, c, true, &kvv1.GetIndexRequest{Index: name}, kvv1connect.IndexesClient.GetIndex)
	if err != nil {
		return IndexInfo{}, err
	}
	return IndexInfo{Name: r.Index, Index: indexOf(r.Definition), Keys: r.Keys, Bytes: r.Bytes, Failures: r.Failures, Failure: r.Failure}, nil
}

// DropIndex removes an index but not its keys, and reports whether it existed. Unlike other calls, it is not retried after
// [ErrOutcomeUnknown], because another client may have created the index again.
func (c *Client) DropIndex(ctx context.Context, name string) (dropped bool, err error) {
	r, err := callIndexes(ctx, c, false, &kvv1.DropIndexRequest{Index: name}, kvv1connect.IndexesClient.DropIndex)
	return r.GetDropped(), err
}

// DropIndexAndKeys is like [Client.DropIndex], but first deletes the keys in the index, though not atomically.
func (c *Client) DropIndexAndKeys(ctx context.Context, name string) (dropped bool, err error) {
	r, err := callIndexes(ctx, c, false, &kvv1.DropIndexRequest{Index: name, DeleteKeys: true}, kvv1connect.IndexesClient.DropIndex)
	return r.GetDropped(), err
}

// longestIndexRequest is the limit of the Indexes service, whose refusal of a longer request cannot be told from an overloaded proxy's.
const longestIndexRequest = 1 << 20

func callIndexes[Q, R any](ctx context.Context, c *Client, read bool, request *Q,
	method func(kvv1connect.IndexesClient, context.Context, *Q) (*R, error)) (*R, error) {
	if size := proto.Size(about(c, any(request).(proto.Message))); size > longestIndexRequest {
		return nil, fmt.Errorf("%w: the request has %d bytes: the limit is %d", ErrInvalid, size, longestIndexRequest)
	}
	return callService(ctx, c, kvv1connect.NewIndexesClient, "", read, request, method)
}

const hashIndex = "hash"

func (x Index) message() *kvv1.IndexDefinition {
	d := &kvv1.IndexDefinition{Prefixes: x.Prefixes, StopWords: x.StopWords, NoStopWords: x.StopWords != nil && len(x.StopWords) == 0}
	if x.OnHashes {
		d.Type = hashIndex
	}
	for _, f := range x.Fields {
		field := &kvv1.IndexField{
			Name: f.Name, Type: string(f.Type), Path: f.Path, Sortable: f.Sortable, NoIndex: f.NoIndex, IndexMissing: f.IndexMissing,
			IndexEmpty: f.IndexEmpty, Separator: f.Separator, CaseSensitive: f.CaseSensitive, NoStem: f.NoStem,
			Dimensions: saturated(f.Dimensions), Metric: f.Metric, ElementType: f.ElementType,
		}
		if f.Weight != 0 {
			field.Weight = &f.Weight
		}
		d.Fields = append(d.Fields, field)
	}
	return d
}

func indexOf(d *kvv1.IndexDefinition) Index {
	x := Index{OnHashes: d.GetType() == hashIndex, Prefixes: d.GetPrefixes(), StopWords: d.GetStopWords()}
	if d.GetNoStopWords() {
		x.StopWords = []string{}
	}
	for _, f := range d.GetFields() {
		x.Fields = append(x.Fields, Field{
			Name: f.Name, Type: FieldType(f.Type), Path: f.Path, Sortable: f.Sortable, NoIndex: f.NoIndex, IndexMissing: f.IndexMissing,
			IndexEmpty: f.IndexEmpty, Separator: f.Separator, CaseSensitive: f.CaseSensitive, Weight: f.GetWeight(), NoStem: f.NoStem,
			Dimensions: int(f.Dimensions), Metric: f.Metric, ElementType: f.ElementType,
		})
	}
	return x
}

// saturated converts a number so that one that is out of range stays so.
func saturated(n int) uint32 { return uint32(min(uint64(n), math.MaxUint32)) }
