package sets

import (
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// unionLength and the functions below return the destination key of a store command and an upper bound on the size of
// its result.

func unionLength(st *store.Store, args [][]byte) (key []byte, length int64) {
	for _, source := range args[2:] {
		length += setLength(st, source)
	}
	return args[1], length
}

func interLength(st *store.Store, args [][]byte) (key []byte, length int64) {
	length = setLength(st, args[2])
	for _, source := range args[3:] {
		length = min(length, setLength(st, source))
	}
	return args[1], length
}

func diffLength(st *store.Store, args [][]byte) (key []byte, length int64) {
	return args[1], setLength(st, args[2])
}

func setLength(st *store.Store, key []byte) int64 {
	it, _ := st.Get(key)
	if it.Kind != store.Set {
		return 0
	}
	set := keyspace.OpenSet(st, key, it)
	return set.Bytes()
}
