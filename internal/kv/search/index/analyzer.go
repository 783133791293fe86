package index

import (
	"github.com/ringkv/ringkv/internal/kv/search/record"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/search/text"
	"github.com/ringkv/ringkv/internal/kv/search/wire"
)

// valueBoundary keeps a phrase from spanning two strings. No word is empty.
var valueBoundary = []byte{}

// analyzer divides the strings of entries into tags and words. That is most of the work for a long text, and needs no store.
type analyzer struct {
	definition *schema.Definition
	builders   []*columnBuilder // nil for a column without terms
	docs, doc  int
	term       []byte
}

// buildColumns returns the columns of the documents with the given entries.
func buildColumns(d *schema.Definition, entries [][]byte) []*column {
	a := analyzer{definition: d, builders: make([]*columnBuilder, columnCount(d)), docs: len(entries)}
	for ; a.doc < a.docs; a.doc++ {
		a.addEntry(entries[a.doc])
	}
	columns := make([]*column, len(a.builders))
	for n, b := range a.builders {
		if columns[n] = emptyColumn; b != nil {
			columns[n] = b.finish(kindOfColumn(d, n))
		}
	}
	return columns
}

func (a *analyzer) addEntry(entry []byte) {
	previous := -1
	for r := wire.NewReader(entry); r.More(); {
		column, value := r.Int(), r.Bytes()
		switch f := fieldOf(a.definition, column); {
		case f != nil && f.Type == schema.Tag:
			a.addTags(f, value)
		case f != nil && f.Type == schema.Text:
			if column == previous {
				a.add(column, valueBoundary)
			}
			a.addWords(f, value)
		default:
			a.add(column, value)
		}
		previous = column
	}
}

func (a *analyzer) add(column int, term []byte) {
	if a.builders[column] == nil {
		a.builders[column] = newColumnBuilder(a.docs)
	}
	a.builders[column].add(a.doc, term)
}

func (a *analyzer) addEmpty(f *schema.Field) {
	if f.IndexEmpty {
		a.term = appendMark(a.term[:0], markEmpty, f)
		a.add(markColumn, a.term)
	}
}

func (a *analyzer) addTags(f *schema.Field, value []byte) {
	for tag := range record.Tags(f, value) {
		if len(tag) == 0 {
			a.addEmpty(f)
			continue
		}
		a.term = appendTag(a.term[:0], f, tag)
		a.add(fieldColumn(f), a.term)
	}
}

func (a *analyzer) addWords(f *schema.Field, value []byte) {
	if len(value) == 0 {
		a.addEmpty(f)
	}
	for word := range text.Words(value) {
		if !a.definition.StopWords[string(word)] {
			a.add(fieldColumn(f), word)
		}
	}
}
