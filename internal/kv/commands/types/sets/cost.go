package sets

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// openBytes is the memory of an open set, and seenBytes what a union needs for a member, besides its text.
	openBytes, seenBytes = 300, 64
	// lookupVisits is how many visits take as long as finding a member.
	lookupVisits = 2
)

// visits returns the work of a combination of sets with these sizes: their number, the first, the smallest and the sum.
type visits func(n, first, least, sum int64) int64

func unionVisits(_, _, _, sum int64) int64   { return sum }
func interVisits(n, _, least, _ int64) int64 { return least * n * lookupVisits }
func diffVisits(n, first, _, _ int64) int64  { return first * n }

func (f visits) cost(st *store.Store, keys [][]byte) command.Cost {
	size := func(key []byte) int64 { return command.ElementCount(st, key, store.Set) }
	least, sum := int64(math.MaxInt32), int64(0)
	for _, key := range keys {
		n := size(key)
		least, sum = min(least, n), sum+n
	}
	cost := command.CostOfVisits(f(int64(len(keys)), size(keys[0]), least, sum), keys, size)
	cost.Memory = int64(len(keys)) * openBytes
	return cost
}

// from returns the Spec.Cost of a command whose sources are its arguments from an index on.
func (f visits) from(first int) func(*store.Store, [][]byte) command.Cost {
	return func(st *store.Store, args [][]byte) command.Cost { return f.cost(st, args[first:]) }
}

func unionCost(st *store.Store, args [][]byte) command.Cost {
	cost := visits(unionVisits).cost(st, args[1:])
	for i := 1; i < len(args) && len(args) > 2 && cost.Refusal == ""; i++ {
		n := command.ElementCount(st, args[i], store.Set)
		cost.Memory += n * seenBytes
		if n > 1000 {
			cost.Memory += command.ElementBytes(st, args[i], n)
		}
	}
	return cost
}

func interCountCost(st *store.Store, args [][]byte) command.Cost {
	n, ok := command.ParseInt(args[1])
	if !ok || n < 1 || n > int64(len(args)-2) {
		return command.Cost{}
	}
	cost := visits(interVisits).cost(st, args[2:2+n])
	cost.Visits = 0 // it may stop early, so it counts them itself
	return cost
}
