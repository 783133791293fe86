package ring

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

// replicaModel changes partitions one step at a time, as their replicas do.
type replicaModel struct {
	inOrder []uint32
	ranges  map[uint32]Range
	extents map[uint32]Extent
}

func newReplicaModel(initial int) *replicaModel {
	m := &replicaModel{ranges: map[uint32]Range{}, extents: map[uint32]Extent{}}
	for p := range initial {
		m.inOrder, m.ranges[uint32(p)] = append(m.inOrder, uint32(p)), Range{p * Slots / initial, (p + 1) * Slots / initial}
	}
	return m
}

func (m *replicaModel) apply(t *testing.T, e Event, at int) {
	i, before := slices.Index(m.inOrder, e.Lower), m.ranges[e.Lower]
	require.GreaterOrEqual(t, i, 0, "%+v", e)
	if e.Merge == 0 {
		require.True(t, before.CanCut(at), "%+v at %d", e, at)
		m.ranges[e.Lower], m.ranges[e.Child] = before.Cut(at)
		m.inOrder, m.extents[e.Child] = slices.Insert(m.inOrder, i+1, e.Child), ChildExtent(m.ranges[e.Child])
	} else {
		require.Equal(t, e.Child, m.inOrder[i+1], "%+v", e)
		m.inOrder, m.ranges[e.Lower] = slices.Delete(m.inOrder, i+1, i+2), Range{before.First, m.ranges[e.Child].End}
	}
	m.extents[e.Lower] = m.extents[e.Lower].Resized(before, m.ranges[e.Lower])
}

func (m *replicaModel) requireMatches(t *testing.T, slots *SlotMap) {
	require.Equal(t, m.inOrder, slots.InOrder())
	for _, p := range m.inOrder {
		require.Equal(t, m.ranges[p], slots.Ranges[p])
		require.Equal(t, m.extents[p], slots.Extents[p], "routers and replicas must agree on partition %d", p)
		require.Equal(t, m.ranges[p], slots.RangeAt(p, m.extents[p]))
		require.Equal(t, m.extents[p], ExtentOf(WholePartitionKey(0, m.extents[p])))
	}
}

// nextEvent returns a random split or merge, or false. With isTree, it is one that earlier releases know.
func (m *replicaModel) nextEvent(random *rand.Rand, h *History, initial int, isTree bool) (e Event, at int, ok bool) {
	i := random.IntN(len(m.inOrder))
	own := m.ranges[m.inOrder[i]]
	if e.Lower = m.inOrder[i]; random.IntN(2) == 0 {
		if at = own.Middle(); !isTree && random.IntN(3) > 0 {
			at = own.First + random.IntN(own.Len())
		}
		e.Child = uint32(initial + len(h.Splits))
		return e, at, own.CanCut(at)
	}
	if i+1 == len(m.inOrder) {
		return e, 0, false
	}
	e.Child, e.Merge = m.inOrder[i+1], uint64(len(h.Merges(initial))+1)
	return e, 0, !isTree || int(e.Child) >= initial && h.Splits[int(e.Child)-initial].Parent == e.Lower && m.ranges[e.Child].Len() == own.Len()
}

func TestHistoryDescribesAnySplitsAndMerges(t *testing.T) {
	base := seeds.Pick(t)
	for run := range uint64(long.Pick(100, 3000)) {
		random := rand.New(rand.NewPCG(base, run))
		initial, treeSteps := 1<<random.IntN(4), random.IntN(30)
		model, h := newReplicaModel(initial), History{}
		for step := range 40 {
			if step == treeSteps {
				require.True(t, h.IsTree(initial))
				h = withoutNewFields(t, h)
				model.requireMatches(t, NewSlotMap(initial, h))
			}
			e, at, ok := model.nextEvent(random, &h, initial, step < treeSteps)
			if !ok {
				continue
			}
			if model.apply(t, e, at); e.Merge == 0 {
				h.AddSplit(initial, e.Lower, at)
				h.Splits[len(h.Splits)-1].Done = true
			} else {
				h.SetMerge(initial, Merge{Child: e.Child, Into: e.Lower, Number: e.Merge, Done: true})
			}
			require.NoError(t, h.Validate(initial))
			model.requireMatches(t, NewSlotMap(initial, h))
		}
		slots, replayed := NewSlotMap(initial, h), newReplicaModel(initial)
		for _, e := range h.Events(initial) {
			replayed.apply(t, e, slots.First(e.Child))
		}
		replayed.requireMatches(t, slots)
	}
}

// withoutNewFields returns a history as 0.4.0 stores it.
func withoutNewFields(t *testing.T, h History) (old History) {
	var stored struct {
		Splits []struct {
			Parent       uint32
			Done, Merged bool
			Merge        uint64
			Depth        int
		}
	}
	recode := func(from, to any) {
		b, err := json.Marshal(from)
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(b, to))
	}
	recode(h, &stored)
	recode(stored, &old)
	return old
}

func TestWhatEarlierReleasesCannotFollow(t *testing.T) {
	for name, h := range map[string]History{
		"a split beside the middle":          {Splits: []Split{{At: 100, Done: true}}},
		"a merge of an initial partition":    {InitialMerges: []Merge{{Child: 1, Number: 1}}},
		"a merge of a child with a child":    {Splits: []Split{{At: 4096, Done: true, Merge: 1}, {Parent: 2, At: 6144, Done: true}}},
		"a merge into another than a parent": {Splits: []Split{{At: 4096, Done: true, Merge: 1, Into: 3}, {At: 2048, Done: true}}},
	} {
		require.NoError(t, h.Validate(2), name)
		require.False(t, h.IsTree(2), name)
	}
}

func TestMalformedHistories(t *testing.T) {
	for name, h := range map[string]History{
		"a parent that comes later":   {Splits: []Split{{Parent: 2}}},
		"a slot that does not exist":  {Splits: []Split{{At: Slots}}},
		"a merge of the first":        {InitialMerges: []Merge{{Child: 0, Into: 1, Number: 1}}},
		"a merge into nothing":        {InitialMerges: []Merge{{Child: 1, Into: 9, Number: 1}}},
		"a merge into a later range":  {Splits: []Split{{At: 100, Merge: 1, Into: 1}}},
		"a merge of an unknown child": {InitialMerges: []Merge{{Child: 9, Number: 1}}},
	} {
		require.Error(t, h.Validate(2), name)
	}
}

func TestSuccessorsEndAtAMerge(t *testing.T) {
	h := History{Splits: []Split{{At: 1000, Done: true}}}
	successors, exact := NewSlotMap(2, h).Successors(0, 0)
	require.Equal(t, []uint32{0, 2}, successors)
	require.True(t, exact)
	h.SetMerge(2, Merge{Child: 1, Into: 2, Number: 1, Done: true})
	_, exact = NewSlotMap(2, h).Successors(0, 0)
	require.False(t, exact, "partition 2 has slots that partition 0 never had")
}
