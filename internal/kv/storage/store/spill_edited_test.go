package store

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// thinOut removes every tenth element of the set, in two passes over all its leaves.
func thinOut(s *Store) {
	it, _ := s.Get([]byte("set"))
	c := it.Collection()
	set := s.Tree(nil, Set, 0, c.Trees[0])
	for range 2 {
		for rank := uint32(0); rank < set.Count; rank += 20 {
			p := set.At(rank)
			set.Remove(&p)
		}
	}
	c.Trees[0] = set.Root
	s.Put([]byte("set"), Set, &c, 0)
}

func TestWriteToMoreLeavesThanFitInMemorySpillsThem(t *testing.T) {
	for name, write := range map[string]func(*Store){
		"kept": thinOut,
		"rolled back": func(s *Store) {
			s.Begin()
			thinOut(s)
			s.Rollback()
		},
	} {
		t.Run(name, func(t *testing.T) {
			warm, cold := spilledPair(t)
			cold.Tiering.tier.loadLimit, cold.Tiering.tier.MaySpill = 16<<10, func(int64) bool { return true }
			before := cold.nodes.allocated
			for l := new(Loads); ; require.NoError(t, l.Fetch()) {
				cold.BeginAttempt(l, 0)
				if l.Try(func() { write(cold) }); cold.EndAttempt() {
					break
				}
			}
			write(warm)
			require.Less(t, cold.nodes.allocated-before, 3*cold.Tiering.tier.loadLimit)
			_, files := writeLocal(t, cold) // drops the files without stubs
			defer files.Close()
			require.Equal(t, warm.Hash(), cold.Hash())
		})
	}
}
