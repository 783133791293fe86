package keyspace

import (
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// Element is a decoded collection element from a snapshot (see store.Record).
type Element struct {
	// Field is the hash field. For other types only its Name is set.
	Field
	// Score is the score of a sorted set member.
	Score float64
}

// Decode decodes an element of the given kind. The result aliases element.
func Decode(kind store.Kind, element []byte) Element {
	switch kind {
	case store.Hash:
		return Element{Field: decodeField(element)}
	case store.SortedSet:
		return Element{Field: Field{Name: element[tree.ScoreBytes:]}, Score: tree.Score(element)}
	}
	return Element{Field: Field{Name: element}}
}
