package aggregate

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// randomNumber favors numbers whose sums round, cancel or overflow.
func randomNumber(random *rand.Rand) float64 {
	return pick(random, -1.0, 1) * pick(random,
		0, 1, 0.1, 1e16, random.Float64(), random.Float64()*1000, math.Ldexp(random.Float64(), random.IntN(2098)-1074),
		pick(random, math.MaxFloat64, math.SmallestNonzeroFloat64, hugeNumber, math.Nextafter(hugeNumber, 0)))
}

func randomDocuments(random *rand.Rand) []document {
	documents := make([]document, random.IntN(40))
	for i, id := range random.Perm(len(documents)) {
		documents[i] = document{fmt.Sprint(id), pick(random, 0, 0, 1, math.NaN()), map[string]Value{
			"price": Number(randomNumber(random)),
			"genre": pick(random, Value{}, Null(), String("a"), String("b")),
			"tags":  pick(random, Value{}, String(""), String("x"), String("x,y"), String("z,y")),
			"note": pick(random, Value{}, Null(), String("10"), String("8"), String("-0"), String("nan"), Number(9), Number(0),
				Number(math.Copysign(0, -1)), Number(math.NaN()), Number(-math.NaN()), Number(math.Inf(1)), Number(math.Inf(-1))),
		}}
	}
	return documents
}

func randomPipeline(random *rand.Rand) string {
	pipeline := pick(random, "LOAD 2 __key note", "LOAD * LOAD 1 __key")
	names := []string{"@__key", "@price", "@price", "@genre", "@note"}
	if random.IntN(3) == 0 {
		pipeline, names = pipeline+" APPLY split(@tags) AS list", append(names, "@list")
	}
	name := func() string { return pick(random, names...) }
	direction := func() string { return pick(random, "ASC", "DESC") }
	for step := range 1 + random.IntN(4) {
		switch random.IntN(7) {
		case 0:
			pipeline += fmt.Sprintf(" FILTER %s!=%s", name(), name())
		case 1:
			pipeline += fmt.Sprintf(" APPLY abs(%s)/3 AS a%d", name(), step)
			names = append(names, fmt.Sprint("@a", step))
		case 2:
			pipeline += fmt.Sprintf(" LIMIT %d %d", random.IntN(3), random.IntN(20))
		case 3, 4:
			pipeline += fmt.Sprintf(" SORTBY 4 %s %s %s %s MAX %d", name(), direction(), name(), direction(), random.IntN(15))
		default:
			kept := slices.Compact([]string{name(), name()}[:random.IntN(3)])
			pipeline += fmt.Sprintf(" GROUPBY %d %s", len(kept), strings.Join(kept, " "))
			for i, f := range reducerFunctions {
				args := "0"
				if f.takesOrder && random.IntN(2) == 0 {
					args = fmt.Sprintf("4 %s BY %s %s", name(), name(), direction())
				} else if f.takesProperty {
					args = "1 " + name()
				}
				pipeline += fmt.Sprintf(" REDUCE %s %s AS r%d_%d", f.name, args, step, i)
				kept = append(kept, fmt.Sprintf("@r%d_%d", step, i))
			}
			names = kept
		}
	}
	return pipeline
}

// bits encodes a result without rounding its numbers.
func bits(result Result) []byte {
	encoded := fmt.Append(nil, result.Total)
	for _, row := range result.Rows {
		encoded = appendRecord(encoded, &record{all: row})
	}
	return encoded
}

// runDivided gives each part a Partial. It merges the odd ones into the first directly, and the even ones by way of another node.
func runDivided(t *testing.T, plan *Plan, parts [][]document) (Result, error) {
	merge := func(into, from *Partial) {
		encoded := from.AppendTo(nil)
		require.NoError(t, into.Merge(encoded, 0))
		clear(encoded)
	}
	nodes := [2]*Partial{plan.NewPartial()}
	for i, part := range parts {
		switch a, err := collect(plan, part); {
		case err != nil:
			return Result{}, err
		case i == 0:
			nodes[1] = a
		default:
			merge(nodes[i%2], a)
		}
	}
	merge(nodes[1], nodes[0])
	return nodes[1].Finish(0)
}

func requireSameResult(t *testing.T, pipeline string, plan *Plan, parts [][]document) {
	all := slices.Concat(parts...)
	slices.SortFunc(all, func(a, b document) int { return strings.Compare(a.key, b.key) })
	want, wantErr := run(plan, all)
	got, err := runDivided(t, plan, parts)
	require.Equal(t, wantErr == nil, err == nil, "%s: %v, %v", pipeline, wantErr, err)
	require.Equal(t, show(want), show(got), pipeline)
	require.Equal(t, bits(want), bits(got), pipeline)
}

func TestResultsDoNotDependOnPartitionsOrOrder(t *testing.T) {
	random := seeds.Rand(t)
	for range long.Pick(600, 200_000) {
		pipeline := randomPipeline(random)
		parts := make([][]document, 1+random.IntN(6))
		for _, d := range randomDocuments(random) {
			i := random.IntN(len(parts))
			parts[i] = append(parts[i], d)
		}
		requireSameResult(t, pipeline, mustParse(t, pipeline), parts)
	}
}

func TestSumsAreRoundedOnce(t *testing.T) {
	random := seeds.Rand(t)
	for range long.Pick(1000, 500_000) {
		var terms []float64
		for range random.IntN(8) {
			x := randomNumber(random)
			terms = append(terms, pick(random, []float64{x}, []float64{x, x, -x, -x})...)
		}
		random.Shuffle(len(terms), func(i, j int) { terms[i], terms[j] = terms[j], terms[i] })
		var sums [2]exactSum
		exact := new(big.Float).SetPrec(4000)
		for _, x := range terms {
			sums[random.IntN(2)].add(x)
			exact.Add(exact, big.NewFloat(x))
		}
		sums[0].merge(&decoder{rest: string(sums[1].appendTo(nil))})
		want, _ := exact.Float64()
		require.Equal(t, want, sums[0].round(), terms)
	}
}

func TestInfinitiesDecideASum(t *testing.T) {
	var sum exactSum
	for _, x := range []float64{-math.MaxFloat64, -math.MaxFloat64, math.Inf(1)} {
		sum.add(x)
	}
	assert.Equal(t, math.Inf(1), sum.round())
	sum.add(math.Inf(-1))
	assert.True(t, math.IsNaN(sum.round()))
}

var encodedPipelines = []string{
	"LOAD * APPLY split(@tags) AS list SORTBY 1 @price MAX 3",
	"APPLY split(@tags) AS list APPLY @price*1e300 AS huge GROUPBY 1 @genre REDUCE COUNT 0 REDUCE AVG 1 @price REDUCE SUM 1 @huge " +
		"REDUCE MIN 1 @price REDUCE TOLIST 1 @list REDUCE COUNT_DISTINCT 1 @list REDUCE FIRST_VALUE 3 @list BY @price",
	"GROUPBY 0",
}

func encodeBooks(t testing.TB, pipeline string) (*Plan, []byte) {
	plan := mustParse(t, pipeline)
	a, err := collect(plan, books)
	require.NoError(t, err)
	return plan, a.AppendTo(nil)
}

// mergeAnything checks that whatever Merge accepts can be encoded again and finished.
func mergeAnything(t *testing.T, plan *Plan, encoded []byte) {
	a := plan.NewPartial()
	if a.Merge(encoded, 0) == nil {
		require.NoError(t, plan.NewPartial().Merge(a.AppendTo(nil), 0))
		_, err := a.Finish(0)
		require.NoError(t, err)
	}
}

func TestMergeSurvivesCorruptInput(t *testing.T) {
	for i, pipeline := range encodedPipelines {
		plan, encoded := encodeBooks(t, pipeline)
		_, foreign := encodeBooks(t, encodedPipelines[(i+1)%len(encodedPipelines)])
		require.ErrorIs(t, plan.NewPartial().Merge(foreign, 0), errEncoding)
		require.ErrorIs(t, plan.NewPartial().Merge(append(slices.Clone(encoded), 0), 0), errEncoding)
		for offset := range encoded {
			require.ErrorIs(t, plan.NewPartial().Merge(encoded[:offset], 0), errEncoding)
			for _, patch := range []string{"\x00", "\x04", "\xf0\x7f", "\xff\xff\xff\xff\xff\xff\xff\xff\x7f"} {
				corrupt := slices.Clone(encoded)
				copy(corrupt[offset:], patch)
				mergeAnything(t, plan, corrupt)
			}
		}
	}
}

func FuzzMerge(f *testing.F) {
	var plans []*Plan
	for _, pipeline := range encodedPipelines {
		plan, encoded := encodeBooks(f, pipeline)
		plans = append(plans, plan)
		f.Add(encoded)
	}
	f.Fuzz(func(t *testing.T, encoded []byte) {
		for _, plan := range plans {
			mergeAnything(t, plan, encoded)
		}
	})
}
