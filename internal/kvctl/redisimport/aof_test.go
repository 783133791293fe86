package redisimport

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/respclient"
)

// encodeAOF encodes space-separated commands in the append-only file format.
func encodeAOF(lines ...string) []byte {
	var out []byte
	for _, l := range lines {
		out = respclient.AppendCommand(out, strings.Fields(l)...)
	}
	return out
}

// Commands are replayed across slots and databases, and keys of unsupported types are reported.
func TestAOFReplay(t *testing.T) {
	old := newContext()
	do(old, "SET base 1")
	do(old, "SET still here")
	do(old, "RPUSH list a b")
	dir := filepath.Join(t.TempDir(), "appendonlydir")
	require.NoError(t, os.Mkdir(dir, 0o700))
	writeFile(t, filepath.Join(dir, "base.rdb"), old)
	commands := append([]byte("#TS:1700000000\r\n"), encodeAOF(
		"SELECT 0", "SET gone x PXAT 1000", "SET b 5 PXAT 5000000000000", "INCR b",
		"MULTI", "DECRBY base 10", "INCRBY other 10", "EXEC", "RENAME list list2", "LMOVE list2 elsewhere LEFT RIGHT",
		"SELECT 1", "SET x one", "MOVE x 0", "SET y two", "COPY y z DB 0", "SELECT 0", "TS.ADD doc 1 1", "XADD events 1-1 f v", "DEL events",
		"SET events 1",
		"MULTI", "SET base lost")...)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "incr.aof"), append(commands, "*3\r\n$3\r\nSET\r\n$1"...), 0o600))
	manifest := "file base.rdb seq 1 type b\nfile old.aof seq 1 type h\nfile incr.aof seq 1 type i\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "appendonly.aof.manifest"), []byte(manifest), 0o600))

	var preamble bytes.Buffer // the single-file format of Redis 4 to 6
	w := rdb.NewWriter(&preamble, "aof-preamble", "1")
	snapshot := old.Store.Snapshot()
	defer snapshot.Release()
	var state bytes.Buffer
	_, err := snapshot.WriteTo(&state)
	require.NoError(t, err)
	require.NoError(t, store.EachRecord(&state, w.Add))
	require.NoError(t, w.Close())
	preamble.Write(commands)
	single := filepath.Join(dir, "appendonly.aof")
	require.NoError(t, os.WriteFile(single, preamble.Bytes(), 0o600))

	for _, path := range []string{dir, filepath.Dir(dir), single} {
		source, err := Open(path, nil)
		require.NoError(t, err)
		rules := &Rules{Prefixes: map[int]string{1: "1:"}}
		found, err := Check(t.Context(), source, rules)
		require.NoError(t, err)
		require.Equal(t, []string{`unsupported type module in 1 key: "doc". Skip with --skip-types module`}, found.Blockers())
		require.EqualValues(t, 1, found.Expired)
		if path != single {
			warnings := slices.DeleteFunc(source.Warnings(), func(w string) bool { return strings.Contains(w, ".manifest") })
			require.Len(t, warnings, 1)
			require.Contains(t, warnings[0], "ends with an incomplete command")
		}

		s := serve(t, nil)
		l := &Loader{Rules: Rules{Prefixes: rules.Prefixes, SkipTypes: map[string]bool{"module": true}}}
		load(t, path, l, s)
		for line, want := range map[string]string{
			"GET base": "$2 -9", "GET other": "$2 10", "GET still": "$4 here", "GET b": "$1 6", "PEXPIRETIME b": ":5000000000000",
			"LRANGE list2 0 -1":     "*1 $1 b",
			"LRANGE elsewhere 0 -1": "*1 $1 a", "GET x": "$3 one", "GET 1:y": "$3 two", "GET z": "$3 two", "GET events": "$1 1", "DBSIZE": ":10",
		} {
			require.Equal(t, want, do(s.c, line), "%s: %s", path, line)
		}
	}
}

// importContent imports a file with the given content. It returns the server, or a description of what blocked the
// import.
func importContent(t *testing.T, content []byte, rules Rules) (*server, string) {
	t.Helper()
	source, err := Open("-", bytes.NewReader(content))
	if err != nil {
		return nil, err.Error()
	}
	defer source.Close()
	found, err := Check(t.Context(), source, &rules)
	if err != nil {
		return nil, err.Error()
	}
	if blockers := found.Blockers(); len(blockers) > 0 {
		return nil, strings.Join(blockers, "\n")
	}
	s, l := serve(t, nil), &Loader{Rules: rules}
	require.NoError(t, l.Open(t.Context(), s.options()))
	require.NoError(t, l.Load(source))
	require.NoError(t, l.Close())
	require.Zero(t, l.Failed().Count)
	return s, ""
}

func TestAOFReplayFailureReportsAffectedKeys(t *testing.T) {
	for log, want := range map[string]string{
		"SET a 1; SET a 2 NOSUCHOPTION x":                            `SET (syntax error) cannot be replayed, and affects 1 key: "a"`,
		"XADD s 1-1 a b; XTRIM s NOSUCHOPTION 1":                     `XTRIM (syntax error) cannot be replayed, and affects 1 key: "s"`,
		"BITOP NOSUCH a b; APPEND a x; RENAME a c; COPY c d DB 2":    `affects 2 keys: "c", "d" of database 2`,
		"BITOP NOSUCH a b; BITOP NOT c a; DEL a; SWAPDB 0 3":         `affects 1 key: "c" of database 3`,
		"BITOP NOSUCH a b; SET a 1 KEEPTTL":                          `affects 1 key: "a"`,
		"NOSUCH 2 a b; DEL 2":                                        "NOSUCH (unknown command) cannot be replayed, and may affect any key",
		"ARSET a 0 x; RENAME a b; MOVE b 1":                          `unsupported type array in 1 key: "b" of database 1`,
		"VADD v VALUES 1 1 e; PEXPIREAT v 5000000000000":             `unsupported type module in 1 key: "v"`,
		"SET a 1; MODULE.CHANGE a":                                   `affects 1 key: "a"`,
		"FUNCTION LOAD nonsense":                                     "--skip-types function",
		"BITOP NOSUCH a b; SET a 1; TS.ADD j 1 1; UNLINK j":          "",
		"SELECT 9; BITOP NOSUCH a b; SELECT 1; XTRIM s a b; FLUSHDB": "",
	} {
		_, blockers := importContent(t, encodeAOF(strings.Split(log, ";")...), Rules{SkipDatabases: map[int]bool{9: true}})
		require.Contains(t, blockers, want, log)
		require.Equal(t, want == "", blockers == "", "%s: %s", log, blockers)
	}
}

func TestAOFReplayMatchesRedis(t *testing.T) {
	base := newContext()
	for _, line := range []string{"SET undeclared 5", "SET weight:a 2", "SET weight:b 1", "RPUSH list a b", "XADD old 1-1 a b"} {
		do(base, line)
	}
	path := filepath.Join(t.TempDir(), "dump.rdb")
	writeFile(t, path, base)
	snapshot, err := os.ReadFile(path)
	require.NoError(t, err)
	snapshot = slices.Concat(snapshot[:9], []byte("\xfa\x08aof-base\x011"), snapshot[9:len(snapshot)-8], make([]byte, 8))
	for _, test := range []struct {
		log  []byte
		want map[string]string
	}{
		{encodeAOF("SET a 1", "COPY a b REPLACE DB 2", "SELECT 2", "SET c 2", "COPY c a DB 0", "MOVE b 0"), map[string]string{
			"MGET a b": "*2 $1 1 $1 1",
		}},
		{encodeAOF("XGROUP CREATE old g $"), map[string]string{"XLEN old": ":1", "XGROUP DESTROY old g": ":1"}},
		{encodeAOF("SORT list BY weight:* STORE sorted"), map[string]string{"LRANGE sorted 0 -1": "*2 $1 b $1 a"}},
		{encodeAOF("EVAL redis.call('incr','undeclared') 0"), map[string]string{"GET undeclared": "$1 6"}},
		{ // deadlines that are now in the past were extended before they passed
			encodeAOF("SET a 1 PXAT 1000", "PERSIST a", "PEXPIREAT old 1000", "XADD old 2-1 a b", "PERSIST old",
				"SET b 1 PXAT 1000", "EXPIRE b 100"),
			map[string]string{"EXISTS a b": ":2", "XLEN old": ":2"},
		},
		{encodeAOF("PEXPIREAT old 1000", "XADD old 2-1 a b"), map[string]string{"EXISTS old": ":0"}},
		{
			encodeAOF("SET a 1 EX 100", "SETEX b 100 1", "SET c 1", "PEXPIRE c 100000", "HSET d f 1", "HEXPIRE d 100 FIELDS 1 f",
				"MSETEX 1 e 1 EX 100", "EVAL redis.call('setex',KEYS[1],100,1) 1 f"),
			map[string]string{"EXISTS a b c d e f": ":6", "EXPIRE a 200 GT": ":1", "EXPIRE b 50 LT": ":1"},
		},
		{
			encodeAOF("XGROUP CREATE old g 0", fmt.Sprintf("XCLAIM old g c 0 1-1 TIME %d FORCE", base.Now)),
			map[string]string{"XPENDING old g IDLE 3600000 - + 1": "*0", "XACK old g 1-1": ":1"},
		},
		{
			slices.Concat(respclient.AppendCommand(nil, "FUNCTION", "LOAD", fmt.Sprintf(library, "gone", 1)), encodeAOF("FUNCTION DELETE gone"),
				respclient.AppendCommand(nil, "FUNCTION", "LOAD", fmt.Sprintf(library, "kept", 2))),
			map[string]string{"FCALL kept 0": ":2", "FCALL gone 0": "-ERR Function not found"},
		},
	} {
		s, blockers := importContent(t, slices.Concat(snapshot, test.log), Rules{})
		require.Empty(t, blockers, "%q", test.log)
		for line, want := range test.want {
			require.Equal(t, want, do(s.c, line), "%s after %q", line, test.log)
		}
	}
}

func TestManifestWithSpacesInFileNames(t *testing.T) {
	dir := t.TempDir()
	manifest := filepath.Join(dir, "my file.aof.manifest")
	require.NoError(t, os.WriteFile(manifest, []byte("file \"my file.aof.1.incr.aof\" seq 1 type i startoffset 0\n"), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "my file.aof.1.incr.aof"), encodeAOF("SET a 1"), 0o600))
	for _, path := range []string{dir, manifest} {
		s := serve(t, nil)
		load(t, path, new(Loader), s)
		require.Equal(t, "$1 1", do(s.c, "GET a"))
	}
}
