package execute_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ringkv/ringkv/internal/kv/search/execute"
)

// filled returns two partitions with the documents k0, k1 and so on. A hash is given as its fields and values, divided by bars.
func filled(t *testing.T, definition string, documents ...string) *cluster {
	c := newCluster(t, definition)
	c.split(c.partitions[0])
	for i, d := range documents {
		key := fmt.Sprint("k", i)
		if c.definition.IsOfHashes() {
			c.write(append([]string{"hset", key}, strings.Split(d, "|")...)...)
		} else {
			c.write("json.set", key, "$", d)
		}
	}
	c.settle()
	return c
}

// expectRows checks what pipelines return in FT.AGGREGATE.
func (c *cluster) expectRows(want map[string]string) {
	for steps, rows := range want {
		require.Equal(c.t, rows, strings.Join(c.aggregate(strings.Fields("* " + steps)...)[1:], "; "), steps)
	}
}

// expectTypedRows checks what pipelines return in the HTTP and gRPC API.
func (c *cluster) expectTypedRows(want map[string]string) {
	for steps, rows := range want {
		result, err := c.run(c.job(execute.TypedAggregate, strings.Fields("* "+steps)...))
		require.NoError(c.t, err, steps)
		var lines []string
		for _, row := range result.TypedRows {
			var cells []string
			for _, f := range row {
				cells = append(cells, string(f.Value.AppendText(nil)))
			}
			lines = append(lines, strings.Join(cells, " "))
		}
		require.Equal(c.t, rows, strings.Join(lines, "; "), steps)
	}
}

func TestStepsSeeSortableStringsOfHashesFoldedUnlessTheyAreLoaded(t *testing.T) {
	const distinct = "GROUPBY 0 REDUCE COUNT_DISTINCT 1 @s AS n"
	for _, kind := range []string{"TAG", "TEXT"} {
		c := filled(t, "i SCHEMA s "+kind+" SORTABLE s AS alias "+kind+" SORTABLE", "s|Maße", "s|MASSE", "s|masse", "s|b")
		c.expectRows(map[string]string{
			"GROUPBY 1 @s REDUCE COUNT 0 AS n": "s=[b] n=[1]; s=[masse] n=[3]",
			distinct:                           "n=[2]",
			"LOAD 1 @s " + distinct:            "n=[4]",
			"LOAD * " + distinct:               "n=[4]",
			"LOAD * GROUPBY 1 @alias":          "alias=[b]; alias=[masse]",
			"FILTER @s=='masse' LOAD 1 @s":     "s=[Maße]; s=[MASSE]; s=[masse]",
			"SORTBY 1 @s MAX 2":                "s=[b]; s=[masse]",
			"SORTBY 1 @s MAX 2 LOAD *":         "s=[b]; s=[Maße]",
			"LOAD 3 @s AS t SORTBY 1 @s MAX 2": "t=[b] s=[b]; t=[Maße] s=[masse]",
			"LOAD 1 @s SORTBY 1 @s MAX 2":      "s=[MASSE]; s=[Maße]",
		})
		c.expectTypedRows(map[string]string{"GROUPBY 1 @s REDUCE COUNT 0": "b 1; masse 3", "LOAD 1 @s " + distinct: "4"})
		require.Equal(t, []string{"4", "k3", "k0", "k1", "k2"}, c.search("*", "NOCONTENT", "SORTBY", "s"))
	}
	for _, field := range []string{"TAG", "TEXT", "TAG SORTABLE UNF", "TEXT SORTABLE UNF", "TAG CASESENSITIVE SORTABLE"} {
		filled(t, "i SCHEMA s "+field, "s|A", "s|a").expectRows(map[string]string{distinct: "n=[2]"})
	}
	filled(t, "i ON JSON SCHEMA $.s AS s TAG SORTABLE", `{"s":"A"}`, `{"s":"a"}`).expectRows(map[string]string{distinct: "n=[2]"})
	filled(t, "i SCHEMA s TAG SORTABLE", "s|\xffÄ").expectRows(map[string]string{"GROUPBY 1 @s": "s=[\xffä]"})
}

func TestFieldsWithSeveralValuesEnterRowsAsInRedis(t *testing.T) {
	for kind, values := range map[string][2]string{"NUMERIC": {"38", "40"}, "TAG": {`"FL"`, `"AL"`}, "TEXT": {`"FL"`, `"AL"`}} {
		array := "[" + values[0] + "," + values[1] + "]"
		whole, first := "v=["+array+"]", "v=["+strings.Trim(values[0], `"`)+"]"
		for field, want := range map[string][2]string{
			"$.a AS v %s": {whole, whole}, "$.a AS v %s SORTABLE": {whole, first},
			"$.a[*] AS v %s": {first, first}, "$.a[*] AS v %s SORTABLE": {first, first},
		} {
			c := filled(t, "i ON JSON SCHEMA "+fmt.Sprintf(field, kind), `{"a":`+array+`}`)
			c.expectRows(map[string]string{"LOAD 1 @v": want[0], "GROUPBY 1 @v": want[1]})
		}
	}
	c := filled(t, "i ON JSON SCHEMA $.a AS v NUMERIC", `{"a":7}`, `{"a":[7]}`, `{"a":[]}`)
	c.expectRows(map[string]string{"LOAD 1 @v": "v=[7]; v=[[7]]; v=[[]]"})
	c.write("json.set", "k0", "$.a", "[7]")
	c.expectRows(map[string]string{"LOAD 1 @v LIMIT 0 1": "v=[[7]]"})
}

func TestSplitCountsEveryTagOnTheRedisPort(t *testing.T) {
	const want = "tag=[blue] n=[2]; tag=[red] n=[1]"
	const facet = " AS tag GROUPBY 1 @tag REDUCE COUNT 0 AS n"
	filled(t, "i SCHEMA tags TAG", "tags|red, blue", "tags|blue").expectRows(map[string]string{"APPLY split(@tags)" + facet: want})
	c := filled(t, "i ON JSON SCHEMA $.tags[*] AS tags TAG", `{"tags":["red","blue"]}`, `{"tags":["blue"]}`)
	c.expectRows(map[string]string{`LOAD 3 $.tags AS all APPLY split(@all,",","[]\"")` + facet: want})
}

func TestPlainNumbersAreAggregatedWithoutReadingDocuments(t *testing.T) {
	padding := `,"padding":"` + strings.Repeat("x", 100) + `"}`
	c := filled(t, "i ON JSON SCHEMA $.n AS n NUMERIC", `{"n":1`+padding, `{"n":2`+padding)
	for _, p := range c.partitions {
		c.spill(p)
	}
	c.expectRows(map[string]string{"LOAD 1 @n GROUPBY 0 REDUCE SUM 1 @n AS sum": "sum=[3]"})
	c.expectTypedRows(map[string]string{"GROUPBY 0 REDUCE SUM 1 @n": "3"})
	require.Zero(t, c.volume.Reads.Load())
	c.aggregate("*", "LOAD", "*")
	require.NotZero(t, c.volume.Reads.Load())
}

func TestTagsAreAggregatedWithoutReadingDocuments(t *testing.T) {
	padding := "|padding|" + strings.Repeat("x", 100)
	c := filled(t, "i SCHEMA t TAG", "t|New York"+padding, "t|new york"+padding, "t|IN_PROGRESS,Москва"+padding, "other|1"+padding)
	for _, p := range c.partitions {
		c.spill(p)
	}
	c.expectRows(map[string]string{
		"GROUPBY 1 @t REDUCE COUNT 0 AS n": "t=[IN_PROGRESS,Москва] n=[1]; t=[New York] n=[1]; t=[new york] n=[1]; t=[] n=[1]",
	})
	c.expectTypedRows(map[string]string{"GROUPBY 0 REDUCE TOLIST 1 @t": "IN_PROGRESS,New York,new york,Москва"})
	require.Zero(t, c.volume.Reads.Load())
}

// TestGroupsFromTheIndexAgreeWithTheStore compares a tag field with another name for it, which has to be read from the store.
func TestGroupsFromTheIndexAgreeWithTheStore(t *testing.T) {
	parts := []string{"a", "A", "bc", "Bc", "BC", "1", "_", " ", ",", "X", "ß", "ẞ", "ς", "Σ", "İ", "ı", "K", "Ж", "\xff", "true", "aBaBaBa"}
	texts := rapid.Map(rapid.SliceOfN(rapid.SampledFrom(parts), 0, 4), func(chosen []string) string { return strings.Join(chosen, "") })
	options := []string{"", " CASESENSITIVE", " SEPARATOR X", " SEPARATOR ,", " INDEXEMPTY INDEXMISSING", " SORTABLE UNF"}
	rapid.Check(t, func(rt *rapid.T) {
		option := rapid.SampledFrom(options).Draw(rt, "option")
		definition := "i SCHEMA t TAG" + option + " t AS stored TEXT NOINDEX n NUMERIC"
		values := rapid.SliceOfN(texts, 1, 5).Draw(rt, "values")
		documents := []string{"n|1"}
		for _, v := range values {
			documents = append(documents, "t|"+v+"|n|1", "t|"+strings.ToUpper(v)+"|n|2")
		}
		if rapid.Bool().Draw(rt, "json") {
			definition = "i ON JSON SCHEMA $.t AS t TAG" + strings.TrimSuffix(option, " SORTABLE UNF") + " $.n AS n NUMERIC"
			documents = []string{`{}`, `{"t":null,"n":[]}`, `{"t":true,"n":1}`, `{"t":"true","n":[1]}`, `{"t":[]}`}
			for _, v := range values {
				v = strings.ToValidUTF8(v, "")
				documents = append(documents, `{"t":"`+v+`","n":1}`, `{"t":["`+v+`"],"n":2}`)
			}
		}
		c := filled(t, definition, slices.Repeat(documents, rapid.SampledFrom([]int{1, 40}).Draw(rt, "copies"))...)
		stored := "$.t"
		if c.definition.IsOfHashes() {
			stored = "@stored"
		}
		for _, keys := range []string{"1 @t", "2 @t @n"} {
			const sizes = " REDUCE COUNT 0 AS size"
			want := c.aggregate(strings.Fields("* LOAD 3 " + stored + " AS t GROUPBY " + keys + sizes)...)
			require.Equal(rt, want, c.aggregate(strings.Fields("* GROUPBY "+keys+sizes)...))
		}
	})
}

func TestTypedGroupsTakeEveryValue(t *testing.T) {
	const facet, counts = "GROUPBY 1 @t REDUCE COUNT 0", "blue 2; red 1;  1" // the last document has no tags
	for _, suffix := range []string{"", "[*]"} {
		for _, option := range []string{"", " SORTABLE"} {
			c := filled(t, fmt.Sprintf("i ON JSON SCHEMA $.t%[1]s AS t TAG%[2]s $.n%[1]s AS n NUMERIC%[2]s", suffix, option),
				`{"t":["red","blue","red",null],"n":[2,2.0,9]}`, `{"t":["blue"],"n":[2]}`, `{"t":[]}`)
			c.expectTypedRows(map[string]string{
				facet: counts, "LOAD 1 @t " + facet: counts, "LOAD 3 $.t AS t " + facet: counts, "SORTBY 1 @n " + facet: counts,
				"GROUPBY 1 @n REDUCE COUNT 0":                             "2 2; 9 1;  1",
				"GROUPBY 0 REDUCE TOLIST 1 @t REDUCE COUNT_DISTINCT 1 @t": "blue,red 2",
				"GROUPBY 0 REDUCE SUM 1 @n REDUCE MAX 1 @n":               "15 9",
				"FILTER exists(@n) GROUPBY 1 @t REDUCE SUM 1 @n":          "blue 15; red 13",
				"APPLY 1 AS t " + facet:                                   "1 3",
			})
		}
	}
	for _, option := range []string{"", " SORTABLE", " SORTABLE UNF"} {
		filled(t, "i SCHEMA t TAG"+option, "t|red, blue,,red", "t|blue", "other|1").expectTypedRows(map[string]string{facet: counts})
	}
}

func TestTypedGroupsTakeEveryValueOfTheNearest(t *testing.T) {
	c := filled(t, "i ON JSON SCHEMA $.t AS t TAG $.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2",
		`{"t":["a","b"],"v":[1]}`, `{"t":["c"],"v":[2]}`)
	result, err := c.run(c.job(execute.TypedAggregate, "*=>[KNN 1 @v $v]", "PARAMS", "2", "v", "[0]", "GROUPBY", "1", "@t"))
	require.NoError(t, err)
	require.Len(t, result.TypedRows, 2)
}

func TestAGroupTakesALimitedNumberOfValuesFromADocument(t *testing.T) {
	c := filled(t, "i ON JSON SCHEMA $.n AS n NUMERIC", `{"a":[`+strings.Repeat("1,", 100_000)+`1]}`)
	_, err := c.run(c.job(execute.TypedAggregate, strings.Fields("* LOAD 3 $.a AS a GROUPBY 0 REDUCE SUM 1 @a")...))
	require.ErrorContains(t, err, "100000 values")
}
