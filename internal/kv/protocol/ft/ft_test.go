package ft_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

var bulkLength = regexp.MustCompile(`^\$\d+$`)

// connect returns a function that executes a command. Its result has the lines of the reply, without the lengths of strings.
func connect(t *testing.T, n *nodetest.Node) func(command string) string {
	c, err := respclient.Dial(t.Context(), n.Options.RESPAddress)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	require.NoError(t, c.SetDeadline(time.Now().Add(time.Minute)))
	return func(command string) string {
		require.NoError(t, c.Write(respclient.AppendCommand(respclient.AppendCommand(nil, strings.Fields(command)...), "PING")))
		var lines []string
		for {
			line, err := c.Stream().ReadString('\n')
			require.NoError(t, err)
			if line = strings.TrimSuffix(line, "\r\n"); line == "+PONG" {
				return strings.Join(slices.DeleteFunc(lines, bulkLength.MatchString), " ")
			}
			lines = append(lines, line)
		}
	}
}

func results(rows, total string) string {
	return "%5 +attributes *0 +format +STRING +results " + rows + " +total_results " + total + " +warning *0"
}

func TestRepliesHaveTheShapesThatClientsRead(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{Partitions: 2})[0]
	resp2, resp3 := connect(t, n), connect(t, n)
	resp3("HELLO 3")
	resp2("HSET k1 t a n 1")
	resp2("HSET k2 t a n 2")
	require.Equal(t, "+OK", resp2("FT.CREATE i PREFIX 1 k SCHEMA t TAG SORTABLE n NUMERIC"))
	require.Equal(t, "+OK", resp2("FT.ALIASADD alias i"))

	for command, expected := range map[string][2]string{
		"FT.SEARCH i @n:[1,1] WITHSCORES": {
			"*4 :1 k1 1 *4 t a n 1", results("*1 %4 +id k1 +score ,1 +extra_attributes %2 t a n 1 +values *0", ":1"),
		},
		"FT.SEARCH alias * NOCONTENT LIMIT 1 1": {"*2 :2 k2", results("*1 %2 +id k2 +values *0", ":2")},
		"FT.AGGREGATE i * GROUPBY 0 REDUCE TOLIST 1 @n AS l": {
			"*2 :1 *2 l *2 1 2", results("*1 %2 +extra_attributes %1 l *2 1 2 +values *0", ":1"),
		},
		"FT.AGGREGATE i @n:[2,2] LOAD 1 n WITHCURSOR": {
			"*2 *2 :1 *2 n 2 :0", "*2 " + results("*1 %2 +extra_attributes %1 n 2 +values *0", ":1") + " :0",
		},
		"FT.TAGVALS i t":          {"*1 a", "~1 a"},
		"FT.ALIASLIST i":          {"*1 alias", "~1 alias"},
		"FT._LIST":                {"*1 i", "~1 i"},
		"FT.CONFIG GET minprefix": {"*1 *2 +MINPREFIX 1", "%1 +MINPREFIX 1"},
	} {
		assert.Equal(t, expected, [2]string{resp2(command), resp3(command)}, command)
	}

	assert.Regexp(t, `^\*52 \+index_name i \+index_options \*0 \+index_definition \*6 \+key_type HASH \+prefixes \*1 k \+default_score 1 `+
		`\+attributes \*2 \*9 \+identifier t \+attribute t \+type TAG \+SEPARATOR , \+SORTABLE \*6 .* NUMERIC \+num_docs :2 `,
		resp2("FT.INFO i"))
	for _, section := range []string{"search", "modules", "everything"} {
		fixture.WaitFor(t, "the index in INFO "+section, func() bool {
			return strings.Contains(resp2("INFO "+section), "search_number_of_indexes:1")
		})
	}
	assert.NotContains(t, resp2("INFO"), "search_number_of_indexes")
	assert.Contains(t, resp3("FT.INFO i"), "%5 +identifier t +attribute t +type TAG +SEPARATOR , +flags *1 SORTABLE")

	for command, expected := range map[string]string{
		"FT.CREATE i SCHEMA t TAG": "-Index already exists",
		"FT.SEARCH none *":         "-none: no such index",
		"FT.AGGREGATE none *":      "-none: no such index",
		"FT.INFO none":             "-Unknown index name",
		"FT.DROPINDEX none DD":     "-Unknown Index name",
		"FT.ALIASLIST none":        "-SEARCH_INDEX_NOT_FOUND Index not found: none",
		"FT.ALIASLIST alias":       "-SEARCH_INDEX_NOT_FOUND Index not found: alias",
		"FT.ALIASDEL none":         "-Alias does not exist",
		"FT.SEARCH i (":            "-Syntax error at offset 1 near '': expected )",
		"FT.CURSOR READ i x":       "-Bad cursor ID",
	} {
		assert.Equal(t, expected, resp2(command), command)
	}
}
