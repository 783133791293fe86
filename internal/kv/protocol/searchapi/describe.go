package searchapi

import (
	"fmt"
	"slices"
	"strings"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// ListResponse returns the names of indexes.
func ListResponse(indexes []*schema.Definition) *kvv1.ListIndexesResponse {
	response := &kvv1.ListIndexesResponse{}
	for _, d := range indexes {
		response.Indexes = append(response.Indexes, validText(d.Name))
	}
	return response
}

// IndexResponse converts the answer to execute.Summarize.
func IndexResponse(a *indexapi.Answer) *kvv1.GetIndexResponse {
	s := a.Summary
	response := &kvv1.GetIndexResponse{
		Index: validText(a.Definition.Name), Definition: describe(a.Definition),
		Keys: uint64(s.Documents), Bytes: uint64(s.Bytes), Failures: uint64(s.Failures),
	}
	if s.Failures > 0 {
		_, key := ring.ParseStoredKey(s.FailedKey)
		response.Failure = validText(fmt.Sprintf("key %.1000q: %s", key, s.Failure))
	}
	return response
}

func describe(d *schema.Definition) *kvv1.IndexDefinition {
	out := &kvv1.IndexDefinition{
		Type: jsonType, StopWords: validTexts(d.OwnStopWords), NoStopWords: d.OwnStopWords != nil && len(d.OwnStopWords) == 0,
	}
	if d.IsOfHashes() {
		out.Type = hashType
	}
	if !slices.Equal(d.Prefixes, []string{""}) {
		out.Prefixes = validTexts(d.Prefixes)
	}
	for _, f := range d.Fields {
		out.Fields = append(out.Fields, describeField(f))
	}
	return out
}

func describeField(f *schema.Field) *kvv1.IndexField {
	out := &kvv1.IndexField{
		Name: validText(f.Name), Type: strings.ToLower(f.Type.String()), Path: validText(f.Identifier), Sortable: f.Sortable,
		NoIndex: f.NoIndex, IndexMissing: f.IndexMissing, IndexEmpty: f.IndexEmpty, CaseSensitive: f.CaseSensitive, NoStem: f.NoStem,
	}
	if f.Separator != 0 {
		out.Separator = validText(string([]byte{f.Separator}))
	}
	if f.Weight != 1 {
		out.Weight = new(f.Weight)
	}
	if s := f.Space; f.Type == schema.Vector {
		out.Dimensions = uint32(s.Dimensions)
		out.Metric, out.ElementType = strings.ToLower(s.Metric.String()), strings.ToLower(s.Element.String())
	}
	return out
}

// validText returns a name as protobuf and JSON can hold it. A Redis client can use any bytes.
func validText(name string) string { return strings.ToValidUTF8(name, "\uFFFD") }

func validTexts(names []string) (texts []string) {
	for _, name := range names {
		texts = append(texts, validText(name))
	}
	return texts
}
