package text_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/search/text"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

func TestWords(t *testing.T) {
	for s, expected := range map[string][]string{
		" \t,.":                   nil,
		"Hello, WORLD!":           {"hello", "world"},
		"a_b c-d 3.14 it's":       {"a_b", "c", "d", "3", "14", "it", "s"},
		`a\-b c\ d e\\ f\_g h\i\`: {"a-b", "c d", `e\`, "f_g", `h\i\`},
		"ΟΔΟΣ οδος":               {"οδοσ", "οδοσ"},
		"ÉCOLE 中文 A\xffB":         {"école", "中文", "a\xffb"},
	} {
		var words []string
		for word := range text.Words([]byte(s)) {
			words = append(words, string(word))
		}
		assert.Equal(t, expected, words, s)
	}
}

func TestStem(t *testing.T) {
	tooLong := strings.Repeat("run", 30) + "ning"
	for word, stem := range map[string]string{"running": "run", "cities": "citi", "its": "its", "cats2": "cats2", tooLong: tooLong} {
		assert.Equal(t, stem, text.Stem(word))
	}
}

// distance is the definition of the Levenshtein distance.
func distance(a, b []rune) int {
	switch {
	case len(a) == 0 || len(b) == 0:
		return len(a) + len(b)
	case a[0] == b[0]:
		return distance(a[1:], b[1:])
	}
	return 1 + min(distance(a[1:], b), distance(a, b[1:]), distance(a[1:], b[1:]))
}

func TestNeighborsAreWithinTheEditDistance(t *testing.T) {
	random := seeds.Rand(t)
	word := func() (w []rune) {
		for range random.IntN(9) {
			w = append(w, []rune("abé")[random.IntN(3)])
		}
		return w
	}
	for range long.Pick(300, 30_000) {
		a, edits := word(), 1+random.IntN(3)
		neighbors := text.NewNeighbors(string(a), edits)
		for range 10 {
			b := word()
			require.Equal(t, distance(a, b) <= edits, neighbors.Contains([]byte(string(b))), "%c %c %d", a, b, edits)
		}
	}
}

// With quadratic time, this test would not finish.
func TestNeighborsOfALongWord(t *testing.T) {
	word := strings.Repeat("ab", 500_000)
	require.True(t, text.NewNeighbors(word, 2).Contains([]byte(word[1:]+"c")))
}
