package record_test

import (
	"bytes"
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/search/record"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const vectorType = " VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"

var key = []byte("k")

func open(st *store.Store, now int64) *record.Record {
	it, _ := st.Get(key)
	r := &record.Record{}
	r.Open(st, key, it, now)
	return r
}

func define(t *testing.T, on, field string) *schema.Definition {
	d, err := schema.Parse(0, bytes.Fields([]byte("i ON "+on+" SCHEMA "+field)))
	require.NoError(t, err)
	return d
}

func show(v record.Value) string {
	switch v.Kind {
	case record.String:
		return fmt.Sprintf("%q", v.Text)
	case record.Number:
		return fmt.Sprint(v.Number)
	default:
		return "missing"
	}
}

// indexed returns what an index gets for a field, or the error.
func indexed(r *record.Record, f *schema.Field) string {
	var shown []string
	var err error
	if f.Type == schema.Vector {
		err = r.EachVector(f, new([]float64), func(v []float64) { shown = append(shown, fmt.Sprint(v)) })
	} else {
		_, err = r.EachValue(f, math.MaxInt, func(v record.Value) error {
			shown = append(shown, show(v))
			return nil
		})
	}
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(shown)
}

func TestDocuments(t *testing.T) {
	st := store.New(1)
	stored := keyspace.OpenDocument(st, key, store.Item{})
	stored.Apply(document.New([]byte(`{"s":"a\"b","n":1.50,"b":true,"z":null,"l":["x",null,"y"],"o":{"n":2},"v":[[1,2],[3,4]]}`)))
	r := open(st, 0)
	for field, expected := range map[string]string{
		"$.s TEXT":            `["a\"b"]`,
		"$..n NUMERIC":        "[1.5 2]",
		"$.b TAG":             `["true"]`,
		"$.l TAG":             `["x" "y"]`,
		"$.l[*] TEXT":         `["x" "y"]`,
		"$.z TAG":             "[]",
		"$.none NUMERIC":      "[]",
		"$.v[*]" + vectorType: "[[1 2] [3 4]]",
		"$.z" + vectorType:    "[]",
		"$.s NUMERIC":         "a NUMERIC field cannot hold a JSON string",
		"$.o TEXT":            "a TEXT field cannot hold a JSON object",
		"$.v" + vectorType:    "a vector cannot hold a JSON array",
		"$.s" + vectorType:    "a vector must be an array of numbers, not a JSON string",
	} {
		assert.Equal(t, expected, indexed(r, define(t, "JSON", field).Fields[0]), field)
	}
	for name, expected := range map[string]string{
		"alias": `"a\"b"`, "$..n": "1.5", "$.b": "1", "$.o": `"{\"n\":2}"`, "$.z": "missing", "$.none": "missing", "s": "missing",
	} {
		selector, err := record.Select(define(t, "JSON", "$.s AS alias TAG"), name)
		require.NoError(t, err)
		v, err := r.Get(&selector)
		require.NoError(t, err)
		assert.Equal(t, expected, show(v), name)
	}
}

func TestHashesLackTheirExpiredFields(t *testing.T) {
	st := store.New(1)
	h := keyspace.OpenHash(st, key, store.Item{}, 0)
	h.Put(keyspace.Field{Name: []byte("old"), Value: []byte("x"), ExpireAt: 10})
	h.Put(keyspace.Field{Name: []byte("n"), Value: []byte("1e3"), ExpireAt: 30})
	h.Put(keyspace.Field{Name: []byte("v"), Value: []byte("\x00\x00\x80\x3f\x00\x00\x00\x40"), ExpireAt: 30})
	h.Save()
	r := open(st, 20)
	for field, expected := range map[string]string{"n NUMERIC": "[1000]", "n TAG": `["1e3"]`, "old TAG": "[]", "v" + vectorType: "[[1 2]]"} {
		assert.Equal(t, expected, indexed(r, define(t, "HASH", field).Fields[0]), field)
	}
	assert.Equal(t, "'x' is not a number", indexed(open(st, 0), define(t, "HASH", "old NUMERIC").Fields[0]))
	var names []string
	r.Each(func(name, _ []byte) { names = append(names, string(name)) })
	assert.Equal(t, []string{"n", "v"}, names)
	assert.False(t, r.IsEmpty())
	assert.True(t, open(st, 40).IsEmpty())
}

func TestPoints(t *testing.T) {
	for text, isPoint := range map[string]bool{"10,50": true, "-180, 85": true, "1 2": true, "1": false, "1,2,3": false, "0,86": false} {
		_, err := record.ParsePoint([]byte(text))
		assert.Equal(t, isPoint, err == nil, text)
	}
	assert.InDelta(t, record.MetersPerDegree, record.Point{Longitude: 179.5}.MetersTo(record.Point{Longitude: -179.5}), 0.001)
}
