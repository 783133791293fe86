package documents_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/test/long"
)

func arrayOf(n int, element string) string {
	return "[" + strings.Repeat(element+",", n-1) + element + "]"
}

func objectOf(n int, value string) string {
	members := make([]string, n)
	for i := range members {
		members[i] = fmt.Sprintf(`"m%d":%s`, i, value)
	}
	return "{" + strings.Join(members, ",") + "}"
}

func allocatedBy(f func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

// The bound includes garbage, and holds in every format, because a replica that cannot replay its log never starts again.
func TestMemoryFollowsTheTextAndNotTheMatches(t *testing.T) {
	const n = 50_000
	numbers, arrays := arrayOf(n, "1"), arrayOf(n, "[1,2]")
	members := objectOf(n, "1")
	for _, test := range []struct{ document, command string }{
		{numbers, "JSON.NUMINCRBY k $[*] 1"},
		{numbers, "JSON.NUMMULTBY k $[::-1] 3"},
		{numbers, "JSON.DEL k $[::2]"},
		{numbers, "JSON.DEL k $..*"},
		{numbers, "JSON.CLEAR k $[*]"},
		{numbers, "JSON.SET k $[?(@==1)] 2"},
		{numbers, "JSON.MSET k $[*] 2"},
		{numbers, "JSON.MERGE k $[*] 2"},
		{numbers, "JSON.GET k $[*]"},
		{numbers, "JSON.GET k $[::2] $[1::2]"},
		{numbers, "JSON.MGET k $[*]"},
		{numbers, "JSON.TYPE k $[*]"},
		{arrayOf(n, "true"), "JSON.TOGGLE k $[*]"},
		{arrayOf(n, `""`), `JSON.STRAPPEND k $[*] "x"`},
		{arrays, "JSON.ARRAPPEND k $..* 3"},
		{arrays, "JSON.ARRINSERT k $[*] 0 3"},
		{arrays, "JSON.ARRPOP k $[*]"},
		{arrays, "JSON.ARRTRIM k $[*] 1 1"},
		{members, "JSON.MERGE k $ " + objectOf(n, "2")},
		{members, "JSON.MERGE k $ " + objectOf(n, "null")},
		{"{}", "JSON.MERGE k $ " + members},
		{"{}", `JSON.SET k $ {"m0":0,` + members[1:]},
		{"[" + members + "]", "JSON.ARRINDEX k $ " + members},
	} {
		for _, format := range []int{formats.Documents, formats.Latest} {
			c := catalogtest.NewContext()
			c.Format = format
			require.Equal(t, "+OK", run(c, "JSON.SET k $ "+test.document, 2))
			call := callOf(catalogtest.Args(test.command), 2)
			allocated := allocatedBy(func() { call.Run(c) })
			require.False(t, call.Out.IsError(), "%.40s: %.100s", test.command, call.Out.Buf)
			text := len(test.document) + len(test.command) + len(call.Out.Buf)
			assert.Less(t, allocated, 20*n+6*text, "%.40s", test.command)
		}
	}
}

const tooLong = "-ERR the command would take too long..."

func TestACommandHasOneLimitForAllItsWork(t *testing.T) {
	// Each use of the pattern counts as a tenth of the limit, and takes little time because it matches at once.
	const path = `$[?(@=~"^a|b{1000}")]`
	letters := `["` + strings.Repeat("a", 10_000) + `"]`
	paths := ""
	for i := range 20 {
		paths += fmt.Sprintf(` $[?(@=~"^a|b{1000}|%d")]`, i)
	}
	script(t,
		"JSON.SET k $ "+letters, "+OK",
		"JSON.MGET"+strings.Repeat(" k", 5)+" "+path, "*5 ...",
		"JSON.MGET"+strings.Repeat(" k", 20)+" "+path, tooLong,
		"JSON.GET k"+paths, tooLong,
		"JSON.MSET"+strings.Repeat(" k "+path+" "+letters[1:len(letters)-1], 20), tooLong,
	)

	old := catalogtest.NewContext()
	old.Format = formats.BoundedWork - 1
	require.Equal(t, "+OK", run(old, "JSON.SET k $ "+letters, 2))
	require.Equal(t, "+OK", run(old, "JSON.MSET"+strings.Repeat(" k "+path+" "+letters[1:len(letters)-1], 20), 2))
}

func TestTextThatTheDirectorySkipsIsNoWork(t *testing.T) {
	items := long.Pick(20_000, 200_000)
	var triples strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&triples, " k $.items[%d].count 0", items-1-i)
	}
	script(t, "JSON.SET k $ "+inventory(items), "+OK", "JSON.MSET"+triples.String(), "+OK")
}

func TestFiltersHoldLittleMemory(t *testing.T) {
	const tooLarge = "-ERR a filter would need more than 8 MiB of memory..."
	script(t,
		"JSON.SET k $ ["+arrayOf(150_000, "1")+"]", "+OK",
		"JSON.ARRLEN k $[?(@[:50000]==1)]", "*1 :150000",
		"JSON.DEL k $[?(@[*]==1)]", tooLarge,
		"JSON.DEL k $[?(@[:50000]==2||@[1:50000]==2||@[2:50000]==2)]", tooLarge,
		`JSON.SET k $ ["a"]`, "+OK",
		`JSON.DEL k $[?(@=~"(`+strings.Repeat("a?", 100)+`){1000}")]`, tooLarge,
	)

	old := catalogtest.NewContext()
	old.Format = formats.BoundedWork - 1
	require.Equal(t, "+OK", run(old, "JSON.SET k $ ["+arrayOf(150_000, "1")+"]", 2))
	require.Equal(t, ":1", run(old, "JSON.DEL k $[?(@[*]==1)]", 2))
}
