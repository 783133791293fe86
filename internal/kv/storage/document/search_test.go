package document

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/theory/jsonpath"

	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

const shop = `{"limit":10,"items":[{"id":"a-1","price":8,"tags":["x","y"]},{"id":"B-22","price":12.5,"re":"(?i)^b"},{"id":3}],` +
	`"odd name":{"it's":1,"a-b:c":2,"0":3,"$":4},"$ref":5}`

var pathExamples = map[string]string{
	`$.items[0].id`:                              `"a-1"`,
	`$["items"][-1]['id']`:                       `3`,
	`$.items.[1].["id"]`:                         `"B-22"`,
	`$.items[*].price`:                           `8 12.5`,
	`$..id`:                                      `"a-1" "B-22" 3`,
	`$.items[2,0,0].id`:                          `3 "a-1" "a-1"`,
	`$.items[::-2].id`:                           `3 "a-1"`,
	`$.items[ 1 : 99999999999999999999 ].id`:     `"B-22" 3`,
	`$.items[3]`:                                 ``,
	`$.limit.x`:                                  ``,
	`$['odd name']['it\'s']`:                     `1`,
	`$['odd\u0020name'].a-b:c`:                   `2`,
	`$['odd name'].0`:                            `3`,
	`$['odd name'].$`:                            `4`,
	`$.items[?(@.price<$.limit)].id`:             `"a-1"`,
	`$.items[?@.price==8.0||@.id==3].id`:         `"a-1" 3`,
	`$.items[?(@.price != 8)].id`:                `"B-22" 3`,
	`$.items[?(!@.price)].id`:                    `3`,
	`$.items[?(@.tags[*] == "y")].id`:            `"a-1"`,
	`$.items[?(@.id =~ "-\d{2}$")].id`:           `"B-22"`,
	`$.items[?(@.id =~ @.re)].id`:                `"B-22"`,
	`$.items[?("\u0295" =~ "\p{Ll}")].id`:        `"a-1" "B-22" 3`, // no longer a lowercase letter in Unicode 17
	`$.items[?(@.id =~ 3)].id`:                   ``,
	`$.items[?(@.tags[?(@ > "x")] && 1 < 2)].id`: `"a-1"`,
	`.limit`:         `10`,
	`items[1].price`: `12.5`,
	`["limit"]`:      `10`,
	`..price`:        `8 12.5`,
	`$ref`:           `5`,
}

func TestPathsMatch(t *testing.T) {
	for path, want := range pathExamples {
		require.Equal(t, want, strings.Join(textsOf(find(t, Small([]byte(shop)), path)), " "), path)
		p, _ := ParsePath([]byte(path))
		require.Equal(t, !strings.HasPrefix(path, "$.") && !strings.HasPrefix(path, "$["), p.IsLegacy, path)
	}
}

var pathErrors = map[string]string{
	``:                               "it is empty",
	`$.`:                             "offset 2: expected a name",
	`$..`:                            "offset 3: expected a name",
	`$.first name`:                   `offset 7: expected '.' or '['; write a name with special characters as ["name"]`,
	`$[a]`:                           "offset 2: expected an index",
	`$[1`:                            "offset 3: expected ',' or ']'",
	`$[-]`:                           "offset 3: expected a digit",
	`$["a]`:                          "no closing quote",
	`$[?(@.a = 1)]`:                  "offset 8: expected an operator or ')'",
	`$[?(@.a == b)]`:                 "offset 11: expected a path that starts with @ or $",
	`$[?(@.a in [1])]`:               "offset 8: expected an operator",
	`$[?length(@) > 1]`:              "offset 3: expected a path that starts with @ or $",
	`$[?1]`:                          "expected one of ==",
	`$[?(@.a =~ "(")]`:               "offset 11: expected a regular expression",
	"$.\xff":                         "not UTF-8",
	"$[?" + strings.Repeat("(", 100): "nested more than 64 levels",
	strings.Repeat(".a", 40_000):     "longer than 64 KiB",
}

func TestParsePathExplainsErrors(t *testing.T) {
	for path, want := range pathErrors {
		_, err := ParsePath([]byte(path))
		require.ErrorContains(t, err, want, "%.100s", path)
	}
}

// spelled is a part of a path in the syntax of this package, and with the same meaning in RFC 9535.
type spelled struct{ own, standard string }

func same(s string) spelled { return spelled{s, s} }

func join(format string, parts ...spelled) spelled {
	var own, standard []any
	for _, p := range parts {
		own, standard = append(own, p.own), append(standard, p.standard)
	}
	return spelled{fmt.Sprintf(format, own...), fmt.Sprintf(format, standard...)}
}

func (g generator) name() string {
	return quote(pick(g, pick(g, randomNames...), pick(g, randomNames...), fmt.Sprint("member", g.IntN(2000))))
}

func (g generator) index() string {
	return fmt.Sprint(pick(g, g.IntN(7)-3, g.IntN(7)-3, g.IntN(2000)-1000))
}

func (g generator) selector(depth int) spelled {
	switch kind := g.IntN(7); {
	case kind < 2:
		return same(g.name())
	case kind == 2:
		return same(g.index())
	case kind == 3:
		return same(pick(g, "", g.index()) + ":" + pick(g, "", g.index()) + pick(g, "", ":"+g.index()))
	case kind == 4 || depth == 0:
		return same("*")
	}
	return join("?%s", g.condition(depth))
}

func (g generator) segments(depth int) (path spelled) {
	for range 1 + g.IntN(3) {
		selectors := g.selector(depth)
		if g.IntN(5) == 0 {
			selectors = join("%s, %s", selectors, g.selector(depth))
		}
		path = join("%s"+pick(g, "", "", "", "..")+"[%s]", path, selectors)
	}
	return path
}

func (g generator) condition(depth int) spelled {
	switch kind := g.IntN(6); {
	case kind == 0 && depth > 0:
		return join(pick(g, "%s && %s", "%s || %s", "!(%s || %s)", "(%s || %s)"), g.condition(depth-1), g.condition(depth-1))
	case kind == 1 && depth > 0:
		return join(pick(g, "@%s", "!@%s"), g.segments(depth-1))
	}
	singular := func() string {
		return pick(g, "@", "@", "@["+g.name()+"]", "@["+g.index()+"]", "$["+pick(g, g.name(), g.index())+"]")
	}
	left, right := singular(), pick(g, singular(), pick(g, randomTokens...))
	op, bothExist := pick(g, "==", "!=", "<", "<=", ">", ">="), left
	if right[0] == '@' || right[0] == '$' {
		bothExist += " && " + right
	}
	standard := left + op + right
	if op[0] == '>' { // unlike the RFC, the library has false > true
		standard = right + "<" + op[1:] + left
	}
	if op == "!=" {
		return spelled{left + op + right, "!(" + bothExist + " && " + left + "==" + right + ")"}
	}
	return spelled{left + op + right, "(" + bothExist + " && " + standard + ")"}
}

// normalized returns JSON texts with sorted members and one spelling of each number.
func normalized(t *testing.T, texts []string) []string {
	for i, text := range texts {
		var v any
		require.NoError(t, json.Unmarshal([]byte(text), &v))
		b, err := json.Marshal(v)
		require.NoError(t, err)
		texts[i] = string(b)
	}
	return texts
}

func TestSearchAgreesWithLibrary(t *testing.T) {
	g, matched := generator{seeds.Rand(t)}, 0
	for range long.Pick(300, 20_000) {
		text := g.value(g.IntN(30), 4).String()
		var decoded any
		require.NoError(t, json.Unmarshal([]byte(text), &decoded))
		for range 30 {
			path, want := join("$%s", g.segments(2)), []string{}
			for _, v := range jsonpath.MustParse(path.standard).Select(decoded) {
				b, err := json.Marshal(v)
				require.NoError(t, err)
				want = append(want, string(b))
			}
			got := normalized(t, textsOf(find(t, Small([]byte(text)), path.own)))
			if matched += min(len(got), 1); strings.Contains(text, "{") { // the library visits members in random order
				require.ElementsMatch(t, want, got, "%s in %s", path.own, text)
			} else {
				require.Equal(t, want, got, "%s in %s", path.own, text)
			}
		}
	}
	require.Greater(t, matched, 500)
}

func TestPiecesChangeNeitherMatchesNorSteps(t *testing.T) {
	g := generator{seeds.Rand(t)}
	for range long.Pick(10, 500) {
		text := g.largeValue().String()
		s := store(text)
		for range 40 {
			spelling := join("$%s", g.segments(1)).own
			path, err := ParsePath([]byte(spelling))
			require.NoError(t, err)
			whole, cut := NewSearch(Small([]byte(text))), NewSearch(s.text())
			want, wantErr := whole.Find(path)
			got, err := cut.Find(path)
			require.Equal(t, wantErr, err)
			require.Equal(t, textsOf(valuesOf(want)), textsOf(valuesOf(got)), spelling)
			require.Equal(t, whole.steps, cut.steps, spelling)
		}
	}
}

// records returns an object with an array of n objects between two other members.
func records(n int) string {
	items := make([]string, n)
	for i := range items {
		items[i] = fmt.Sprintf(`{"id":%d,"name":"item number %[1]d","tags":["a","b"],"size":{"w":1.5,"h":2}}`, i)
	}
	return `{"first":1,"items":[` + strings.Join(items, ",") + `],"last":2}`
}

func TestSingularPathsReadFewPieces(t *testing.T) {
	s := store(records(20_000))
	require.Greater(t, len(s.pieces), 300)
	for path, want := range map[string]string{"$.last": "2", "$.items[12345].id": "12345", "$.items[-2].id": "19998"} {
		s.reads = 0
		require.Equal(t, []string{want}, textsOf(find(t, s.text(), path)))
		require.Less(t, s.reads, 10, path)
	}
}

func TestSearchBoundsItsWork(t *testing.T) {
	nested := strings.Repeat("[", 100) + strings.Repeat("]", 100)
	letters := `["` + strings.Repeat("a", 1<<20) + `"]`
	for _, test := range []struct {
		text, path string
		want       error
	}{
		{nested, "$" + strings.Repeat("..*", 20) + ".missing", ErrTooMuchWork},
		{nested, "$" + strings.Repeat("[0,0]", 90) + ".missing", ErrTooMuchWork},
		{nested, "$" + strings.Repeat("..[?@", 20) + ".missing" + strings.Repeat("]", 20), ErrTooMuchWork},
		{letters, "$[" + strings.Repeat("0,", 1000) + "0]", ErrTooMuchWork},
		{letters, `$[?@ =~ "(a?a?){500}b"]`, ErrTooMuchWork},
		{"[" + strings.Repeat("0,", MaxMatches) + "0]", "$[*]", ErrTooManyMatches},
		{"[" + strings.Repeat("0,", MaxMatches) + "0]", "$[::-1]", ErrTooManyMatches},
	} {
		path, err := ParsePath([]byte(test.path))
		require.NoError(t, err)
		s := NewSearch(store(test.text).text())
		s.steps -= long.Pick[int64](baseSteps*15/16, 0)
		_, err = s.Find(path)
		require.ErrorIs(t, err, test.want, "%.100s", test.path)
	}
}

func TestOrdinaryPathsStayFarBelowTheLimit(t *testing.T) {
	text := store(records(5000)).text()
	for _, spelling := range []string{`$..*`, `$..[?(@.size.w > $.last || @.name =~ "(?i)number 4\d{3}$")].id`} {
		path, err := ParsePath([]byte(spelling))
		require.NoError(t, err)
		s := NewSearch(text)
		s.steps -= baseSteps // leaves what a much larger document would have
		matches, err := s.Find(path)
		require.NoError(t, err, spelling)
		require.GreaterOrEqual(t, matches.Len(), 1000, spelling)
	}
}

func TestListOfValuesFitsADocumentOfAnySize(t *testing.T) {
	items := make([]string, 2000)
	for i := range items {
		items[i] = fmt.Sprintf(`{"id":%d,"n":1}`, 10*i)
	}
	path, err := ParsePath([]byte("$" + anyOf("id", 50) + ".id"))
	require.NoError(t, err)
	s := NewSearch(store("[" + strings.Join(items, ",") + "]").text())
	s.steps -= baseSteps
	matches, err := s.Find(path)
	require.NoError(t, err)
	require.Equal(t, []string{"0", "10", "20", "30", "40"}, textsOf(valuesOf(matches)))
}

func TestFilterReadsEachOperandOnce(t *testing.T) {
	s := store(records(500))
	require.Len(t, find(t, s.text(), "$.items[?(@.size.h==$.items[*].id)]"), 500)
	require.Empty(t, find(t, s.text(), "$.items[?(@.size==$.items[*].size.w)]"))
	require.Less(t, s.reads, 500, "the pieces were read for each item")
}

func TestNestedFilterKeepsTheOperandsOfTheOuterOne(t *testing.T) {
	text := Small([]byte(`[{"a":1,"b":[{"a":2,"c":1}]},{"a":3,"b":[{"a":2,"c":2}]}]`))
	for _, path := range []string{`$[?(@.b[?(@.a==2)].c==@.a)].a`, `$[?(@.a==@.b[?(@.a==2)].c)].a`} {
		require.Equal(t, []string{"1"}, textsOf(find(t, text, path)), path)
	}
}

func FuzzPath(f *testing.F) {
	for _, examples := range []map[string]string{pathExamples, pathErrors} {
		for path := range examples {
			f.Add([]byte(path))
		}
	}
	large := store(`[` + strings.Repeat(shop+",", 100) + `0]`)
	whole := []byte(large.String())
	f.Fuzz(func(t *testing.T, src []byte) {
		path, err := ParsePath(src)
		if err != nil {
			require.ErrorAs(t, err, new(*SyntaxError))
			return
		}
		want, wantErr := NewSearch(Small(whole)).Find(path)
		got, err := NewSearch(large.text()).Find(path)
		require.Equal(t, wantErr, err)
		require.Equal(t, textsOf(valuesOf(want)), textsOf(valuesOf(got)))
	})
}

// anyOf returns a filter that compares a member with the numbers below n.
func anyOf(member string, n int) string {
	terms := make([]string, n)
	for i := range terms {
		terms[i] = fmt.Sprintf("@.%s==%d", member, i)
	}
	return "[?(" + strings.Join(terms, "||") + ")]"
}

// BenchmarkSearch shows whether the steps of different paths take a similar time. Otherwise, their limit would not bound a shard's pause.
func BenchmarkSearch(b *testing.B) {
	items, nested := store(records(5000)), store(strings.Repeat("[", 100)+strings.Repeat("]", 100))
	for _, test := range []struct {
		name     string
		document *stored
		path     string
	}{
		{"wildcard", items, "$.items[*].size.w"},
		{"descent", items, "$..h"},
		{"filter", items, "$.items[?(@.id>4000&&@.name!='x')]"},
		{"list", items, "$.items" + anyOf("id", 100)},
		{"join", items, "$.items[?(@.size.w==$.items[:100].id)]"},
		{"strings", items, "$.items[?(@.name<$.items[:100].tags[0])]"},
		{"objects", items, "$.items[?(@==$.items[:10])]"},
		{"pattern", items, `$.items[?(@.name=~"(?i)number 4\d{3}$")]`},
		{"nested", nested, "$..*..*..*.missing"},
		{"unions", nested, "$" + strings.Repeat("[0,0]", 16) + ".missing"},
	} {
		b.Run(test.name, func(b *testing.B) {
			path, err := ParsePath([]byte(test.path))
			require.NoError(b, err)
			var steps int64
			for b.Loop() {
				s := NewSearch(test.document.text())
				_, err = s.Find(path)
				steps += s.Steps()
			}
			require.NoError(b, err)
			b.ReportMetric(float64(b.Elapsed())/float64(steps), "ns/step")
		})
	}
}
