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

func TestNodesSpreadsZonesFirst(t *testing.T) {
	r := New(members(9, "a", "b", "c"), 128)
	zoneOf := map[string]string{}
	for _, m := range r.Members() {
		zoneOf[m.ID] = m.Zone
	}
	for i := range 1000 {
		nodes := r.Nodes(fmt.Appendf(nil, "key%d", i), 9)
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

func TestNodeIsTheFirstOfNodes(t *testing.T) {
	r := New(members(7, "a", "b"), 128)
	for i := range 1000 {
		key := fmt.Appendf(nil, "key%d", i)
		require.Equal(t, r.Node(key), r.Nodes(key, 1)[0])
		require.Equal(t, r.Nodes(key, 7)[:3], r.Nodes(key, 3))
	}
}

func TestKeysMoveOnlyToNewMember(t *testing.T) {
	before, after := New(members(5), 128), New(members(6), 128)
	moved := 0
	for i := range 10_000 {
		key := fmt.Appendf(nil, "key%d", i)
		if was, is := before.Node(key), after.Node(key); was != is {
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
			require.Equal(t, want.Preference(p, 64), got.Preference(p, 64))
		}
	}
}

func TestEmptyRingHasNoNodes(t *testing.T) {
	r := New(nil, 128)
	require.Empty(t, r.Node([]byte("k")))
	require.Empty(t, r.Nodes([]byte("k"), 3))
	require.Empty(t, r.Preference(0, 64))
}

func TestWeightScalesTheShareOfTheRing(t *testing.T) {
	r := New([]Member{{ID: "small"}, {ID: "big", Weight: 3}}, 256)
	count := map[string]int{}
	for i := range 20_000 {
		count[r.Node(fmt.Appendf(nil, "key%d", i))]++
	}
	require.InDelta(t, 15_000, count["big"], 2000)
}
