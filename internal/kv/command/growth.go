package command

import "github.com/ringkv/ringkv/internal/kv/store"

// Growth estimates how many bytes a write may add to its partition beyond the size of its arguments; a few bytes of
// arguments can allocate 64 MiB. The caller must hold the store's read lock. A write that fails, or finds a different
// value when it runs, adds less than the estimate, apart from growth already estimated for earlier writes.
func (c *Call) Growth(st *store.Store) (sum int64) {
	if c.Spec.Program == nil {
		return c.Spec.Growth(st, c.Args)
	}
	c.Spec.forEachCommand(c.Args, func(s *Spec, args [][]byte) { sum += s.Growth(st, args) })
	return sum
}

// MayGrow reports whether Growth can be nonzero for the command.
func (s *Spec) MayGrow() bool { return s.Length != nil || s.Program != nil && s.Flags&DenyOOM != 0 }

// Growth is like Call.Growth for a single command with the given arguments.
func (s *Spec) Growth(st *store.Store, args [][]byte) int64 {
	if s.Length == nil {
		return 0
	}
	key, length := s.Length(st, args)
	return max(0, length-ValueLength(st, key)-int64(CommandSize(args)))
}

// ValueLength returns the length of the value at key, for use in Spec.Length.
func ValueLength(st *store.Store, key []byte) int64 {
	it, _ := st.Get(key)
	return int64(len(it.Value))
}
