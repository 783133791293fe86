package bloomfilters

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/bloom"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// blockCost is what a block adds to the store, with room for a new leaf and its entry in the tree.
	blockCost = bloom.MaxBlockBytes + 64
	// itemsInFlight is how many items admission expects earlier writes to add to a filter, which may start new layers.
	itemsInFlight = 1 << 20
)

// reserveLength is the Spec.Length of BF.RESERVE. The command allocates no block, but a filter that cannot be filled is of no use.
func reserveLength(st *store.Store, args [][]byte) (key []byte, length int64) {
	q, problem := parseReserve(args)
	if it, found := st.Head(args[1]); problem != "" || !q.shape.IsValid() || found && it.ExpireAt == 0 {
		return args[1], 0
	}
	return command.LengthAfter(st, args, q.shape.First().Total.Bytes)
}

// length implements Spec.Length.
func (a adder) length(st *store.Store, args [][]byte) (key []byte, length int64) {
	f, items := a.preview(st, args)
	if len(items) == 0 {
		return args[1], 0
	}
	return command.LengthAfter(st, args, f.NewBlocks(items)*blockCost)
}

// allocation implements Spec.Allocation. It reads no block, so it needs no cold ones.
func (a adder) allocation(st *store.Store, args [][]byte) (bytes, limit int64) {
	f, items := a.preview(st, args)
	n := int64(len(items))
	if n == 0 {
		return 0, 0
	}
	return n * blockCost, f.MissingBlocks(n+itemsInFlight) * blockCost
}

// preview returns the filter to which a call adds its items, which must not be saved. There are no items if the arguments are invalid.
// Unless the key holds a filter, the call is assumed to create one, since an earlier write may create or delete the key.
func (a adder) preview(st *store.Store, args [][]byte) (f keyspace.Bloom, items [][]byte) {
	q, problem := a.parse(args)
	if problem != "" {
		return f, nil
	}
	it, _ := st.Get(args[1])
	if it.Kind != store.Bloom {
		it = store.Item{}
	}
	if f = keyspace.OpenBloom(st, args[1], it); !f.Exists() && create(&f, request{shape: q.shape}) != "" {
		return f, nil
	}
	return f, q.items
}
