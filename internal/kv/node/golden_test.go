package node

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/commands/types/documents"
	"github.com/ringkv/ringkv/internal/kv/commands/types/keys"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// goldenReplies is the file in a golden volume's archive that holds the expected replies.
const goldenReplies = "replies.json"

// smallLog keeps the archive small.
var smallLog = wal.Options{SegmentBytes: 64 << 10, ReserveBytes: 4 << 10}

// exchange is a command and its reply.
type exchange struct {
	Command []string
	Reply   []byte
}

// goldenWrites covers every kind of write. The golden volume's log holds them in this version's encoding.
var goldenWrites = [][]string{
	{"SET", "{a}plain", "value"}, {"SET", "{a}until", "v", "PXAT", "4102444800000"}, {"SETNX", "{a}plain", "no"},
	{"MSET", "{a}1", "one", "{b}2", "two", "{c}3", "three"}, {"GETSET", "{a}1", "uno"}, {"APPEND", "{a}1", "!"},
	{"SETRANGE", "{b}2", "5", "range"}, {"INCRBY", "{c}n", "41"}, {"INCR", "{c}n"}, {"INCRBYFLOAT", "{c}f", "1.5"},
	{"DECRBY", "{c}n", "2"}, {"SETBIT", "{d}bits", "17", "1"}, {"BITFIELD", "{d}field", "SET", "u8", "0", "200"},
	{"BITOP", "NOT", "{d}not", "{d}bits"}, {"SET", "{d}gone", "v"}, {"DEL", "{d}gone", "{a}nothing"},
	{"SET", "{d}taken", "v"}, {"GETDEL", "{d}taken"}, {"COPY", "{a}plain", "{a}copy"}, {"RENAME", "{a}copy", "{a}renamed"},
	{"PEXPIREAT", "{a}renamed", "4102444800001"}, {"GETEX", "{a}until", "PERSIST"}, {"MSETNX", "{b}x", "1", "{b}y", "2"},
}

// goldenTyped covers the types added in generation 6.
var goldenTyped = [][]string{
	{"HSET", "{h}small", "a", "1", "b", "2"}, {"HINCRBY", "{h}small", "a", "4"}, {"HEXPIREAT", "{h}small", "4102444800", "FIELDS", "1", "b"},
	{"HDEL", "{h}small", "c"}, largeCommand("HSET", "{h}large", 2), {"HSET", "{h}large", "2", "two"},
	{"HPEXPIREAT", "{h}large", "4102444800000", "FIELDS", "1", "4"},
	{"RPUSH", "{l}small", "a", "b", "c"}, {"LPOP", "{l}small"}, {"LSET", "{l}small", "0", "B"}, largeCommand("RPUSH", "{l}large", 1),
	{"LTRIM", "{l}large", "10", "-10"},
	{"LMOVE", "{l}large", "{l}small", "LEFT", "RIGHT"}, {"SADD", "{s}small", "a", "b", "c", "d"}, {"SPOP", "{s}small"},
	largeCommand("SADD", "{s}large", 1),
	{"SPOP", "{s}large", "7"}, {"SDIFFSTORE", "{s}difference", "{s}large", "{s}small"},
	{"ZADD", "{z}small", "1.5", "a", "-2", "b", "inf", "c"},
	{"ZINCRBY", "{z}small", "4", "b"}, largeCommand("ZADD", "{z}large", 2), {"ZPOPMIN", "{z}large", "3"},
	{"ZRANGESTORE", "{z}some", "{z}large", "5", "50"},
	{"RENAME", "{s}difference", "{s}renamed"}, {"COPY", "{z}large", "{z}copy", "REPLACE"}, {"PEXPIREAT", "{z}copy", "4102444800002"},
}

// goldenScript increments a counter. It is sent in the internal form of EVAL.
const (
	goldenScript = "return redis.call('INCRBY', KEYS[1], ARGV[1])"
	goldenDigest = "8cd00688c05c46bde4a2e60658ef20a2e5c0b248"
)

// inDatabase1 is a placeholder for the binary prefix of keys in database 1, because the archive stores commands as
// text.
const inDatabase1 = "in database 1: "

// doGolden executes a command from the archive.
func (s *testNode) doGolden(args []string) string {
	if args[0] == searchStep {
		return s.search(args[1:])
	}
	if name, isMarked := strings.CutPrefix(args[min(1, len(args)-1)], inDatabase1); isMarked {
		args = slices.Clone(args)
		args[1] = string(ring.Spread.AppendStoredKey(nil, 1, []byte(name)))
	}
	return s.do(args...)
}

// goldenLater covers the commands added in generation 7.
var goldenLater = [][]string{
	{"XADD", "{x}stream", "*", "field", "value"}, {"XGROUP", "CREATE", "{x}stream", "group", "0"},
	{"XREADGROUP", "GROUP", "group", "consumer", "STREAMS", "{x}stream", ">"},
	{"SET", inDatabase1 + "key", "of database 1"},
	{"ringkv.run", "eval", "", "", goldenDigest, goldenScript, "1", "{x}script", "5"},
	{"MSET", "{a}m", "1", "{b}m", "2", "{c}m", "3", "{d}m", "4"},
}

var goldenLaterReads = [][]string{
	{"XLEN", "{x}stream"}, {"XPENDING", "{x}stream", "group"}, {"GET", inDatabase1 + "key"}, {"GET", "{x}script"},
	{"MGET", "{a}m", "{b}m", "{c}m", "{d}m"}, {"ringkv.scripts", "script", "exists", goldenDigest},
}

// goldenDialects is a script that batch format 4 miscompiles. Since generation 9 the log has it in both dialects.
const goldenDialects = "local x = 'stale' x = ARGV[1] and 'b' return redis.call('SET', KEYS[1], tostring(x))"

var goldenFormat5 = [][]string{
	{"ringkv.run", "eval", "", "", "", goldenDialects, "1", "{x}legacy"},
	{"ringkv.run", "eval/5", "", "", "", goldenDialects, "1", "{x}standard"},
	{"ringkv.amongany", "LRANGE", "{l}small", "0", "-1"},
}

// goldenRedis8 has calls that store the stream state of format 6, or depend on a hash function.
var goldenRedis8 = [][]string{
	{"XADD", "{x}claims", "IDMPAUTO", "producer", "*", "field", "value"}, {"XCFGSET", "{x}claims", "IDMP-DURATION", "86400"},
	{"XADD", "{x}claims", "IDMPAUTO", "producer", "*", "field", "value"},
	{"XADD", "{x}stream", "9000000000000-*", "field", "value"}, {"XNACK", "{x}stream", "group", "FATAL", "IDS", "1", "9000000000000", "FORCE"},
	{"INCREX", "{x}bounded", "BYFLOAT", "0.7", "UBOUND", "1", "SATURATE"}, {"SET", "{x}digest", "1"},
	{"SET", "{x}digest", "2", "IFDEQ", "65cd25028f98f158"},
	{"ringkv.run", "eval/6", "", "", "", "return redis.call('INCREX', KEYS[1])", "1", "{x}scripted"},
	{
		"ringkv.run", "eval/6", "", "golden\n~* db=0,2 +@all", "", "return redis.call('SET', KEYS[1], redis.pcall('SELECT', 1).err)",
		"1", "{x}limited",
	},
}

var goldenRedis8Reads = [][]string{
	{"XLEN", "{x}claims"}, {"DUMP", "{x}claims"}, {"XPENDING", "{x}stream", "group", "9000000000000", "9000000000000-0", "1"},
	{"MGET", "{x}bounded", "{x}digest", "{x}scripted", "{x}limited"},
}

// goldenDocuments creates a small and a large document, or edits them if they exist. It is in the log since generation 28.
var goldenDocuments = [][]string{
	{"JSON.SET", "{a}document", "$", `{"n": 1.50, "s": "\u00e9", "t": true, "l": []}`, "NX"},
	{"JSON.SET", "{b}document", "$", `{"l":[` + strings.Repeat(`{"n":1,"s":"some text","l":[0]},`, 1000) + `null]}`, "NX"},
	{"JSON.NUMMULTBY", "{a}document", "$.n", "1.1"}, {"JSON.NUMINCRBY", "{b}document", "$.l[100:900:7].n", "2"},
	{"JSON.STRAPPEND", "{b}document", `$.l[?(@.n>2 && @.s=~"^some")].s`, `"!"`}, {"JSON.TOGGLE", "{a}document", "t"},
	{"JSON.ARRINSERT", "{b}document", "$.l", "500", `"inserted"`}, {"JSON.ARRPOP", "{b}document", "$.l", "3"},
	{"JSON.ARRTRIM", "{b}document", "$.l", "10", "-2"}, {"JSON.DEL", "{b}document", "$.l[200:300]"},
	{"JSON.CLEAR", "{b}document", "$.l[50].l"}, {"JSON.MERGE", "{a}document", "$", `{"s":null,"o":{"a":[1]}}`},
	{"JSON.MSET", "{a}document", "$..a", "2", "{b}document", "$.l[0,1].n", "0"}, {"COPY", "{b}document", "{a}pieces", "REPLACE"},
	{"ringkv.run", "eval/7", "", "", "", "return redis.call('JSON.ARRAPPEND', KEYS[1], '$.l', 7)", "1", "{a}document"},
	{"ringkv.run", "eval/6", "", "", "", "return redis.call('SET', KEYS[1], redis.pcall('JSON.GET', KEYS[1]).err)", "1", "{a}unknown"},
}

var goldenDocumentsReads = [][]string{
	{"JSON.MGET", "{a}document", "{b}document", "{a}pieces", "."}, {"JSON.GET", "{b}document", "$.l[400]"}, {"GET", "{a}unknown"},
}

// writeGoldenAPIDocument makes the writes of the HTTP and gRPC APIs, which are in the log since generation 29.
func (s *testNode) writeGoldenAPIDocument() {
	const century = 100 * 365 * 24 * time.Hour
	write := func(action documents.Action, path, value, once string, o documents.Options) {
		op := documents.Op{Action: action, Key: []byte("{a}api"), Path: []byte(path), JSON: []byte(value), Options: o}
		s.call(documents.WriteArgs(op, once))
	}
	write(documents.Set, "$", `{"l":[1,2,3]}`, "", documents.Options{IfAbsent: true, TTL: century.Milliseconds()})
	write(documents.Merge, "$", `{"m":true}`, "", documents.Options{IfPresent: true})
	write(documents.Set, "$.m", "false", "", documents.Options{HasVersion: true, IfVersion: 1})
	for range 2 {
		write(documents.Delete, "$.l[0]", "", "golden document", documents.Options{})
	}
	require.Equal(s.t, bulk(`{"l":[2,3],"m":true}`), s.do("JSON.GET", "{a}api"))
}

// goldenFilters creates Bloom filters, or adds to them if they exist. It is in the log since generation 29.
var goldenFilters = [][]string{
	{"DEL", "{a}reserved"}, {"BF.RESERVE", "{a}reserved", "0.001", "100000", "NONSCALING"}, {"BF.ADD", "{a}filter", "a"},
	{"BF.INSERT", "{b}filter", "CAPACITY", "2", "ERROR", "1e-6", "EXPANSION", "3000", "ITEMS", "a", "b", "c", "d", "e", "f"},
	{"ringkv.run", "eval/7", "", "", "", "return redis.call('BF.ADD', KEYS[1], redis.call('BF.CARD', KEYS[1]))", "1", "{b}filter"},
	{"COPY", "{b}filter", "{a}layers", "REPLACE"}, {"BF.MADD", "{a}layers", "a", "g"},
}

var goldenFiltersReads = [][]string{
	{"BF.INFO", "{a}reserved"}, {"BF.INFO", "{b}filter"}, {"BF.MEXISTS", "{a}filter", "a", "b"},
	{"BF.MEXISTS", "{a}layers", "a", "f", "g", "h", "6", "7", "8"},
}

var goldenFormat5Reads = [][]string{{"MGET", "{x}legacy", "{x}standard"}}

// goldenWorkspaces spans partitions. Since generation 10 the log has these commands instead of their results.
var goldenWorkspaces = [][]string{
	{"SADD", "{a}pool", "1", "2", "3", "4", "5", "6"},
	{"ringkv.run", "eval/5", "", "", "", "return redis.call('XADD', '{b}popped', '*', 'member', redis.call('SPOP', '{a}pool'))", "0"},
	{"SUNIONSTORE", "{c}union", "{a}pool", "{s}large"},
	{"COPY", "{z}large", "{a}staged", "REPLACE"}, {"SETRANGE", "{a}long", "9000", "end"}, {"RENAME", "{a}long", "{b}staged"},
	{"COPY", "{z}large", inDatabase(7, "large"), "REPLACE"}, {"SET", inDatabase(12, "small"), "v"}, {"ringkv.swapdb", "7", "12"},
	{"RENAME", inDatabase(12, "large"), "{a}swapped"}, {"RENAME", inDatabase(7, "small"), "{b}swapped"},
}

var goldenWorkspacesReads = [][]string{
	{"SMEMBERS", "{a}pool"}, {"XRANGE", "{b}popped", "-", "+"}, {"SMEMBERS", "{c}union"},
	{"ZRANGE", "{a}staged", "0", "-1", "WITHSCORES"}, {"GETRANGE", "{b}staged", "8999", "-1"},
	{"ZCARD", "{a}swapped"}, {"GET", "{b}swapped"},
}

// largeCommand returns a command that adds 600 elements, enough to need a tree, with the given number of arguments
// each.
func largeCommand(name, key string, arguments int) []string {
	c := []string{name, key}
	for i := range 600 * arguments {
		c = append(c, fmt.Sprint(i*7%4201))
	}
	return c
}

var goldenTypedReads = [][]string{
	{"HGETALL", "{h}small"}, {"HPEXPIRETIME", "{h}small", "FIELDS", "1", "b"}, {"HGETALL", "{h}large"},
	{"HPEXPIRETIME", "{h}large", "FIELDS", "1", "4"},
	{"LRANGE", "{l}small", "0", "-1"}, {"LRANGE", "{l}large", "0", "-1"}, {"SMEMBERS", "{s}small"}, {"SMEMBERS", "{s}large"},
	{"SMEMBERS", "{s}renamed"},
	{"ZRANGE", "{z}small", "0", "-1", "WITHSCORES"}, {"ZRANGE", "{z}large", "0", "-1", "WITHSCORES"}, {"ZRANGE", "{z}some", "0", "-1"},
	{"ZCARD", "{z}copy"},
	{"PEXPIRETIME", "{z}copy"}, {"ZRANK", "{z}large", "2100"}, {"SISMEMBER", "{s}large", "7"}, {"TYPE", "{h}large"},
}

// goldenReads reads back the results of goldenWrites.
var goldenReads = [][]string{
	{"DBSIZE"}, {"MGET", "{a}plain", "{a}until", "{a}1", "{b}2", "{c}3", "{c}n", "{c}f", "{d}bits", "{d}field", "{d}not", "{d}gone",
		"{d}taken", "{a}copy", "{a}renamed", "{b}x", "{b}y", "{e}transaction", "{e}api", "{e}once"},
	{"PEXPIRETIME", "{a}until"}, {"PEXPIRETIME", "{a}renamed"},
}

// goldenVolume returns the volume of a single-node cluster with four partitions, one of which has been split. Each has
// a snapshot followed by log entries. Another has split and merged, and its snapshot has a copy of the child.
func goldenVolume(t *testing.T) []byte {
	s := newTestNode(t, filepath.Join(t.TempDir(), "n1"))
	s.log, s.blockBytes = smallLog, 6<<10
	s.start()
	m := testMap([]*testNode{s}, 4, 1)
	m.Settings.CompactionOperations = 60
	publish(t, m, s)
	waitReady(t, s)
	s.changeUsers(setUser("golden", "on", ">golden password", "~*", "+@all"))
	s.createGoldenIndexes(0)
	for round := range 2 {
		for i := range 400 {
			require.Equal(t, "+OK\r\n", s.do("SET", fmt.Sprintf("many-%d", i), fmt.Sprintf("value %d of round %d", i, round)))
		}
		require.Eventually(t, func() bool {
			files, err := filepath.Glob(filepath.Join(s.dir, snapshotDir, "*.snap"))
			return err == nil && len(files) == 4+2*round
		}, testTimeout, 20*time.Millisecond)
		for _, w := range slices.Concat(
			goldenWrites, goldenTyped, goldenLater, goldenWorkspaces, goldenFormat5, goldenRedis8, goldenDocuments, goldenFilters,
		) {
			require.NotContains(t, s.doGolden(w), "-ERR", w)
		}
		once := []operations.Op{{Kind: operations.OpIncrement, Key: []byte("{e}once"), Delta: 1}}
		s.call(operations.WriteArgs(once, false, operations.NewIdempotency("golden", once, false)))
		if round == 0 {
			split(t, 2, s)
			split(t, 3, s)
			copySnapshot(t, s, 3, 5, s.node.router.Map().Revision+1)
		}
	}
	require.Equal(t, "*2\r\n+OK\r\n:7\r\n", s.exec(s.watch("{e}transaction"), "SET {e}transaction 5", "INCRBY {e}transaction 2"))
	s.call(operations.WriteArgs([]operations.Op{{Kind: operations.OpPut, Key: []byte("{e}api"), Value: []byte("put"), IfAbsent: true}},
		true, nil))
	s.changeLayout(ring.Whole)
	require.Regexp(t, `^:\d`, s.do("ringkv.run", "eval/6", "", "", "", "return redis.call('APPEND', '{a}1', '?')", "0"))
	s.changeLayout(ring.Spread)
	staged := "redis.call('SET', '{b}replayed', 'v') return redis.call('APPEND', '{a}replayed', ('x'):rep(200000))" // since generation 16
	require.Equal(t, ":200000\r\n", s.do(latestScript(staged)...))
	moved := s.moveInTransaction()
	s.evict("many-7")
	merge(t, 5, s)
	require.Equal(t, "*2\r\n:1\r\n:2\r\n", s.exec(nil, "INCR {a}epoch", "INCRBY {c}epoch 2")) // since generation 24
	s.do("SETRANGE", "long:1:a", "9000", "end")
	s.changeLayout(fixture.Grouped("many-1", "long:*:")) // since generation 25
	s.changeLayout(fixture.Grouped("many-2", "long:*"))
	s.do(latestScript("return redis.call('APPEND', 'long:1:a', '!')")...)
	for _, w := range slices.Concat(goldenDocuments, goldenFilters) { // after the last snapshot
		require.NotContains(t, s.do(w...), "-ERR", w)
	}
	s.createGoldenIndexes(1)
	s.writeGoldenAPIDocument()
	reads := slices.Concat(goldenReads, goldenTypedReads, goldenLaterReads, goldenWorkspacesReads, goldenFormat5Reads, goldenRedis8Reads)
	reads = append(reads, []string{"GET", moved}, []string{"STRLEN", "{a}replayed"}, []string{"GET", "{b}replayed"})
	reads = append(reads, []string{"MGET", "{a}epoch", "{c}epoch"}, []string{"GETRANGE", "long:1:a", "8999", "-1"})
	reads = slices.Concat(reads, goldenDocumentsReads, goldenFiltersReads)
	reads = append(reads, []string{"JSON.GET", "{a}api"}, []string{"PEXPIRETIME", "{a}api"})
	for _, search := range goldenSearches {
		require.Equal(t, search.want, s.doGolden(search.read), search.read)
		reads = append(reads, search.read)
	}
	for i := range 400 {
		reads = append(reads, []string{"GET", fmt.Sprintf("many-%d", i)})
	}
	var seen []exchange
	for _, r := range reads {
		seen = append(seen, exchange{Command: r, Reply: []byte(s.doGolden(r))})
	}
	dir := s.dir
	s.stop()
	b, err := json.Marshal(seen)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, goldenReplies), b, 0o644))
	return golden.Pack(t, dir)
}

// moveInTransaction logs a transaction that moves a key from database 1 to database 0 within one partition, and returns the key.
func (s *testNode) moveInTransaction() (key string) {
	router := s.node.router.View().Keys
	for i := 0; key == "" || router.Partition(router.Slot([]byte(key))) != router.Partition(router.Slot(ring.Anchor(1))); i++ {
		key = fmt.Sprint("moved-", i)
	}
	from, tx := []byte(inDatabase(1, key)), new(command.Transaction)
	tx.Add(catalog.Commands.Lookup([]byte("SET")), [][]byte{[]byte("SET"), from, []byte("v")}, 2)
	move := [][]byte{[]byte("ringkv.move"), from, []byte(key)}
	tx.Add(catalog.Commands.Lookup(move[0]), move, 2)
	require.Equal(s.t, "*2\r\n+OK\r\n:1\r\n", s.call(tx.Command(nil)))
	return key
}

// evict logs the eviction of a key, as a leader does when memory is full.
func (s *testNode) evict(key string) {
	router := s.node.router.View().Keys
	victims := store.Victims{Keys: [][]byte{[]byte(key)}}
	s.node.replica(router.Partition(router.Slot([]byte(key)))).State().View(func(st *store.Store) {
		it, found := st.Get([]byte(key))
		require.True(s.t, found, key)
		victims.Versions = append(victims.Versions, it.Version)
	})
	args := keys.EvictArgs(eviction.Settings{}, &victims)
	require.Equal(s.t, ":1\r\n", s.call(catalog.Commands.Lookup(args[0]), args))
}

func TestVolumesOfAllVersionsAreServed(t *testing.T) {
	golden.Read(t, "volume.tgz", goldenVolume, func(t *testing.T, content []byte) {
		s := newTestNode(t, golden.Unpack(t, content))
		s.log = smallLog
		b, err := os.ReadFile(filepath.Join(s.dir, goldenReplies))
		require.NoError(t, err)
		var seen []exchange
		require.NoError(t, json.Unmarshal(b, &seen))
		require.NotEmpty(t, seen)
		for range 2 { // the second pass opens what this version wrote
			s.start()
			m := s.node.Map().Clone()
			if m.NeedsUpgrade() {
				require.Equal(t, "-"+command.ErrOldFormat+"\r\n", s.do("GET", "k"))
				m.Revision, m.BatchFormat = m.Revision+1, formats.Minimum
				publish(t, m, s)
			}
			waitReady(t, s)
			_, err := os.Stat(filepath.Join(s.dir, usersFile))
			require.Equal(t, err == nil, s.canLogIn("golden", "golden password"), "volumes store users since generation 5")
			stored, _ := s.node.replica(operations.UsersPartition).State().Users()
			require.Equal(t, s.node.Users().Revision(), stored)
			status, err := s.node.Status(t.Context())
			require.NoError(t, err)
			require.Empty(t, status.Problems)
			for _, r := range status.Replicas {
				require.Equal(t, cluster.ReplicaRunning, r.State, r.Reason)
			}
			for _, e := range seen {
				require.Equal(t, string(e.Reply), s.doGolden(e.Command), e.Command)
			}
			require.Equal(t, "+OK\r\n", s.do("SET", "{a}until", "v"))
			s.stop()
		}
	})
}

// Data from a newer version is intact. Quarantining its replicas would get them replaced, so the node must refuse to
// start instead.
func TestOpenRejectsNewerSnapshotFormat(t *testing.T) {
	s := newTestNode(t, filepath.Join(t.TempDir(), "n1"))
	s.log = smallLog
	s.start()
	publish(t, testMap([]*testNode{s}, 1, 1), s)
	waitReady(t, s)
	options := s.node.logOptions(nil)
	s.stop()

	log, found, err := wal.Open(options)
	require.NoError(t, err)
	ref := *found.Replicas[0].Snapshot
	ref.Index, ref.File = found.Replicas[0].Last, "later.snap"
	w, err := wal.CreateSnapshotFile(vfs.OS{}, options.SnapshotDir, ref.File)
	require.NoError(t, err)
	_, err = w.Write(append([]byte("RKVSTATE\xff"), make([]byte, 31)...)) // format 255
	require.NoError(t, err)
	ref.Size, ref.CRC, err = w.Commit()
	require.NoError(t, err)
	log.Append(&wal.Write{Partition: 0, Replica: found.Replicas[0].Replica, Snapshot: &ref})
	require.NoError(t, log.Close())

	_, err = Open(Options{FS: vfs.OS{}, Dir: s.dir, Log: smallLog, Logger: slog.New(slog.DiscardHandler)})
	require.ErrorIs(t, err, store.ErrNewerFormat)
	require.ErrorContains(t, err, "load snapshot later.snap: restore snapshot: format 255, but this version supports up to ")
}

func TestOpenRejectsNewerIdentityFormat(t *testing.T) {
	s := startNodeOnDisk(t, "n1")
	later := identity{FormatVersion: formatVersion + 1, NodeID: s.node.ID()}
	s.stop()
	require.NoError(t, writeJSON(vfs.OS{}, s.dir, identityFile, later))
	_, err := Open(Options{FS: vfs.OS{}, Dir: s.dir, Logger: slog.New(slog.DiscardHandler)})
	require.ErrorContains(t, err, "use the kvnode version that wrote it, or a newer one")
}

func TestWantedMemoryOfAllGenerations(t *testing.T) {
	want := capacity.Report{Name: "n1", MemoryLimit: 1 << 30, Wanted: []capacity.Wanted{{Bytes: 1}, {Partition: 1023, Bytes: 5 << 20}}}
	golden.Read(t, "wanted", func(*testing.T) []byte { return want.Encode() }, func(t *testing.T, content []byte) {
		got, ok := capacity.Decode(content)
		require.True(t, ok)
		require.Equal(t, want, got)
	})
}

func TestEvictionOutlookOfAllGenerations(t *testing.T) {
	usage := capacity.Eviction{Enabled: true, Bytes: 1 << 20, Outlook: eviction.Outlook{MinIdle: 30, MaxIdle: 3600, TTL: 5}}
	want := capacity.Report{Name: "n1", MemoryLimit: 1 << 30, Replicas: []capacity.Replica{{Partition: 1023, Eviction: usage}}}
	golden.Read(t, "outlook", func(*testing.T) []byte { return want.Encode() }, func(t *testing.T, content []byte) {
		got, ok := capacity.Decode(content)
		require.True(t, ok)
		require.Equal(t, want, got)
	})
}
