package searchapi

import (
	"bytes"
	"encoding/json"
	"strconv"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/search/aggregate"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// Reserve is called with the size of each hit or row of a response. Its error ends the conversion.
type Reserve func(bytes int) error

// entryOverhead is about the size of a hit, a row or a distance, without its texts.
const entryOverhead = 64

// SearchResponse converts the answer to execute.TypedSearch.
func SearchResponse(a *indexapi.Answer, reserve Reserve) (*kvv1.SearchResponse, error) {
	response, e := &kvv1.SearchResponse{Total: uint64(a.Total)}, newHitEncoder(a.Job)
	for _, d := range a.Documents {
		hit := e.encode(d)
		if err := reserve(len(hit.Key) + len(hit.Json) + entryOverhead*(1+len(hit.Distances))); err != nil {
			return nil, err
		}
		response.Hits = append(response.Hits, hit)
	}
	return response, nil
}

// hitEncoder converts the results of one search.
type hitEncoder struct {
	*execute.Job
	// fields determines the types of hash fields, by the names that they have in results.
	fields map[string]*schema.Field
}

func newHitEncoder(j *execute.Job) *hitEncoder {
	e := &hitEncoder{Job: j, fields: map[string]*schema.Field{}}
	for _, f := range j.Definition.Fields {
		if f.Type == schema.Numeric || f.Type == schema.Vector {
			e.fields[f.Identifier] = f
		}
	}
	for _, o := range j.Request.Outputs {
		if f := o.Selector.Field; f != nil {
			e.fields[o.Name] = f
		}
	}
	return e
}

func (e *hitEncoder) encode(d execute.Document) *kvv1.Hit {
	hit, fields := &kvv1.Hit{Key: bytes.Clone(d.Key), Distances: map[string]float64{}}, d.Fields
	if e.Request.WithScores {
		hit.Score = new(d.Score)
	}
	for _, distance := range e.Request.Distances { // a key without the vector lacks its distance
		if len(fields) > 0 && string(fields[0].Name) == distance.Name {
			if x, err := strconv.ParseFloat(string(fields[0].Value), 64); err == nil {
				hit.Distances[distance.Name], fields = x, fields[1:]
			}
		}
	}
	switch {
	case e.Request.NoContent:
	case e.Request.OutputsAll && !e.Definition.IsOfHashes() && len(fields) == 1:
		hit.Json = string(fields[0].Value)
	default:
		hit.Json = string(appendList(nil, "{}", fields, e.appendField))
	}
	return hit
}

func (e *hitEncoder) appendField(dst []byte, field execute.Field) []byte {
	dst = appendName(dst, string(field.Name))
	switch f := e.fields[string(field.Name)]; {
	case !e.Definition.IsOfHashes():
		return append(dst, field.Value...)
	case f == nil:
	case f.Type == schema.Numeric:
		if x, err := strconv.ParseFloat(string(field.Value), 64); err == nil && json.Valid(field.Value) {
			return append(dst, field.Value...) // with all its digits
		} else if err == nil {
			return appendNumber(dst, x, 64)
		}
	case f.Type == schema.Vector:
		if vector, err := f.Space.Decode(nil, field.Value); err == nil {
			bits := max(8*f.Space.Element.Size(), 32)
			return appendList(dst, "[]", vector, func(dst []byte, x float64) []byte { return appendNumber(dst, x, bits) })
		}
	}
	return appendBytes(dst, field.Value)
}

// AggregateResponse converts the answer to execute.TypedAggregate.
func AggregateResponse(a *indexapi.Answer, reserve Reserve) (*kvv1.AggregateResponse, error) {
	response := &kvv1.AggregateResponse{}
	var text []byte
	for _, row := range a.TypedRows {
		text = appendList(text[:0], "{}", row, func(dst []byte, f aggregate.Field) []byte {
			return appendValue(appendName(dst, f.Name), f.Value)
		})
		if err := reserve(len(text) + entryOverhead); err != nil {
			return nil, err
		}
		response.Rows = append(response.Rows, string(text))
	}
	return response, nil
}

func appendValue(dst []byte, v aggregate.Value) []byte {
	switch v.Kind() {
	case aggregate.KindNumber:
		x, _ := v.Float()
		return appendNumber(dst, x, 64)
	case aggregate.KindString:
		return appendBytes(dst, []byte(v.Text()))
	case aggregate.KindList:
		return appendList(dst, "[]", v.List(), appendValue)
	}
	return append(dst, "null"...)
}
