package execute_test

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/search/query"
	"github.com/ringkv/ringkv/internal/kv/search/record"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/search/text"
)

// naiveDocument holds the values of each field, as a client has written them. A missing field has none.
type naiveDocument struct {
	key     string
	strings map[string][]string // of tags and texts
	numbers []float64
	points  []record.Point
	vectors [][]float64
}

// naiveSearch answers a request by testing every document.
type naiveSearch struct {
	*query.Request
	definition *schema.Definition
	documents  []*naiveDocument
}

// places returns the word at each place of a text field. A place between two strings has the empty word.
func (s *naiveSearch) places(d *naiveDocument, f *schema.Field, boundary int) (words []string) {
	for i, value := range d.strings[f.Name] {
		if i > 0 {
			words = append(words, make([]string, boundary)...)
		}
		all := strings.Fields(strings.ToLower(value))
		words = append(words, slices.DeleteFunc(all, func(w string) bool { return s.definition.StopWords[w] })...)
	}
	return words
}

func isWord(w *query.Word, f *schema.Field, word string) bool {
	switch {
	case word == "" || !slices.Contains(w.Fields, f):
		return false
	case w.Edits > 0:
		return text.NewNeighbors(string(w.Text), w.Edits).Contains([]byte(word))
	}
	return w.Matches([]byte(word)) || w.Stem != "" && !f.NoStem && (word == w.Stem || text.Stem(word) == w.Stem)
}

// occurrences returns how often a document has a word, without and with the weights of the fields.
func (s *naiveSearch) occurrences(d *naiveDocument, w *query.Word) (count int, weighted float64) {
	for _, f := range w.Fields {
		for _, word := range s.places(d, f, 1) {
			if isWord(w, f, word) {
				count, weighted = count+1, weighted+f.Weight
			}
		}
	}
	return count, weighted
}

func (s *naiveSearch) matches(d *naiveDocument, node query.Node) bool {
	matches := func(child query.Node) bool { return s.matches(d, child) }
	switch n := node.(type) {
	case *query.And:
		return !slices.ContainsFunc(n.Children, func(child query.Node) bool { return !matches(child) }) && s.isClose(d, n)
	case *query.Or:
		return slices.ContainsFunc(n.Children, matches)
	case *query.Not:
		return !matches(n.Child)
	case *query.Optional:
		return true
	case *query.Weighted:
		return matches(n.Child)
	case *query.Word:
		count, _ := s.occurrences(d, n)
		return count > 0
	case *query.Tags:
		return slices.ContainsFunc(d.strings[n.Field.Name], func(tag string) bool {
			return tag != "" && slices.ContainsFunc(n.Patterns, func(p query.Pattern) bool { return p.Matches([]byte(strings.ToLower(tag))) })
		})
	case *query.Range:
		return slices.ContainsFunc(d.numbers, func(x float64) bool { return n.Min <= x && x <= n.Max })
	case *query.Circle:
		return slices.ContainsFunc(d.points, func(p record.Point) bool { return p.MetersTo(n.Center) <= n.Meters })
	case *query.Missing:
		return len(d.strings[n.Field.Name]) == 0
	case *query.Empty:
		return slices.Contains(d.strings[n.Field.Name], "")
	case *query.Keys:
		return slices.ContainsFunc(n.Names, func(name []byte) bool { return string(name) == d.key })
	case *query.VectorRange:
		return d.distance(n.Distance) <= n.Radius
	}
	panic(node)
}

func (d *naiveDocument) distance(from *query.Distance) float64 {
	least := math.Inf(1)
	for _, v := range d.vectors {
		least = min(least, from.From.Distance(v))
	}
	return least
}

func wordsOf(node query.Node) (words []*query.Word) {
	var children []query.Node
	switch n := node.(type) {
	case *query.Word:
		return []*query.Word{n}
	case *query.And:
		children = n.Children
	case *query.Or:
		children = n.Children
	case *query.Weighted:
		children = []query.Node{n.Child}
	}
	for _, child := range children {
		words = append(words, wordsOf(child)...)
	}
	return words
}

// isClose tries every choice of a place for each child with words.
func (s *naiveSearch) isClose(d *naiveDocument, n *query.And) bool {
	var children [][]*query.Word
	for _, child := range n.Children {
		if words := wordsOf(child); len(words) > 0 {
			children = append(children, words)
		}
	}
	if n.Proximity == nil || len(children) < 2 {
		return true
	}
	var words []string
	var fields []*schema.Field // of each word
	for _, f := range s.definition.Fields {
		if f.Type == schema.Text {
			own := s.places(d, f, 100)
			words, fields = append(words, own...), append(fields, slices.Repeat([]*schema.Field{f}, len(own))...)
		}
	}
	var try func(chosen []int) bool
	try = func(chosen []int) bool {
		if len(chosen) == len(children) {
			first, last := slices.Min(chosen), slices.Max(chosen)
			return last-first+1-len(chosen) <= n.Proximity.Slop && (n.Proximity.Slop > 0 || fields[first] == fields[last])
		}
		for place, word := range words {
			isInOrder := !n.Proximity.InOrder || len(chosen) == 0 || place > chosen[len(chosen)-1]
			if isInOrder && slices.ContainsFunc(children[len(chosen)], func(w *query.Word) bool { return isWord(w, fields[place], word) }) &&
				try(append(slices.Clip(chosen), place)) {
				return true
			}
		}
		return false
	}
	return try(nil)
}

func (s *naiveSearch) length(d *naiveDocument) (length float64) {
	for _, f := range s.definition.Fields {
		if f.Type == schema.Text {
			length += f.Weight * float64(len(s.places(d, f, 1)))
		}
	}
	return length
}

// scorer returns the function that computes BM25.
func (s *naiveSearch) scorer() func(*naiveDocument, query.Node) float64 {
	all, total, having := float64(len(s.documents)), 0.0, make([]float64, len(s.Words))
	for _, d := range s.documents {
		total += s.length(d)
		for i, w := range s.Words {
			if s.matches(d, w) {
				having[i]++
			}
		}
	}
	var score func(d *naiveDocument, node query.Node) float64
	score = func(d *naiveDocument, node query.Node) (sum float64) {
		if !s.matches(d, node) {
			return 0
		}
		var children []query.Node
		switch n := node.(type) {
		case *query.Word:
			_, f := s.occurrences(d, n)
			return math.Log(1+(all-having[n.Number]+0.5)/(having[n.Number]+0.5)) * f * 2.2 / (f + 1.2*(0.25+0.75*s.length(d)/(total/all)))
		case *query.Weighted:
			return n.Weight * score(d, n.Child)
		case *query.Optional:
			children = []query.Node{n.Child}
		case *query.And:
			children = n.Children
		case *query.Or:
			children = n.Children
		}
		for _, child := range children {
			sum += score(d, child)
		}
		return sum
	}
	return score
}

// run returns what cluster.search does, for a request with NOCONTENT. Scores are rounded as there, so it breaks more ties by key.
func (s *naiveSearch) run() []string {
	found := slices.DeleteFunc(slices.Clone(s.documents), func(d *naiveDocument) bool {
		return !s.matches(d, s.Root) || s.Nearest != nil && len(d.vectors) == 0
	})
	scores := map[*naiveDocument]float64{}
	for _, d := range found {
		scores[d] = 1
	}
	if s.NeedsStatistics() {
		score := s.scorer()
		for d := range maps.Keys(scores) {
			scores[d] = score(d, s.Root)
		}
	}
	sortBy := func(compare func(a, b *naiveDocument) int) {
		slices.SortFunc(found, func(a, b *naiveDocument) int { return cmp.Or(compare(a, b), cmp.Compare(a.key, b.key)) })
	}
	if s.Nearest != nil {
		sortBy(func(a, b *naiveDocument) int {
			return cmp.Compare(a.distance(s.Nearest.Distance), b.distance(s.Nearest.Distance))
		})
		found = found[:min(len(found), s.Nearest.K)]
	} else {
		sortBy(func(a, b *naiveDocument) int { return cmp.Compare(float32(scores[b]), float32(scores[a])) })
	}
	if s.Sort != nil {
		sortBy(s.compare)
	}
	lines := []string{fmt.Sprint(len(found))}
	for _, d := range found[min(len(found), s.Offset):min(len(found), s.Offset+s.Limit)] {
		if lines = append(lines, d.key); s.WithScores {
			lines[len(lines)-1] += fmt.Sprintf(" %.9g", scores[d])
		}
	}
	return lines
}

func (s *naiveSearch) compare(a, b *naiveDocument) int {
	switch f := s.Sort.Field; {
	case f == nil:
		distance := func(d *naiveDocument) []float64 {
			return []float64{d.distance(s.Sort.Distance)}[:min(1, len(d.vectors))]
		}
		return compareFirst(distance(a), distance(b), s.Sort.Descending)
	case f.Type == schema.Numeric:
		return compareFirst(a.numbers, b.numbers, s.Sort.Descending)
	case f.KeepsCase:
		return compareFirst(a.strings[f.Name], b.strings[f.Name], s.Sort.Descending)
	default:
		lower := func(d *naiveDocument) (values []string) {
			for _, value := range d.strings[f.Name] {
				values = append(values, strings.ToLower(value))
			}
			return values
		}
		return compareFirst(lower(a), lower(b), s.Sort.Descending)
	}
}

func compareFirst[T cmp.Ordered](a, b []T, descending bool) int {
	switch {
	case len(a) == 0 || len(b) == 0:
		return len(b) - len(a)
	case descending:
		return cmp.Compare(b[0], a[0])
	}
	return cmp.Compare(a[0], b[0])
}
