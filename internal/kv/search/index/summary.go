package index

import (
	"iter"

	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// Summary counts the documents of a view. Add combines several partitions.
type Summary struct {
	Documents int
	// Failures is the number of keys that are left out, because a value does not fit its field. FailedKey is the stored name of the
	// first, and Failure says what is wrong with it.
	Failures  int
	FailedKey []byte
	Failure   []byte
	// Bytes is the memory that the documents take in the index.
	Bytes int
}

// Add adds the summary of other documents.
func (s *Summary) Add(other Summary) {
	if other.Failures > 0 && (s.Failures == 0 || CompareKeys(other.FailedKey, s.FailedKey) < 0) {
		s.FailedKey, s.Failure = other.FailedKey, other.Failure
	}
	s.Documents, s.Failures, s.Bytes = s.Documents+other.Documents, s.Failures+other.Failures, s.Bytes+other.Bytes
}

// Summary returns the summary of the view.
func (v *View) Summary() (total Summary) {
	for _, p := range v.parts {
		docs := p.unexpired(p.all)
		failed := p.failed.apply(docs)
		s := Summary{Failures: int(failed.GetCardinality()), Bytes: p.liveBytes()}
		if s.Documents = int(docs.GetCardinality()) - s.Failures; s.Failures > 0 {
			c := p.columns[failureColumn]
			term, _ := c.first(failed.Minimum())
			s.FailedKey, s.Failure = p.keys.at(failed.Minimum()), c.terms.at(term)
		}
		total.Add(s)
	}
	return total
}

// Tags iterates over the tags that the documents have in a field, in no particular order. It may repeat a tag.
func (v *View) Tags(f *schema.Field) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for _, p := range v.parts {
			c, docs := p.columns[fieldColumn(f)], p.visible(p.all)
			for term := range c.terms.len {
				postings := c.postingsOf(only(term))
				for postings.len() > 0 && !docs.Contains(c.postings.at(postings.first)) {
					postings.first++
				}
				if postings.len() > 0 && !yield(c.terms.at(term)) {
					return
				}
			}
		}
	}
}
