package sortedsets

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// sourceBytes is the memory of an open source.
	sourceBytes = 700
	// memberBytes is the memory for a member of a result while that grows, and indexBytes what a union needs besides.
	memberBytes, indexBytes = 96, 64
	// lookupVisits is how many visits take as long as finding a member.
	lookupVisits = 4
)

// sizes describes the sources of a combination.
type sizes struct{ n, first, least, sum int64 }

// work returns the visits and the memory of a combination.
type work func(s sizes) (visits, memory int64)

func unionWork(s sizes) (visits, memory int64) { return s.sum, s.sum * (memberBytes + indexBytes) }
func interWork(s sizes) (visits, memory int64) {
	return s.least * s.n * lookupVisits, s.least * memberBytes
}
func countWork(s sizes) (visits, memory int64) { return s.least * s.n * lookupVisits, 0 }
func diffWork(s sizes) (visits, memory int64)  { return s.first * s.n, s.first * memberBytes }

// costOf returns the Spec.Cost of a command whose numkeys is the argument with an index.
func costOf(f work, numKeys int) func(*store.Store, [][]byte) command.Cost {
	return func(st *store.Store, args [][]byte) command.Cost {
		n, ok := command.ParseInt(args[numKeys])
		keys := args[numKeys+1:]
		if !ok || n < 1 || n > int64(len(keys)) {
			return command.Cost{}
		}
		keys = keys[:n]
		size := func(key []byte) int64 { return command.ElementCount(st, key, store.Set, store.SortedSet) }
		s := sizes{n: n, first: size(keys[0]), least: math.MaxInt32}
		for _, key := range keys {
			members := size(key)
			s.least, s.sum = min(s.least, members), s.sum+members
		}
		visits, memory := f(s)
		cost := command.CostOfVisits(visits, keys, size)
		cost.Memory = memory + n*sourceBytes
		return cost
	}
}

func interCountCost(st *store.Store, args [][]byte) command.Cost {
	cost := costOf(countWork, 1)(st, args)
	cost.Visits = 0 // it may stop early, so it counts them itself
	return cost
}
