package vm

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestValuesKeepTheirTypeAndContents(t *testing.T) {
	for _, f := range []float64{0, math.Copysign(0, -1), -1.5, math.MaxFloat64, math.Inf(1), math.Inf(-1), math.SmallestNonzeroFloat64} {
		got, ok := Number(f).Number()
		require.True(t, ok)
		require.Equal(t, math.Float64bits(f), math.Float64bits(got))
	}
	for _, bits := range []uint64{math.MaxUint64, ^stringWord, ^tableWord, 0xfff8 << 48} {
		nan := Number(math.Float64frombits(bits))
		require.Equal(t, TypeNumber, nan.Type(), "the NaN %x must not read as a pointer", bits)
		require.False(t, nan.Equals(nan))
	}
	distinct := []Value{Nil, False, True, Number(0), String(""), String("0"), new(Table).Value(), new(Table).Value(), new(Object).Userdata()}
	for i, a := range distinct {
		require.Equal(t, i > 1, a.IsTrue())
		for j, b := range distinct {
			require.Equal(t, i == j, a.Equals(b), "%d and %d", i, j)
			require.Equal(t, i == j, a.Key() == b.Key(), "%d and %d", i, j)
		}
	}
}

func randomKey(random *rand.Rand, size int) Value {
	n := random.IntN(size)
	keys := []Value{
		Number(n), Number(-float64(n)), Number(float64(n) + 0.5), Number(MaxIndex + 1 + n), String(fmt.Sprint("key", n)), Bool(n%2 == 0),
	}
	return keys[random.IntN(len(keys))]
}

func TestTableBehavesLikeAnOrderedMap(t *testing.T) {
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 1))
		table, model := new(Table), map[any]int{}
		var order []any // of the keys that are not list indexes
		size := 1 + random.IntN(60)
		for step := range 10 * size {
			key := randomKey(random, size)
			table.Next(Nil) // it remembers where the fields begin
			if random.IntN(3) == 0 {
				table.Set(key, Nil)
				delete(model, key.Key())
				require.True(t, table.Get(key).IsNil())
				continue
			}
			table.Set(key, Number(step))
			model[key.Key()] = step
			_, isIndex := ListIndex(key)
			if !isIndex && !slices.Contains(order, key.Key()) {
				order = append(order, key.Key())
			}
		}
		var want, got []any
		length := 0
		for i := 1; i < size; i++ {
			if _, ok := model[float64(i)]; ok {
				want, length = append(want, float64(i)), i
			}
		}
		for _, key := range order {
			if _, ok := model[key]; ok {
				want = append(want, key)
			}
		}
		for key, v, _ := table.Next(Nil); !key.IsNil(); key, v, _ = table.Next(key) {
			got = append(got, key.Key())
			require.True(t, v.Equals(Number(model[key.Key()])) && v.Equals(table.Get(key)), "seed %d, key %v", seed, key.Key())
		}
		require.Equal(t, want, got, "seed %d", seed)
		require.Equal(t, length, table.Len(), "seed %d", seed)
	}
}

func TestListKeepsItsElementsWhetherSparseOrDense(t *testing.T) {
	for seed := range uint64(60) {
		random := rand.New(rand.NewPCG(seed, 2))
		table, model := new(Table), map[int]int{}
		for step := range 1000 {
			i := 1 + random.IntN(1<<random.IntN(1+int(seed)%21))
			if random.IntN(3) == 0 {
				table.SetAt(i, Nil)
				delete(model, i)
				require.True(t, table.At(i).IsNil())
			} else {
				table.SetAt(i, Number(step))
				model[i] = step
			}
		}
		var indexes []int
		for key, v := range table.All {
			i, _ := ListIndex(key)
			indexes = append(indexes, i)
			require.True(t, v.Equals(Number(model[i])) && v.Equals(table.At(i)), "seed %d, index %d", seed, i)
		}
		require.Equal(t, slices.Sorted(maps.Keys(model)), indexes, "seed %d", seed)
		require.Equal(t, slices.Max(append(indexes, 0)), table.Len(), "seed %d", seed)
		require.LessOrEqual(t, table.Slots(), min(table.Len(), 1000*slotsPerElement), "seed %d", seed)
	}
}

func TestEmptiedListFreesItsSlots(t *testing.T) {
	table := new(Table)
	for i := 1; i <= 100_000; i++ {
		table.SetAt(i, True)
	}
	for i := 2; i <= 100_000; i++ {
		table.SetAt(i, Nil)
	}
	require.True(t, table.At(1).IsTrue())
	require.Less(t, cap(table.list.slots), 100)
}
