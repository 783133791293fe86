package sortedsets

import (
	"bytes"
	"cmp"
	"slices"
)

// scoredMember is a member of a combination's result. The member aliases the store's memory.
type scoredMember struct {
	member []byte
	score  float64
}

// result returns the combination's members, ordered by score and then by member.
func (cb *combination) result() []scoredMember {
	out := cb.compute(cb)
	slices.SortFunc(out, func(a, b scoredMember) int {
		return cmp.Or(cmp.Compare(a.score, b.score), bytes.Compare(a.member, b.member))
	})
	return out
}

// sortSourcesBySize puts the smallest sources first. This determines the order of score aggregation and reduces
// lookups.
func (cb *combination) sortSourcesBySize() {
	slices.SortStableFunc(cb.sources, func(a, b source) int { return cmp.Compare(a.len(), b.len()) })
}

// union returns the distinct members of all sources.
func union(b *combination) (out []scoredMember) {
	b.sortSourcesBySize()
	indexes := map[string]int{}
	for i := range b.sources {
		b.sources[i].each(func(member []byte, score float64) bool {
			if at, again := indexes[string(member)]; again {
				out[at].score = b.aggregate(out[at].score, score)
				return true
			}
			indexes[string(member)] = len(out)
			out = append(out, scoredMember{member, score})
			return true
		})
	}
	return out
}

func intersection(b *combination) (out []scoredMember) {
	b.eachInIntersection(func(member []byte, score float64) bool {
		out = append(out, scoredMember{member, score})
		return true
	})
	return out
}

// eachInIntersection calls f for each member common to all sources, until f returns false.
func (cb *combination) eachInIntersection(f func(member []byte, score float64) bool) (visited int64) {
	cb.sortSourcesBySize()
	others := cb.sources[1:]
	cb.sources[0].each(func(member []byte, score float64) bool {
		visited++
		for i := range others {
			another, exists := others[i].score(member)
			if !exists {
				return true
			}
			score = cb.aggregate(score, another)
		}
		return f(member, score)
	})
	return visited
}

// difference returns the members of the first source that are in no other source.
func difference(b *combination) (out []scoredMember) {
	others := b.sources[1:]
	b.sources[0].each(func(member []byte, score float64) bool {
		for i := range others {
			if _, exists := others[i].score(member); exists {
				return true
			}
		}
		out = append(out, scoredMember{member, score})
		return true
	})
	return out
}
