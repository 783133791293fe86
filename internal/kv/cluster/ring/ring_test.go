package ring

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/seeds"
)

// members returns n members, assigned to the zones round-robin. Without zones, all are in the same one.
func members(n int, zones ...string) []Member {
	out := make([]Member, n)
	for i := range out {
		out[i] = Member{ID: fmt.Sprintf("n%d", i)}
		if len(zones) > 0 {
			out[i].Zone = zones[i%len(zones)]
		}
	}
	return out
}

// firstFor returns the node that the slot of a key prefers.
func firstFor(r *Ring, key []byte) string { return r.PreferenceAt(Slot(key))[0] }

func TestPreferenceSpreadsZonesFirst(t *testing.T) {
	r := New(members(9, "a", "b", "c"), 128)
	zoneOf := map[string]string{}
	for _, m := range r.members {
		zoneOf[m.ID] = m.Zone
	}
	for i := range 1000 {
		nodes := r.PreferenceAt(Slot(fmt.Appendf(nil, "key%d", i)))
		require.Len(t, nodes, 9)
		seen := map[string]bool{}
		for i, n := range nodes {
			require.False(t, seen[n], "distinct")
			seen[n] = true
			if i%3 == 2 {
				require.Len(t, map[string]bool{zoneOf[nodes[i]]: true, zoneOf[nodes[i-1]]: true, zoneOf[nodes[i-2]]: true}, 3)
			}
		}
	}
}

func TestKeysMoveOnlyToNewMember(t *testing.T) {
	before, after := New(members(5), 128), New(members(6), 128)
	moved := 0
	for i := range 10_000 {
		key := fmt.Appendf(nil, "key%d", i)
		if was, is := firstFor(before, key), firstFor(after, key); was != is {
			require.Equal(t, "n5", is)
			moved++
		}
	}
	require.InDelta(t, 10_000/6, moved, 500)
}

func TestRingDoesNotDependOnTheOrderOfMembers(t *testing.T) {
	rnd := seeds.Rand(t)
	list := members(8, "a", "b", "c")
	want := New(list, 128)
	for range 20 {
		rnd.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
		got := New(list, 128)
		for p := range 64 {
			require.Equal(t, want.PreferenceAt(uint16(p*256)), got.PreferenceAt(uint16(p*256)))
		}
	}
}

func TestEmptyRingHasNoNodes(t *testing.T) {
	r := New(nil, 128)
	require.Empty(t, r.PreferenceAt(0))
}

func TestWeightScalesTheShareOfTheRing(t *testing.T) {
	r := New([]Member{{ID: "small"}, {ID: "big", Weight: 3}}, 256)
	count := map[string]int{}
	for i := range 20_000 {
		count[firstFor(r, fmt.Appendf(nil, "key%d", i))]++
	}
	require.InDelta(t, 15_000, count["big"], 2000)
}
