package document

import (
	"math"
	"math/big"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTypes(t *testing.T) {
	var names []string
	for e := range literal(t, `[null,false,-7,7.0,1e2,9223372036854775807,9223372036854775808,"",[],{}]`).Value().Entries() {
		names = append(names, e.Type().String())
	}
	require.Equal(t, []string{"null", "boolean", "integer", "number", "number", "integer", "number", "string", "array", "object"}, names)
}

func TestNamesAndStringsAreUnescaped(t *testing.T) {
	m := find(t, Small(literal(t, `{"\"\u00e9\u0001":"\\\n\ud83d\ude00"}`).Text), "$.*")[0]
	require.Equal(t, []string{"\"é\x01", "\\\n😀"}, []string{string(m.Name()), string(m.Content())})
}

func TestArithmeticOnIntegersIsExactOrFails(t *testing.T) {
	edges := []int64{0, 1, -1, 2, -2, 1 << 31, 1 << 32, -1 << 32, math.MaxInt64, math.MaxInt64 - 1, math.MinInt64, math.MinInt64 + 1}
	for _, a := range edges {
		for _, b := range edges {
			x, y := big.NewInt(a), big.NewInt(b)
			operations := map[*big.Int]func(a, b Number) (Number, error){
				new(big.Int).Add(x, y): Number.Add, new(big.Int).Mul(x, y): Number.Multiply,
			}
			for want, operation := range operations {
				got, err := operation(integer(a), integer(b))
				if want.IsInt64() {
					require.NoError(t, err)
					require.Equal(t, integer(want.Int64()), got, "%d and %d", a, b)
				} else {
					require.ErrorIs(t, err, ErrOverflow, "%d and %d", a, b)
				}
			}
		}
	}
	_, err := parseNumber([]byte("1e308")).Multiply(integer(10))
	require.ErrorIs(t, err, ErrNotFinite)
}

func TestFloatsStayFloats(t *testing.T) {
	for f, want := range map[float64]string{
		7: "7.0", 0: "0.0", -2.5: "-2.5", 1e15: "1000000000000000.0", 1e16: "1e16", 1e-5: "0.00001", -1.5e-7: "-1.5e-7", 1e300: "1e300",
	} {
		n := Number{IsFloat: true, Float: f}
		require.Equal(t, want, string(n.AppendTo(nil)))
		require.Equal(t, n, literal(t, want).Value().Number())
	}
}

func TestLargeIntegersCompareExactly(t *testing.T) {
	ids := Small([]byte(`[9007199254740992,9007199254740993,9223372036854775807]`))
	require.Equal(t, []string{"9007199254740993"}, textsOf(find(t, ids, "$[?@ == 9007199254740993]")))
	require.Equal(t, []string{"9007199254740992"}, textsOf(find(t, ids, "$[?@ == 9007199254740992.0]")))
	require.Len(t, find(t, ids, "$[?@ < 9223372036854775808]"), 3)
}

func TestFingerprints(t *testing.T) {
	fingerprint := func(json string) string { return string(literal(t, json).Value().AppendFingerprint(nil)) }
	require.Equal(t, fingerprint(`{"a":[1.50,-0.0],"b":{"x":1e2,"y":2}}`), fingerprint(`{"b":{"y":2,"x":100.0},"a":[1.5,0.0]}`))
	require.NotEqual(t, fingerprint(`[3]`), fingerprint(`[3.0]`))
	require.NotEqual(t, fingerprint(`[1,2]`), fingerprint(`[2,1]`))
}

func TestFormat(t *testing.T) {
	f, text := Format{Newline: []byte("\n"), Indent: []byte("  "), Space: []byte(" ")}, []byte(`{"a":[1,{},[]],"b:,":{"c":"[x]"}}`)
	want := "{\n  \"a\": [\n    1,\n    {},\n    []\n  ],\n  \"b:,\": {\n    \"c\": \"[x]\"\n  }\n}"
	require.Equal(t, want, string(f.Append(nil, text)))
	require.EqualValues(t, len(want), f.Size(text))
}
