package node

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// goldenIndexes has every field type and option. The indexes are in snapshots and in the log since generation 28.
var goldenIndexes = []struct {
	database   int
	definition string
}{
	{0, "hashes ON HASH PREFIX 2 {a}item {b}item SCORE 0.5 STOPWORDS 1 stop LANGUAGE english MAXTEXTFIELDS NOHL SCHEMA " +
		"title AS t TEXT WEIGHT 2 NOSTEM WITHSUFFIXTRIE INDEXEMPTY SORTABLE UNF body TEXT INDEXMISSING " +
		"tags TAG SEPARATOR ; CASESENSITIVE n NUMERIC SORTABLE hidden NUMERIC SORTABLE NOINDEX place GEO " +
		"v VECTOR FLAT 10 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2 INITIAL_CAP 9 BLOCK_SIZE 9 " +
		"w VECTOR HNSW 14 TYPE FLOAT64 DIM 2 DISTANCE_METRIC COSINE M 4 EF_CONSTRUCTION 9 EF_RUNTIME 9 EPSILON 0.1 " +
		"x VECTOR FLAT 6 TYPE FLOAT16 DIM 2 DISTANCE_METRIC IP y VECTOR FLAT 6 TYPE BFLOAT16 DIM 2 DISTANCE_METRIC L2"},
	{1, "documents ON JSON SCHEMA $.tags[*] AS tags TAG $..n AS n NUMERIC"},
	{2, "flushed SCHEMA f TAG"},
}

var goldenIndexedKeys = [][]string{
	{"HSET", "{a}item", "title", "Red shoes", "body", "running stop", "tags", "A;b", "n", "1", "place", "13.4,52.5", "v", "\x00\x00\x00\x40"},
	{"HSET", "{b}item", "title", "", "tags", "a", "n", "2", "place", "2.3,48.9", "v", "\x00\x00\x00\x41"},
	{"JSON.SET", inDatabase1 + "item", "$", `{"tags":["x","y"],"o":{"n":3}}`},
}

// searchStep starts a read that searches an index. It is followed by the database, the index, the query and its options.
const searchStep = "search"

// goldenSearches has the keys that each search finds.
var goldenSearches = []struct {
	read []string
	want string
}{
	{[]string{searchStep, "0", "hashes-0", "@t:(red shoes) @body:run @tags:{A}"}, "1 {a}item"},
	{[]string{searchStep, "0", "hashes-1", "@n:[0 9]", "SORTBY", "n", "DESC"}, "2 {b}item {a}item"},
	{[]string{searchStep, "0", "alias", "@place:[2 49 50 km] ismissing(@body)", "DIALECT", "2"}, "1 {b}item"},
	{[]string{searchStep, "0", "alias", "*=>[KNN 1 @v $v]", "PARAMS", "2", "v", "\x00\x00\x00\x41", "DIALECT", "2"}, "1 {b}item"},
	{[]string{searchStep, "1", "documents-0", "@tags:{y} @n:[3 3]"}, "1 item"},
	{[]string{searchStep, "1", "alias", "@tags:{z}"}, "0"},
	{[]string{searchStep, "2", "flushed-0", "*"}, indexapi.ErrNoIndex.Error()},
}

func callerIn(database int) *indexapi.Caller {
	return &indexapi.Caller{Database: database, Authorize: func(*schema.Definition) error { return nil }}
}

// createGoldenIndexes creates goldenIndexes with the round in their names, points an alias at them, and flushes the last one's database.
func (s *testNode) createGoldenIndexes(round int) {
	for _, x := range goldenIndexes {
		args := bytes.Fields([]byte(x.definition))
		args[0] = fmt.Appendf(nil, "%s-%d", args[0], round)
		d, err := schema.Parse(x.database, args)
		require.NoError(s.t, err)
		require.NoError(s.t, s.node.Indexes().Change(callerIn(x.database), func(c schema.Catalog) (schema.Catalog, error) {
			c, _ = c.DropAlias("alias") // it does not exist in the first round
			return c.Replace(d).AddAlias("alias", d)
		}))
	}
	require.Equal(s.t, "+OK\r\n", s.call(command.InDatabase(2, catalog.Commands.Lookup([]byte("flushdb")), [][]byte{[]byte("flushdb")})))
	for _, w := range goldenIndexedKeys {
		require.NotContains(s.t, s.doGolden(w), "-ERR", w)
	}
}

// search returns the number of matches and their keys, or the error. words are those after searchStep.
func (s *testNode) search(words []string) (found string) {
	var args [][]byte
	for _, word := range words[2:] {
		args = append(args, []byte(word))
	}
	database, err := strconv.Atoi(words[0])
	require.NoError(s.t, err)
	err = s.node.Indexes().Run(callerIn(database), execute.Search, words[1], args, func(a *indexapi.Answer) {
		all := []string{strconv.Itoa(a.Total)}
		for _, d := range a.Documents {
			all = append(all, string(d.Key))
		}
		found = strings.Join(all, " ")
	})
	if err != nil {
		return err.Error()
	}
	return found
}
