package schema_test

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

const space = "TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"

// definitions has the arguments after the name of an index, and their description.
var definitions = map[string]string{
	"SCHEMA a TAG": `hash [""] 1; a=a TAG ,`,
	"on json prefix 2 p q score 0.5 schema $.a as b tag": `json ["p" "q"] 0.5; b=$.a TAG`,
	"STOPWORDS 0 LANGUAGE English SCHEMA a GEO":          `hash [""] 1 stop[]; a=a GEO`,
	"STOPWORDS 1 Foo SCHEMA a NUMERIC SORTABLE":          `hash [""] 1 stop[foo]; a=a NUMERIC sortable`,
	"SCHEMA a TAG SEPARATOR | CASESENSITIVE SORTABLE":    `hash [""] 1; a=a TAG | cased sortable`,
	"SCHEMA a TEXT SORTABLE a AS b TEXT SORTABLE UNF":    `hash [""] 1; a=a TEXT sortable lowered; b=a TEXT sortable`,
	"SCHEMA a TEXT WEIGHT 2 NOSTEM NOINDEX":              `hash [""] 1; a=a TEXT ^2 nostem noindex`,
	"SCHEMA a TEXT INDEXEMPTY INDEXMISSING":              `hash [""] 1; a=a TEXT empty missing`,
	"SCHEMA nostem TAG weight NUMERIC":                   `hash [""] 1; nostem=nostem TAG ,; weight=weight NUMERIC`,
	"SCHEMA a TEXT NEXT FIELD weight GEO next GEO":       `hash [""] 1; a=a TEXT; weight=weight GEO; next=next GEO`,
	"SCHEMA v VECTOR hnsw 8 M 4 " + space:                `hash [""] 1; v=v VECTOR HNSW FLOAT32 2 L2 4`,
}

// problems has a part of the error of each definition.
var problems = map[string]string{
	"":                               "Fields arguments are missing",
	"SCHEMA":                         "Fields arguments are missing",
	"ON SET SCHEMA a TAG":            "ON takes HASH or JSON",
	"PREFIX 9 p SCHEMA a TAG":        "expected 9 arguments",
	"SCORE 2 SCHEMA a TAG":           "not a number from 0 to 1",
	"a TAG":                          "Unknown argument `A`",
	"SCHEMA a":                       "Field `a` does not have a type",
	"SCHEMA a TAG NEXT FIELD":        "expected an argument",
	"SCHEMA a BLOB":                  "Invalid field type for field `a`",
	"SCHEMA a TAG b AS a TEXT":       "Duplicate field in schema - a",
	"SCHEMA a TAG SEPARATOR ab":      "must be a single character",
	"ON JSON SCHEMA $[ TAG":          "Invalid JSONPath '$['",
	"SCHEMA v VECTOR FLAT 2 DIM 2":   "Missing mandatory parameter",
	"SCHEMA v VECTOR FLAT 2 DIM 0":   "Bad arguments for DIM",
	"SCHEMA v VECTOR FLAT 2 SPEED 1": "Bad arguments for algorithm FLAT: SPEED",

	"FILTER @a>1 SCHEMA a TAG":              "FILTER in a definition is not supported",
	"TEMPORARY 5 SCHEMA a TAG":              "TEMPORARY is not supported",
	"SKIPINITIALSCAN SCHEMA a TAG":          "SKIPINITIALSCAN is not supported",
	"SCORE_FIELD s SCHEMA a TAG":            "SCORE_FIELD is not supported",
	"NOOFFSETS SCHEMA a TAG":                "NOOFFSETS is not supported",
	"LANGUAGE french SCHEMA a TAG":          "LANGUAGE french is not supported",
	"SCHEMA a GEOSHAPE":                     "GEOSHAPE is not supported",
	"SCHEMA a TEXT PHONETIC dm:en":          "PHONETIC is not supported",
	"SCHEMA v VECTOR SVS-VAMANA 6 " + space: "SVS-VAMANA is not supported",
	"SCHEMA v VECTOR FLAT 2 TYPE INT8":      "INT8 is not supported",
}

func words(s string) [][]byte { return bytes.Fields([]byte(s)) }

func define(t testing.TB, arguments string) *schema.Definition {
	d, err := schema.Parse(0, words(arguments))
	require.NoError(t, err, arguments)
	return d
}

func when(condition bool, s string) string {
	if condition {
		return " " + s
	}
	return ""
}

func render(d *schema.Definition) string {
	s := fmt.Sprintf("%s %q %v", map[bool]string{true: "hash", false: "json"}[d.IsOfHashes()], d.Prefixes, d.Score) +
		when(d.OwnStopWords != nil, fmt.Sprint("stop", slices.Sorted(maps.Keys(d.StopWords))))
	for _, f := range d.Fields {
		s += fmt.Sprintf("; %s=%s %s", f.Name, f.Identifier, f.Type) + when(f.Separator != 0, string(f.Separator)) +
			when(f.CaseSensitive, "cased") + when(f.Sortable, "sortable") + when(f.Type == schema.Text && !f.KeepsCase, "lowered") +
			when(f.Weight != 1, fmt.Sprint("^", f.Weight)) + when(f.NoStem, "nostem") + when(f.NoIndex, "noindex") +
			when(f.IndexEmpty, "empty") + when(f.IndexMissing, "missing")
		if f.Type == schema.Vector {
			s += fmt.Sprintf(" %s %s %d %s %d", f.Algorithm, f.Space.Element, f.Space.Dimensions, f.Space.Metric, f.Setting("M", 16))
		}
	}
	return s
}

func TestDefinitions(t *testing.T) {
	for arguments, expected := range definitions {
		assert.Equal(t, expected, render(define(t, "i "+arguments)))
	}
	for arguments, problem := range problems {
		_, err := schema.Parse(0, words("i "+arguments))
		assert.ErrorContains(t, err, problem, arguments)
	}
}

func TestDefinitionsAreLimited(t *testing.T) {
	arguments := words("i SCHEMA")
	for i := range schema.MaxFields {
		arguments = append(arguments, fmt.Append(nil, i), []byte("TAG"))
	}
	d, err := schema.Parse(0, arguments)
	require.NoError(t, err)
	_, err = d.WithFields(words("more TAG"))
	require.ErrorContains(t, err, "limited to 1024 fields")
	_, err = schema.Parse(0, words("i SCHEMA "+strings.Repeat("a", schema.MaxDefinitionBytes)+" TAG"))
	require.ErrorContains(t, err, "longer than 256 KiB")
}

func TestAddedFieldsCannotChangeExistingOnes(t *testing.T) {
	d := define(t, "i SCHEMA a TEXT")
	extended, err := d.WithFields(words("b NUMERIC"))
	require.NoError(t, err)
	require.Equal(t, `hash [""] 1; a=a TEXT; b=b NUMERIC`, render(extended))
	require.Nil(t, d.Field("b"))
	for _, added := range []string{"", "a TAG", "SORTABLE"} {
		_, err = d.WithFields(words(added))
		require.Error(t, err, added)
	}
	require.Equal(t, words("i SCHEMA a TEXT b NUMERIC"), extended.Arguments(), "Redis accepts the definition too")
	for added, field := range map[string]string{
		"NOSTEM TEXT": "NOSTEM=NOSTEM TEXT", "NOSTEM TAG NOINDEX": "NOSTEM=NOSTEM TAG , noindex", "weight GEO": "weight=weight GEO",
	} {
		extended, err = d.WithFields(words(added))
		require.NoError(t, err, added)
		require.Equal(t, render(d)+"; "+field, render(extended))
	}
}

// checkDefinition requires that whatever parses is the same after it is stored.
func checkDefinition(t *testing.T, arguments string) {
	if d, err := schema.Parse(3, words(arguments)); err == nil {
		decoded, err := schema.Decode([]byte(d.Encoded()))
		require.NoError(t, err, arguments)
		require.Equal(t, 3, decoded.Database)
		require.Equal(t, render(d), render(decoded))
	}
}

func TestSplicedDefinitionsParseOrFail(t *testing.T) {
	random, examples := seeds.Rand(t), append(slices.Sorted(maps.Keys(definitions)), slices.Sorted(maps.Keys(problems))...)
	for range long.Pick(3000, 500_000) {
		a, b := strings.Fields(examples[random.IntN(len(examples))]), strings.Fields(examples[random.IntN(len(examples))])
		checkDefinition(t, "i "+strings.Join(slices.Concat(a[:random.IntN(len(a)+1)], b[random.IntN(len(b)+1):]), " "))
	}
}

func FuzzDefinition(f *testing.F) {
	for arguments := range definitions {
		f.Add("i " + arguments)
	}
	f.Fuzz(checkDefinition)
}
