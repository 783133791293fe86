package sortedsets

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// rangeLength and the functions below return the destination key of a store command and an estimate of the size of
// its result.

func rangeLength(st *store.Store, args [][]byte) (key []byte, length int64) {
	var q rangeQuery
	it, _ := st.Get(args[2])
	if it.Kind != store.SortedSet || !q.parse(args[3:], true, new(command.Reply)) {
		return args[1], 0
	}
	set := keyspace.OpenSortedSet(st, args[2], it)
	from, to := q.find(&set)
	if from == to {
		return args[1], 0
	}
	return args[1], (set.Bytes()/int64(set.Len()) + 1) * int64(to-from)
}

func legacyRangeLength(st *store.Store, args [][]byte) (key []byte, length int64) {
	return args[1], lengthOf(st, args[2])
}

func unionLength(st *store.Store, args [][]byte) (key []byte, length int64) {
	for _, source := range sourceArgs(args) {
		length += lengthOf(st, source)
	}
	return args[1], length
}

func interLength(st *store.Store, args [][]byte) (key []byte, length int64) {
	for i, source := range sourceArgs(args) {
		if n := lengthOf(st, source); i == 0 || n < length {
			length = n
		}
	}
	return args[1], length
}

func diffLength(st *store.Store, args [][]byte) (key []byte, length int64) {
	if sources := sourceArgs(args); len(sources) > 0 {
		length = lengthOf(st, sources[0])
	}
	return args[1], length
}

// sourceArgs returns the source keys of a command of the form destination numkeys key [key ...].
func sourceArgs(args [][]byte) [][]byte {
	n, ok := command.ParseInt(args[2])
	if !ok || n < 1 || n > int64(len(args)-3) {
		return nil
	}
	return args[3 : 3+n]
}

func lengthOf(st *store.Store, key []byte) int64 {
	switch it, _ := st.Get(key); it.Kind {
	case store.SortedSet:
		set := keyspace.OpenSortedSet(st, key, it)
		return set.Bytes()
	case store.Set:
		set := keyspace.OpenSet(st, key, it)
		return set.Bytes()
	}
	return 0
}
