package index

import (
	"bytes"
	"unicode"
	"unicode/utf8"

	"github.com/ringkv/ringkv/internal/kv/search/record"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/search/text"
)

// An aggregation sees a tag field as it is stored, but its terms are in lower case. The field's shape column has the difference:
//
//	no term                  the value is its terms, joined by the separator
//	markCapitals, changes    likewise, but it changes between lower and upper case at these letters, which count from 0
//	markOpaque               only the store has the value
//
// All values in one style, such as "Paris" and "Rome" or "NEW" and "IN_PROGRESS", share a term. Such a column takes no memory per document.

const (
	// maxSpelledBytes keeps the number of a letter within a byte, and bounds the work under the store's lock.
	maxSpelledBytes = 255
	// maxCaseChanges is enough for three words with capitals. Random identifiers have more, and would each need a term of their own.
	maxCaseChanges = 6
)

// HasSpelling reports whether Hit.AppendTags works for a field. A sortable one uses its second column for sorting.
func HasSpelling(f *schema.Field) bool { return f.Type == schema.Tag && !f.Sortable && !f.NoIndex }

// AppendTags appends the stored value of a field for which HasSpelling is true and IsOpaque is false. A missing one is empty.
func (h Hit) AppendTags(dst []byte, f *schema.Field) []byte {
	start := len(dst)
	tags := h.segment.columns[fieldColumn(f)]
	own := tags.valuesOf(h.doc)
	for i := own.first; i < own.end; i++ {
		if i > own.first {
			dst = append(dst, f.Separator)
		}
		dst = append(dst, tags.terms.at(tags.values.at(i))...)
	}
	shapes := h.segment.columns[shapeColumn(f)]
	if term, ok := shapes.first(h.doc); ok {
		capitalize(dst[start:], shapes.terms.at(term)[1:])
	}
	return dst
}

// appendTag appends the term of a tag.
func appendTag(dst []byte, f *schema.Field, tag []byte) []byte {
	if f.CaseSensitive {
		return append(dst, tag...)
	}
	return text.AppendLower(dst, tag)
}

// appendSpelling appends the term of a value for the shape column, or nothing if it needs none. It tries the term on the value's tags, so
// whatever AppendTags would not restore is opaque: blanks, empty tags, and letters with several forms.
func appendSpelling(dst []byte, f *schema.Field, value []byte) []byte {
	if len(value) > maxSpelledBytes {
		return append(dst, markOpaque)
	}
	joined := make([]byte, 0, maxSpelledBytes)
	for tag := range record.Tags(f, value) {
		if len(tag) == 0 {
			return append(dst, markOpaque)
		}
		if len(joined) > 0 {
			joined = append(joined, f.Separator)
		}
		joined = appendTag(joined, f, tag)
	}
	if bytes.Equal(joined, value) {
		return dst
	}
	changes := appendCaseChanges(make([]byte, 0, maxCaseChanges), value)
	capitalize(joined, changes)
	if len(changes) > maxCaseChanges || !bytes.Equal(joined, value) {
		return append(dst, markOpaque)
	}
	return append(append(dst, markCapitals), changes...)
}

func appendCaseChanges(dst, value []byte) []byte {
	letter := byte(0)
	inCapitals := false
	for _, r := range string(value) {
		if !unicode.IsLetter(r) {
			continue
		}
		if unicode.IsUpper(r) != inCapitals {
			inCapitals = !inCapitals
			dst = append(dst, letter)
		}
		letter++
	}
	return dst
}

// capitalize applies the result of appendCaseChanges in place. It skips the few letters whose capital has another length.
func capitalize(lower, changes []byte) {
	letter := byte(0)
	inCapitals := false
	for len(lower) > 0 && (inCapitals || len(changes) > 0) {
		r, size := utf8.DecodeRune(lower)
		if unicode.IsLetter(r) {
			if len(changes) > 0 && changes[0] == letter {
				inCapitals = !inCapitals
				changes = changes[1:]
			}
			capital := unicode.ToUpper(r)
			if inCapitals && utf8.RuneLen(capital) == size {
				utf8.EncodeRune(lower, capital)
			}
			letter++
		}
		lower = lower[size:]
	}
}
