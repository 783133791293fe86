package document

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// node is a naive model of a value. It is read and written with an independent JSON library.
type node struct {
	kind    byte   // '[', '{', or 0 for anything else
	token   string // of anything else
	name    string // of a member
	entries []*node
	parent  *node
}

func parseModel(src []byte) (*node, error) {
	d := jsontext.NewDecoder(bytes.NewReader(src), jsontext.AllowDuplicateNames(true))
	n, err := readNode(d)
	if err != nil {
		return nil, err
	}
	if _, err := d.ReadToken(); !errors.Is(err, io.EOF) {
		return nil, errors.New("text after the value")
	}
	return n, nil
}

func readNode(d *jsontext.Decoder) (*node, error) {
	token, err := d.ReadToken()
	switch {
	case err != nil:
		return nil, err
	case d.StackDepth() > MaxDepth:
		return nil, ErrTooDeep
	case token.Kind() == '"':
		return &node{token: quote(token.String())}, nil
	case token.Kind() == '0':
		_, err := strconv.ParseFloat(token.String(), 64)
		return &node{token: token.String()}, err
	case token.Kind() != '[' && token.Kind() != '{':
		return &node{token: token.String()}, nil
	}
	n := &node{kind: byte(token.Kind())}
	for d.PeekKind() != ']' && d.PeekKind() != '}' {
		var name string
		if n.kind == '{' {
			if token, err = d.ReadToken(); err != nil {
				return nil, err
			}
			name = token.String()
		}
		e, err := readNode(d)
		if err != nil {
			return nil, err
		}
		n.put(name, e)
	}
	_, err = d.ReadToken()
	return n, err
}

func quote(s string) string {
	b, _ := jsontext.AppendQuote(nil, s) // s is valid UTF-8
	return string(b)
}

func (n *node) indexOf(name string) int {
	return slices.IndexFunc(n.entries, func(e *node) bool { return e.name == name })
}

// put appends an entry, or replaces the member with its name.
func (n *node) put(name string, e *node) {
	if e.name, e.parent = name, n; n.kind == '{' && n.indexOf(name) >= 0 {
		n.entries[n.indexOf(name)] = e
	} else {
		n.entries = append(n.entries, e)
	}
}

func (n *node) become(other *node) {
	n.kind, n.token, n.entries = other.kind, other.token, nil
	for _, e := range other.entries {
		copied := new(node)
		copied.become(e)
		n.put(e.name, copied)
	}
}

func (n *node) appendTo(b []byte) []byte {
	if n.kind == 0 {
		return append(b, n.token...)
	}
	b = append(b, n.kind)
	for i, e := range n.entries {
		if i > 0 {
			b = append(b, ',')
		}
		if n.kind == '{' {
			b = append(append(b, quote(e.name)...), ':')
		}
		b = e.appendTo(b)
	}
	return append(b, n.kind+2)
}

func (n *node) String() string { return string(n.appendTo(nil)) }

func (n *node) depth() (depth int) {
	for _, e := range n.entries {
		depth = max(depth, e.depth())
	}
	return depth + min(int(n.kind), 1)
}

// generator makes random values whose strings look like structure.
type generator struct{ *rand.Rand }

var (
	randomNames  = []string{"a", "b", "c", "ab", "", `a":`, "é", "x,y", `\`}
	randomTokens = []string{
		"null", "true", "false", "0", "1", "2", "-1", "1.0", "2.5", "1e2", `""`, `"a"`, `"b"`, `"],"`, `"{\"a\":"`, `"\\"`, `"é\n"`,
	}
)

func pick[T any](g generator, from ...T) T { return from[g.IntN(len(from))] }

// value returns a value with about size entries.
func (g generator) value(size, maxDepth int) *node {
	if size <= 0 || maxDepth == 0 {
		if g.IntN(400) == 0 {
			return &node{token: quote(strings.Repeat("long, ", g.IntN(2*maxPiece/6)))}
		}
		return &node{token: pick(g, randomTokens...)}
	}
	n, count := &node{kind: pick[byte](g, '[', '{')}, pick(g, g.IntN(5), g.IntN(5), g.IntN(size+1))
	for i := range count {
		name := pick(g, randomNames...)
		if count > len(randomNames) && g.IntN(10) > 0 {
			name = fmt.Sprint("member", i)
		}
		n.put(name, g.value(g.IntN(2*size/count+1)-1, maxDepth-1))
	}
	return n
}

func (g generator) largeValue() *node {
	for {
		if n := g.value(3000, 6); len(n.String()) > maxSmall {
			return n
		}
	}
}

// stored is a document as a store keeps it.
type stored struct {
	head   []byte
	pieces [][]byte
	reads  int
}

func store(text string) *stored {
	s := new(stored)
	s.apply(New([]byte(text)))
	return s
}

func (s *stored) apply(u Update) {
	if s.head = u.Head; !u.KeepsPieces {
		s.pieces = nil
	}
	for _, run := range slices.Backward(u.Runs) {
		s.pieces = slices.Replace(s.pieces, run.Index, run.Index+run.Count, run.Pieces...)
	}
}

func (s *stored) Each(i int, f func([]byte) bool) {
	for _, piece := range s.pieces[i:] {
		if s.reads++; !f(piece) {
			return
		}
	}
}

func (s *stored) text() *Text {
	if s.pieces == nil {
		return Small(s.head)
	}
	return Large(s.head, s)
}

func (s *stored) String() string { return string(s.text().Root().AppendTo(nil)) }

func find(t testing.TB, text *Text, path string) []Value {
	t.Helper()
	p, err := ParsePath([]byte(path))
	require.NoError(t, err, path)
	matches, err := NewSearch(text).Find(p)
	require.NoError(t, err, path)
	return valuesOf(matches)
}

func valuesOf(m Matches) []Value { return slices.Collect(m.All()) }

func textsOf(values []Value) []string {
	texts := []string{}
	for _, v := range values {
		texts = append(texts, string(v.AppendTo(nil)))
	}
	return texts
}

func literal(t testing.TB, json string) Literal {
	t.Helper()
	l, err := Parse([]byte(json), nil)
	require.NoError(t, err)
	return l
}
