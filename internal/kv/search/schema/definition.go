// Package schema defines indexes: which keys they cover, and which fields of their values they hold.
//
// A definition is stored as the arguments of the FT.CREATE that makes it, so it is parsed again by later versions, and whatever Parse
// accepts must keep its meaning.
package schema

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/search/text"
	"github.com/ringkv/ringkv/internal/kv/search/vector"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Definition describes an index. It is immutable.
type Definition struct {
	Database int
	Name     string
	// Kind is store.Hash or store.Document. The index ignores keys of other kinds.
	Kind store.Kind
	// Prefixes selects the keys. It is not empty, but may hold the empty prefix.
	Prefixes []string
	// Score multiplies the score of every document.
	Score     float64
	StopWords text.StopWords
	// OwnStopWords lists the stop words if the definition names them, and is nil otherwise.
	OwnStopWords []string
	Fields       []*Field

	byName     map[string]*Field
	boundaries []int // the number of arguments after each fieldBoundary that follows a field
	encoded    string
}

// Type is the type of a field.
type Type uint8

// The types.
const (
	Tag Type = iota
	Numeric
	Text
	Geo
	Vector
)

var typeNames = []string{"TAG", "NUMERIC", "TEXT", "GEO", "VECTOR"}

// String returns the type's keyword.
func (t Type) String() string { return typeNames[t] }

// Field is an indexed part of a value. Redis also calls it an attribute.
type Field struct {
	// Number is the field's index in Definition.Fields.
	Number int
	// Identifier is the name of a hash field, or a JSON path. Name is what queries call it.
	Identifier, Name string
	// Path is the parsed Identifier, in an index of documents.
	Path document.Path
	Type Type

	Sortable bool
	// KeepsCase is set if a Tag or a Text is sorted as it is written, instead of with its case folded.
	KeepsCase bool
	// NoIndex is set if no query matches the field.
	NoIndex                  bool
	IndexMissing, IndexEmpty bool
	// WithSuffixTrie is only reported back, because every field can be searched by suffix.
	WithSuffixTrie bool

	// Separator divides the value of a Tag, unless it is 0.
	Separator     byte
	CaseSensitive bool

	// Weight multiplies the occurrences of words in a Text.
	Weight float64
	NoStem bool

	// Space describes a Vector. Algorithm and the tuning are only reported back, because every search is exact.
	Space     vector.Space
	Algorithm string
	tuning    map[string]float64
}

// Setting returns a tuning option of a vector field, or its default in Redis.
func (f *Field) Setting(name string, byDefault int) int {
	if value, isSet := f.tuning[name]; isSet {
		return int(value)
	}
	return byDefault
}

// Field returns the field with a name, or nil.
func (d *Definition) Field(name string) *Field { return d.byName[name] }

// Covers reports whether a stored key is in the index's database, and has one of its prefixes.
func (d *Definition) Covers(stored []byte) bool {
	database, name := ring.ParseStoredKey(stored)
	return database == d.Database && slices.ContainsFunc(d.Prefixes, func(prefix string) bool {
		return len(name) >= len(prefix) && string(name[:len(prefix)]) == prefix
	})
}

// Encoded returns the stored form, which Decode reads. Definitions with the same one are equal.
func (d *Definition) Encoded() string { return d.encoded }

// IsOfHashes reports whether the index covers hashes rather than documents.
func (d *Definition) IsOfHashes() bool { return d.Kind == store.Hash }
