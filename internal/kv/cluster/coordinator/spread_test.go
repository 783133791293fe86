package coordinator_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

func TestUnevenZones(t *testing.T) {
	for _, c := range []struct {
		zones    string // one letter per node
		replicas int
		want     string
	}{
		{"abc", 3, ""}, {"abcabc", 3, ""}, {"aaaaa", 3, ""}, {"aab", 3, ""}, {"aaabb", 3, ""}, {"abcdabc", 3, ""}, {"abcab", 1, ""},
		{"aaabc", 5, ""},
		{"abcab", 3, "(2 in a, 2 in b, 1 in c)"}, {"abca", 3, "a multiple of 3 nodes, such as 6"}, {"aaab", 3, "a multiple of 2 nodes"},
		{"abcab", 4, "such as 6"},
	} {
		got := coordinator.UnevenZones(strings.Split(c.zones, ""), c.replicas)
		require.Equal(t, c.want == "", got == "", "%+v: %s", c, got)
		require.Contains(t, got, c.want)
	}
}
