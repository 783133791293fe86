package redisimport

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/respclient"
)

// documentRecord returns the RDB record of a document with a short key.
func documentRecord(key, text string) string {
	payload := rdb.AppendDocument(nil, [][]byte{[]byte(text)})
	return string(rdb.AppendString(payload[:1:1], []byte(key))) + string(payload[1:])
}

func TestDocumentsAreImported(t *testing.T) {
	large := `["` + strings.Repeat("x", maxRestoreSize) + `"]`
	file := withRecords(snapshotOf(t), documentRecord("small", `{"a": [1.50]}`)+documentRecord("large", large))
	s, problem := importContent(t, file, Rules{})
	require.Empty(t, problem)
	require.Equal(t, `$12 {"a":[1.50]}`, s.do("JSON.GET small"))
	require.Equal(t, ":4194304", s.do("JSON.STRLEN large [0]"))

	s, _ = importContent(t, file, Rules{SkipTypes: map[string]bool{"json": true}})
	require.Equal(t, ":0", s.do("DBSIZE"))
}

func TestDocumentsAreCheckedAndComparedAsJSON(t *testing.T) {
	entry := func(text string) (e *rdb.Entry) {
		e = new(rdb.Entry)
		e.SetPayload(rdb.End(rdb.AppendDocument(nil, [][]byte{[]byte(text)}), 0))
		return e
	}
	require.Equal(t, fingerprint(entry(`{"a":"é"}`), 0), fingerprint(entry(`{ "a": "\u00e9" }`), 0))
	require.NotEqual(t, fingerprint(entry(`{"a":1}`), 0), fingerprint(entry(`{"a":2}`), 0))
	found, err := Check(t.Context(), entries{all: []*rdb.Entry{entry("[1]"), entry("[1")}}, new(Rules))
	require.NoError(t, err)
	require.Equal(t, []int64{1, 1}, []int64{found.Importable, found.Unreadable.Count})
}

// inEncoding changes the encoding that the record or payload of a document names.
func inEncoding(document string, encoding byte) string {
	return strings.Replace(document, "\x2c\x03", string([]byte{0x2c, encoding}), 1)
}

func TestDocumentsOfRedis88AreImported(t *testing.T) {
	const encoded = "\xa1\x61a\x01"
	payload := rdb.End([]byte(inEncoding(string(rdb.AppendDocument(nil, [][]byte{[]byte(encoded)})), 4)), 0)
	for _, content := range [][]byte{
		withRecords(snapshotOf(t), inEncoding(documentRecord("d", encoded), 4)),
		respclient.AppendCommand(nil, makeArgs("RESTORE", "d", "0", payload)...),
	} {
		s, problem := importContent(t, content, Rules{})
		require.Empty(t, problem)
		require.Equal(t, `$7 {"a":1}`, s.do("JSON.GET d"))
	}
}

func TestUnreadableDocumentsAreNotSkippedAsModuleData(t *testing.T) {
	file := withRecords(snapshotOf(t), inEncoding(documentRecord("old", "1"), 2))
	_, problem := importContent(t, file, Rules{SkipTypes: map[string]bool{"module": true}})
	require.Contains(t, problem, `unreadable json encoding 2 in 1 key: "old". `+rdb.EncodingAdvice)
	_, problem = importContent(t, file, Rules{SkipTypes: map[string]bool{"json": true}})
	require.Empty(t, problem)

	var dumped rdb.Entry
	dumped.SetPayload(rdb.End([]byte(inEncoding(string(rdb.AppendDocument(nil, nil)), 5)), 0))
	require.Contains(t, unsupportedType.advice(&dumped), rdb.EncodingAdvice)
}

func TestReplicatedJSONCommandsNameTheirKeys(t *testing.T) {
	e := effectOf(makeArgs("JSON.MSET", "a", "$", "1", "b", "$", "2"), new(3))
	require.Equal(t, effect{written: []keyRef{{3, "a"}, {3, "b"}}}, e)
}

func TestLoggedIndexCommandsAreReported(t *testing.T) {
	lines := []string{"HSET k f 1", "FT.CREATE k FILTER @f>0 SCHEMA f TAG", "FT.ALTER unknown SCHEMA ADD g TAG"}
	skip := Rules{SkipTypes: map[string]bool{"module": true}}
	for _, content := range [][]byte{encodeAOF(lines...), []byte(strings.Join(lines, "\n"))} {
		_, problem := importContent(t, content, Rules{})
		require.Contains(t, problem, "search indexes: FT.ALTER. Skip with --skip-types module")
		require.Regexp(t, "search index k .*FILTER.*Skip with --skip-types module", problem)
		s, problem := importContent(t, content, skip)
		require.Empty(t, problem)
		require.Equal(t, "$1 1", s.do("HGET k f"), "a key with the name of an index")
	}
	_, problem := importContent(t, encodeAOF(append(lines, "FT.DROPINDEX k DD")...), skip)
	require.Contains(t, problem, "may affect any key")
}

func TestReplicatedIndexCommandsAreReported(t *testing.T) {
	for _, skips := range []bool{false, true} {
		m := startMigration(t)
		l := &Loader{Replace: true, Rules: Rules{SkipTypes: map[string]bool{"module": skips}}}
		f, snapshot, err := Follow(t.Context(), m.origin, l, m.cluster.destination(), allowing(FollowOptions{}))
		require.NoError(t, err)
		require.NoError(t, snapshot.Close())
		runCommands(t, m.source, "DEBUG REPLICATE FT.CREATE index SCHEMA f TAG")
		if _, err = f.catchUp(t.Context()); skips {
			require.NoError(t, err)
			require.Equal(t, []string{"FT.CREATE"}, f.SkippedCommands())
		} else {
			require.ErrorContains(t, err, `"FT.CREATE" was run on the source`)
		}
		require.NoError(t, f.Close(t.Context()))
	}
}
