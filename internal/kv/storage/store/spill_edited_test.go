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

const (
	editedStrings = 40
	editedLength  = 2 * largeRecord
)

// patchEach changes each long string in three scripts, of which the second is rolled back.
func patchEach(s *Store) {
	for i := range editedStrings {
		key := []byte{byte(i)}
		for script := range 3 {
			s.Begin()
			for offset := range 2 {
				s.Tiering.SpillEditedValues()
				s.PatchString(key, 0, Patch{Offset: 2*script + offset, Bytes: []byte("x")})
			}
			if script == 1 {
				s.Rollback()
			} else {
				s.Commit()
			}
		}
	}
}

func TestWriteToMoreValuesThanFitInMemorySpillsThem(t *testing.T) {
	for name, write := range map[string]func(*Store){
		"kept": patchEach,
		"rolled back": func(s *Store) {
			s.Begin()
			patchEach(s)
			s.Rollback()
		},
		"rolled back after it has grown hot": func(s *Store) {
			s.PatchString([]byte{0}, 0, Patch{Offset: 9, Bytes: []byte("y")})
			s.Begin()
			patchEach(s)
			s.Rollback()
		},
	} {
		t.Run(name, func(t *testing.T) {
			warm, cold := spilledPair(t)
			for i := range editedStrings {
				warm.Set([]byte{byte(i)}, make([]byte, editedLength), 0)
				cold.Set([]byte{byte(i)}, make([]byte, editedLength), 0)
			}
			require.NoError(t, cold.SpillAll())
			cold.Tiering.tier.loadLimit = 2 * editedLength
			before, most := cold.arena.live, int64(0)
			cold.Tiering.tier.MaySpill = func(int64) bool {
				most = max(most, cold.arena.live)
				return true
			}
			for l := new(Loads); ; require.NoError(t, l.Fetch()) {
				cold.BeginAttempt(l, 0)
				l.Try(func() { write(cold) })
				if cold.EndAttempt() {
					break
				}
			}
			write(warm)
			require.Less(t, max(most, cold.arena.live)-before, int64(6*editedLength))
			require.Equal(t, warm.Hash(), cold.Hash())
		})
	}
}
