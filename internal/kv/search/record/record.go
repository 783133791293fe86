// Package record reads the fields of a hash or a JSON document, in the same way for an index and for the results of a search.
package record

import (
	"bytes"
	"errors"
	"fmt"
	"iter"

	"github.com/ringkv/ringkv/internal/kv/search/arguments"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/search/vector"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Record is the value of a key. It and the texts that it returns alias the store.
type Record struct {
	hash keyspace.Hash
	text *document.Text // nil for a hash
}

// Open makes r the value of a key that holds a hash or a document. Hash fields that have expired at now, in Unix milliseconds, are missing.
func (r *Record) Open(st *store.Store, key []byte, it store.Item, now int64) {
	if it.Kind == store.Hash {
		r.hash, r.text = keyspace.OpenHash(st, key, it, now), nil
		return
	}
	d := keyspace.OpenDocument(st, key, it)
	r.text = d.Text()
}

// Kind tells what a Value holds.
type Kind uint8

// The kinds of values.
const (
	Missing Kind = iota
	String
	Number
)

// Value is the content of a field. A Number may have its stored spelling in Text.
type Value struct {
	Kind   Kind
	Text   []byte
	Number float64
}

// ErrTooLarge is the error for a string that is longer than the caller allows.
var ErrTooLarge = errors.New("the value is too large")

// EachValue calls visit with what the record has for a field that is not a vector, and stops at its first error. A path may match several
// values, and an array stands for its elements; isList reports either. A string of more than maxBytes gives ErrTooLarge, without being
// copied. Any other error says why a value does not fit the field's type.
func (r *Record) EachValue(f *schema.Field, maxBytes int, visit func(Value) error) (isList bool, _ error) {
	if r.text == nil {
		v := r.hashField(f.Identifier, f.Type == schema.Numeric)
		switch {
		case v.Kind == Missing:
			return false, nil
		case v.Kind == String && f.Type == schema.Numeric:
			return false, fmt.Errorf("'%s' is not a number", arguments.Shown(v.Text))
		case len(v.Text) > maxBytes:
			return false, ErrTooLarge
		}
		return false, visit(v)
	}
	matches, err := document.NewSearch(r.text).Find(f.Path)
	if err != nil {
		return false, err
	}
	for v := range elements(&matches) {
		switch t := v.Type(); {
		case t == document.Null:
		case t.IsNumber() && f.Type == schema.Numeric:
			err = visit(Value{Kind: Number, Number: v.Number().Float})
		case t == document.String && r.text.Len() > maxBytes && v.Size() > maxBytes:
			err = ErrTooLarge
		case t == document.String && f.Type != schema.Numeric:
			err = visit(Value{Kind: String, Text: v.Content()})
		case t == document.Boolean && f.Type == schema.Tag:
			err = visit(Value{Kind: String, Text: v.AppendTo(nil)})
		default:
			err = fmt.Errorf("a %s field cannot hold a JSON %s", f.Type, t)
		}
		if err != nil {
			return false, err
		}
	}
	return matches.Len() > 1 || (matches.Len() == 1 && matches.First().Type() == document.Array), nil
}

// elements iterates over the matches of a path, with the elements in place of an array.
func elements(matches *document.Matches) iter.Seq[document.Value] {
	return func(yield func(document.Value) bool) {
		for match := range matches.All() {
			if match.Type() != document.Array {
				if !yield(match) {
					return
				}
				continue
			}
			for element := range match.Entries() {
				if !yield(element) {
					return
				}
			}
		}
	}
}

// Tags iterates over the tags in a value of a tag field, without the blanks around them. They may be empty.
func Tags(f *schema.Field, value []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for rest, more := value, true; more; {
			tag := rest
			if more = f.Separator != 0; more {
				tag, rest, more = bytes.Cut(rest, []byte{f.Separator})
			}
			if !yield(bytes.TrimFunc(tag, isBlank)) {
				return
			}
		}
	}
}

func isBlank(c rune) bool { return c == ' ' || ('\t' <= c && c <= '\r') }

// EachVector calls visit with what the record has for a vector field. It decodes into *buf, and keeps that for the next call.
func (r *Record) EachVector(f *schema.Field, buf *[]float64, visit func([]float64)) (err error) {
	if r.text == nil {
		if blob := r.hashField(f.Identifier, false); blob.Kind != Missing {
			if *buf, err = f.Space.Decode(*buf, blob.Text); err == nil {
				visit(*buf)
			}
		}
		return err
	}
	matches, err := document.NewSearch(r.text).Find(f.Path)
	for match := range matches.All() {
		if match.Type() == document.Null {
			continue
		}
		if *buf, err = appendNumbers((*buf)[:0], match); err == nil {
			err = f.Space.Round(*buf)
		}
		if err != nil {
			return err
		}
		visit(*buf)
	}
	return err
}

func appendNumbers(dst []float64, array document.Value) ([]float64, error) {
	if array.Type() != document.Array {
		return dst, fmt.Errorf("a vector must be an array of numbers, not a JSON %s", array.Type())
	}
	for element := range array.Entries() {
		if !element.Type().IsNumber() {
			return dst, fmt.Errorf("a vector cannot hold a JSON %s", element.Type())
		}
		if len(dst) == vector.MaxDimensions {
			return dst, fmt.Errorf("a vector has at most %d elements", vector.MaxDimensions)
		}
		dst = append(dst, element.Number().Float)
	}
	return dst, nil
}

func (r *Record) hashField(name string, isNumeric bool) Value {
	f, exists := r.hash.Get([]byte(name))
	if !exists {
		return Value{}
	}
	if isNumeric {
		if n, ok := arguments.ParseNumber(f.Value); ok {
			return Value{Kind: Number, Text: f.Value, Number: n}
		}
	}
	return Value{Kind: String, Text: f.Value}
}
