package diskwatch

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// conditions feeds a gauge one sample for each letter, 100 ms apart, and returns the first letter of the condition after each:
//
//	w, r  the oldest write or read is still waiting
//	s     a write has been synced
//	.     nothing has happened
func conditions(g *gauge, samples string) string {
	const elapsed = 100 * time.Millisecond
	var out []byte
	var previous sample
	for _, letter := range samples {
		s := sample{elapsed: elapsed, synced: letter == 's'}
		switch letter {
		case 'w':
			s.write = previous.write + elapsed
		case 'r':
			s.read = previous.read + elapsed
		}
		g.add(s)
		previous = s
		out = append(out, "-rlSX"[g.status().Condition])
	}
	return string(out)
}

func TestConditionFollowsTheDelays(t *testing.T) {
	for name, test := range map[string]struct{ samples, want string }{
		"a hang":                {"swwwwwwwwws..sssssssssss", "--llllllXXSSSSSSSSSSSSrr"},
		"always slow":           {"wwswwswwswws", "-lllllllllSS"},
		"slow and rarely used":  {"wwws...wwws...wwws", "-llllllllllllllSSS"},
		"sometimes prompt":      {"wwssswwssswwssswwssswwsss", "-ll--llllllllllllllllSSSS"},
		"hiccups between syncs": {strings.Repeat("wssssss", 20), strings.Repeat("-", 140)},
		"slow reads":            {"rrrr.rrrr.rrrr.rrrr", "-------------------"},
		"a read that hangs":     {"rrrrrrrrr.ssssssssss", "-------XXSSSSSSSSSSr"},
	} {
		require.Equal(t, test.want, conditions(&gauge{}, test.samples), name)
	}
}

func TestDiskRecoversAfterThirtySeconds(t *testing.T) {
	g := &gauge{}
	conditions(g, "wwwwwwww"+strings.Repeat("s", 11))
	require.Equal(t, strings.Repeat("r", 298)+"-", conditions(g, strings.Repeat("s", 299)))
}
