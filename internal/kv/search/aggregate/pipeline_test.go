package aggregate

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

type document struct {
	key    string
	rank   float64
	fields map[string]Value
}

// books are out of order. In the order of rank and key, they are e, a, b, c, d.
var books = []document{
	{"d", 0, map[string]Value{"genre": String("poetry"), "price": Number(5), "tags": String("old")}},
	{"b", 0, map[string]Value{"genre": String("crime"), "price": Number(10), "tags": String("new,long"), "note": String("3")}},
	{"e", -1, map[string]Value{"price": Number(7.5)}},
	{"c", 0, map[string]Value{"genre": String("crime"), "tags": String("old, long"), "note": String("x")}},
	{"a", 0, map[string]Value{"genre": String("crime"), "price": Number(5), "$.x": Null()}},
}

// split divides a pipeline at spaces, so its expressions have none.
func split(pipeline string) (args [][]byte) {
	for word := range strings.FieldsSeq(pipeline) {
		args = append(args, []byte(word))
	}
	return args
}

func parse(pipeline string, computed ...string) (*Plan, error) {
	p := NewParser(Config{
		IsField:   func(name string) bool { return slices.Contains([]string{"genre", "price", "tags"}, name) },
		Parameter: func(name string) ([]byte, bool) { return []byte("7"), name == "seven" },
	})
	for args := split(pipeline); len(args) > 0; {
		n, err := p.Step(args)
		if err != nil {
			return nil, err
		}
		if n == 0 {
			return nil, fmt.Errorf("%s is not a step", args[0])
		}
		for _, arg := range args[:n] {
			clear(arg)
		}
		args = args[n:]
	}
	return p.Finish(computed)
}

func mustParse(t testing.TB, pipeline string, computed ...string) *Plan {
	t.Helper()
	plan, err := parse(pipeline, computed...)
	require.NoError(t, err, pipeline)
	return plan
}

// collect adds documents to a new Partial, and overwrites the bytes of each row afterwards.
func collect(plan *Plan, documents []document) (*Partial, error) {
	a := plan.NewPartial()
	buffer := make([]byte, 0, 1024)
	borrow := func(v Value) Value {
		if v.Kind() != KindString {
			return v
		}
		buffer = v.AppendText(buffer)
		return String(buffer[len(buffer)-len(v.Text()):])
	}
	for _, d := range documents {
		buffer = append(buffer[:0], d.key...)
		r := Row{Key: buffer, Rank: d.rank}
		for _, input := range plan.Inputs() {
			switch input.Name {
			case "__key":
				r.Values = append(r.Values, String(r.Key))
			case "__score":
				r.Values = append(r.Values, Number(-d.rank))
			default:
				r.Values = append(r.Values, borrow(d.fields[input.Name]))
			}
		}
		for _, name := range []string{"genre", "price", "note"} {
			r.All = append(r.All, Field{borrow(String(name)).Text(), borrow(d.fields[name])})
		}
		if err := a.Add(&r); err != nil {
			return nil, err
		}
		clear(buffer)
	}
	return a, nil
}

func run(plan *Plan, documents []document) (Result, error) {
	a, err := collect(plan, documents)
	if err != nil {
		return Result{}, err
	}
	return a.Finish(0)
}

func show(result Result) string {
	text := fmt.Append(nil, result.Total)
	for _, row := range result.Rows {
		text = append(text, " |"...)
		for _, f := range row {
			value := string(f.Value.AppendText(nil))
			text = fmt.Appendf(text, " %s=%s", f.Name, [...]string{"missing", "null", value, value, "[" + value + "]"}[f.Value.Kind()])
		}
	}
	return string(text)
}

const key = "LOAD 3 @__key AS k "

var pipelines = [][2]string{
	{"", "5 | | | | |"},
	{key, "5 | k=e | k=a | k=b | k=c | k=d"},
	{"load 5 note $.x as x @price limit 1 2", "5 | x=null price=5 | note=3 price=10"},
	{"LOAD * LIMIT 2 1", "5 | genre=crime price=10 note=3"},
	{"LOAD * LIMIT 2 1 APPLY @note*2 AS price", "5 | note=3 price=6 genre=crime"},
	{"LOAD 4 price price AS old APPLY @price*2 AS price LIMIT 0 1", "5 | price=15 old=7.5"},
	{"APPLY @price+1 LIMIT 0 1 LOAD 1 __key", "5 | price=7.5 @price+1=8.5 __key=e"},
	{"FILTER @price>$seven", "2 | price=7.5 | price=10"},
	{"FILTER !exists(@price) APPLY @price+1 AS next", "1 | next=null"},

	{key + "SORTBY 1 @price", "5 | k=a price=5 | k=d price=5 | k=e price=7.5 | k=b price=10 | k=c"},
	{key + "SORTBY 2 @price DESC", "5 | k=b price=10 | k=e price=7.5 | k=a price=5 | k=d price=5 | k=c"},
	{key + "SORTBY 4 genre asc k desc MAX 2", "5 | k=c genre=crime | k=b genre=crime"},
	{key + "SORTBY 1 @k MAX 3 LIMIT 2 5", "5 | k=c"},
	{key + "SORTBY 1 @k MAX 3 LIMIT 4 5", "5"},
	{key + "LIMIT 1 2 SORTBY 2 @k DESC", "5 | k=d | k=c"},
	{key + "SORTBY 1 @k MAX 3 SORTBY 2 @k DESC", "5 | k=c | k=b | k=a"},
	{key + "SORTBY 2 @k DESC SORTBY 1 @price MAX 2", "5 | k=d price=5 | k=a price=5"},
	{key + "SORTBY 1 @k FILTER @k!='a' LIMIT 0 2", "4 | k=b | k=c"},
	{key + "SORTBY 1 @k LIMIT 0 2 FILTER @k!='a'", "1 | k=b"},
	{key + "LIMIT 1 3 LIMIT 1 3", "5 | k=b | k=c"},
	{key + "LIMIT 0 0", "5"},
	{key + "LIMIT 4 18446744073709551615", "5 | k=d"},
	{key + "LIMIT 18446744073709551615 18446744073709551615 LIMIT 9223372036854775807 1", "5"},

	{"GROUPBY 1 @genre", "3 | genre=crime | genre=poetry | genre=null"},
	{"GROUPBY 0", "1 |"},
	{"FILTER 0 GROUPBY 0 REDUCE COUNT 0", "0"},
	{"GROUPBY 2 @price @genre REDUCE COUNT 0 AS n LIMIT 0 2", "5 | price=5 genre=crime n=1 | price=5 genre=poetry n=1"},
	{"GROUPBY 0 REDUCE COUNT 0 AS n REDUCE SUM 1 @price AS sum REDUCE AVG 1 price AS avg", "1 | n=5 sum=27.5 avg=6.875"},
	{"GROUPBY 0 REDUCE MIN 1 @price AS min REDUCE MAX 1 @price AS max", "1 | min=5 max=10"},
	{"GROUPBY 0 REDUCE COUNT_DISTINCT 1 @price AS n REDUCE TOLIST 1 @price AS all", "1 | n=3 all=[5,7.5,10]"},
	{"LOAD 1 note GROUPBY 0 REDUCE AVG 1 @note AS avg REDUCE MIN 1 @note AS min", "1 | avg=3 min=3"},
	{
		"LOAD 1 v GROUPBY 0 REDUCE SUM 1 v AS a REDUCE AVG 1 v AS b REDUCE MIN 1 v AS c REDUCE MAX 1 v AS d REDUCE TOLIST 1 v AS e " +
			"REDUCE COUNT_DISTINCT 1 v AS f REDUCE FIRST_VALUE 1 v AS g",
		"1 | a=nan b=nan c=inf d=-inf e=[] f=0 g=null",
	},
	{key + "GROUPBY 0 REDUCE FIRST_VALUE 1 @k AS k REDUCE FIRST_VALUE 1 @genre AS genre", "1 | k=e genre=null"},
	{key + "GROUPBY 0 REDUCE FIRST_VALUE 3 @k BY @price AS low REDUCE FIRST_VALUE 4 @k by @price desc AS high", "1 | low=a high=b"},
	{key + "SORTBY 2 @k DESC GROUPBY 1 @genre REDUCE FIRST_VALUE 1 @k AS k LIMIT 0 1", "3 | genre=crime k=c"},
	{
		"GROUPBY 0 REDUCE COUNT 0 REDUCE FIRST_VALUE 4 @genre BY @price DESC",
		"1 | __generated_aliascount=5 __generated_aliasfirst_valuegenre,by,price,desc=crime",
	},
	{"LIMIT 0 2 GROUPBY 0 REDUCE SUM 1 @price AS sum", "1 | sum=12.5"},
	{"LOAD * GROUPBY 1 @note", "3 | note=3 | note=x | note=null"},
	{"GROUPBY 1 @genre REDUCE COUNT 0 AS n FILTER exists(@genre) SORTBY 1 @n MAX 1 APPLY @n*2 AS n", "2 | genre=poetry n=2"},
	{"GROUPBY 1 @genre REDUCE COUNT 0 AS n GROUPBY 1 @n REDUCE COUNT 0 AS genres", "2 | n=1 genres=2 | n=3 genres=1"},

	{"APPLY split(@tags) AS t GROUPBY 1 @t REDUCE COUNT 0 AS n", "4 | t=long n=2 | t=new n=1 | t=old n=2 | t=null n=2"},
	{"LIMIT 0 1 APPLY split('a,b') AS x APPLY split('1,2') AS y GROUPBY 2 @x @y", "4 | x=a y=1 | x=a y=2 | x=b y=1 | x=b y=2"},
	{"APPLY split('') AS t GROUPBY 1 @t", "1 | t=null"},
	{"APPLY split(@tags) AS t GROUPBY 0 REDUCE TOLIST 1 @t AS all", "1 | all=[long,new,old]"},
}

func TestPipelinesYieldTheirRows(t *testing.T) {
	for _, test := range pipelines {
		result, err := run(mustParse(t, test[0]), books)
		require.NoError(t, err, test[0])
		assert.Equal(t, test[1], show(result), test[0])
	}
}

func TestErrorsSayWhatIsWrong(t *testing.T) {
	repeat := strings.Repeat
	tooMany := MaxProperties + 1
	list := func(n int) string { return "APPLY split('" + repeat("x,", n) + "') AS l " }
	for _, test := range [][2]string{
		{"VERBATIM", "VERBATIM is not a step"},
		{"load", "bad arguments for LOAD: expected the number of arguments"},
		{"LOAD 3 a b", "expected 3 arguments, but only 2 follow"},
		{"LOAD 2 a AS b", "expected a name after AS"},
		{"APPLY", "bad arguments for APPLY: expected an expression"},
		{"FILTER @price>", "Syntax error at offset 7"},
		{"FILTER $eight", `parameter "eight" is not in PARAMS`},
		{"LIMIT 0 -1", `the number of rows must be an integer of at least 0, not "-1"`},
		{"SORTBY 1 @price MAX", "expected the number of rows after MAX"},
		{"REDUCE COUNT 0", "REDUCE must follow GROUPBY"},
		{"GROUPBY 0 REDUCE STDDEV 1 @price", `reducer "STDDEV" is not supported; the reducers are COUNT, COUNT_DISTINCT, SUM,`},
		{"GROUPBY 0 REDUCE COUNT 1 @price", "COUNT takes no arguments"},
		{"GROUPBY 0 REDUCE SUM 0", "SUM takes one property"},
		{"GROUPBY 0 REDUCE SUM 3 @price BY @price", "SUM takes one property"},
		{"GROUPBY 0 REDUCE FIRST_VALUE 4 @price BY @price UP", "FIRST_VALUE takes a property, optionally"},
		{"GROUPBY 0 REDUCE FIRST_VALUE 2 @price BY", "expected a property"},
		{"GROUPBY 1 @note", `property "note" is not loaded nor in schema`},
		{"GROUPBY 0 REDUCE SUM 1 @note", `property "note" is not loaded`},
		{"GROUPBY 0 REDUCE FIRST_VALUE 3 @price BY @note", `property "note" is not loaded`},
		{"GROUPBY 1 @genre SORTBY 1 @price", `property "price" is not in the result of GROUPBY`},
		{"GROUPBY 1 @genre REDUCE COUNT 0 AS genre", `property "genre" is specified more than once`},
		{"GROUPBY 1 @genre LOAD 1 @price", "LOAD cannot follow GROUPBY"},
		{"APPLY @genre+1 AS x", "an operand of + is not a number"},
		{"GROUPBY 1 @genre FILTER @genre>1", "cannot compare a string with a number"},

		{repeat("FILTER 1 ", MaxSteps+1), "at most 128 steps"},
		{fmt.Sprint("LOAD ", tooMany, repeat(" a", tooMany)), "at most 1024 properties"},
		{"GROUPBY 0" + repeat(" REDUCE COUNT 0", tooMany), "at most 1024 properties"},
		{list(101) + "APPLY @l AS m GROUPBY 2 @l @m", "at most 10000 groups"},
		{list(2000) + "GROUPBY 1 @l REDUCE FIRST_VALUE 1 @l", "and 64 MiB"},
	} {
		plan, err := parse(test[0])
		if err == nil {
			_, err = run(plan, books)
		}
		assert.ErrorContains(t, err, test[1], "%.80s", test[0])
	}
}

func TestInputsListEachNameOnce(t *testing.T) {
	plan := mustParse(t, "LOAD 5 @note __score note AS n FILTER @price>@__score LOAD * SORTBY 2 @other @price", "__score")
	assert.Equal(t, []Input{{Name: "__score"}, {Name: "note"}, {Name: "price"}, {Name: "other"}}, plan.Inputs())
	assert.True(t, plan.LoadsAll())
	assert.False(t, mustParse(t, "LOAD * GROUPBY 1 @genre").LoadsAll())
	assert.Error(t, plan.NewPartial().Add(&Row{}))
}

func TestComputedPropertiesComeFirstWithoutLoad(t *testing.T) {
	result, err := run(mustParse(t, key+"LIMIT 0 2", "__score"), books)
	require.NoError(t, err)
	assert.Equal(t, "5 | __score=1 k=e | __score=0 k=a", show(result))
}

func numbered(n int) []document {
	documents := make([]document, n)
	for i := range documents {
		documents[i] = document{key: fmt.Sprint(i), fields: map[string]Value{"price": Number(float64(i)), "genre": String(fmt.Sprint(i % 3))}}
	}
	return documents
}

func TestOnlyAFinalSortWithoutLimitStopsAtTenRows(t *testing.T) {
	for pipeline, want := range map[string]int{
		"LOAD 1 @price":                             30,
		"SORTBY 1 @price":                           10,
		"SORTBY 1 @price MAX 0":                     10,
		"SORTBY 1 @price MAX 20":                    20,
		"SORTBY 1 @price APPLY 1 LIMIT 0 20":        20,
		"SORTBY 1 @price FILTER 1 LIMIT 0 20":       20,
		"LIMIT 0 20 SORTBY 1 @price":                20,
		"SORTBY 1 @price GROUPBY 1 @price":          30,
		"LIMIT 0 20 GROUPBY 1 price SORTBY 1 price": 10,
	} {
		result, err := run(mustParse(t, pipeline), numbered(30))
		require.NoError(t, err)
		assert.Len(t, result.Rows, want, pipeline)
	}
}

func TestPartialsHoldOnlyWhatTheResultNeeds(t *testing.T) {
	for pipeline, bounded := range map[string]bool{
		"LOAD * LIMIT 2 3": true,
		"SORTBY 2 @price DESC APPLY @price+1 AS next LIMIT 0 5":                  true,
		"LIMIT 0 5 SORTBY 1 @price":                                              true,
		"FILTER @price<5":                                                        true,
		"GROUPBY 1 genre REDUCE SUM 1 price REDUCE FIRST_VALUE 3 price BY price": true,
		"LOAD *":                          false,
		"GROUPBY 1 @price":                false,
		"GROUPBY 0 REDUCE TOLIST 1 price": false,
	} {
		a, err := collect(mustParse(t, pipeline), numbered(1000))
		require.NoError(t, err)
		assert.Equal(t, bounded, a.Size() < 4000, "%s holds %d bytes", pipeline, a.Size())
		assert.Equal(t, bounded, len(a.AppendTo(nil)) < 1000, pipeline)
	}
}

func TestFinishStopsAtItsMemoryLimit(t *testing.T) {
	for _, pipeline := range []string{"LOAD *", "SORTBY 1 @price GROUPBY 0 REDUCE COUNT_DISTINCT 1 @price"} {
		for maxBytes, want := range map[int64]error{2000: ErrTooLarge, 50_000: nil} {
			a, err := collect(mustParse(t, pipeline), numbered(100))
			require.NoError(t, err)
			_, err = a.Finish(maxBytes)
			assert.Equal(t, want, err, pipeline)
		}
	}
}

// adder returns a function that adds a row to one of 16 groups.
func adder(t testing.TB, pipeline string) func() {
	a := mustParse(t, pipeline).NewPartial()
	r := Row{Key: []byte("product:12345"), Values: make([]Value, 2)}
	genre, i := []byte("category-a"), 0
	return func() {
		i++
		genre[len(genre)-1] = 'a' + byte(i%16)
		r.Values[0], r.Values[1] = String(genre), Number(float64(i*7919%100_000)/100)
		if err := a.Add(&r); err != nil {
			t.Fatal(err)
		}
	}
}

var hotPipelines = map[string]string{
	"sum":    "GROUPBY 1 @genre REDUCE COUNT 0 REDUCE SUM 1 @price",
	"first":  "GROUPBY 1 @genre REDUCE FIRST_VALUE 3 @price BY @price REDUCE COUNT_DISTINCT 1 @genre",
	"sorted": "FILTER startswith(@genre,'c')&&@price*2>10 SORTBY 1 @price",
}

func TestRowsThatAreNotKeptAllocateNothing(t *testing.T) {
	for _, pipeline := range hotPipelines {
		assert.Zero(t, testing.AllocsPerRun(2000, adder(t, pipeline)), pipeline)
	}
}

func BenchmarkAdd(b *testing.B) {
	for name, pipeline := range hotPipelines {
		b.Run(name, func(b *testing.B) {
			add := adder(b, pipeline)
			b.ReportAllocs()
			for b.Loop() {
				add()
			}
		})
	}
}

func FuzzPipeline(f *testing.F) {
	for _, test := range pipelines {
		f.Add(test[0])
	}
	f.Fuzz(func(t *testing.T, pipeline string) {
		if plan, err := parse(pipeline); err == nil {
			requireSameResult(t, pipeline, plan, [][]document{books[3:], books[:3]})
		}
	})
}
