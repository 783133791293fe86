package document

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

var compactForms = map[string]string{
	" {\n\t\"b\" : [ 1 , 2 ] ,\r\n \"a\" : { } } ": `{"b":[1,2],"a":{}}`,
	"\ufeff[ ]": `[]`,
	"\ufeff1":   `1`,
	`[1.50,1E+2,-0,12345678901234567890123,1e-999]`:     `[1.50,1E+2,-0,12345678901234567890123,1e-999]`,
	`"\u0041\/\u00e9\ud83d\ude00\uFFFD"`:                "\"A/é😀\ufffd\"",
	`"\u0022\u005C\u000a\u001F\u0000\u007f\b\f\r\t"`:    `"\"\\\n\u001f\u0000` + "\x7f" + `\b\f\r\t"`,
	`{"a":1,"b":2,"\u0061":{"c":[[1]],"c":3}}`:          `{"a":{"c":3},"b":2}`,
	`{"x" :1, "a\/": 2, "a/":3}`:                        `{"x":1,"a/":3}`,
	strings.Repeat("[", 128) + strings.Repeat("]", 128): strings.Repeat("[", 128) + strings.Repeat("]", 128),
}

func TestParseMakesTextCompact(t *testing.T) {
	for src, want := range compactForms {
		require.Equal(t, want, string(literal(t, src).Text))
	}
}

func TestParseRemovesDuplicatesAmongManyNames(t *testing.T) {
	var members []string
	for i := range 10 * fewNames {
		members = append(members, fmt.Sprintf(`"m%d":0`, i))
	}
	all := strings.Join(members, ",")
	require.Equal(t, "{"+strings.Replace(all, `"m7":0`, `"m7":1`, 1)+"}", string(literal(t, "{"+all+`,"m7":1}`).Text))
}

var syntaxErrors = map[string]string{
	``:                             "offset 0: expected a value",
	`hello`:                        "offset 0: expected a value; a string needs double quotes",
	`{'a':1}`:                      "offset 1: expected a name in double quotes",
	`{"a" 1}`:                      "offset 5: expected ':'",
	`{"a":1,}`:                     "offset 7: expected a name",
	`{"a":1]`:                      "offset 6: expected ',' or '}'",
	`[1,]`:                         "offset 3: expected a value",
	`[01]`:                         "offset 2: expected ',' or ']'",
	`[NaN]`:                        "offset 1: expected a value",
	`-`:                            "offset 1: expected a digit",
	`1.e3`:                         "offset 2: expected a digit",
	`1e999`:                        "offset 0: the number is out of range",
	`[1]2`:                         "offset 3: unexpected text after the value",
	`1  2`:                         "offset 3: unexpected text after the value",
	`["abc`:                        "offset 1: the string has no closing quote",
	"\"a\nb\"":                     "offset 2: a control character",
	"\"caf\xe9\"":                  "offset 0: the string is not UTF-8",
	`"\x"`:                         "offset 1: malformed escape",
	`"\u+123"`:                     "offset 1: malformed escape",
	`"\ud83d"`:                     "half of a surrogate pair",
	"[1,\x002]":                    "offset 3: expected a value",
	"\xff\xfe1\x00":                "offset 0: expected a value",
	"1" + strings.Repeat("0", 309): "the number is out of range",
	strings.Repeat("[", 129):       "can be nested 128 levels deep",
}

func TestParseExplainsErrors(t *testing.T) {
	for src, want := range syntaxErrors {
		_, err := Parse([]byte(src), nil)
		require.ErrorContains(t, err, want, "%q", src)
	}
}

func TestParseDoesNotAllocate(t *testing.T) {
	buf := make([]byte, 0, 100)
	for _, src := range []string{`{"a":[1,2.5e3,"é"],"b":null}`, `{"a": [1, 2.5e3, "\u00e9"], "b": null}`} {
		json := []byte(src)
		require.Zero(t, testing.AllocsPerRun(10, func() { _, _ = Parse(json, buf) }), src)
	}
}

func requireParsesLikeLibrary(t *testing.T, src []byte) {
	original := bytes.Clone(src)
	got, err := Parse(src, nil)
	want, wantErr := parseModel(bytes.TrimPrefix(src, []byte(byteOrderMark)))
	require.Equal(t, wantErr == nil, err == nil, "%q: %v; the library: %v", src, err, wantErr)
	require.Equal(t, original, src)
	if err == nil {
		require.Equal(t, want.String(), string(got.Text))
		require.Equal(t, want.depth(), got.Depth)
	}
}

// The space before the second colon makes the parser hash the repeated name in another way.
func TestParseAgreesWithLibraryOnEveryByteOfAWord(t *testing.T) {
	for before := range wordBytes + 1 {
		for c := range 256 {
			text := append(bytes.Repeat([]byte("a"), before), byte(c))
			requireParsesLikeLibrary(t, fmt.Appendf(nil, `{"%s":1,"%[1]s" :"%[1]s","padding":0}`, text))
		}
	}
}

func TestParseAgreesWithLibraryOnDamagedText(t *testing.T) {
	g := generator{seeds.Rand(t)}
	damage := []string{"", " ", "\n", ",", ":", `"`, `\`, "[", "]", "{", "}", "0", "-", ".", "e", `\u00e9`, `\ud83d`, `\ude00`, "\xc3", `"a":0,`}
	for range long.Pick(10_000, 500_000) {
		src := g.value(g.IntN(12), 4).String()
		for range g.IntN(3) {
			i := g.IntN(len(src) + 1)
			src = src[:i] + pick(g, damage...) + src[min(i+g.IntN(2), len(src)):]
		}
		requireParsesLikeLibrary(t, []byte(src))
	}
}

func FuzzParse(f *testing.F) {
	for _, examples := range []map[string]string{compactForms, syntaxErrors} {
		for src := range examples {
			f.Add([]byte(src))
		}
	}
	f.Fuzz(requireParsesLikeLibrary)
}
