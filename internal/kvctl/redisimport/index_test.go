package redisimport

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/respclient"
)

// No server with a search module is available to the tests. These replies follow the documentation of FT.INFO.
const (
	redisInfo = `index_name x index_options [ ] index_definition [ key_type HASH prefixes [ a: b: ] default_language english ` +
		`language_field __language default_score 0.5 score_field __score payload_field __payload indexes_all false ] attributes [ ` +
		`[ identifier title attribute t type TEXT WEIGHT 2 SORTABLE UNF NOSTEM ] ` +
		`[ identifier n attribute n type NUMERIC SORTABLE UNF NOINDEX ] ` +
		`[ identifier g attribute g type TAG SEPARATOR 0 CASESENSITIVE INDEXMISSING ] ` +
		`[ identifier v attribute v type VECTOR algorithm HNSW data_type FLOAT32 dim 3 distance_metric COSINE M 8 ef_construction 200 ] ] ` +
		`num_docs 0 stopwords_list [ stop ]`
	valkeyInfo = `index_name x index_definition [ key_type JSON prefixes [ "" ] default_score 1 score_field "" ] attributes [ ` +
		`[ identifier $.g attribute g user_indexed_memory 0 type TAG SEPARATOR , CASESENSITIVE 0 size 1 SORTABLE 1 UNF 0 ] ` +
		`[ identifier $.t attribute t type TEXT WITH_SUFFIX_TRIE 1 NO_STEM 0 WEIGHT 1 ] [ identifier $.v attribute v type VECTOR ` +
		`index [ capacity 9 dimensions 2 distance_metric L2 size 0 data_type FLOAT32 algorithm [ name FLAT block_size 9 ] ] ] ] ` +
		`num_docs 0 stop_words [ ] with_offsets 1 min_stem_size 4 language english`
	tagInfo = `index_name x index_definition [ key_type HASH ] attributes [ [ identifier f attribute f type TAG ] ]`
)

// encodeNested encodes words as an array, in which brackets enclose other arrays.
func encodeNested(words []string) (encoded string, rest []string) {
	count := 0
	for ; len(words) > 0 && words[0] != "]"; count++ {
		word := strings.Trim(words[0], `"`)
		element := fmt.Sprintf("$%d\r\n%s\r\n", len(word), word)
		if words = words[1:]; word == "[" {
			element, words = encodeNested(words)
		}
		encoded += element
	}
	return fmt.Sprintf("*%d\r\n%s", count, encoded), words[min(1, len(words)):]
}

// serveReplies starts a server that finds its replies by the selected database and the command, as in "0 FT.INFO x", or by the command
// alone. It returns the commands that start with FT and have an empty reply, which stands for OK.
func serveReplies(t *testing.T, replies map[string]string) (o *Origin, received func() []string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	var running sync.WaitGroup
	var mu sync.Mutex
	var log []string
	answer := func(db *string, words []string) string {
		line := strings.Join(words, " ")
		reply, known := replies[*db+" "+line]
		if !known {
			reply, known = replies[words[0]]
		}
		switch {
		case words[0] == "SELECT":
			*db = words[1]
			return "+OK\r\n"
		case words[0] == "PING":
			return "+PONG\r\n"
		case !known:
			return "-ERR unknown command\r\n"
		case words[0] == "INFO":
			return fmt.Sprintf("$%d\r\n%s\r\n", len(reply), reply)
		case strings.HasPrefix(reply, "-"):
			return reply + "\r\n"
		case reply == "":
			mu.Lock()
			defer mu.Unlock()
			log = append(log, *db+" "+line)
			return "+OK\r\n"
		}
		encoded, _ := encodeNested(strings.Fields(reply))
		return encoded
	}
	running.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			running.Go(func() {
				defer conn.Close()
				var words respclient.Reply
				for in, db := bufio.NewReader(conn), "0"; words.Read(in) == nil; {
					_, _ = io.WriteString(conn, answer(&db, texts(words.Elements)))
				}
			})
		}
	})
	t.Cleanup(func() {
		listener.Close()
		running.Wait()
	})
	o, err = ParseOrigin("redis://"+listener.Addr().String(), TLSFiles{})
	require.NoError(t, err)
	return o, func() []string {
		mu.Lock()
		defer mu.Unlock()
		return log
	}
}

func findIndexes(t *testing.T, replies map[string]string, r Rules) *Findings {
	o, _ := serveReplies(t, replies)
	s, err := o.indexes(t.Context())
	require.NoError(t, err)
	f := new(Findings)
	f.checkIndexes(s, &r)
	return f
}

func TestIndexesOfAServerAreRecreated(t *testing.T) {
	redis := map[string]string{"INFO": "redis_version:8.0.0", "FT._LIST": "x", "FT.INFO": redisInfo, "FT.ALIASLIST": "z y"}
	f := findIndexes(t, redis, Rules{})
	require.Equal(t, "FT.CREATE x ON HASH PREFIX 2 a: b: SCORE 0.5 STOPWORDS 1 stop SCHEMA title AS t TEXT WEIGHT 2 NOSTEM SORTABLE UNF "+
		"n NUMERIC SORTABLE UNF NOINDEX g TAG SEPARATOR 0 CASESENSITIVE INDEXMISSING "+
		"v VECTOR HNSW 10 TYPE FLOAT32 DIM 3 DISTANCE_METRIC COSINE M 8 EF_CONSTRUCTION 200\nFT.ALIASADD y x\nFT.ALIASADD z x\n",
		schema.Script(f.Indexes...), "Redis lists the indexes of database 0 in the others too")
	require.Empty(t, f.IndexWarnings)

	valkey := map[string]string{
		"INFO": "valkey_version:9.0.0", "FT._LIST": " ", "2 FT._LIST": "x", "FT.INFO": valkeyInfo, "5 FT._LIST": "x", "5 FT.INFO x": tagInfo,
	}
	f = findIndexes(t, valkey, Rules{Prefixes: map[int]string{5: "five:"}})
	require.Equal(t, "FT.CREATE x PREFIX 1 five: SCORE 1 SCHEMA f AS f TAG SEPARATOR ,\nSELECT 2\n"+
		`FT.CREATE x ON JSON PREFIX 1 "" LANGUAGE english STOPWORDS 0 SCHEMA $.g AS g TAG SEPARATOR , SORTABLE `+
		"$.t AS t TEXT WEIGHT 1 WITHSUFFIXTRIE $.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2\n", schema.Script(f.Indexes...))
	require.Contains(t, f.IndexWarnings[0], "cannot list the aliases")
	require.Len(t, findIndexes(t, valkey, Rules{SkipDatabases: map[int]bool{5: true}}).Indexes, 1)
	require.Contains(t, findIndexes(t, valkey, Rules{Prefixes: map[int]string{2: "a", 5: "b"}}).other[0], "a different index of that name")
	require.Zero(t, *findIndexes(t, valkey, Rules{SkipTypes: map[string]bool{Indexes: true}}))
	require.Zero(t, *findIndexes(t, nil, Rules{}), "a server without the module")
}

func TestIndexesThatCannotBeRecreatedAreReported(t *testing.T) {
	info := func(old, replacement string) [2]string {
		return [2]string{"FT.INFO", strings.Replace(redisInfo, old, replacement, 1)}
	}
	for want, reply := range map[string][2]string{
		"FILTER":          info("default_score", "filter @n>0 default_score"),
		"LANGUAGE german": info("english", "german"),
		"SCORE_FIELD":     info("__score", "rank"),
		"NOOFFSETS":       info("[ ]", "[ NOOFFSETS ]"),
		"GEOSHAPE":        info("NUMERIC", "GEOSHAPE coord_system FLAT"),
		"SVS-VAMANA":      info("HNSW", "SVS-VAMANA graph_max_degree 9"),
		"INT8":            info("FLOAT32", "INT8"),
		"unknown option":  info("NOSTEM", "NEWFLAG"),
		"vector field":    info("algorithm HNSW", ""),
		"unknown format":  info("attributes", "fields"),
		"synonyms":        {"FT.SYNDUMP", "car [ 1 ]"},
		"NOPERM":          {"FT.INFO", "-NOPERM"},
	} {
		replies := map[string]string{"INFO": "redis_version:8.0.0", "FT._LIST": "x", "FT.INFO": redisInfo}
		replies[reply[0]] = reply[1]
		f := findIndexes(t, replies, Rules{})
		require.Regexp(t, "search index x.*"+want+".*--skip-types module$", strings.Join(f.Blockers(), "\n"))
		f = findIndexes(t, replies, Rules{SkipTypes: map[string]bool{"module": true}})
		require.Regexp(t, "^Skipped as requested: .*"+want, strings.Join(f.IndexWarnings, "\n"))
		require.Empty(t, f.Blockers())
		require.Empty(t, f.Indexes)
	}
	f := findIndexes(t, map[string]string{"INFO": "redis_version:8.0.0", "FT._LIST": "-NOPERM"}, Rules{})
	require.Empty(t, f.Blockers(), "a user that was made for an import without indexes still works")
	require.Contains(t, strings.Join(f.IndexWarnings, "\n"), "may not run FT._LIST")
}

func TestLoggedIndexCommandsAreReplayed(t *testing.T) {
	source, err := Open("-", strings.NewReader(string(encodeAOF(
		"FT.CREATE gone SCHEMA f TAG", "FLUSHALL", "FT._CREATEIFNX x SCHEMA f TAG", "FT.CREATE y SCHEMA f TAG", "FT.ALIASADD a y",
		"FT._ALTERIFNX x SCHEMA ADD n NUMERIC", "FT.ALIASUPDATE a x", "FT.ALIASADD b x", "FT._ALIASDELIFX b", "FT._DROPINDEXIFX y",
		"SELECT 2", "FT.CREATE x SCHEMA f TAG", "FLUSHDB", "FT.CREATE z SCHEMA t TEXT",
	))))
	require.NoError(t, err)
	defer source.Close()
	f, err := Check(t.Context(), source, new(Rules))
	require.NoError(t, err)
	require.Empty(t, f.Blockers())
	require.Equal(t, "FT.CREATE x SCHEMA f TAG n NUMERIC\nFT.ALIASADD a x\nSELECT 2\nFT.CREATE z SCHEMA t TEXT\n", schema.Script(f.Indexes...))
}

func TestFieldsNamedLikeOptionsAreImported(t *testing.T) {
	info := strings.Replace(tagInfo, "TAG ]", "TEXT ] [ identifier weight type NUMERIC ]", 1)
	replies := map[string]string{"INFO": "valkey_version:9.0.0", "FT._LIST": " ", "5 FT._LIST": "x", "FT.INFO": info}
	for _, rules := range []Rules{{}, {Prefixes: map[int]string{5: "five:"}}} {
		require.Contains(t, schema.Script(findIndexes(t, replies, rules).Indexes...), "\nFT.ALTER x SCHEMA ADD weight ")
	}
	var logged indexSet
	require.True(t, logged.apply(0, makeArgs("FT.CREATE", "x", "SCHEMA", "f", "TEXT")))
	require.True(t, logged.apply(0, makeArgs("FT.ALTER", "x", "SCHEMA", "ADD", "weight", "NUMERIC")))
	require.Equal(t, strings.Fields("SCHEMA f TEXT NEXT FIELD weight NUMERIC"), logged.all[0].Arguments)
}

func TestScriptOfIndexesHasOnlyTheSyntaxOfRedis(t *testing.T) {
	want := []schema.Declaration{{
		Name: "x", Arguments: strings.Fields("PREFIX 2 NEXT FIELD SCHEMA f TEXT NEXT FIELD weight NUMERIC g TAG NEXT FIELD separator TEXT"),
	}}
	script := schema.Script(want...)
	require.Equal(t, "FT.CREATE x PREFIX 2 NEXT FIELD SCHEMA f TEXT\nFT.ALTER x SCHEMA ADD weight NUMERIC g TAG\n"+
		"FT.ALTER x SCHEMA ADD separator TEXT\n", script)
	got, err := ParseIndexes(script)
	require.NoError(t, err)
	require.Equal(t, want, got)
}

func TestScriptOfIndexesKeepsEveryByte(t *testing.T) {
	want := []schema.Declaration{{Database: 3, Name: "a b", Arguments: []string{"", "\x00\xff\n", `"\'`}, Aliases: []string{"é"}}}
	got, err := ParseIndexes(schema.Script(want...))
	require.NoError(t, err)
	require.Equal(t, want, got)
}

// The source has dropped one imported index, added a field to another and moved an alias.
func TestFollowerRepeatsChangesOfIndexes(t *testing.T) {
	source, _ := serveReplies(t, map[string]string{
		"INFO": "redis_version:8.0.0", "FT._LIST": "x", "FT.INFO": strings.Replace(tagInfo, "TAG ]", "TAG ] [ identifier n type NUMERIC ]", 1),
	})
	cluster, received := serveReplies(t, map[string]string{
		"FT.CREATE": "-Index already exists", "FT.INFO": tagInfo, "FT.ALTER": "", "FT.DROPINDEX": "", "FT.ALIASUPDATE": "",
		"FT.ALIASDEL": "-Alias does not exist",
	})
	l := &Loader{Replace: true, indexes: []indexName{{0, []byte("x")}, {4, []byte("dropped")}}}
	s := &followedServer{replStream: replStream{origin: source, rules: &l.Rules, copiesIndexes: true}}
	f := &Follower{Loader: l, to: &Destination{Nodes: []string{cluster.address}}, servers: []*followedServer{s}, readers: newReaderPool(nil)}
	defer f.readers.close()
	require.False(t, s.noteIndexCommand(makeArgs("FT.DICTADD", "words", "a"), 0))
	for _, line := range []string{"FT._ALTERIFNX x SCHEMA ADD n NUMERIC", "FT._ALIASADDIFNX a x", "FT.ALIASDEL b"} {
		require.True(t, s.noteIndexCommand(makeArgs(toAny(strings.Fields(line))...), 0), line)
	}
	require.NoError(t, f.copyIndexes(t.Context(), s.changes.indexes.aliases))
	require.Equal(t, []string{"4 FT.DROPINDEX dropped", "0 FT.ALTER x SCHEMA ADD n AS n NUMERIC", "0 FT.ALIASUPDATE a x"}, received())
	require.Equal(t, 1, l.Indexes())

	l = new(Loader)
	require.NoError(t, l.LoadIndexes(t.Context(), f.to, []schema.Declaration{{Name: "x", Arguments: []string{"SCHEMA", "f", "TEXT"}}}))
	require.Contains(t, l.Failed().Names[0], "--replace overwrites it")
}
