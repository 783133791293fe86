package state

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Split divides a partition whose store owns the given slots. s keeps the lower half of the slots, and the returned
// store, which belongs to the child partition into, takes the upper half.
func (s *Store) Split(slots ring.Range, into uint32) (child *store.Store, lower, upper ring.Range) {
	lower, upper = slots.Halves()
	s.Update(func(st *store.Store) { child = st.Split(lower, upper, into) })
	return child, lower, upper
}
