package searchapi

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
)

// The types of keys, and the defaults of a vector field.
const (
	jsonType, hashType            = "json", "hash"
	defaultMetric, defaultElement = "cosine", "float32"
)

// ParseDefinition returns the index that a request creates.
func ParseDefinition(r *kvv1.CreateIndexRequest) (*schema.Definition, error) {
	d := r.GetDefinition()
	keyType := cmp.Or(strings.ToLower(d.GetType()), jsonType)
	switch {
	case r.GetIndex() == "":
		return nil, errors.New("the index has no name")
	case keyType != jsonType && keyType != hashType:
		return nil, fmt.Errorf("the type of the keys is %.64q: use %s or %s", keyType, jsonType, hashType)
	case len(d.GetFields()) == 0:
		return nil, errors.New("the definition has no fields: add at least one, with a name and a type")
	case d.NoStopWords && len(d.StopWords) > 0:
		return nil, errors.New("stop_words and no_stop_words are mutually exclusive")
	}
	var args arguments
	if args.add(r.Index, "ON", strings.ToUpper(keyType)); len(d.Prefixes) > 0 {
		args.addList("PREFIX", d.Prefixes...)
	}
	if d.NoStopWords || len(d.StopWords) > 0 {
		args.addList("STOPWORDS", d.StopWords...)
	}
	args.add("SCHEMA")
	var fields [][][]byte
	for _, f := range d.Fields {
		field, err := fieldArguments(f, keyType)
		if err != nil {
			return nil, fmt.Errorf("field %.64q: %w", f.GetName(), err)
		}
		fields = append(fields, field)
	}
	return schema.Parse(int(r.GetDatabase()), append(args, schema.JoinFields(fields)...))
}

// fieldArguments returns a field as FT.CREATE takes it, starting with its path.
func fieldArguments(f *kvv1.IndexField, keyType string) (args arguments, err error) {
	kind := strings.ToUpper(f.GetType())
	if err := checkField(f, kind); err != nil {
		return nil, err
	}
	path := f.Name
	if keyType == jsonType {
		path = defaultPath(f.Name)
	}
	if args.add(cmp.Or(f.Path, path), "AS", f.Name, kind); kind == schema.Vector.String() {
		args.addList("FLAT", "TYPE", strings.ToUpper(cmp.Or(f.ElementType, defaultElement)), "DIM", decimal(f.Dimensions),
			"DISTANCE_METRIC", strings.ToUpper(cmp.Or(f.Metric, defaultMetric)))
	}
	args.addIf(f.Separator != "" && f.Separator != defaultSeparator(keyType), "SEPARATOR", f.Separator)
	args.addIf(f.CaseSensitive, "CASESENSITIVE")
	args.addIf(f.Weight != nil && *f.Weight != 1, "WEIGHT", fmt.Sprint(f.GetWeight()))
	args.addIf(f.NoStem, "NOSTEM")
	args.addIf(f.IndexEmpty, "INDEXEMPTY")
	args.addIf(f.IndexMissing, "INDEXMISSING")
	args.addIf(f.Sortable, "SORTABLE")
	args.addIf(f.NoIndex, "NOINDEX")
	return args, nil
}

// defaultPath returns $.name, or $["name"] if that is not a valid path.
func defaultPath(name string) string {
	if _, err := document.ParsePath([]byte("$." + name)); err != nil {
		return "$[" + string(document.AppendQuoted(nil, []byte(name))) + "]"
	}
	return "$." + name
}

func defaultSeparator(keyType string) string {
	if keyType == hashType {
		return ","
	}
	return ""
}

// checkField refuses the options of other types, which FT.CREATE would take for the start of the next field.
func checkField(f *kvv1.IndexField, kind string) error {
	is := func(types ...schema.Type) bool {
		return slices.ContainsFunc(types, func(t schema.Type) bool { return t.String() == kind })
	}
	switch {
	case f.GetName() == "":
		return errors.New("it has no name")
	case !is(schema.Tag, schema.Numeric, schema.Text, schema.Geo, schema.Vector):
		return fmt.Errorf("its type is %.64q: use tag, numeric, text, geo or vector", f.Type)
	case !is(schema.Tag) && (f.Separator != "" || f.CaseSensitive):
		return errors.New("only a tag takes separator and case_sensitive")
	case !is(schema.Text) && (f.Weight != nil || f.NoStem):
		return errors.New("only a text takes weight and no_stem")
	case !is(schema.Tag, schema.Text) && f.IndexEmpty:
		return errors.New("only a tag or a text takes index_empty")
	case !is(schema.Vector) && (f.Dimensions != 0 || f.Metric != "" || f.ElementType != ""):
		return errors.New("only a vector takes dimensions, metric and element_type")
	case is(schema.Vector) && (f.Dimensions == 0 || f.Sortable):
		return errors.New("a vector needs dimensions, and cannot be sortable")
	}
	return nil
}
