package node

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// thousandOf returns a JSON array that repeats an element.
func thousandOf(element string) string { return "[" + strings.Repeat(element+",", 999) + element + "]" }

func jsonString(length int) string { return `"` + strings.Repeat("x", length) + `"` }

func TestWildcardWritesStayWithinTheLimitAfterEarlierWrites(t *testing.T) {
	t.Parallel()
	var (
		create    = "JSON.SET {k} $ " + thousandOf("[]")
		fill      = "JSON.SET {k} $[*] " + jsonString(10_000)
		appendAll = "JSON.ARRAPPEND {k} $[*] " + jsonString(2_500)
		elsewhere = []string{"SET a 1", "SET b 1", "SET c 1", "SET d 1"}
	)
	nodes := startLimited(t, 1, 2, 8*mib)
	s := nodes[0]
	for name, test := range map[string]struct {
		before string
		lines  []string
	}{
		"created":           {"DEL {k}", []string{create, fill}},
		"renamed":           {"JSON.SET {k}old $ " + thousandOf("0"), []string{"RENAME {k}old {k}", fill}},
		"repeated":          {create, slices.Repeat([]string{appendAll}, 4)},
		"copied afterwards": {"DEL {k}", []string{create, appendAll, "COPY {k} {k}1", "COPY {k} {k}2", "COPY {k} {k}3"}},
		"filter":            {create, []string{"JSON.SET {k} $[0] 1", "JSON.SET {k} $[?$[0]==1] " + jsonString(10_000)}},
		"filter in MSET":    {create, []string{"JSON.MSET {k} $[0] 1 {k} $[?$[0]==1] " + jsonString(10_000)}},
		"across partitions": {"DEL {k}", slices.Concat(elsewhere, []string{create, fill})},
	} {
		t.Run(name, func(t *testing.T) {
			s.do("DEL", "{k}", "{k}1", "{k}2")
			s.do(strings.Fields(test.before)...)
			before := s.do("JSON.GET", "{k}")
			require.Regexp(t, "^-OOM ", s.exec(nil, test.lines...))
			require.Equal(t, before, s.do("JSON.GET", "{k}"), "the transaction has no effect")

			require.Regexp(t, "^[^-]*-OOM [^,]+$", repliesOf(s.startPipeline(true, test.lines...)), "only the last command fails")
			requireWithinLimit(t, nodes, 0)
		})
	}
}

func TestWildcardWriteThatFitsRunsOnceAndInOrder(t *testing.T) {
	t.Parallel()
	nodes := startLimited(t, 3, 1, 32*mib)
	lines := func(key string) []string {
		return []string{
			"INCR n" + key, "JSON.SET " + key + " $ " + thousandOf("0"), "JSON.SET " + key + " $[*] " + jsonString(3_000),
			"JSON.STRAPPEND " + key + ` [999] "y"`,
		}
	}
	require.Equal(t, "*4\r\n:1\r\n+OK\r\n+OK\r\n:3001\r\n", nodes[0].exec(nil, lines("t")...))
	for i, s := range nodes { // the leader, and nodes that forward
		require.Equal(t, ":1, +OK, +OK, :3001", repliesOf(s.startPipeline(true, lines(strconv.Itoa(i))...)))
	}
	requireWithinLimit(t, nodes, 0)
}
