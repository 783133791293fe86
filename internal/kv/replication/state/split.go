package state

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Split divides a partition whose store owns the given slots. s keeps the lower ones, and the returned store, which belongs to the
// child partition, takes the upper ones.
func (s *Store) Split(slots ring.Range, request *command.SplitRequest) (child *store.Store, lower, upper ring.Range) {
	lower, upper = request.Cut(slots)
	s.Update(func(st *store.Store) { child = st.Split(lower, upper, request.Into) })
	return child, lower, upper
}
