package query

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// ParseTypedSearch is like ParseSearch, but vector parameters and the returned parts of documents are JSON text. The outputs always
// begin with all distances.
func ParseTypedSearch(d *schema.Definition, args [][]byte) (*Request, error) {
	r, err := parseSearch(newTypedParser(d, args))
	if err != nil {
		return nil, err
	}
	var outputs []Output
	for _, distance := range r.Distances {
		outputs = append(outputs, Output{Name: distance.Name, Distance: distance})
	}
	for _, o := range slices.DeleteFunc(r.Outputs, func(o Output) bool { return o.Distance != nil || o.IsKey || r.OutputsAll }) {
		o.Selector.AsJSON = true
		outputs = append(outputs, o)
	}
	r.Outputs = outputs
	return r, nil
}

// ParseTypedAggregate is like ParseAggregate, but vector parameters are JSON text, and groups take every value of a field.
func ParseTypedAggregate(d *schema.Definition, args [][]byte) (*Request, error) {
	return parseAggregate(newTypedParser(d, args))
}

func newTypedParser(d *schema.Definition, args [][]byte) *requestParser {
	p := newRequestParser(d, args)
	p.options.IsTyped = true
	return p
}
