package schema

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/search/arguments"
	"github.com/ringkv/ringkv/internal/kv/search/text"
	"github.com/ringkv/ringkv/internal/kv/search/vector"
	"github.com/ringkv/ringkv/internal/kv/search/wire"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// The limits of a definition.
const (
	MaxFields = 1024
	// MaxDefinitionBytes limits the arguments of FT.CREATE, together with the fields that FT.ALTER has added.
	MaxDefinitionBytes = 256 << 10
	maxWeight          = 1e6
)

// Parse parses the arguments of FT.CREATE, starting with the name of the index. The result does not alias them.
func Parse(database int, args [][]byte) (*Definition, error) {
	encoded := wire.Writer{}
	encoded.Int(database)
	if encoded.List(args); len(encoded.Buf) > MaxDefinitionBytes {
		return nil, fmt.Errorf("the definition is longer than %d KiB: divide its fields among several indexes", MaxDefinitionBytes>>10)
	}
	r := arguments.NewReader(args)
	d := &Definition{
		Database: database, Name: string(r.Bytes()), Kind: store.Hash, Score: 1, StopWords: text.DefaultStopWords, encoded: string(encoded.Buf),
	}
	for r.More() && !r.Accept("SCHEMA") {
		d.parseOption(r)
	}
	if len(d.Prefixes) == 0 {
		d.Prefixes = []string{""}
	}
	if !r.More() {
		r.Failf("Fields arguments are missing: add SCHEMA and at least one field")
	}
	for r.More() {
		d.parseField(r)
	}
	if r.Err() != nil {
		return nil, r.Err()
	}
	return d, nil
}

// Decode reads the result of Definition.Encoded.
func Decode(encoded []byte) (*Definition, error) {
	r := wire.NewReader(encoded)
	database, args := r.Int(), r.List()
	if !r.IsDone() || database >= ring.Databases {
		return nil, errors.New("the definition of an index is malformed")
	}
	return Parse(database, args)
}

// Arguments returns the arguments from which Parse makes the definition.
func (d *Definition) Arguments() [][]byte {
	r := wire.NewReader([]byte(d.encoded))
	r.Int()
	return r.List()
}

// WithFields returns the definition with more fields, which args describes as in FT.CREATE.
func (d *Definition) WithFields(args [][]byte) (*Definition, error) {
	// The arguments must be one or more complete fields by themselves.
	alone, r := &Definition{Kind: d.Kind}, arguments.NewReader(args)
	for alone.parseField(r); r.More(); {
		alone.parseField(r)
	}
	if r.Err() != nil {
		return nil, r.Err()
	}
	return Parse(d.Database, slices.Concat(d.Arguments(), d.Fields[len(d.Fields)-1].boundaryBefore(args), args))
}

// JoinFields returns the arguments that follow SCHEMA, given each field's arguments. It leaves their validation to Parse.
func JoinFields[Word string | []byte](fields [][]Word) (args []Word) {
	for i, field := range fields {
		if i > 0 {
			previous := &Definition{Kind: store.Hash}
			previous.parseField(arguments.NewReader(convertWords[[]byte](fields[i-1])))
			boundary := previous.Fields[0].boundaryBefore(convertWords[[]byte](field))
			args = append(args, convertWords[Word](boundary)...)
		}
		args = append(args, field...)
	}
	return args
}

func convertWords[To, From string | []byte](words []From) (converted []To) {
	for _, word := range words {
		converted = append(converted, To(word))
	}
	return converted
}

// fieldBoundary may precede a field, so that an identifier such as weight is not taken for an option of the previous one. Redis has no
// syntax for that. The words cannot begin a field, because the second is neither AS nor a type.
var fieldBoundary = [][]byte{[]byte("NEXT"), []byte("FIELD")}

// boundaryBefore returns fieldBoundary if the arguments of the next field begin like an option of f, and otherwise nil.
func (f *Field) boundaryBefore(next [][]byte) [][]byte {
	if scratch := *f; scratch.parseOption(arguments.NewReader(next)) {
		return fieldBoundary
	}
	return nil
}

func (d *Definition) skipFieldBoundary(r *arguments.Reader) {
	if rest, n := r.Rest(), len(fieldBoundary); len(rest) >= n && slices.EqualFunc(rest[:n], fieldBoundary, bytes.EqualFold) {
		if r.Skip(n); len(d.Fields) > 0 {
			d.boundaries = append(d.boundaries, len(rest)-n)
		}
	}
}

func (d *Definition) parseOption(r *arguments.Reader) {
	switch option := r.Keyword(); option {
	case "ON":
		if r.Accept("JSON") {
			d.Kind = store.Document
		} else if !r.Accept("HASH") {
			r.Failf("Invalid rule type: ON takes HASH or JSON")
		}
	case "PREFIX":
		d.Prefixes = append(d.Prefixes, r.Strings()...)
	case "SCORE":
		d.Score = r.Float(0, 1)
	case "STOPWORDS":
		d.OwnStopWords = r.Strings()
		d.StopWords = text.NewStopWords(d.OwnStopWords)
	case "LANGUAGE":
		ParseLanguage(r)
	case "MAXTEXTFIELDS", "NOHL": // they only size the structures of Redis
	case "FILTER":
		r.Refuse("FILTER in a definition", "select the keys with PREFIX, or filter in the query")
	case "TEMPORARY":
		r.Refuse(option, "remove the index with FT.DROPINDEX")
	case "SKIPINITIALSCAN":
		r.Refuse(option, "an index always covers the existing keys")
	case "LANGUAGE_FIELD", "SCORE_FIELD", "PAYLOAD_FIELD", "NOOFFSETS", "NOFIELDS", "NOFREQS", "INDEXALL":
		r.Refuse(option, "leave it out")
	default:
		r.Failf("Unknown argument `%s`", option)
	}
}

// ParseLanguage consumes the argument of LANGUAGE.
func ParseLanguage(r *arguments.Reader) {
	if !r.Accept("ENGLISH") {
		r.Refuse("LANGUAGE "+arguments.Shown(r.Bytes()), "only English is stemmed, so use NOSTEM fields for other languages")
	}
}

func (d *Definition) parseField(r *arguments.Reader) {
	d.skipFieldBoundary(r)
	f := &Field{Number: len(d.Fields), Identifier: string(r.Bytes()), Weight: 1}
	if f.Name = f.Identifier; r.Accept("AS") {
		f.Name = string(r.Bytes())
	}
	name := arguments.Shown(f.Name)
	switch {
	case d.Field(f.Name) != nil:
		r.Failf("Duplicate field in schema - %s", name)
	case len(d.Fields) == MaxFields:
		r.Failf("Schema is limited to %d fields", MaxFields)
	case !r.More():
		r.Failf("Field `%s` does not have a type", name)
	}
	switch keyword := r.Keyword(); {
	case slices.Contains(typeNames, keyword):
		f.Type = Type(slices.Index(typeNames, keyword))
	case keyword == "GEOSHAPE":
		r.Refuse(keyword, "use GEO, which finds points within a radius")
	default:
		r.Failf("Invalid field type for field `%s`: use one of %s", name, strings.Join(typeNames, ", "))
	}
	if d.Kind == store.Document {
		var err error
		if f.Path, err = document.ParsePath([]byte(f.Identifier)); err != nil {
			r.Failf("Invalid JSONPath '%s' in attribute '%s': %w", arguments.Shown(f.Identifier), name, err)
		}
	} else if f.Type == Tag {
		f.Separator = ','
	}
	if f.Type == Vector {
		f.parseVector(r)
	}
	for f.parseOption(r) {
	}
	f.KeepsCase = f.KeepsCase || !f.Sortable || f.CaseSensitive || d.Kind == store.Document
	if d.byName == nil {
		d.byName = map[string]*Field{}
	}
	d.Fields, d.byName[f.Name] = append(d.Fields, f), f
}

// parseOption consumes an option of the field, and reports whether there was one.
func (f *Field) parseOption(r *arguments.Reader) bool {
	isString := f.Type == Tag || f.Type == Text
	switch {
	case f.Type != Vector && r.Accept("SORTABLE"):
		f.Sortable = true
	case f.Sortable && r.Accept("UNF"):
		f.KeepsCase = true
	case r.Accept("NOINDEX"):
		f.NoIndex = true
	case r.Accept("INDEXMISSING"):
		f.IndexMissing = true
	case isString && r.Accept("INDEXEMPTY"):
		f.IndexEmpty = true
	case isString && r.Accept("WITHSUFFIXTRIE"):
		f.WithSuffixTrie = true
	case f.Type == Tag && r.Accept("CASESENSITIVE"):
		f.CaseSensitive = true
	case f.Type == Tag && r.Accept("SEPARATOR"):
		if separator := r.Bytes(); len(separator) == 1 {
			f.Separator = separator[0]
		} else {
			r.Failf("Tag separator must be a single character. Got `%s`", arguments.Shown(separator))
		}
	case f.Type == Text && r.Accept("NOSTEM"):
		f.NoStem = true
	case f.Type == Text && r.Accept("WEIGHT"):
		f.Weight = r.Float(0, maxWeight)
	case f.Type == Text && r.Accept("PHONETIC"):
		r.Refuse("PHONETIC", "search for similar words with %word%")
	default:
		return false
	}
	return true
}

// vectorTuning lists the options that trade the recall of Redis's searches for their speed, or size its structures.
var vectorTuning = []string{"INITIAL_CAP", "BLOCK_SIZE", "M", "EF_CONSTRUCTION", "EF_RUNTIME", "EPSILON"}

func (f *Field) parseVector(outer *arguments.Reader) {
	if f.Algorithm = outer.Keyword(); f.Algorithm != "FLAT" && f.Algorithm != "HNSW" {
		outer.Refuse("the vector algorithm "+f.Algorithm, "use FLAT or HNSW")
	}
	r := arguments.NewReader(outer.List())
	var hasElement, hasMetric bool
	for f.tuning = map[string]float64{}; r.More(); {
		switch option := r.Keyword(); {
		case option == "DIM":
			f.Space.Dimensions = r.Int(1, vector.MaxDimensions)
		case option == "TYPE":
			name := arguments.Shown(r.Bytes())
			if f.Space.Element, hasElement = vector.ParseElement(name); !hasElement {
				r.Refuse("the vector type "+name, "use FLOAT32, FLOAT64, FLOAT16 or BFLOAT16")
			}
		case option == "DISTANCE_METRIC":
			name := arguments.Shown(r.Bytes())
			if f.Space.Metric, hasMetric = vector.ParseMetric(name); !hasMetric {
				r.Refuse("the distance metric "+name, "use L2, IP or COSINE")
			}
		case slices.Contains(vectorTuning, option):
			f.tuning[option] = r.Float(0, 1<<53)
		default:
			r.Failf("Bad arguments for algorithm %s: %s", f.Algorithm, option)
		}
	}
	if f.Space.Dimensions == 0 || !hasElement || !hasMetric {
		r.Failf("Missing mandatory parameter: a vector field needs TYPE, DIM and DISTANCE_METRIC, after the number of these arguments")
	}
	if r.Err() != nil {
		outer.Failf("%w", r.Err())
	}
}
