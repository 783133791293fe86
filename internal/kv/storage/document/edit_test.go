package document

import (
	"bytes"
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

// place is a value in a document and in its model.
type place struct {
	Value
	*node
}

func placesOf(places []place, v Value, n *node) []place {
	places, i := append(places, place{v, n}), 0
	for e := range v.Entries() {
		places, i = placesOf(places, e, n.entries[i]), i+1
	}
	return places
}

func (n *node) remove() {
	n.parent.entries = slices.DeleteFunc(n.parent.entries, func(e *node) bool { return e == n })
}

// merge is the algorithm of RFC 7396.
func (n *node) merge(patch *node) {
	if patch.kind != '{' {
		n.become(patch)
		return
	}
	if n.kind != '{' {
		n.become(&node{kind: '{'})
	}
	for _, m := range patch.entries {
		if n.indexOf(m.name) < 0 {
			n.put(m.name, new(node))
		}
		if target := n.entries[n.indexOf(m.name)]; m.token == "null" {
			target.remove()
		} else {
			target.merge(m)
		}
	}
}

func (g generator) patch(depth int) *node {
	n := &node{kind: '{'}
	for range g.IntN(2 * fewMembers) {
		value := pick(g, &node{token: "null"}, g.value(2, 2))
		if depth > 0 && g.IntN(3) == 0 {
			value = g.patch(depth - 1)
		}
		n.put(pick(g, append(randomNames, "member1", "member200")...), value)
	}
	return n
}

// edit makes the same kind of change to several values, as a command does, in both a document and its model.
func (g generator) edit(t *testing.T, e *Edit, targets []place) {
	with, patch, kind := g.value(pick(g, 0, 0, 5, 5, 400), 3), g.patch(2), g.IntN(7)
	var elements Entries
	elements.AddElement(literal(t, with.String()))
	for _, p := range targets {
		added := new(node)
		added.become(with)
		switch isElement := p.parent != nil && p.parent.kind == '['; {
		case kind == 0 && !p.IsRoot():
			e.Replace(p.Value, literal(t, with.String()))
			p.become(with)
		case kind == 1 && !p.IsRoot():
			e.Remove(p.Value, p.Value)
			p.remove()
		case kind == 2 && p.kind != 0 && !p.IsRoot():
			e.Clear(p.Value)
			p.entries = nil
		case kind == 3 && p.kind == '[':
			e.Append(p.Value, elements)
			p.put("", added)
		case kind == 4 && isElement:
			e.Insert(p.Value, elements)
			added.parent, p.parent.entries = p.parent, slices.Insert(p.parent.entries, slices.Index(p.parent.entries, p.node), added)
		case kind == 5 && p.Type() == String:
			e.Extend(p.Value, literal(t, `"\"],"`))
			p.node.token = strings.TrimSuffix(p.node.token, `"`) + `\"],"`
		case kind == 6 && (p.kind == '{' || !p.IsRoot()):
			e.Merge(p.Value, literal(t, patch.String()))
			p.merge(patch)
		}
	}
}

// targets picks values that are not within each other: a few anywhere, or a run of neighbors.
func (g generator) targets(places []place) (targets []place) {
	var values Matches
	first := g.IntN(len(places))
	if g.IntN(2) == 0 {
		for _, p := range places[first:min(first+pick(g, 3, 30, 1000), len(places))] {
			values.add(p.Value)
		}
	}
	for range g.IntN(4) {
		values.add(places[g.IntN(1+g.IntN(len(places)))].Value)
	}
	for v := range values.Outermost() {
		i, _ := slices.BinarySearchFunc(places, v.start, func(p place, start int) int { return p.start - start })
		targets = append(targets, places[i])
	}
	return targets
}

// requireDirectory recomputes a directory byte by byte.
func requireDirectory(t *testing.T, s *stored) {
	var want directory
	end, depth := 0, 0
	for i, piece := range s.pieces {
		sum := summary{end: end + len(piece), depth: depth, least: depth}
		var commas []int // their depths
		for j, inString := 0, false; j < len(piece); j++ {
			switch c := piece[j]; {
			case c == '\\':
				j++
			case c == '"':
				inString = !inString
			case inString:
			case isOpener(c):
				depth++
			case isCloser(c):
				depth--
				sum.least = min(sum.least, depth)
			case c == ',':
				commas = append(commas, depth)
			}
		}
		require.True(t, len(piece) <= maxPiece || len(commas) <= 1, "piece %d could have been cut", i)
		require.True(t, i == len(s.pieces)-1 || bytes.HasSuffix(piece, []byte(",")), "piece %d has no comma at its end", i)
		sum.commas = len(slices.DeleteFunc(commas, func(d int) bool { return d != sum.least }))
		want, end = want.append(sum), sum.end
	}
	require.Equal(t, []byte(want), s.head)
}

func TestEditsAgreeWithModel(t *testing.T) {
	g, large := generator{seeds.Rand(t)}, 0
	for round := range long.Pick(40, 2000) {
		model := g.value(20, 4)
		if round%4 == 0 {
			model = g.largeValue()
		}
		s := store(model.String())
		for step := 0; step < 20 && s.text().Len() < 200<<10; step++ {
			var e Edit
			text := s.text()
			g.edit(t, &e, g.targets(placesOf(nil, text.Root(), model)))
			u, err := e.Finish(text)
			require.NoError(t, err)
			s.apply(u)
			require.Equal(t, model.String(), s.String())
			if s.pieces != nil {
				requireDirectory(t, s)
				large++
			}
		}
	}
	require.Greater(t, large, 20)
}

func edited(t *testing.T, s *stored, path string, change func(*Edit, Value)) error {
	var e Edit
	text := s.text()
	for _, v := range find(t, text, path) {
		change(&e, v)
	}
	u, err := e.Finish(text)
	if err == nil {
		s.apply(u)
	}
	return err
}

func TestOverlappingChanges(t *testing.T) {
	var nine Entries
	nine.AddElement(literal(t, "9"))
	remove := func(e *Edit, v Value) { e.Remove(v, v) }
	for _, test := range []struct {
		path   string
		change func(*Edit, Value)
		want   string
	}{
		{"$..[0]", remove, "[[]]"},
		{"$[1,0,1]", remove, "[]"},
		{"$[1,1]", func(e *Edit, v Value) { e.Append(v, nine) }, "[[[],[]],[[],9]]"},
		{"$..*", func(e *Edit, v Value) { e.Append(v, nine) }, "[[[9],[9],9],[[9],9]]"},
		{"$..*", func(e *Edit, v Value) { e.Replace(v, literal(t, "0")) }, "[0,0]"},
	} {
		s := store("[[[],[]],[[]]]")
		require.NoError(t, edited(t, s, test.path, test.change))
		require.Equal(t, test.want, s.String(), test.path)
	}
}

func TestEditsKeepToTheLimits(t *testing.T) {
	nested := func(depth int) Literal { return literal(t, strings.Repeat("[", depth)+strings.Repeat("]", depth)) }
	for name, change := range map[string]func(e *Edit, v Value, depth int){
		"replace": func(e *Edit, v Value, depth int) { e.Replace(v, nested(depth-1)) },
		"merge":   func(e *Edit, v Value, depth int) { e.Merge(v, nested(depth-1)) },
		"append":  func(e *Edit, v Value, depth int) { e.Append(v, Entries{[]byte("0,"), depth - 2}) },
		"insert":  func(e *Edit, v Value, depth int) { e.Insert(v, Entries{[]byte("0,"), depth - 1}) },
	} {
		require.NoError(t, edited(t, store("[[]]"), "$[0]", func(e *Edit, v Value) { change(e, v, MaxDepth) }), name)
		require.ErrorIs(t, edited(t, store("[[]]"), "$[0]", func(e *Edit, v Value) { change(e, v, MaxDepth+1) }), ErrTooDeep, name)
	}
	megabyte := literal(t, `"`+strings.Repeat("x", 1<<20)+`"`)
	err := edited(t, store("["+strings.Repeat("0,", 100_000)+"0]"), "$[*]", func(e *Edit, v Value) { e.Replace(v, megabyte) })
	require.ErrorIs(t, err, ErrTooLarge)
}

func TestPiecesFollowTheSizeOfTheDocument(t *testing.T) {
	s, remove := store(records(1000)), func(e *Edit, v Value) { e.Remove(v, v) }
	for i := range 850 {
		require.NoError(t, edited(t, s, []string{"$.items[50]", "$.items[-20]"}[i%2], remove))
	}
	require.NotNil(t, s.pieces)
	require.LessOrEqual(t, len(s.pieces), s.text().Len()/minPiece)
	require.NoError(t, edited(t, s, "$.items[1:]", remove))
	require.Nil(t, s.pieces)
}

// Replicas of all versions must cut a document at the same places, because the state hash covers the pieces.
func TestCuttingRuleIsUnchanged(t *testing.T) {
	s := store(records(1000))
	require.EqualValues(t, 0xd81034f2, crc32.ChecksumIEEE(s.head))
	require.NoError(t, edited(t, s, "$.items[100:700:3].name", func(e *Edit, v Value) { e.Extend(v, literal(t, `" and a few more words"`)) }))
	require.NoError(t, edited(t, s, "$.items[300:395]", func(e *Edit, v Value) { e.Remove(v, v) }))
	require.EqualValues(t, 0x665073b9, crc32.ChecksumIEEE(s.head))
}
