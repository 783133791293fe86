package index

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/test/seeds"
)

// The tests of package execute compare whole queries with a scan. These reach the sizes and the accidents that those do not.

func TestIntsTakeAsFewBytesAsTheyNeed(t *testing.T) {
	for width, values := range [][]uint32{{0, 8, 16}, {255, 0, 7}, {1, 256, 65535}, {1<<24 - 1, 65536, 0}, {0, 1 << 31, 0}} {
		a := packInts(values)
		require.EqualValues(t, width, a.width)
		for i, v := range values {
			require.Equal(t, v, a.at(uint32(i)))
		}
	}
}

func TestEncodedNumbersKeepTheirOrder(t *testing.T) {
	const least = math.SmallestNonzeroFloat64
	var last []byte
	for _, n := range []float64{math.Inf(-1), -math.MaxFloat64, -1, -least, 0, least, 1, 1 << 53, math.Inf(1)} {
		term := AppendNumber(nil, n)
		require.Positive(t, bytes.Compare(term, last), n)
		require.Equal(t, n, DecodeNumber(term))
		last = term
	}
	require.Equal(t, AppendNumber(nil, 0), AppendNumber(nil, math.Copysign(0, -1)))
}

func TestLeastEqualsASort(t *testing.T) {
	random := seeds.Rand(t)
	for _, n := range []int{0, 1, 7, 99, 100, math.MaxInt} {
		least := Least[int]{N: n, Compare: cmp.Compare[int]}
		for range 2 {
			var all []int
			for range 100 {
				all = append(all, random.IntN(50))
				least.Add(all[len(all)-1])
				require.LessOrEqual(t, least.Len()/2, n)
			}
			slices.Sort(all)
			require.Equal(t, all[:min(n, len(all))], append([]int{}, least.Take()...))
		}
	}
}

// withKeys returns entries without fields, in one segment for each list of keys.
func withKeys(lists ...[]string) *entries {
	es := &entries{definition: &schema.Definition{}}
	for _, keys := range lists {
		for _, key := range keys {
			es.put([]byte(key), nil)
		}
		es.seal()
	}
	return es
}

func liveKeys(es *entries) (keys []string) {
	es.seal()
	for _, m := range es.members {
		for doc := range m.keys.len {
			if !m.deleted.Contains(doc) {
				keys = append(keys, string(m.keys.at(doc)))
			}
		}
	}
	slices.Sort(keys)
	return keys
}

func TestMergeRepeatsTheDeletionsThatItHasMissed(t *testing.T) {
	es := withKeys([]string{"a", "c", "e"}, []string{"b", "d"}, []string{"f"})
	es.remove([]byte("a"))
	inputs, g := slices.Clone(es.members), merge{}
	for _, m := range inputs {
		g.inputs = append(g.inputs, m.share())
	}
	es.remove([]byte("d"))
	result := newMember(g.run(es.definition))
	es.remove([]byte("f")) // the last of its segment
	g.catchUp(result, inputs)
	es.replace(inputs, result)
	require.Equal(t, []string{"b", "c", "e"}, liveKeys(es))
	require.Equal(t, []*member{result}, es.members)
}

func TestKeyDoesNotReplaceABufferedKeyWithItsHash(t *testing.T) {
	es := &entries{definition: &schema.Definition{}}
	es.buffer.add([]byte("a"), hashOf([]byte("b")), nil, 1)
	es.put([]byte("b"), nil)
	require.Equal(t, []string{"a", "b"}, liveKeys(es))
}

func TestMergesKeepTheSegmentsFew(t *testing.T) {
	es := &entries{definition: &schema.Definition{}}
	for i := range 2000 {
		es.put([]byte(strconv.Itoa(i)), nil)
		es.seal()
		for inputs := chooseMerge(es.members); inputs != nil; inputs = chooseMerge(es.members) {
			g := merge{}
			for _, m := range inputs {
				g.inputs = append(g.inputs, m.share())
			}
			es.replace(inputs, newMember(g.run(es.definition)))
		}
		require.Less(t, len(es.members), 4<<tierBits)
	}
	require.Len(t, liveKeys(es), 2000)
}

func TestWriteLeavesALongTextUnsealed(t *testing.T) {
	d, err := schema.Parse(0, bytes.Fields([]byte("i SCHEMA t TEXT")))
	require.NoError(t, err)
	x := New(Config{Definition: d, OnResize: func(Memory) {}, OnWork: func() {}})
	es := x.entries
	put := func(word string) *longEntry {
		e := extractor{}
		e.add(fieldColumn(d.Fields[0]), bytes.Repeat([]byte(word), maxBufferedBytes))
		es.put([]byte("k"), e.entry.Buf)
		return es.backlog.oldest()
	}
	first := put("b ")
	require.Empty(t, es.members)
	require.Greater(t, es.memory().Live, int64(maxBufferedBytes))
	require.Same(t, first, put("b "))

	seal := first.segment
	first.segment = func() *segment {
		put("c ")
		return seal()
	}
	x.sealLongEntries(0)
	require.Empty(t, es.members, "the text was replaced while it was sealed")
	x.sealLongEntries(0)
	require.Equal(t, []string{"k"}, liveKeys(es))
	require.Nil(t, put("c "), "an unchanged text is sealed again")
}
