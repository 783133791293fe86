package query_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/search/query"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

// searches has the arguments of each search, and its description or a part of its error after a !. A _ stands for a space in the query.
var searches = map[string]string{
	"cats": "cats+cat all 0+10 scored",
	"the_cats verbatim NOSTOPWORDS LIMIT 5 0": "and(the cats) all 5+0",
	"x_y INORDER SLOP 2 NOCONTENT":            "and/2/ordered(x y) 0+10 scored",
	"x INFIELDS 2 b b RETURN 0":               "b:x 0+10 scored",
	"* RETURN 4 a n AS m RETURN 2 a other":    "and() [a m other] 0+10",
	"x SORTBY @n DESC WITHCOUNT":              "x all 0+10 by n descending",
	"* WITHSCORES SCORER bm25 TIMEOUT 20":     "and() all 0+10 scored 20ms",
	"* TIMEOUT 0 LANGUAGE english":            "and() all 0+10 10m0s",
	"x SCORER TFIDF SORTBY n":                 "x all 0+10 by n",
	"x SCORER TFIDF SCORER BM25STD":           "x all 0+10 scored",

	"* INKEYS 2 j k FILTER n 1 inf GEOFILTER g 1 2 3 m":        "and(keys[j k] n[1 +Inf] g[{1 2} 3m] and()) all 0+10",
	"*=>[KNN_2_@v_$p_AS_d] SORTBY d DIALECT 2 PARAMS 2 p abcd": "knn(2 v as d of and()) [d] all 0+10 by d",

	"x SCORER TFIDF":             "!SCORER TFIDF is not supported",
	"* SCORER DISMAX WITHSCORES": "!SCORER DISMAX is not supported",
	"* DIALECT 3":                "!DIALECT 3 is not supported",
	"* LANGUAGE german":          "!LANGUAGE german is not supported",
	"* highlight":                "!HIGHLIGHT is not supported",
	"* SUMMARIZE":                "!SUMMARIZE is not supported",
	"* WITHSORTKEYS":             "!WITHSORTKEYS is not supported",
	"* WITHPAYLOADS":             "!WITHPAYLOADS is not supported",
	"* EXPLAINSCORE":             "!EXPLAINSCORE is not supported",
	"* nonsense":                 "!Unknown argument `NONSENSE`",
	"* LIMIT 0":                  "!Bad arguments for LIMIT: expected an argument",
	"* LIMIT 0 1000001":          "!not an integer from 0 to 1000000",
	"* RETURN 3 a":               "!expected 3 arguments, but only 1 are left",
	"* RETURN 2 a AS":            "!must be accompanied with NAME",
	"* PARAMS 1 p":               "!PARAM VALUE pairs",
	"* PARAMS 4 p 1 p 2":         "!Duplicate parameter `p`",
	"* SORTBY nope":              "!Property `nope` not loaded nor in schema",
	"* SORTBY v":                 "!cannot be sorted by the vector 'v'",
	"* INFIELDS 1 t":             "!the index has no TEXT field of that name",
	"* FILTER n x 1":             "!'x' is not a number",
}

// aggregations is like searches.
var aggregations = map[string]string{
	"x LOAD 2 @n a":                         "x [n a]",
	"* LOAD *":                              "and() all",
	"x SCORER TFIDF LOAD 1 n":               "x [n]", // as redis-py sends every aggregation
	"x ADDSCORES APPLY @__score AS s":       "x [__score] scored",
	"* FILTER @n>$p PARAMS 2 p 1":           "and() [n]",
	"* WITHCURSOR":                          "and() {1000 5m0s}",
	"* WITHCURSOR MAXIDLE 50 COUNT 2":       "and() {2 50ms}",
	"x SCORER TFIDF ADDSCORES":              "!SCORER TFIDF is not supported",
	"* GROUPBY 1 @t REDUCE QUANTILE 2 @n 1": `!"QUANTILE" is not supported`,
	"* NOCONTENT":                           "!Unknown argument `NOCONTENT`",
}

type requestParser func(*schema.Definition, [][]byte) (*query.Request, error)

func requestArguments(s string) [][]byte {
	args := words(s)
	if len(args) > 0 {
		args[0] = []byte(strings.ReplaceAll(string(args[0]), "_", " "))
	}
	return args
}

func renderRequest(r *query.Request) string {
	s := renderQuery(r.Query) + when(len(r.Outputs) > 0, " ["+list(r.Outputs, func(o query.Output) string { return o.Name })+"]") +
		when(r.OutputsAll, " all") + when(r.Plan == nil, fmt.Sprint(" ", r.Offset, "+", r.Limit)) + when(r.NeedsScores(), " scored")
	switch {
	case r.Cursor != nil:
		s += fmt.Sprint(" ", *r.Cursor)
	case r.Sort != nil && r.Sort.Field != nil:
		s += " by " + r.Sort.Field.Name + when(r.Sort.Descending, " descending")
	case r.Sort != nil:
		s += " by " + r.Sort.Distance.Name
	}
	return s + when(r.Timeout > 0, " "+r.Timeout.String())
}

func assertRequests(t *testing.T, parse requestParser, examples map[string]string) {
	d := define(t, "SCHEMA "+fields)
	for arguments, expected := range examples {
		args := requestArguments(arguments)
		r, err := parse(d, args)
		for _, arg := range args {
			clear(arg) // the request must not alias them
		}
		if problem, fails := strings.CutPrefix(expected, "!"); fails {
			assert.ErrorContains(t, err, problem, arguments)
		} else if assert.NoError(t, err, arguments) {
			assert.Equal(t, expected, renderRequest(r), arguments)
		}
	}
}

func TestSearchOptions(t *testing.T) { assertRequests(t, query.ParseSearch, searches) }

func TestAggregationOptions(t *testing.T) { assertRequests(t, query.ParseAggregate, aggregations) }

func TestRepeatedOptionsAreLimited(t *testing.T) {
	assertRequests(t, query.ParseSearch, map[string]string{
		"*" + strings.Repeat(" RETURN 1 a", 4097):   "!RETURN takes at most 4096 arguments",
		"*" + strings.Repeat(" FILTER n 1 2", 1025): "!at most 1024 filters",
	})
}

func checkRequest(t *testing.T, d *schema.Definition, arguments string) {
	for _, parse := range []requestParser{query.ParseSearch, query.ParseAggregate} {
		require.NotPanics(t, func() {
			if r, err := parse(d, requestArguments(arguments)); err == nil {
				renderRequest(r)
			}
		}, "%q", arguments)
	}
}

func exampleRequests() []string {
	return append(slices.Sorted(maps.Keys(searches)), slices.Sorted(maps.Keys(aggregations))...)
}

func TestSplicedRequestsParseOrFail(t *testing.T) {
	d, random, examples := define(t, "SCHEMA "+fields), seeds.Rand(t), exampleRequests()
	for range long.Pick(3000, 500_000) {
		a, b := strings.Fields(examples[random.IntN(len(examples))]), strings.Fields(examples[random.IntN(len(examples))])
		checkRequest(t, d, strings.Join(slices.Concat(a[:random.IntN(len(a)+1)], b[random.IntN(len(b)):]), " "))
	}
}

func FuzzRequest(f *testing.F) {
	d := define(f, "ON JSON SCHEMA "+fields)
	for _, arguments := range exampleRequests() {
		f.Add(arguments)
	}
	f.Fuzz(func(t *testing.T, arguments string) { checkRequest(t, d, arguments) })
}
