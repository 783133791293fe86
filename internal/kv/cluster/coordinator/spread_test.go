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

func TestCriticalZones(t *testing.T) {
	for _, c := range []struct {
		zones    string // one letter per node
		replicas int
		want     string
	}{
		{"abc", 3, ""}, {"aaaabc", 3, ""}, {"aabbc", 5, ""}, {"aaa", 1, ""},
		{"aaa", 3, "a"}, {"aab", 3, "a"}, {"aabb", 3, "ab"}, {"aaabc", 5, "a"}, {"aabc", 4, "a"},
	} {
		require.Equal(t, c.want, strings.Join(coordinator.CriticalZones(strings.Split(c.zones, ""), c.replicas), ""), "%+v", c)
	}
	require.Empty(t, coordinator.CriticalZones(make([]string, 3), 3), "the machines have no zone label")
}
