package prefixes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOf(t *testing.T) {
	for _, c := range []struct {
		key, separator string
		depth          int
		want           string
	}{
		{"a:b:c", ":", 1, "a:"}, {"a:b:c", ":", 2, "a:b:"}, {"a:b:c", ":", 3, "a:b:"}, {"abc", ":", 1, ""}, {":a", ":", 1, ":"},
		{"a::b:c", "::", 2, "a::"}, {"a:" + strings.Repeat("x", MaxBytes) + ":", ":", 2, "a:"},
	} {
		require.Equal(t, c.want, string(Of([]byte(c.key), []byte(c.separator), c.depth)), c)
	}
}

func TestCounterIsExactWithinItsCapacity(t *testing.T) {
	c := NewCounter(2)
	for i, prefix := range []string{"a", "b", "a", "c", "d"} {
		c.Add([]byte(prefix), 1, uint64(i+2))
	}
	require.True(t, c.IsExact())
	require.Equal(t, []Entry{{"a", 2, 6, 0}, {"d", 1, 6, 0}, {"c", 1, 5, 0}}, c.Top(3))
}

// The heavy prefix appears late and consists of small keys, each much lighter than those of the other prefixes.
func TestCounterFindsAHeavyPrefixAmongManyOthers(t *testing.T) {
	const capacity = 16
	c, heavy := NewCounter(capacity), uint64(0)
	for i := range 10_000 {
		c.Add(fmt.Append(nil, i), 1, 100)
		if i >= 1000 {
			c.Add([]byte("heavy"), 1, 20)
			heavy += 20
		}
		require.LessOrEqual(t, len(c.entries), 2*capacity)
	}
	top := c.Top(1)[0]
	require.False(t, c.IsExact())
	require.Equal(t, "heavy", top.Prefix)
	require.LessOrEqual(t, top.Weight, heavy)
	require.GreaterOrEqual(t, top.Weight+top.Missed, heavy)
}
