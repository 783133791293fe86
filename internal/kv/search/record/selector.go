package record

import (
	"fmt"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/search/arguments"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Selector names a part of a record that a search returns.
type Selector struct {
	// Field is set if the part is in the schema.
	Field *schema.Field
	// AsJSON selects a part of a document as JSON text. That is an array of all matches, unless the path is singular.
	AsJSON bool

	identifier string
	path       *document.Path // nil if no document has the part
}

// Select returns the selector for the name of a field in the schema, or else for a hash field or a JSON path.
func Select(d *schema.Definition, name string) (Selector, error) {
	if f := d.Field(name); f != nil {
		return Selector{Field: f, identifier: f.Identifier, path: &f.Path}, nil
	}
	if d.Kind == store.Hash || !strings.HasPrefix(name, "$") {
		return Selector{identifier: name}, nil
	}
	path, err := document.ParsePath([]byte(name))
	if err != nil {
		return Selector{}, fmt.Errorf("'%s' is not a JSON path: %w", arguments.Shown(name), err)
	}
	return Selector{path: &path}, nil
}

// Get returns a part of the record. Of a path, that is its first match: a string without its quotes, a boolean as 1 or 0, and an
// array or object as JSON. A null is missing.
func (r *Record) Get(s *Selector) (Value, error) {
	if r.text == nil {
		return r.hashField(s.identifier, s.Field != nil && s.Field.Type == schema.Numeric), nil
	}
	if s.path == nil {
		return Value{}, nil
	}
	matches, err := document.NewSearch(r.text).Find(*s.path)
	if matches.Len() == 0 {
		return Value{}, err
	}
	if s.AsJSON {
		return jsonOf(&matches, s.path.IsSingular())
	}
	return valueOf(matches.First()), nil
}

// Visit is like Get, but calls visit with every match, and with the elements in place of an array.
func (r *Record) Visit(s *Selector, visit func(Value)) error {
	if r.text == nil || s.path == nil {
		v, err := r.Get(s)
		visit(v)
		return err
	}
	matches, err := document.NewSearch(r.text).Find(*s.path)
	for v := range elements(&matches) {
		visit(valueOf(v))
	}
	return err
}

func valueOf(v document.Value) Value {
	switch v.Type() {
	case document.Null:
		return Value{}
	case document.String:
		return Value{Kind: String, Text: v.Content()}
	case document.Integer, document.Float:
		return Value{Kind: Number, Text: v.AppendTo(nil), Number: v.Number().Float}
	case document.Boolean:
		if v.Bool() {
			return Value{Kind: Number, Text: []byte("1"), Number: 1}
		}
		return Value{Kind: Number, Text: []byte("0")}
	default:
		return Value{Kind: String, Text: v.AppendTo(nil)}
	}
}

func jsonOf(matches *document.Matches, isSingular bool) (Value, error) {
	if isSingular {
		return Value{Kind: String, Text: matches.First().AppendTo(nil)}, nil
	}
	text := []byte{'['}
	for v := range matches.All() {
		if len(text)+v.Size() > document.MaxBytes {
			return Value{}, fmt.Errorf("a path matches more than %d MiB: return one that matches less", document.MaxBytes>>20)
		}
		text = append(v.AppendTo(text), ',')
	}
	text[len(text)-1] = ']'
	return Value{Kind: String, Text: text}, nil
}

// Each calls visit for every field of a hash. A document is one field, which is named $.
func (r *Record) Each(visit func(name, value []byte)) {
	if r.text != nil {
		visit([]byte("$"), r.text.Root().AppendTo(nil))
		return
	}
	r.hash.Each(func(f keyspace.Field) bool {
		visit(f.Name, f.Value)
		return true
	})
}

// DocumentSize returns the length of the text that Each copies from a document, or 0 for a hash.
func (r *Record) DocumentSize() int {
	if r.text == nil {
		return 0
	}
	return r.text.Len()
}

// IsEmpty reports whether the record is a hash whose fields have all expired.
func (r *Record) IsEmpty() bool { return r.text == nil && r.hash.Len() == 0 }
