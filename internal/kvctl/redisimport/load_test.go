package redisimport

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const realFile = "../../kv/commands/rdb/testdata/redis74.rdb"

// skipUnsupportedRules returns rules under which realFile has no blockers.
func skipUnsupportedRules() Rules {
	return Rules{Prefixes: map[int]string{3: "three:"}, SkipTypes: map[string]bool{"stream": true, "function": true}}
}

func load(t *testing.T, path string, l *Loader, s *server) {
	t.Helper()
	source, err := Open(path, nil)
	require.NoError(t, err)
	found, err := Check(t.Context(), source, &l.Rules)
	require.NoError(t, err)
	require.Empty(t, found.Blockers())
	require.NoError(t, l.Open(t.Context(), s.options()))
	require.NoError(t, l.Load(source))
	require.NoError(t, l.Close())
	require.Zero(t, l.Failed().Count, "%v", l.Failed())
	require.Equal(t, found.Importable, l.Written.Load()+l.Kept.Load())
	require.NoError(t, source.Close())
}

// writeFile writes the contents of a store as an RDB file.
func writeFile(t *testing.T, path string, c *command.Context) {
	t.Helper()
	var state, file bytes.Buffer
	snapshot := c.Store.Snapshot()
	defer snapshot.Release()
	_, err := snapshot.WriteTo(&state)
	require.NoError(t, err)
	w := rdb.NewWriter(&file)
	require.NoError(t, store.EachRecord(&state, w.Add))
	require.NoError(t, w.Close())
	require.NoError(t, os.WriteFile(path, file.Bytes(), 0o600))
}

// Large collections are written in parts, and a retried part must not be duplicated.
func TestLoadIsCompleteDespiteFaults(t *testing.T) {
	old := newContext()
	for _, fill := range []string{"RPUSH list", "SADD set", "HSET hash f", "ZADD zset 1"} {
		for i := range 5 {
			name, more, _ := strings.Cut(fill, " ")
			key, before, _ := strings.Cut(more, " ")
			args := makeArgs(name, key)
			for n := range 1000 {
				if before != "" {
					args = append(args, fmt.Appendf(nil, "%d", i*1000+n))
				}
				args = append(args, fmt.Appendf(nil, "%d%0500d", i*1000+n, 0))
			}
			require.Equal(t, byte(':'), execute(old, args)[0])
		}
	}
	do(old, "PEXPIREAT zset 5000000000000")
	do(old, "HPEXPIREAT hash 5000000000000 FIELDS 1 7")
	path := filepath.Join(t.TempDir(), "dump.rdb")
	writeFile(t, path, old)
	for seed := range uint64(2) {
		s := serve(t, randomFaults(seed))
		l := &Loader{Replace: true}
		load(t, path, l, s)
		require.Equal(t, content(t, old), content(t, s.c), "seed %d", seed)
		l = &Loader{Rules: skipUnsupportedRules(), Replace: true}
		load(t, realFile, l, s)
		require.Equal(t, ":24", do(s.c, "DBSIZE"), "seed %d", seed)
	}
}

// A node with tiering reserves memory for each argument of a longer command, and refuses it if there is too little.
func TestLargeCollectionIsAddedInShortCommands(t *testing.T) {
	const count, maxArgs = 2*elementsPerGroup + 1, 2048
	e := &rdb.Entry{Kind: store.Hash}
	payload := rdb.Begin(nil, store.Hash, count)
	for i := range count {
		payload = rdb.AppendString(rdb.AppendString(payload, fmt.Append(nil, "f", i)), []byte("v"))
	}
	e.SetPayload(rdb.End(payload, 0))
	c, total := newContext(), int64(0)
	for group := range appendCommands([]byte("hash"), e, &total) {
		for _, args := range group {
			require.LessOrEqual(t, len(args), maxArgs)
			execute(c, args)
		}
	}
	require.Equal(t, fmt.Sprintf(":%d\r\n", count), string(execute(c, makeArgs("HLEN", "hash"))))
}

func TestExistingKeysAreKeptUnlessReplace(t *testing.T) {
	old := newContext()
	long := strings.Repeat("x", 900_000)
	do(old, "SET string new")
	do(old, "SADD set new")
	do(old, "RPUSH list "+long+" "+long+" "+long)
	path := filepath.Join(t.TempDir(), "dump.rdb")
	writeFile(t, path, old)
	s := serve(t, nil)
	for _, key := range []string{"string", "set", "list"} {
		do(s.c, "SET "+key+" old")
	}
	l := new(Loader)
	load(t, path, l, s)
	require.EqualValues(t, 3, l.Kept.Load())
	require.Equal(t, ":3", do(s.c, "EXISTS string set list"))
	require.Equal(t, ":3", do(s.c, "DBSIZE"), "nothing is left behind")
	require.Equal(t, "$3 old", do(s.c, "GET list"))
	l = &Loader{Replace: true}
	load(t, path, l, s)
	require.Equal(t, content(t, old), content(t, s.c))
}

func TestExistingKeysAreComparedWithTheSource(t *testing.T) {
	old, long := newContext(), strings.Repeat("x", 900_000)
	for _, line := range []string{
		"SET string v", "SET expiring v PXAT 5000000000000", "SADD set a", "XADD stream 1-1 a b", "RPUSH list " + long + " " + long + " " + long,
	} {
		do(old, line)
	}
	path := filepath.Join(t.TempDir(), "dump.rdb")
	writeFile(t, path, old)
	s := serve(t, nil)
	load(t, path, new(Loader), s)
	again := new(Loader)
	load(t, path, again, s)
	require.EqualValues(t, 5, again.Kept.Load())
	require.Zero(t, again.KeptKeys(), "running an import again finds nothing missing")

	for _, line := range []string{"PERSIST expiring", "SADD set b", "LSET list 1 y"} {
		do(s.c, line)
	}
	again = new(Loader)
	load(t, path, again, s)
	require.Equal(t, []string{`"expiring"`, `"list"`, `"set"`}, again.KeptKeys().Names)
}

func TestCheckReportsKeyCollisions(t *testing.T) {
	in := func(db int, key string) *rdb.Entry {
		e := listEntry(key, false, "x")
		e.DB = db
		return e
	}
	source := entries{all: []*rdb.Entry{in(0, "a:k"), in(0, "k"), in(1, "k"), in(1, "k"), in(1, "b:j"), in(2, "j"), in(3, "k")}}
	found, err := Check(t.Context(), source, &Rules{Prefixes: map[int]string{1: "a:", 2: "a:b:"}})
	require.NoError(t, err)
	require.Len(t, found.Blockers(), 1)
	require.Contains(t, found.Blockers()[0], `"k" of database 1 and "a:k"`)
	require.Contains(t, found.Blockers()[0], `"j" of database 2 and "b:j" of database 1`)
	found, err = Check(t.Context(), source, &Rules{Prefixes: map[int]string{1: "one:", 2: "two:"}})
	require.NoError(t, err)
	require.Empty(t, found.Blockers())
}

func TestPartialInputIsRejected(t *testing.T) {
	whole, err := os.ReadFile(realFile)
	require.NoError(t, err)
	for tail, wantError := range map[string]bool{string(whole): true, strings.Repeat("a", eofMarkLen): false, "\x00\x00\n": false} {
		source, err := Open("-", strings.NewReader(string(whole)+tail))
		require.NoError(t, err)
		_, err = Check(t.Context(), source, new(Rules))
		require.Equal(t, wantError, err != nil, "%v", err)
		require.NoError(t, source.Close())
	}

	dir := t.TempDir()
	write := func(name, content string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	write("a.manifest", "file base seq 1 type b\nfile incr seq 1 type i\n")
	write("incr", "*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n")
	write("base", string(whole))
	_, err = Open(filepath.Join(dir, "incr"), nil)
	require.ErrorContains(t, err, "only one of the 2 parts")
	writeFile(t, filepath.Join(dir, "base"), newContext())
	_, err = Open(filepath.Join(dir, "incr"), nil)
	require.NoError(t, err, "the other part has no data")
}

func TestCompactHashesAreReadFieldByField(t *testing.T) {
	s := serve(t, nil)
	for _, line := range []string{"HSET plain a 1 b 2", "HSET timed a 1 b 2", "HPEXPIREAT timed 5000000000000 FIELDS 1 b", "SET other v"} {
		do(s.c, line)
	}
	origin, err := ParseOrigin("redis://"+s.listener.Addr().String(), TLSFiles{})
	require.NoError(t, err)
	r, err := origin.reader(t.Context())
	require.NoError(t, err)
	defer r.conn.Close()
	var compact []*rdb.Entry
	for _, key := range []string{"plain", "timed", "other", "gone"} {
		e := &rdb.Entry{Key: []byte(key)}
		e.SetPayload(rdb.End([]byte{30, 0}, 0))
		require.True(t, e.IsCompactHash())
		compact = append(compact, e)
	}
	require.NoError(t, r.readHashes(compact, func(*rdb.Entry) error { return nil }))
	for _, e := range compact[:2] {
		var want rdb.Entry
		want.SetPayload(bulk(execute(s.c, makeArgs("DUMP", e.Key))))
		require.Equal(t, fingerprint(&want, 0), fingerprint(e, 0), "%s", e.Key)
	}
	require.Equal(t, "type-30", compact[2].Unsupported)
	require.False(t, compact[3].Exists())
}

const library = "#!lua name=%s\nredis.register_function('%[1]s', function() return %d end)"

func TestLibrariesAreImportedOrReported(t *testing.T) {
	s := serve(t, nil)
	for range 2 {
		l := new(Loader)
		load(t, realFile, l, s)
		require.Equal(t, []string{"mylib"}, l.Libraries())
		require.Contains(t, do(s.c, "FUNCTION LIST"), "mylib")
	}

	l := new(Loader)
	require.NoError(t, l.Open(t.Context(), s.options()))
	require.NoError(t, l.Import(rdb.LibraryEntry(fmt.Appendf(nil, library, "mylib", 7))))
	require.NoError(t, l.Close())
	const want = `function library "mylib" (the cluster has it with different code; --replace overwrites it)`
	require.Equal(t, []string{want}, l.Failed().Names)

	found, err := Check(t.Context(), entries{all: []*rdb.Entry{rdb.LibraryEntry([]byte("#!js name=other\n"))}}, new(Rules))
	require.NoError(t, err)
	require.Len(t, found.Blockers(), 1)
	require.Contains(t, found.Blockers()[0], `function library "other" fails`)
}

// entries is an in-memory Source.
type entries struct {
	Source
	all []*rdb.Entry
}

func (es entries) Each(f func(*rdb.Entry) error) error {
	for _, e := range es.all {
		if err := f(e); err != nil {
			return err
		}
	}
	return nil
}

// listEntry returns a list, or a part of one.
func listEntry(key string, more bool, elements ...string) *rdb.Entry {
	payload := rdb.Begin(nil, store.List, len(elements))
	for _, element := range elements {
		payload = rdb.AppendString(payload, []byte(element))
	}
	e := &rdb.Entry{Key: []byte(key), More: more}
	e.SetPayload(rdb.End(payload, 0))
	return e
}

func TestBadPartDiscardsWholeKey(t *testing.T) {
	long, broken := listEntry("long", false, "b"), listEntry("broken", true, "b")
	long.MaxStringLen, broken.Value = MaxBytes+1, broken.Value[:2]
	source := entries{all: []*rdb.Entry{
		listEntry("long", true, "a"), long, listEntry("next", false, "x"), listEntry("empty", false),
		listEntry("broken", true, "a"), broken, listEntry("broken", false, "c"), listEntry("last", false, "y"),
		{Key: []byte("late"), Unsupported: "array"},
	}}
	s, l := serve(t, nil), &Loader{Rules: Rules{SkipLong: true}}
	found, err := Check(t.Context(), source, &l.Rules)
	require.NoError(t, err)
	require.Equal(t, []int64{2, 1, 1, 1}, []int64{found.Importable, found.Skipped, found.Empty.Count, found.Unreadable.Count})
	require.NoError(t, l.Open(t.Context(), s.options()))
	require.NoError(t, l.Load(source))
	require.NoError(t, l.Close())
	require.Equal(t, ":2", do(s.c, "DBSIZE"))
	require.Equal(t, "*1 $1 x", do(s.c, "LRANGE next 0 -1"))
	require.Equal(t, "*1 $1 y", do(s.c, "LRANGE last 0 -1"))
	require.Equal(t, []string{
		`"broken" (the value is corrupt)`, `"late" (ringkv does not support the type array; skip it with --skip-types array)`,
	}, l.Failed().Names)
}

func TestRetriedWritesAreCountedCorrectly(t *testing.T) {
	old := newContext()
	for _, line := range []string{"SET new 1", "RPUSH list a", "SET there 1"} {
		do(old, line)
	}
	path := filepath.Join(t.TempDir(), "dump.rdb")
	writeFile(t, path, old)
	commands := 0
	s := serve(t, func() fault {
		if commands++; commands <= 3 {
			return unknownResult
		}
		return noFault
	})
	do(s.c, "SET there 2")
	l := new(Loader)
	load(t, path, l, s)
	require.EqualValues(t, 2, l.Written.Load())
	require.Equal(t, Sample{1, []string{`"there"`}}, l.KeptKeys())
}

// Groups and pending entries, including those whose entry was deleted, must survive while every second part is retried.
func TestLargeStreamIsImportedInParts(t *testing.T) {
	old := newContext()
	old.Now -= 60_000
	for i := 1; i <= 6000; i++ {
		do(old, fmt.Sprintf("XADD s %d-1 f %d", i, i))
	}
	for _, line := range []string{
		"XGROUP CREATE s g 0", "XGROUP CREATE s h 0", "XGROUP CREATE s idle $", "XGROUP CREATECONSUMER s idle c",
		"XREADGROUP GROUP g a COUNT 2500 STREAMS s >", "XREADGROUP GROUP g b STREAMS s >", "XREADGROUP GROUP h a COUNT 5000 STREAMS s >",
		"XCLAIM s g b 0 1500-1 IDLE 5000 RETRYCOUNT 7", "XACK s g 2000-1", "PEXPIREAT s 5000000000000", "XTRIM s MINID 1200",
		"COPY s deleted", "XDEL deleted 3000-1 6000-1", "COPY s emptied", "XTRIM emptied MAXLEN 0",
	} {
		require.NotEqual(t, byte('-'), do(old, line)[0], line)
	}
	path := filepath.Join(t.TempDir(), "dump.rdb")
	writeFile(t, path, old)
	commands := 0
	s := serve(t, func() fault {
		if commands++; commands%3 == 2 {
			return []fault{unknownResult, hangUp}[commands%2]
		}
		return noFault
	})
	load(t, path, new(Loader), s)
	old.Now = s.c.Now
	require.Equal(t, ":3", do(s.c, "DBSIZE"))
	for _, key := range []string{"s", "deleted", "emptied"} {
		for _, line := range []string{
			"XRANGE %s - +", "XINFO GROUPS %s", "XPENDING %s g - + 10000", "XPENDING %s h - + 10000", "PEXPIRETIME %s", "XINFO STREAM %s",
		} {
			line = fmt.Sprintf(line, key)
			want, got := treeSize.ReplaceAllString(do(old, line), ""), treeSize.ReplaceAllString(do(s.c, line), "")
			require.True(t, want == got, "%s:\n%.400s\n%.400s", line, want, got)
		}
	}
}

var treeSize = regexp.MustCompile(`radix-tree-\w+ :\d+`)

func TestDatabasesKeepTheirNumbers(t *testing.T) {
	s := serve(t, nil)
	l := &Loader{Rules: Rules{SkipTypes: skipUnsupportedRules().SkipTypes}}
	load(t, realFile, l, s)
	require.Equal(t, 1, s.c.Store.Database(3).Keys)
	_, ok := s.c.Store.Get(ring.Spread.AppendStoredKey(nil, 3, []byte("other")))
	require.True(t, ok)

	again := filepath.Join(t.TempDir(), "dump.rdb")
	writeFile(t, again, s.c)
	copied := serve(t, nil)
	load(t, again, new(Loader), copied)
	require.Equal(t, content(t, s.c), content(t, copied.c))

	f := &Findings{OutOfRange: map[int]*Sample{}}
	e := &rdb.Entry{DB: 16, Key: []byte("k")}
	f.count(e, new(Rules).classify(e, time.Now()), false)
	require.Equal(t, []string{`database 16 (ringkv supports 0 to 15) with 1 key: "k" of database 16. Import with a key prefix using --db ` +
		`16=PREFIX, or skip with --skip-db 16`}, f.Blockers())
}

func TestOpenReadsCompressedFilesAndStdin(t *testing.T) {
	whole, err := os.ReadFile(realFile)
	require.NoError(t, err)
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, err = z.Write(whole)
	require.NoError(t, err)
	require.NoError(t, z.Close())
	t.Setenv("TMPDIR", t.TempDir())
	for _, in := range []io.Reader{bytes.NewReader(whole), &packed} {
		source, err := Open("-", in)
		require.NoError(t, err)
		rules := skipUnsupportedRules()
		found, err := Check(t.Context(), source, &rules)
		require.NoError(t, err)
		require.EqualValues(t, 24, found.Importable)
		require.NoError(t, source.Close())
	}
	left, err := os.ReadDir(os.Getenv("TMPDIR"))
	require.NoError(t, err)
	require.Empty(t, left)
	_, err = Open("-", strings.NewReader("PK..."))
	require.ErrorContains(t, err, "decompress the file")
	_, err = Open("load_test.go", nil)
	require.ErrorContains(t, err, "not a Redis or Valkey file")
}
