package index

import (
	"math"
	"slices"
	"sort"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/ringkv/ringkv/internal/kv/search/query"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// Scores follow Okapi BM25 (Robertson and Zaragoza, 2009, section 3), with the usual constants and Lucene's inverse document frequency.
// A word counts once, whatever the number of terms that it matches by stem, pattern or edit distance. Its frequency and the length
// of a document are sums over the text fields, each multiplied by its weight.
//
// The sums are in an order that does not depend on the segments, and conversions keep the compiler from fusing operations. A document
// thus gets the same score in any partition.
const k1, b = 1.2, 0.75

// Statistics holds what scores need to know about all documents. Add combines several partitions.
type Statistics struct {
	Documents int
	// Lengths has the number of words in each field, and Frequencies the number of documents with each of Query.Words.
	Lengths, Frequencies []int
}

// NewStatistics returns the statistics of no documents.
func NewStatistics(d *schema.Definition, q *query.Query) *Statistics {
	return &Statistics{Lengths: make([]int, len(d.Fields)), Frequencies: make([]int, len(q.Words))}
}

// Add adds the statistics of other documents, for the same index and query.
func (s *Statistics) Add(other *Statistics) {
	s.Documents += other.Documents
	for i, n := range other.Lengths {
		s.Lengths[i] += n
	}
	for i, n := range other.Frequencies {
		s.Frequencies[i] += n
	}
}

// Statistics returns the statistics of the view's documents.
func (v *View) Statistics(q *query.Query) (*Statistics, error) { return v.prepare(q).Statistics() }

// Statistics is like View.Statistics, but does not look up the words again.
func (ms *Matches) Statistics() (*Statistics, error) {
	d := ms.view.definition
	s := NewStatistics(d, ms.query)
	for _, p := range ms.parts {
		docs := p.part.visible(p.part.all)
		s.Documents += int(docs.GetCardinality())
		hidden := roaring.AndNot(p.part.all, docs)
		for _, f := range textFields(d) {
			c := p.column(f)
			s.Lengths[f.Number] += c.valueCount
			for doc := range roaring.Values(hidden) {
				s.Lengths[f.Number] -= c.valuesOf(doc).len()
			}
		}
		for i, w := range p.words {
			if w != nil && w.estimate() > 0 && p.goesOn() {
				s.Frequencies[i] += int(w.apply(docs).GetCardinality())
			}
		}
		if p.err != nil {
			return nil, p.err
		}
	}
	return s, nil
}

func textFields(d *schema.Definition) []*schema.Field {
	return slices.DeleteFunc(slices.Clone(d.Fields), func(f *schema.Field) bool { return f.Type != schema.Text })
}

// Score computes the scores of the matches. s may be nil for a query without words, whose matches all get the score of the definition.
func (ms *Matches) Score(s *Statistics) error {
	d := ms.view.definition
	for _, p := range ms.parts {
		count := int(p.docs.GetCardinality())
		if err := ms.view.grow(8 * count); err != nil {
			return err
		}
		p.scores = make([]float64, count)
		if len(p.scores) > 0 && len(p.words) > 0 {
			newScorer(p, s).add(p.root, p.docs, 1)
		}
		for i, score := range p.scores {
			if len(p.words) == 0 {
				score = 1
			}
			p.scores[i] = min(score, math.MaxFloat64) * d.Score
		}
		if p.err != nil {
			return p.err
		}
	}
	return nil
}

// scorer computes the scores of one part. Its slices are parallel to docs.
type scorer struct {
	*matchedPart
	statistics *Statistics
	sorted     []uint32
	damping    []float64 // the term of BM25 that depends on the length
	frequency  []float64 // of the current word; zero between words
	touched    []int     // the places where frequency is set
}

func newScorer(p *matchedPart, statistics *Statistics) *scorer {
	n := len(p.scores)
	s := &scorer{matchedPart: p, statistics: statistics, sorted: p.docs.ToArray(), damping: make([]float64, n), frequency: make([]float64, n)}
	total := 0.0
	for _, f := range textFields(p.view.definition) {
		total += float64(f.Weight * float64(statistics.Lengths[f.Number]))
		c := p.column(f)
		for i, doc := range s.sorted {
			s.damping[i] += float64(f.Weight * float64(c.valuesOf(doc).len()))
		}
	}
	average := 1.0 // the statistics may be from before the first document arrived
	if total > 0 && statistics.Documents > 0 {
		average = total / float64(statistics.Documents)
	}
	for i, length := range s.damping {
		s.damping[i] = k1 * (1 - b + float64(b*(length/average)))
	}
	return s
}

// add adds the scores of a filter to documents that match it.
func (s *scorer) add(f filter, docs *roaring.Bitmap, weight float64) {
	if docs.IsEmpty() || !(weight > 0) || !s.goesOn() { // nested weights can multiply to NaN
		return
	}
	switch f := f.(type) {
	case *wordFilter:
		s.addWord(f, docs, weight)
	case *andFilter:
		for _, child := range f.children {
			s.add(child, docs, weight)
		}
	case *orFilter:
		for _, child := range f.children {
			s.addIfMatching(child, docs, weight)
		}
	case optionalFilter:
		s.addIfMatching(f.child, docs, weight)
	case weightedFilter:
		s.add(f.filter, docs, weight*f.weight)
	case interruptible:
		s.add(f.filter, docs, weight)
	}
}

func (s *scorer) addIfMatching(f filter, docs *roaring.Bitmap, weight float64) {
	if _, isWord := f.(*wordFilter); !isWord { // a word adds nothing to the documents that lack it anyway
		docs = f.apply(docs)
	}
	s.add(f, docs, weight)
}

func (s *scorer) addWord(w *wordFilter, docs *roaring.Bitmap, weight float64) {
	for _, f := range w.fields {
		for _, terms := range f.terms {
			for term := terms.first; term < terms.end && f.field.Weight > 0 && s.spend(lookupSteps); term++ {
				s.count(f.column, f.column.postingsOf(only(term)), f.field.Weight)
			}
		}
	}
	with, all := float64(s.statistics.Frequencies[w.word.Number]), float64(s.statistics.Documents)
	rarity := math.Log1p((all - with + 0.5) / (with + 0.5))
	for _, i := range s.touched {
		if f := s.frequency[i]; docs == s.docs || docs.Contains(s.sorted[i]) {
			s.scores[i] += float64(weight * (rarity * (f * (k1 + 1) / (f + s.damping[i]))))
		}
		s.frequency[i] = 0
	}
	s.touched = s.touched[:0]
}

// count adds the occurrences of one term to frequency. It walks the shorter of the postings and the matches, and searches the other.
func (s *scorer) count(c *column, postings span, weight float64) {
	add := func(i int, posting uint32) {
		if s.frequency[i] == 0 {
			s.touched = append(s.touched, i)
		}
		s.frequency[i] += float64(weight * float64(c.frequencies[posting]))
	}
	if postings.len() <= len(s.sorted) {
		for from, p := 0, postings.first; p < postings.end; p++ {
			skipped, found := slices.BinarySearch(s.sorted[from:], c.postings.at(p))
			if from += skipped; found {
				add(from, p)
			}
		}
		return
	}
	for i, doc := range s.sorted {
		postings.first += uint32(sort.Search(postings.len(), func(n int) bool { return c.postings.at(postings.first+uint32(n)) >= doc }))
		if postings.len() > 0 && c.postings.at(postings.first) == doc {
			add(i, postings.first)
		}
	}
}
