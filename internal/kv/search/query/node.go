// Package query parses the query language of FT.SEARCH and FT.AGGREGATE, and the options of those commands.
package query

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/search/record"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/search/vector"
)

// Query is a parsed query. It is immutable.
type Query struct {
	Root Node
	// Nearest, if it is set, keeps only the closest of the documents that match Root.
	Nearest *Nearest
	// Words lists the nodes that add to the score of a document.
	Words []*Word
	// Distances lists the distances that have a name, by which results can return them.
	Distances []*Distance
}

// Node is a condition on documents. It is a pointer to one of the types in this file.
type Node interface{ isNode() }

type node struct{}

func (node) isNode() {}

// And matches the documents that match all children. Without any, it matches every document.
type And struct {
	node
	Children []Node
	// Proximity, if it is set, also constrains the places of the children that consist of words.
	Proximity *Proximity
}

// Proximity requires words to have at most Slop other words among them. If that is 0, they must also be in one field.
type Proximity struct {
	Slop    int
	InOrder bool
}

// Or matches the documents that match any child. Without any, it matches no document.
type Or struct {
	node
	Children []Node
}

// Not matches the documents that its child does not match.
type Not struct {
	node
	Child Node
}

// Optional matches every document. Its child only adds to the scores.
type Optional struct {
	node
	Child Node
}

// Weighted is like its child, with the scores multiplied.
type Weighted struct {
	node
	Child  Node
	Weight float64
}

// Pattern matches Text, after any bytes if AnyStart is set, and before any bytes if AnyEnd is set.
type Pattern struct {
	Text             []byte
	AnyStart, AnyEnd bool
}

// Matches reports whether a term has the pattern.
func (p Pattern) Matches(term []byte) bool {
	switch {
	case p.AnyStart && p.AnyEnd:
		return bytes.Contains(term, p.Text)
	case p.AnyStart:
		return bytes.HasSuffix(term, p.Text)
	case p.AnyEnd:
		return bytes.HasPrefix(term, p.Text)
	}
	return bytes.Equal(term, p.Text)
}

// Word matches the documents that have a word in one of the text fields.
type Word struct {
	node
	Pattern
	Fields []*schema.Field
	// Stem, unless it is empty, also matches the words with that stem, in the fields that are stemmed.
	Stem string
	// Edits, unless it is 0, also matches the words within that Levenshtein distance.
	Edits int
	// Number is the word's index in Query.Words.
	Number int
}

// Tags matches the documents that have a tag with any of the patterns.
type Tags struct {
	node
	Field    *schema.Field
	Patterns []Pattern
}

// Range matches the documents that have a number from Min to Max, inclusive.
type Range struct {
	node
	Field    *schema.Field
	Min, Max float64
}

// Circle matches the documents that have a point within a distance of the center.
type Circle struct {
	node
	Field  *schema.Field
	Center record.Point
	Meters float64
}

// Missing matches the documents that have no value for a field.
type Missing struct {
	node
	Field *schema.Field
}

// Empty matches the documents that have the empty string in a tag or text field.
type Empty struct {
	node
	Field *schema.Field
}

// Keys matches the documents with the given key names.
type Keys struct {
	node
	Names [][]byte
}

// VectorRange matches the documents whose distance is at most Radius.
type VectorRange struct {
	node
	*Distance
	Radius float64
}

// Distance measures from the vector of the query to a document's closest vector in Field.
type Distance struct {
	Field *schema.Field
	From  *vector.Query
	Name  string
}

// Nearest selects the K documents with the least distance.
type Nearest struct {
	*Distance
	K int
}
