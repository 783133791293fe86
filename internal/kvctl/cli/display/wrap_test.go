package display

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWrapLines(t *testing.T) {
	for text, want := range map[string]string{
		"short enough\n":                       "short enough\n",
		"\x1b[31mAAA BBB\x1b[0m AAA BBB\n":     "\x1b[31mAAA BBB\x1b[0m AAA BBB\n",
		"one two three four five\n":            "one two three four\nfive\n",
		"PROBLEM  node n2 is down\n":           "PROBLEM  node n2 is\n         down\n",
		"   do: wait for them all\n":           "   do: wait for them\n   all\n",
		"[Data] went to n3 and n4\n":           "[Data] went to n3\n       and n4\n",
		"see kubectl -n shop get pods; wait\n": "see\nkubectl -n shop get pods;\nwait\n",
		"a question without an end? ":          "a question without\nan end? ",
		"äöü äöü äöü äöü äöü\n":                "äöü äöü äöü äöü äöü\n",
		"one two three four f\n\nsix\n":        "one two three four f\n\nsix\n",
	} {
		require.Equal(t, want, WrapLines(text, 20), text)
	}
}
