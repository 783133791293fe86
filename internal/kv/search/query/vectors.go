package query

import (
	"math"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/search/arguments"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// parseNearest parses "[KNN k @field $vector option...]" and its attributes.
func (p *parser) parseNearest() {
	p.expect("[")
	p.expect("KNN")
	k := p.integer("the k of KNN", 0, math.MaxInt32)
	p.expect("@")
	d := p.parseVector(p.parseFieldName())
	for p.err == nil && !p.accept("]") {
		if option := strings.ToLower(arguments.Shown(p.word())); !p.parseVectorOption(d, option) {
			p.syntaxError("expected AS, EF_RUNTIME or ]")
		}
	}
	if p.acceptAttributes() {
		p.eachAttribute(func(name string) bool { return p.parseVectorOption(d, name) })
	}
	if d.Name == "" {
		p.nameDistance(d, "__"+d.Field.Name+"_score")
	}
	p.query.Nearest = &Nearest{Distance: d, K: k}
}

// parseVector parses the parameter that holds the vector of a query.
func (p *parser) parseVector(f *schema.Field) *Distance {
	if p.vectors++; p.vectors > MaxVectors {
		p.failf("the query has more than %d vectors: divide it into several", MaxVectors)
	}
	p.requireType(f, schema.Vector)
	d, blob := &Distance{Field: f}, p.parameter()
	if p.err != nil {
		return d
	}
	decode := f.Space.Decode
	if p.IsTyped {
		decode = f.Space.DecodeJSON
	}
	v, err := decode(nil, blob)
	if err != nil {
		p.failf("Error parsing vector similarity query: %w", err)
		return d
	}
	d.From = f.Space.NewQuery(v)
	return d
}

// parseVectorOption parses the value of an option, and reports whether there is such an option.
func (p *parser) parseVectorOption(d *Distance, name string) bool {
	switch name {
	case "as", "yield_distance_as":
		p.nameDistance(d, string(p.value()))
	case "ef_runtime", "epsilon", "batch_size", "shard_k_ratio": // they trade recall for speed, but every search is exact
		p.number()
	case "hybrid_policy":
		p.value()
	default:
		return false
	}
	return true
}

func (p *parser) nameDistance(d *Distance, name string) {
	isTaken := slices.ContainsFunc(p.query.Distances, func(other *Distance) bool { return other.Name == name })
	switch {
	case name == "" || d.Name != "":
		p.syntaxError("a distance takes one name")
	case isTaken || p.definition.Field(name) != nil:
		p.failf("Property `%s` already exists in schema: give the distance another name", arguments.Shown(name))
	}
	d.Name, p.query.Distances = name, append(p.query.Distances, d)
}
