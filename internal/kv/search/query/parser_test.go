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

var params = map[string][]byte{
	"word": []byte("Cats"), "tag": []byte("x|y*"), "two": []byte("2"), "empty": {}, "blob": {0, 0, 0x80, 0x3f},
}

// trees has the queries that mean the same in both dialects.
var trees = map[string]string{
	``:                          "or()",
	` * `:                       "and()",
	`Red CATS`:                  "and(red cats+cat)",
	`red|green`:                 "or(red green)",
	`(red|green) (-blue) ~pink`: "and(or(red green) not(blue) optional(pink))",
	`re* *ed *e* %red% %%red%%`: "and(re… …ed …e… red% red%%)",
	`"The red CATS"`:            "and/0/ordered(red cats)",
	`the red AND (of)`:          "red",
	`the`:                       "or()",
	`-the`:                      "or()",
	`covid-19 x\-y, z!`:         "and(covid 19 x-y z)",
	`don't, won't`:              "and(don t won t)",
	`'tis o'clock`:              "and(tis o clock)",
	`$word $word* %$word%`:      "and(cats+cat cats… cats%)",

	`@a:red`:                  "a:red",
	`@a:(red|green) @b:"x y"`: "and(or(a:red a:green) and/0/ordered(b:x b:y))",
	`@a|b|a:red`:              "red",
	`@a:""`:                   "or(empty(a))",
	`@a:$empty`:               "or(empty(a))",

	`@t:{ Red | x\ y\  | re* | *ed }`: "t{<red> <x y > <re…> <…ed>}",
	`@c:{Red}`:                        "c{<Red>}",
	`@t:{x\|y\}\*}`:                   "t{<x|y}*>}",
	`@t:{ann@example.com|x-y|the}`:    "t{<ann@example.com> <x-y> <the>}",
	`@t:{"x|y"|'z'|'tis}`:             "t{<x|y> <z> <'tis>}",
	`@t:{$tag}`:                       "t{<x|y*>}",
	`@t:{""|x}`:                       "or(empty(t) t{<x>})",
	`@off:{x}`:                        "or()",
	`IsMissing(@t)`:                   "missing(t)",

	`@n:[-1.5 +inf]`:    "n[-1.5 +Inf]",
	`@n:[(1,(2]`:        "n[1.0000000000000002 1.9999999999999998]",
	`@n:[(inf inf]`:     "n[NaN +Inf]",
	`@n:[-$two $two]`:   "n[-2 2]",
	`@x.y:[3] @x\.y<=4`: "and(x.y[3 3] x.y[-Inf 4])",
	`@n!=1 @n>=$two`:    "and(not(n[1 1]) n[2 +Inf])",
	`@g:[10 50 2 KM]`:   "g[{10 50} 2000m]",

	`(x y)=>{$weight: 2; $slop: 1; $inorder: true}`: "and/1/ordered(x y)^2",
	`((x y)=>{$weight: 2})=>{$slop: 0}`:             "and/0(x y)^2",

	`*=>[KNN 3 @v $blob]`: "knn(3 v as __v_score of and())",
	`(@t:{x} red) => [knn $two @v $blob EF_RUNTIME 9 as d]`:             "knn(2 v as d of and(t{<x>} red))",
	`*=>[KNN 1 @v $blob]=>{$YIELD_DISTANCE_AS: d}`:                      "knn(1 v as d of and())",
	`@v:[VECTOR_RANGE 0.5 $blob]=>{$YIELD_DISTANCE_AS: d; $EPSILON: 1}`: "within(0.5 v as d)",
}

// problems has a part of the error of each query.
var problems = map[string]string{
	`(red`:                        "Syntax error at offset 4 near '': expected )",
	`red)`:                        "Syntax error at offset 3 near ')'",
	`red|`:                        "expected a clause after |",
	`"red`:                        `expected "`,
	`{red}`:                       "tags and ranges must follow a field",
	`%red`:                        "one to three %",
	`%%%%red%%%%`:                 "one to three %",
	`w'r?d'`:                      "w'...' patterns are not supported",
	`@t:{w'r?d'}`:                 "w'...' patterns are not supported",
	`@t:{}`:                       "expected a tag",
	`@t:{r*d}`:                    "expected }",
	`x @nope:red`:                 "Unknown field at offset 2 near nope",
	`@t:red`:                      "Expected a TEXT field",
	`@a:{red}`:                    "Expected a TAG field",
	`@a:[1 2]`:                    "Expected a NUMERIC field",
	`@n:[1 nan]`:                  "at offset 6 near 'nan]': 'nan' is not a number",
	`@g:[10 50 2 yards]`:          "a positive radius in m, km, mi or ft",
	`@g:[10 89 2 m]`:              "is not a point",
	`@b:""`:                       "Use `INDEXEMPTY` in field creation",
	`@c:{$empty}`:                 "Use `INDEXEMPTY` in field creation",
	`ismissing(@n)`:               "'INDEXMISSING'",
	`$nope`:                       "No such parameter `nope`",
	`x=>{$weight: -1}`:            "Invalid value for $weight",
	`x=>{$phonetic: true}`:        "$phonetic is not supported",
	`x=>{$weight:2}=>{$weight:2}`: "Syntax error",
	`*=>[KNN -1 @v $blob]`:        "Invalid value for the k of KNN",
	`*=>[KNN 1 @n $blob]`:         "Expected a VECTOR field",
	`*=>[KNN 1 @v $two]`:          "Error parsing vector similarity query",
	`*=>[KNN 1 @v $blob AS n]`:    "Property `n` already exists",
	`@v:[VECTOR_RANGE -1 $blob]`:  "must not be negative",
}

func parse(d *schema.Definition, src string, dialect int) (*query.Query, error) {
	return query.Parse(d, []byte(src), query.Options{Dialect: dialect, Params: params})
}

func assertTree(t *testing.T, d *schema.Definition, src string, dialect int, expected string) {
	t.Helper()
	if q, err := parse(d, src, dialect); assert.NoError(t, err, "%s in dialect %d", src, dialect) {
		assert.Equal(t, expected, renderQuery(q), "%s in dialect %d", src, dialect)
	}
}

func TestBothDialects(t *testing.T) {
	d := define(t, "SCHEMA "+fields)
	for dialect := 1; dialect <= 2; dialect++ {
		for src, tree := range trees {
			assertTree(t, d, src, dialect, tree)
		}
		for src, problem := range problems {
			_, err := parse(d, src, dialect)
			assert.ErrorContains(t, err, problem, "%s in dialect %d", src, dialect)
		}
	}
}

func TestDialectsDifferInPrecedenceAndQuotes(t *testing.T) {
	d := define(t, "SCHEMA "+fields)
	for src, expected := range map[string][2]string{
		`-x y`:            {"not(and(x y))", "and(not(x) y)"},
		`@a:x y`:          {"and(a:x a:y)", "and(a:x y)"},
		`@a:x|y`:          {"or(a:x a:y)", "or(a:x y)"},
		`@t:{x} @t:{y}|z`: {"and(t{<x>} or(t{<y>} z))", "or(and(t{<x>} t{<y>}) z)"},
		`'red cats'`:      {"and(red cats+cat)", "and/0/ordered(red cats)"},
		`@a:'' @n:[1 1]`:  {"n[1 1]", "and(or(empty(a)) n[1 1])"},
	} {
		assertTree(t, d, src, 1, expected[0])
		assertTree(t, d, src, 2, expected[1])
	}
}

func TestLimitsStopLargeQueries(t *testing.T) {
	var wide strings.Builder
	for i := range schema.MaxFields {
		fmt.Fprint(&wide, " f", i, " TEXT INDEXEMPTY")
	}
	narrow, many := define(t, "SCHEMA "+fields), query.MaxClauses+1
	for _, c := range []struct {
		d       *schema.Definition
		src     string
		problem string
	}{
		{narrow, strings.Repeat("(", many), "nested more than 256 levels"},
		{narrow, strings.Repeat("-~", many), "nested more than 256 levels"},
		{narrow, strings.Repeat("@a:", many), "nested more than 256 levels"},
		{narrow, strings.Repeat("x ", many), "more than 100000 words"},
		{narrow, `"` + strings.Repeat("x ", many) + `"`, "more than 100000 words"},
		{narrow, "@t:{" + strings.Repeat("x|", many) + "x}", "more than 100000 words"},
		{narrow, "@" + strings.Repeat("a|", many) + "a:x", "more than 100000 words"},
		{define(t, "SCHEMA"+wide.String()), strings.Repeat(`"" `, 100), "more than 100000 words"},
		{narrow, strings.Repeat("@v:[VECTOR_RANGE 1 $blob] ", query.MaxVectors+1), "more than 64 vectors"},
	} {
		_, err := parse(c.d, c.src, 2)
		assert.ErrorContains(t, err, c.problem, "%.20s", c.src)
	}
	large := query.Options{Dialect: 2, Params: map[string][]byte{"p": make([]byte, query.MaxParameterBytes/4)}}
	_, err := query.Parse(narrow, []byte(strings.Repeat("@c:{$p} ", 5)), large)
	assert.ErrorContains(t, err, "more than 16 MiB of parameters")
}

func TestForgottenParametersAreAnError(t *testing.T) {
	d := define(t, "SCHEMA "+fields)
	for _, src := range []string{"@t:{$kind}", "red $kind", "@n:[$kind 1]"} {
		_, err := query.Parse(d, []byte(src), query.Options{Dialect: 2})
		assert.ErrorContains(t, err, "No such parameter `kind`", src)
	}
	for src, dialect := range map[string]int{"under $5": 2, `@t:{\$kind}`: 2, "@t:{$kind}": 1} {
		_, err := query.Parse(d, []byte(src), query.Options{Dialect: dialect})
		assert.NoError(t, err, src)
	}
}

// checkQuery requires a complete tree or an error of one line, whatever the text.
func checkQuery(t *testing.T, d *schema.Definition, src string) {
	for dialect := 1; dialect <= 2; dialect++ {
		q, err := parse(d, src, dialect)
		if err != nil {
			require.False(t, strings.ContainsAny(err.Error(), "\r\n"), "%q", src)
			continue
		}
		require.NotPanics(t, func() { renderQuery(q) }, "%q", src)
		for i, w := range q.Words {
			require.Equal(t, i, w.Number, "%q", src)
		}
		for _, distance := range q.Distances {
			require.NotNil(t, distance.From, "%q", src)
		}
	}
}

func exampleQueries() []string {
	return append(slices.Sorted(maps.Keys(trees)), slices.Sorted(maps.Keys(problems))...)
}

func TestSplicedQueriesParseOrFail(t *testing.T) {
	d, random, examples := define(t, "SCHEMA "+fields), seeds.Rand(t), exampleQueries()
	for range long.Pick(3000, 1_000_000) {
		a, b := examples[random.IntN(len(examples))], examples[random.IntN(len(examples))]
		checkQuery(t, d, a[:random.IntN(len(a)+1)]+[]string{"", " ", `\`, "\n", "\x00", "\xff"}[random.IntN(6)]+b[random.IntN(len(b)+1):])
	}
}

func FuzzQuery(f *testing.F) {
	d := define(f, "SCHEMA "+fields)
	for _, src := range exampleQueries() {
		f.Add(src)
	}
	f.Fuzz(func(t *testing.T, src string) { checkQuery(t, d, src) })
}
