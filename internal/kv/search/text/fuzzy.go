package text

import "unicode/utf8"

// Neighbors tests whether words are within a Levenshtein distance of one word, counted in characters. It is not safe for concurrent use.
type Neighbors struct {
	word  []rune
	edits int
	row   []int // the distances of the word's prefixes from the part of the other word that has been read
}

// NewNeighbors returns the test for at most that many insertions, deletions and substitutions.
func NewNeighbors(word string, edits int) *Neighbors {
	runes := []rune(word)
	return &Neighbors{word: runes, edits: edits, row: make([]int, len(runes)+1)}
}

// Contains reports whether other is near the word. It compares only prefixes of similar lengths, so its time is linear (Ukkonen, 1985).
func (n *Neighbors) Contains(other []byte) bool {
	if surplus := utf8.RuneCount(other) - len(n.word); max(surplus, -surplus) > n.edits {
		return false
	}
	for i := range n.row {
		n.row[i] = i
	}
	read := 0
	for _, c := range string(other) {
		read++
		first, end := max(read-n.edits-1, 0), min(read+n.edits, len(n.word))
		diagonal := n.row[first]
		n.row[first] = read // exact for the empty prefix, and otherwise more than the edits
		least := read
		for i := first; i < end; i++ {
			if n.word[i] != c {
				diagonal++
			}
			diagonal, n.row[i+1] = n.row[i+1], min(diagonal, n.row[i]+1, n.row[i+1]+1)
			least = min(least, n.row[i+1])
		}
		if least > n.edits {
			return false
		}
	}
	return n.row[len(n.word)] <= n.edits
}
