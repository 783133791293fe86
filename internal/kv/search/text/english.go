package text

import (
	"strings"

	"github.com/blevesearch/snowballstem"
	"github.com/blevesearch/snowballstem/english"
)

// StopWords is a set of lower-case words that are neither indexed nor searched for.
type StopWords map[string]bool

// NewStopWords returns the set of the given words.
func NewStopWords(words []string) StopWords {
	set := make(StopWords, len(words))
	for _, word := range words {
		set[string(AppendLower(nil, []byte(word)))] = true
	}
	return set
}

// DefaultStopWords applies to an index that names none. It must not be modified.
var DefaultStopWords = NewStopWords(strings.Fields(
	"a an and are as at be but by for if in into is it no not of on or such that the their then there these they this to was will with"))

// Only words of these lengths have a stem. The stemmer copies a word for each edit, so the upper limit bounds its work.
const minStemmed, maxStemmed = 4, 64

// Stem returns the English stem of a lower-case word, which may be the word itself.
func Stem(word string) string {
	if len(word) < minStemmed || len(word) > maxStemmed {
		return word
	}
	if last := word[len(word)-1]; last < 'a' || last > 'z' { // spares identifiers and numbers the work
		return word
	}
	env := snowballstem.NewEnv(word)
	english.Stem(env)
	return env.Current()
}
