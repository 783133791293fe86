package redisimport

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/respclient"
)

// The reply to FT.INFO is the only description of an index that a server gives. In RESP2, Redis lists the flags of a field as single
// words, and a vector's settings beside them. Valkey Search gives each flag a value of 0 or 1, and nests a vector's settings. See
// https://redis.io/docs/latest/commands/ft.info/ and https://valkey.io/commands/ft.info/.

// infoMap is a list of alternating names and values, by lower-case name.
type infoMap map[string]respclient.Reply

func newInfoMap(pairs []respclient.Reply) infoMap {
	m := infoMap{}
	for i := 0; i+1 < len(pairs); i += 2 {
		m[strings.ToLower(string(pairs[i].Text))] = pairs[i+1]
	}
	return m
}

func (m infoMap) text(name string) string { return string(m[name].Text) }

func texts(list []respclient.Reply) (all []string) {
	for i := range list {
		all = append(all, string(list[i].Text))
	}
	return all
}

// counted returns an option of FT.CREATE that takes a list.
func counted(option string, list []string) []string {
	return append([]string{option, strconv.Itoa(len(list))}, list...)
}

// valkeyPunctuation is the default of the characters that divide words in Valkey Search.
const valkeyPunctuation = ",.<>{}[]\"':;!@#$%^&*()-+=~/\\|?"

// infoOptions lists the entries of index_definition that are options of FT.CREATE, with the value that they have by default.
var infoOptions = []struct{ name, option, byDefault string }{
	{"filter", "FILTER", ""}, {"default_language", "LANGUAGE", "english"}, {"language_field", "LANGUAGE_FIELD", "__language"},
	{"default_score", "SCORE", "1"}, {"score_field", "SCORE_FIELD", "__score"}, {"payload_field", "PAYLOAD_FIELD", "__payload"},
}

// argumentsOf returns the arguments of FT.CREATE, after the name, for a reply to FT.INFO. They include the options that ringkv refuses.
func argumentsOf(info infoMap) ([]string, error) {
	definition := newInfoMap(info["index_definition"].Elements)
	attributes := info["attributes"].Elements
	if attributes == nil {
		attributes = definition["attributes"].Elements
	}
	if len(attributes) == 0 || definition.text("key_type") == "" {
		return nil, errors.New("the reply to FT.INFO has an unknown format")
	}
	args := []string{"ON", definition.text("key_type")}
	if prefixes := texts(definition["prefixes"].Elements); len(prefixes) > 0 {
		args = append(args, counted("PREFIX", prefixes)...)
	}
	for _, o := range infoOptions {
		if value := definition.text(o.name); value != "" && value != o.byDefault {
			args = append(args, o.option, value)
		}
	}
	if definition.text("indexes_all") == "true" {
		args = append(args, "INDEXALL")
	}
	if language := info.text("language"); language != "" {
		args = append(args, "LANGUAGE", language)
	}
	for _, name := range []string{"stopwords_list", "stop_words"} {
		if words, ok := info[name]; ok {
			args = append(args, counted("STOPWORDS", texts(words.Elements))...)
		}
	}
	if args = append(args, texts(info["index_options"].Elements)...); info.text("with_offsets") == "0" {
		args = append(args, "NOOFFSETS")
	}
	if own := info.text("punctuation"); own != "" && strings.TrimSuffix(own, "?") != strings.TrimSuffix(valkeyPunctuation, "?") {
		return nil, errors.New("ringkv does not support PUNCTUATION")
	}
	if size := info.text("min_stem_size"); size != "" && size != "4" {
		return nil, errors.New("ringkv does not support MINSTEMSIZE")
	}
	var fields [][]string
	for i := range attributes {
		field, err := fieldArguments(attributes[i].Elements)
		if err != nil {
			return nil, err
		}
		fields = append(fields, field)
	}
	return slices.Concat(args, []string{"SCHEMA"}, schema.JoinFields(fields)), nil
}

var (
	// fieldFlags is in an order that FT.CREATE accepts.
	fieldFlags = strings.Fields("CASESENSITIVE NOSTEM WITHSUFFIXTRIE INDEXEMPTY INDEXMISSING SORTABLE UNF NOINDEX")
	// fieldValues has the other entries of a field. Only some of them matter for its definition.
	fieldValues = wordSet("identifier attribute type weight separator phonetic algorithm name data_type dim dimensions distance_metric " +
		"m ef_construction ef_runtime epsilon block_size capacity size user_indexed_memory")
)

// infoField is an element of the attributes in FT.INFO.
type infoField struct {
	values  map[string]string
	flags   map[string]bool
	unknown string // the first entry that is not understood, and so may change results
}

func (f *infoField) read(list []respclient.Reply) {
	for ; len(list) > 0; list = list[1:] {
		name, value := strings.ToLower(string(list[0].Text)), respclient.Reply{}
		if len(list) > 1 {
			value = list[1]
		}
		switch flag := strings.ToUpper(strings.ReplaceAll(name, "_", "")); {
		case slices.Contains(fieldFlags, flag):
			if f.flags[flag] = string(value.Text) != "0"; string(value.Text) != "0" && string(value.Text) != "1" {
				continue // it has no value
			}
		case value.Kind == respclient.Array && (name == "index" || name == "algorithm"):
			f.read(value.Elements)
		case fieldValues[name]:
			f.values[name] = string(value.Text)
		default:
			f.unknown = cmp.Or(f.unknown, name)
		}
		if len(list) > 1 {
			list = list[1:]
		}
	}
}

func fieldArguments(list []respclient.Reply) ([]string, error) {
	f := infoField{values: map[string]string{}, flags: map[string]bool{}}
	f.read(list)
	v, args := f.values, []string{f.values["identifier"]}
	if name := v["attribute"]; name != v["identifier"] && name != "" {
		args = append(args, "AS", name)
	}
	kind, algorithm := strings.ToUpper(v["type"]), strings.ToUpper(cmp.Or(v["algorithm"], v["name"]))
	options := func(names ...string) (set []string) {
		for _, name := range names {
			if v[name] != "" {
				set = append(set, strings.ToUpper(name), v[name])
			}
		}
		return set
	}
	switch args = append(args, kind); {
	case kind == "GEOSHAPE", algorithm != "" && algorithm != "FLAT" && algorithm != "HNSW": // FT.CREATE says why it refuses them
		return append(args, algorithm), nil
	case f.unknown != "":
		return nil, fmt.Errorf("field %.100q has the unknown option %.100q", args[0], f.unknown)
	case kind == "VECTOR" && algorithm == "":
		return nil, fmt.Errorf("FT.INFO of this server does not describe the vector field %.100q", args[0])
	case kind == "VECTOR":
		v["type"], v["dim"] = v["data_type"], cmp.Or(v["dim"], v["dimensions"])
		args = append(args, counted(algorithm, options("type", "dim", "distance_metric", "m", "ef_construction", "ef_runtime"))...)
	}
	args = append(args, options("weight", "separator", "phonetic")...)
	for _, flag := range fieldFlags {
		if f.flags[flag] {
			args = append(args, flag)
		}
	}
	return args, nil
}

// isSameIndex reports whether two definitions give the same results, apart from the fields that only one of them has at its end.
func isSameIndex(a, b *schema.Definition) bool {
	sorted := func(words []string) []string { return slices.Compact(slices.Sorted(slices.Values(words))) }
	same := a.Kind == b.Kind && a.Score == b.Score && slices.Equal(sorted(a.Prefixes), sorted(b.Prefixes)) &&
		(a.OwnStopWords == nil) == (b.OwnStopWords == nil) && slices.Equal(sorted(a.OwnStopWords), sorted(b.OwnStopWords))
	for i := range min(len(a.Fields), len(b.Fields)) {
		same = same && slices.Equal(definitionOf(a.Fields[i]), definitionOf(b.Fields[i]))
	}
	return same
}

// definitionsOf is like definitionOf, for consecutive fields.
func definitionsOf(fields []*schema.Field) []string {
	var definitions [][]string
	for _, f := range fields {
		definitions = append(definitions, definitionOf(f))
	}
	return schema.JoinFields(definitions)
}

// definitionOf returns the arguments of FT.CREATE for a field, without its tuning. Equivalent fields have the same ones.
func definitionOf(f *schema.Field) []string {
	args := []string{f.Identifier, "AS", f.Name, f.Type.String()}
	switch {
	case f.Type == schema.Text:
		args = append(args, "WEIGHT", fmt.Sprint(f.Weight))
	case f.Type == schema.Tag && f.Separator != 0:
		args = append(args, "SEPARATOR", string([]byte{f.Separator}))
	case f.Type == schema.Vector:
		s := f.Space
		args = append(args, f.Algorithm, "6", "TYPE", s.Element.String(), "DIM", strconv.Itoa(s.Dimensions), "DISTANCE_METRIC", s.Metric.String())
	}
	keepsCase := f.Sortable && f.KeepsCase && f.Type != schema.Numeric
	for i, isSet := range []bool{f.CaseSensitive, f.NoStem, f.WithSuffixTrie, f.IndexEmpty, f.IndexMissing, f.Sortable, keepsCase, f.NoIndex} {
		if isSet {
			args = append(args, fieldFlags[i])
		}
	}
	return args
}
