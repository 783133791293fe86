package expression

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

var (
	names = []string{"n", "digits", "name", "absent", "null", "time", "place", "binary", "a-b", "$.a.b", "big"}
	row   = []Value{
		Number(6), String("10"), String("Ada Lovelace"), {}, Null(),
		Number(1709214331), // Thursday, 29 February 2024, 13:45:31
		String("13.361389, 38.115556"), String([]byte("a\xffb")), Number(1), Number(2), String(strings.Repeat("x,", MaxComputed/32)),
	}
)

type testScope struct{}

func (testScope) Property(name string) (int, error) {
	if i := slices.Index(names, name); i >= 0 {
		return i, nil
	}
	return 0, errors.New("no property " + name)
}

func (testScope) Parameter(name string) (Value, error) {
	if name == "five" {
		return String("5"), nil
	}
	return Value{}, errors.New("no parameter " + name)
}

func evaluate(source string) (Value, error) {
	x, err := Parse(source, testScope{})
	if err != nil {
		return Value{}, err
	}
	var e Evaluator
	e.Start(row)
	return e.Evaluate(x)
}

func show(v Value) string {
	text := string(v.AppendText(nil))
	return [...]string{"missing", "null", text, "'" + text + "'", "[" + text + "]"}[v.Kind()]
}

var results = map[string]string{
	// Literals and names.
	`1.5e3`: "1500", `.5`: "0.5", `25e-2`: "0.25", `-inf`: "-inf", `+INF`: "inf", `NULL`: "null",
	`"it's"`: "'it's'", `'it\'s'`: "'it's'", `"a\\b\nc"`: `'a\b\nc'`, `''`: "''",
	`@absent`: "missing", `@a\-b + @$.a.b`: "3", `@n-1`: "5", `@n > $five`: "1",

	// Precedence and grouping.
	`1 + 2 * 3`: "7", `(1 + 2) * 3`: "9", `10 - 3 - 2`: "5", `12 / 3 / 2`: "2", `2 * 3 ^ 2`: "18", `2 ^ 3 ^ 2`: "512", `7 % 4 * 2`: "6",
	`-2 ^ 2`: "4", `2 ^ -1`: "0.5", `1 - -@n`: "7", `1 + 1 == 2`: "1", `1 || 0 && 0`: "1", `!@n == 5`: "1", `!0 && 0`: "0", `!!@name`: "1",

	// Arithmetic.
	`@digits + 1`: "11", `"" + 1`: "1", `1 / 0`: "nan", `5.5 % 2`: "1.5", `-7 % 4`: "-3", `1 % 0`: "nan", `inf - inf`: "nan",

	// Comparisons and logic.
	`@digits > 9`: "1", `@digits > "9"`: "0", `@digits == 10`: "1", `@name == 0`: "0", `@name != 0`: "1", `"a" < "b"`: "1",
	`6 <= @n`: "1", `6 >= @n`: "1", `6 < @n`: "0", `6 > @n`: "0", `0/0 < 1`: "0", `1 > 0/0`: "0",
	`"" || 0`: "0", `"0" && 2`: "1", `1 || @name + 1`: "1", `0 && @name + 1`: "0", `!split("")`: "1",

	// Missing values and nulls.
	`@absent + 1`: "null", `@null * 2`: "null", `@absent < 1`: "0", `@absent >= 1`: "0", `@absent == 0`: "0", `@absent != 0`: "1",
	`@absent == @null`: "1", `!@absent`: "1", `strlen(@absent)`: "null", `abs(@null)`: "null", `format(@absent)`: "null",
	`exists(@n)`: "1", `exists("")`: "1", `exists(@absent)`: "0", `exists(@null)`: "0",
	`case(exists(@absent), @name + 1, "none")`: "'none'", `case(@n, @n, @name + 1)`: "6",

	// Numeric functions.
	`abs(-2)`: "2", `ceil(1.2)`: "2", `ceil(-0.5)`: "0", `FLOOR(-1.2)`: "-2", `sqrt("16")`: "4", `sqrt(-1)`: "nan", `abs(@name)`: "nan",
	`log(exp(2))`: "2", `log2(1024)`: "10", `log(0)`: "-inf",

	// String functions.
	`upper("café")`: "'CAFÉ'", `lower(@name)`: "'ada lovelace'", `upper(@binary)`: "'A\xffB'", `lower(@n)`: "null", `strlen("é")`: "2",
	`startswith(@name, "Ada")`: "1", `startswith(@name, "ada")`: "0", `contains("banana", "a")`: "3", `contains("é", "")`: "3",
	`substr("abcdef", 1, 3)`: "'bcd'", `substr("abcdef", -2, 9)`: "'ef'", `substr("abcdef", 1, -2)`: "'bcd'",
	`substr("abc", 4, 1)`: "''", `substr("abc", -4, 2)`: "''", `substr("abc", 0/0, 1)`: "''", `substr("abc", 1, inf)`: "'bc'",
	`format("%s: %s%%", upper(substr(@name, 0, 3)), @n / 4)`: "'ADA: 1.5%'", `format("%s!", @absent)`: "'(null)!'",
	`split(" a , b,,c ")`: "[a,b,c]", `split("_a_;b|c", ";|", "_")`: "[a,b,c]", `split("a,b") == split("a, b")`: "1",

	// Dates.
	`timefmt(@time)`: "'2024-02-29T13:45:31Z'", `timefmt(@time, "%a %e %b, day %j")`: "'Thu 29 Feb, day 060'",
	`timefmt(-1)`: "'1969-12-31T23:59:59Z'", `timefmt(inf)`: "null", `timefmt(@name)`: "null", `timefmt(0, "")`: "null",
	`parsetime(timefmt(@time)) == @time`: "1", `parsetime("2.1.1970", "%d.%m.%Y")`: "86400", `parsetime("soon", "%F")`: "null",
	`@time - minute(@time)`: "31", `timefmt(hour(@time))`: "'2024-02-29T13:00:00Z'", `timefmt(day(@time))`: "'2024-02-29T00:00:00Z'",
	`timefmt(month(@time))`: "'2024-02-01T00:00:00Z'", `year(@time)`: "2024", `monthofyear(@time)`: "1", `dayofyear(@time)`: "59",
	`dayofmonth(@time)`: "29", `dayofweek(@time)`: "4", `day(-0.5)`: "null", `year(@name)`: "null",

	// Distances. A degree of a great circle is 111,226.3 meters.
	`geodistance("0,0", "0,1")`: "111226.3", `geodistance(0, 0, "1,0")`: "111226.3", `geodistance("5,1", 5, 2)`: "111226.3",
	`geodistance(179.5, 0, -179.5, 0)`: "111226.3", `floor(geodistance(@place, 15.087269, 37.502669))`: "166274",
	`geodistance(@name, "0,0")`: "nan", `geodistance("0,91", "0,0")`: "nan", `geodistance(0, 0, 0)`: "nan",
	`geodistance("0,0", "0,0", 1)`: "nan", `geodistance(@absent, 0, 0)`: "null",
}

var failures = map[string]string{
	``:                     "Syntax error at offset 0",
	`1 +`:                  "Syntax error at offset 3 near \"\": expected a value",
	`1 2`:                  "expected an operator",
	`@n = 1`:               `Syntax error at offset 3 near "= 1"`,
	`(1`:                   "expected ')'",
	`"open\"`:              "expected a closing quote",
	`1.2.3`:                "expected a number",
	`@ + 1`:                "expected a name",
	`n + 1`:                "a @property",
	`abs(1 2)`:             "expected ',' or ')'",
	`abs(1,)`:              "Syntax error at offset 6",
	`@other`:               "no property other",
	`$six`:                 "no parameter six",
	`matched_terms()`:      `function "matched_terms" is not supported; the functions are exists, case, abs,`,
	`abs()`:                "abs: it takes 1, not 0",
	`timefmt(1, "", 3)`:    "timefmt: it takes 1 to 2, not 3",
	`@name + 1`:            "an operand of + is not a number",
	`@name < 1`:            "< cannot compare a string with a number",
	`strlen(@n)`:           "strlen: argument 1 must be a string, not a number",
	`substr("a", "0", 1)`:  "substr: argument 2 must be a number, not a string",
	`timefmt(0, 0)`:        "timefmt: argument 2 must be a string",
	`format("%d", 1)`:      "format: only %s and %% are supported",
	`format("100%")`:       "format: only %s and %% are supported",
	`format("%s %s", 1)`:   "format: there are fewer arguments",
	`case(@name+1, 1, 2)`:  "is not a number",
	`!abs(1 && @name + 1)`: "is not a number",
}

func TestExpressionsYieldTheirValues(t *testing.T) {
	for source, want := range results {
		if got, err := evaluate(source); assert.NoError(t, err, source) {
			assert.Equal(t, want, show(got), source)
		}
	}
}

func TestErrorsSayWhatIsWrong(t *testing.T) {
	for source, want := range failures {
		_, err := evaluate(source)
		assert.ErrorContains(t, err, want, source)
	}
}

func TestLimitsAreEnforced(t *testing.T) {
	repeat := strings.Repeat
	for source, want := range map[string]string{
		repeat(" ", MaxLength) + "1":                                    "the limit is 16384",
		repeat("(", MaxDepth) + "1" + repeat(")", MaxDepth):             "more than 128 levels",
		repeat("!", MaxDepth) + "1":                                     "more than 128 levels",
		repeat("-", MaxDepth) + "1":                                     "more than 128 levels",
		repeat("1^", MaxDepth) + "1":                                    "more than 128 levels",
		`format("` + repeat("%s", 17) + `"` + repeat(",@big", 17) + ")": "at most 4 MiB",
		repeat("lower(", 17) + "@big" + repeat(")", 17):                 "at most 4 MiB",
		`split(@big)`:      "at most 4 MiB",
		`split("a", @big)`: "at most 256 bytes",
		`timefmt(0, @big)`: "at most 256 bytes",
	} {
		_, err := evaluate(source)
		assert.ErrorContains(t, err, want, "%.40s", source)
	}
	for _, source := range []string{repeat("(", MaxDepth-1) + "1" + repeat(")", MaxDepth-1), repeat("0||", 5000) + "1"} {
		got, err := evaluate(source)
		require.NoError(t, err)
		assert.Equal(t, Number(1), got)
	}
}

func TestEachRowMayComputeTheFullAmount(t *testing.T) {
	x, err := Parse(`format("%s", @big)`, testScope{})
	require.NoError(t, err)
	var e Evaluator
	for range 17 {
		e.Start(row)
		_, err := e.Evaluate(x)
		require.NoError(t, err)
	}
}

func TestNumbersPrintAsInRedis(t *testing.T) {
	for want, x := range map[string]float64{
		"0": math.Copysign(0, -1), "0.3": 0.30000000000000004, "0.333333333333": 1.0 / 3, "1e-05": 0.00001, "1234.5": 1234.5,
		"4611686018427387904": 1 << 62, "-9223372036854775808": -1 << 63, "9.22337203685e+18": 1 << 63, "1e+20": 1e20,
		"1.23456789012e+12": 1234567890123.5,
	} {
		assert.Equal(t, want, show(Number(x)))
	}
}

func TestCompareOrdersAllKinds(t *testing.T) {
	sorted := []Value{
		{}, Null(), Number(math.NaN()), Number(math.Inf(-1)), Number(9), Number(10), String(""), String("10"), String("9"),
		List(nil), List([]Value{Number(1)}), List([]Value{Number(1), Number(0)}), List([]Value{Number(2)}),
	}
	for i, a := range sorted {
		for j, b := range sorted {
			assert.Equal(t, max(-1, min(1, i-j)), Compare(a, b.Clone()), "%s and %s", show(a), show(b))
		}
	}
}

func TestRandomTokensNeverPanic(t *testing.T) {
	random := seeds.Rand(t)
	operands := strings.Fields(`0 -1 2.5 1e300 inf 0/0 '' 'a,b' "%s%" "%Z%9j" @n @name @absent @null @time @place @binary split(@place)`)
	noise := strings.Fields(`( ) , ! - @ $ \ ' " . e`)
	var generate func(depth int) string
	generate = func(depth int) string {
		switch choice := random.IntN(20); {
		case choice == 0:
			return noise[random.IntN(len(noise))]
		case choice < 6 || depth == 0:
			return operands[random.IntN(len(operands))]
		case choice < 11:
			return generate(depth-1) + operators[random.IntN(len(operators))].token + generate(depth-1)
		}
		f := functions[random.IntN(len(functions))]
		args := make([]string, min(f.most, f.least+random.IntN(3)))
		for i := range args {
			args[i] = generate(depth - 1)
		}
		return f.name + "(" + strings.Join(args, ",") + ")"
	}
	for range long.Pick(10_000, 2_000_000) {
		requireOrdinaryResult(t, generate(random.IntN(4)))
	}
}

func FuzzExpression(f *testing.F) {
	for _, examples := range []map[string]string{results, failures} {
		for source := range examples {
			f.Add(source)
		}
	}
	f.Fuzz(requireOrdinaryResult)
}

func requireOrdinaryResult(t *testing.T, source string) {
	require.NotPanics(t, func() {
		first, _ := evaluate(source)
		second, _ := evaluate(source)
		require.Zero(t, Compare(first, second), source)
	}, source)
}
