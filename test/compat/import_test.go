package compat

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func loadLibrary(t *testing.T, s *realServer, name string, result int) {
	t.Helper()
	code := fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function() return %d end)", name, result)
	require.NoError(t, s.FunctionLoadReplace(t.Context(), code).Err())
}

// recentWrites are the commands and options that Redis 7.0 lacks. Servers log some of them in another form. % is a key prefix.
var recentWrites = map[serverKind][]string{
	redis88: {
		"INCREX %rate BYINT 7 SATURATE UBOUND 5 EX 5000", "INCREX %rate BYFLOAT 0.5 EX 9000 ENX", "MSETEX 3 %x ab %y bc %z cd EX 5000",
		"SET %x xy IFEQ ab KEEPTTL", "SET %y yz IFNE other", "SET %y zz IFDNE 0123456789abcdef", "DELEX %z IFEQ cd", "DELEX %x IFNE xy",
		"BITOP DIFF1 %diff %x %y", "BITOP ANDOR %andor %x %y", "BITOP ONE %one %x %y", "ZUNIONSTORE %count 2 %zset %set AGGREGATE COUNT",
		"XADD %jobs 1-1 a b", "XADD %jobs 2-1 a b", "XADD %jobs 3-1 a b", "XADD %jobs 4-1 a b", "XADD %jobs 5-1 a b", "XADD %jobs 6-1 a b",
		"XGROUP CREATE %jobs g 0", "XREADGROUP GROUP g c STREAMS %jobs >", "XREADGROUP GROUP g d COUNT 5 CLAIM 0 STREAMS %jobs >",
		"XDELEX %jobs DELREF IDS 1 2-1", "XDELEX %jobs ACKED IDS 1 3-1", "XACKDEL %jobs g ACKED IDS 1 4-1", "XTRIM %jobs MINID 2 DELREF",
		"XNACK %jobs g SILENT IDS 1 6-1", "XADD %jobs ACKED IDMPAUTO producer MAXLEN 1 * a b",
	},
	valkey91: {
		"HSETEX %fresh NX EX 5000 FIELDS 1 f v", "HSETEX %fresh XX FIELDS 1 g w", "HSETEX %absent XX FIELDS 1 f v",
		"MSETEX 2 %x ab %y bc EX 5000", "SET %x xy IFEQ ab", "DELIFEQ %y bc",
	},
}

// fillSource writes keys of every type, named with prefix, and loads a function library.
func fillSource(t *testing.T, kind serverKind, s *realServer, prefix string) {
	t.Helper()
	lines := []string{
		"SET %string v EX 5000", "RPUSH %list a b 3", "SADD %set a 1", "ZADD %zset 1.5 a -inf b", "HSET %hash f v g w", "PFADD %hll a b",
		"XADD %stream 1-1 a b", "XADD %stream 2-1 c d", "XADD %stream 3-1 a b", "XGROUP CREATE %stream g 0",
		"XREADGROUP GROUP g c COUNT 2 STREAMS %stream >", "XDEL %stream 2-1", "XGROUP CREATE %empty g $ MKSTREAM",
		"COPY %list %copy REPLACE DB 2", "SELECT 3", "XADD %stream 1-1 in three", "SET %moved 1", "MOVE %moved 4", "SELECT 0",
	}
	lines = append(lines, recentWrites[kind]...)
	if kind.fieldExpiry {
		lines = append(lines, "HEXPIRE %hash 5000 FIELDS 1 f")
	}
	sendLines(t, s.Client, strings.Split(strings.ReplaceAll(strings.Join(lines, "\n"), "%", prefix), "\n")...)
	loadLibrary(t, s, prefix+"library", 1)
}

// followProcess is a running kvctl import --follow that has loaded its snapshot.
type followProcess struct {
	cmd *exec.Cmd
	out *bufio.Reader
}

func startFollowing(t *testing.T, c *dedicatedCluster, args ...string) *followProcess {
	t.Helper()
	cmd := c.kvctlCommand(t, append([]string{"import", "--follow"}, args...)...)
	pipe, err := cmd.StdoutPipe()
	require.NoError(t, err)
	cmd.Stderr = cmd.Stdout
	require.NoError(t, cmd.Start())
	f := &followProcess{cmd, bufio.NewReader(pipe)}
	for output := ""; !strings.Contains(output, "Following "); {
		line, err := f.out.ReadString('\n')
		output += line
		require.NoError(t, err, output)
	}
	return f
}

// wait requires the process to exit with an error, and returns its remaining output.
func (f *followProcess) wait(t *testing.T) string {
	t.Helper()
	rest, err := io.ReadAll(f.out)
	require.NoError(t, err)
	require.Error(t, f.cmd.Wait())
	return strings.Join(strings.Fields(string(rest)), " ")
}

// requireEndByCutover requires the process to exit successfully because of a cutover.
func (f *followProcess) requireEndByCutover(t *testing.T) {
	t.Helper()
	rest, err := io.ReadAll(f.out)
	require.NoError(t, err)
	require.NoError(t, f.cmd.Wait(), "%s", rest)
	require.Contains(t, string(rest), "the cutover is complete")
}

func (f *followProcess) interrupt(t *testing.T) {
	t.Helper()
	require.NoError(t, f.cmd.Process.Signal(os.Interrupt))
	require.Contains(t, f.wait(t), "interrupted: run the command again")
}

func (c *dedicatedCluster) awaitKey(t *testing.T, key string) {
	t.Helper()
	require.Eventually(t, func() bool { return c.Exists(t.Context(), key).Val() == 1 }, waitTimeout, 10*time.Millisecond, key)
}

func awaitInfo(t *testing.T, s *realServer, field string) {
	t.Helper()
	require.Eventually(t, func() bool { return strings.Contains(s.Info(t.Context()).Val(), field) }, waitTimeout, 10*time.Millisecond, field)
}

// requireWritable fails if the server is paused. The pauses in these tests outlast the client's timeout.
func requireWritable(t *testing.T, s *realServer) {
	t.Helper()
	require.NoError(t, s.Del(t.Context(), "no such key").Err())
}

func TestImportCopiesAllData(t *testing.T) {
	t.Parallel()
	c := startDedicatedCluster(t)
	eachServer(t, func(t *testing.T, kind serverKind) {
		s := kind.start(t, "--appendonly", "yes", "--appendfsync", "always", "--appendfilename", "my file.aof")
		fillSource(t, kind, s, "a")
		sendLines(t, s.Client, "BGREWRITEAOF")
		awaitInfo(t, s, "aof_rewrite_in_progress:0")
		fillSource(t, kind, s, "b")
		sendLines(t, s.Client, "XGROUP CREATE astream later $", "RPUSH alist later", "SAVE")
		want := dataOf(t, s.address)
		for _, from := range [][]string{{filepath.Join(s.dir, "dump.rdb")}, {s.dir}, {s.url()}, {s.url(), "--scan"}} {
			c.wipe(t)
			c.kvctl(t, append([]string{"import"}, from...)...)
			require.Equal(t, want, dataOf(t, c.address), "%v", from)
		}
	})
}

func TestCutoverAppliesEveryChange(t *testing.T) {
	t.Parallel()
	c := startDedicatedCluster(t)
	eachServer(t, func(t *testing.T, kind serverKind) {
		c.wipe(t)
		s := kind.start(t)
		fillSource(t, kind, s, "a")
		loadLibrary(t, s, "dropped", 1)
		sendLines(t, s.Client, "XADD one 1-1 a b", "XADD two 1-1 a b", "XGROUP CREATE two g 0",
			"XADD three 1-1 a b", "XGROUP CREATE three g 0")

		c.kvctl(t, "import", s.url(), "--cutover", "--dry-run", "--hold", "1h")
		require.Empty(t, dataOf(t, c.address))
		requireWritable(t, s)

		f := startFollowing(t, c, s.url(), "--skip-db", "9")
		fillSource(t, kind, s, "b")
		sendLines(t, s.Client, "SELECT 9", "SET skipped 1", "FLUSHDB", "SELECT 0", "XGROUP CREATE one new $", "PFCOUNT ahll",
			"XREADGROUP GROUP g c NOACK STREAMS two >", "XGROUP DELCONSUMER astream g c", "SET last 1")
		c.awaitKey(t, "last")
		conn := s.Conn()
		require.NoError(t, conn.Set(t.Context(), "last", 2, 0).Err())
		require.Zero(t, conn.Wait(t.Context(), 1, 200*time.Millisecond).Val(), "WAIT does not count kvctl as a replica")
		f.interrupt(t)

		sendLines(t, s.Client, "XGROUP DESTROY three g", "FUNCTION DELETE dropped")
		loadLibrary(t, s, "alibrary", 2)
		require.Contains(t, c.kvctlFails(t, "import", s.url(), "--cutover"), "was started with --skip-db 9")
		out := c.kvctlFails(t, "import", s.url(), "--cutover", "--skip-db", "9", "--hold", "1ms")
		require.Contains(t, out, "a longer --hold")
		require.Contains(t, c.kvctl(t, "import", s.url(), "--cutover", "--skip-db", "9", "--hold", "1h"), "Switch your clients now")
		require.Equal(t, dataOf(t, s.address), dataOf(t, c.address))
		sendLines(t, s.Client, "CLIENT UNPAUSE", "CONFIG SET min-replicas-to-write 0")

		sendLines(t, c.Client, "XGROUP SETID one new 0", "PERSIST astring")
		out = c.kvctlFails(t, "import", s.url(), "--cutover", "--skip-db", "9", "--hold", "1h", "--ignore-cutover")
		require.Regexp(t, `a different value for 2 keys: ("one", "astring"|"astring", "one")`, out)
		requireWritable(t, s)
	})
}

func TestFollowReplicaThenCutOverPrimary(t *testing.T) {
	t.Parallel()
	c, primary := startDedicatedCluster(t), redis70.start(t)
	replica := redis70.start(t, "--replicaof", "127.0.0.1", primary.port)
	awaitInfo(t, replica, "master_link_status:up")
	conn := primary.Conn()
	require.NoError(t, conn.Select(t.Context(), 3).Err())
	require.NoError(t, conn.Set(t.Context(), "deleted", 1, 0).Err())
	awaitInfo(t, replica, "db3:keys=1")
	require.Contains(t, c.kvctlFails(t, "import", replica.url(), "--cutover"), "run --cutover against its primary, "+primary.address)

	f := startFollowing(t, c, replica.url())
	require.NoError(t, conn.Set(t.Context(), "no SELECT is replicated for this", 1, 0).Err())
	sendLines(t, primary.Client, "SET last 1")
	c.awaitKey(t, "last")
	require.Equal(t, dataOf(t, primary.address), dataOf(t, c.address))
	c.awaitKey(t, "ringkv.import:"+primary.InfoMap(t.Context()).Item("Replication", "master_replid"))
	f.interrupt(t)
	require.NoError(t, conn.Del(t.Context(), "deleted").Err())
	c.kvctl(t, "import", primary.url(), "--cutover")
	require.Equal(t, dataOf(t, primary.address), dataOf(t, c.address))
}

func TestImportReportsUnsupportedRedis8Features(t *testing.T) {
	t.Parallel()
	c, s := startDedicatedCluster(t), redis88.start(t, "--appendonly", "yes", "--appendfsync", "always")
	sendLines(t, s.Client, "XADD s 1-1 a b", "XADD s 2-1 a b", "XADD s 3-1 a b", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >")
	f := startFollowing(t, c, s.url())
	sendLines(t, s.Client, "XNACK s g FAIL IDS 1 1-1", "XACKDEL s g IDS 1 2-1", "SET a 1", "BITOP DIFF b a a", "SET last 1")
	c.awaitKey(t, "last")
	want := dataOf(t, s.address)
	sendLines(t, s.Client, "MULTI", "VADD vectors VALUES 2 1 2 e", "ARSET array 0 a 1 1.5 a-longer-element", "EXEC", "SAVE")
	out := f.wait(t)
	require.Contains(t, out, `"vectors" (ringkv does not support the type module; skip it with --skip-types module)`)
	require.Contains(t, out, `"array" (ringkv does not support the type array`)
	require.Contains(t, c.kvctlFails(t, "import", s.url(), "--cutover", "--skip-types", "array"), `"vectors"`)

	for _, from := range [][]string{{s.url(), "--cutover"}, {filepath.Join(s.dir, "dump.rdb")}, {s.url(), "--scan"}} {
		args := append([]string{"import"}, from...)
		require.Contains(t, c.kvctlFails(t, args...), "--skip-types array")
		c.kvctl(t, append(args, "--skip-types", "array,module")...)
		require.Equal(t, want, dataOf(t, c.address), "%v", from)
		c.wipe(t)
	}
	c.kvctl(t, "import", s.dir, "--skip-types", "array,module")
	require.Equal(t, want, dataOf(t, c.address))
}

func TestImportFailsUnlessEverythingArrives(t *testing.T) {
	t.Parallel()
	c, s := startDedicatedCluster(t), redis88.start(t, "--appendonly", "yes", "--appendfsync", "always")
	sendLines(t, s.Client, "XADD s IDMP producer 1 * a b",
		"XCFGSET s IDMP-DURATION 9999", "XADD s IDMP producer 2 * a b", "SET k source", "SAVE")
	retry := []any{"XADD", "s", "IDMP", "producer", "2", "*", "a", "b"}
	first := s.Do(t.Context(), retry...).Val()
	for _, from := range [][]string{{filepath.Join(s.dir, "dump.rdb")}, {s.dir}, {s.url(), "--scan"}, {s.url(), "--cutover", "--rehearse"}} {
		c.kvctl(t, append([]string{"import"}, from...)...)
		require.Equal(t, first, c.Do(t.Context(), retry...).Val(), "%v", from)
		c.wipe(t)
	}
	args := []string{"import", s.url(), "--skip-types", "idmp"}
	c.kvctl(t, args...)
	require.Contains(t, fmt.Sprint(c.Do(t.Context(), "XINFO", "STREAM", "s").Val()), "iids-tracked 0")
	require.Contains(t, c.kvctl(t, args...), "2 keys already existed with the same value")
	require.NoError(t, c.Set(t.Context(), "k", "other", 0).Err())
	require.Contains(t, c.kvctlFails(t, args...), `different value or expiry time: 1 key: "k"`)
	c.kvctl(t, append(args, "--keep-existing")...)
	require.Equal(t, "other", c.Get(t.Context(), "k").Val())

	f := startFollowing(t, c, s.url(), "--skip-types", "idmp", "--db", "1=", "--replace")
	sendLines(t, s.Client, "SELECT 1", "SET k one", "SELECT 0")
	require.Contains(t, f.wait(t), `its name collides with that of "k"`)
	require.Equal(t, "source", c.Get(t.Context(), "k").Val())
}

func TestStreamsWithRedis8StateAreExported(t *testing.T) {
	t.Parallel()
	c := startDedicatedCluster(t)
	sendLines(t, c.Client, "XADD s 1-1 a b", "XGROUP CREATE s g 0", "XNACK s g FAIL IDS 1 1-1 FORCE", "XADD s IDMP producer 1 * a b")
	for kind, flags := range map[serverKind][]string{redis88: nil, valkey91: {"--valkey"}} {
		dir := t.TempDir()
		require.Contains(t, c.kvctl(t, append([]string{"export", filepath.Join(dir, "dump.rdb")}, flags...)...), "1 stream")
		s := kind.startIn(t, dir)
		require.EqualValues(t, 2, s.XLen(t.Context(), "s").Val())
		require.Contains(t, fmt.Sprint(s.Do(t.Context(), "XPENDING", "s", "g").Val()), "[1 1-1 1-1")
		require.Equal(t, kind == redis88, strings.Contains(fmt.Sprint(s.Do(t.Context(), "XINFO", "STREAM", "s").Val()), "iids-tracked 1"))
	}
}

func TestLargeStreamsAreImportedInParts(t *testing.T) {
	t.Parallel()
	c, s := startDedicatedCluster(t), redis70.start(t)
	const fill = `for i = 1, tonumber(ARGV[1]) do redis.call('XADD', KEYS[1], i .. '-1', 'f', string.rep('x', ARGV[2]) .. i) end return 1`
	require.NoError(t, s.Eval(t.Context(), fill, []string{"long"}, 700, 100_000).Err())
	require.NoError(t, s.Eval(t.Context(), fill, []string{"pending"}, 20_000, 1).Err())
	sendLines(t, s.Client, "XGROUP CREATE pending g 0", "XREADGROUP GROUP g c STREAMS pending >",
		"XTRIM pending MAXLEN 5000", "MOVE pending 2")
	c.kvctl(t, "import", s.url(), "--cutover", "--hold", "1h")
	require.Equal(t, dataOf(t, s.address), dataOf(t, c.address))
}

func TestImportSuggestsScanWithoutReplication(t *testing.T) {
	t.Parallel()
	c, s := startDedicatedCluster(t), redis70.start(t, "--rename-command", "PSYNC", "")
	require.Contains(t, c.kvctlFails(t, "import", s.url()), "use --scan")
}

func TestImportAcceptsCommonURLs(t *testing.T) {
	t.Parallel()
	c, secured := startDedicatedCluster(t), unusedPort(t)
	own, err := authority.Write(t.TempDir(), "redis", "127.0.0.1")
	require.NoError(t, err)
	ca := own.ClientCA
	s := redis70.start(t, "--tls-port", secured, "--tls-cert-file", own.Cert, "--tls-key-file", own.Key, "--tls-ca-cert-file", ca)
	dryRun := func(password, url string, flags ...string) (string, error) {
		cmd := c.kvctlCommand(t, append([]string{"import", "--dry-run", url}, flags...)...)
		cmd.Env = append(os.Environ(), "REDISCLI_AUTH="+password)
		out, err := cmd.CombinedOutput()
		return strings.Join(strings.Fields(string(out)), " "), err
	}
	accepts := func(password, url string, flags ...string) {
		out, err := dryRun(password, url, flags...)
		require.NoError(t, err, "%s: %s", url, out)
	}
	accepts("", s.url()+"/0")
	accepts("", "valkey://default@"+s.address)
	accepts("", "valkeys://127.0.0.1:"+secured, "--cacert", ca, "--cert", own.Cert, "--key", own.Key)
	out, _ := dryRun("", "rediss://127.0.0.1:"+secured, "--cacert", ca)
	require.Contains(t, out, "pass --cert and --key")

	sendLines(t, s.Client, "ACL SETUSER mover on >moving ~* &* +@all", "CONFIG SET requirepass secret")
	accepts("", "redis://secret@"+s.address)
	accepts("secret", s.url())
	accepts("moving", "redis://mover@"+s.address)
	out, _ = dryRun("", "redis://wrong@"+s.address)
	require.Contains(t, out, "WRONGPASS")
}

// startRedisCluster starts two primaries, of slots 0 to 8191 and of the rest.
func startRedisCluster(t *testing.T, kind serverKind) (a, b *realServer) {
	bus := unusedPort(t)
	a = kind.start(t, "--cluster-enabled", "yes", "--cluster-port", bus)
	b = kind.start(t, "--cluster-enabled", "yes", "--cluster-port", unusedPort(t))
	require.NoError(t, a.ClusterAddSlotsRange(t.Context(), 0, 8191).Err())
	require.NoError(t, b.ClusterAddSlotsRange(t.Context(), 8192, 16383).Err())
	sendLines(t, b.Client, "CLUSTER MEET 127.0.0.1 "+a.port+" "+bus)
	for _, s := range []*realServer{a, b} {
		require.Eventually(t, func() bool {
			return strings.Contains(s.ClusterInfo(t.Context()).Val(), "cluster_state:ok")
		}, waitTimeout, 10*time.Millisecond)
	}
	return a, b
}

func TestImportRedisCluster(t *testing.T) {
	t.Parallel()
	c := startDedicatedCluster(t)
	eachServer(t, func(t *testing.T, kind serverKind) {
		a, b := startRedisCluster(t, kind)
		sendLines(t, a.Client, "SET {b}1 1", "RPUSH {b}2 x", "SET c 1") // {b} is slot 3300
		sendLines(t, b.Client, "SET a 1", "XADD d 1-1 f v")
		loadLibrary(t, a, "library", 1)
		loadLibrary(t, b, "library", 1)
		for _, flag := range []string{"--scan=false", "--scan"} {
			c.wipe(t)
			c.kvctl(t, "import", a.url(), flag)
			require.Equal(t, dataOf(t, a.address, b.address), dataOf(t, c.address), flag)
		}
		c.wipe(t)
		require.Contains(t, c.kvctl(t, "import", a.url(), "--only-node"), "The other primaries of its Redis Cluster are skipped")
		require.Equal(t, dataOf(t, a.address), dataOf(t, c.address))
		sendLines(t, c.Client, "SET {b}extra 1", "SET {a}extra 1")
		require.Contains(t, c.kvctlFails(t, "import", a.url(), "--only-node", "--cutover", "--replace"), `in 1 key: "{b}extra"`)
		require.Contains(t, c.kvctlFails(t, "import", a.url(), "--cutover", "--replace"), `in 2 keys`)

		c.wipe(t)
		f := startFollowing(t, c, a.url())
		idA, idB := a.Do(t.Context(), "CLUSTER", "MYID").Val(), b.Do(t.Context(), "CLUSTER", "MYID").Val()
		sendLines(t, b.Client, fmt.Sprint("CLUSTER SETSLOT 3300 IMPORTING ", idA))
		sendLines(t, a.Client, fmt.Sprint("CLUSTER SETSLOT 3300 MIGRATING ", idB), "MIGRATE 127.0.0.1 "+b.port+" {b}1 0 60000")
		sendLines(t, b.Client, "ASKING", "INCR {b}1")
		require.Eventually(t, func() bool { return c.Get(t.Context(), "{b}1").Val() == "2" }, waitTimeout, 10*time.Millisecond)
		require.Contains(t, c.kvctlFails(t, "import", a.url(), "--scan"), "slots are moving")
		sendLines(t, a.Client, "MIGRATE 127.0.0.1 "+b.port+" {b}2 0 60000")
		for _, s := range []*realServer{b, a} {
			sendLines(t, s.Client, fmt.Sprint("CLUSTER SETSLOT 3300 NODE ", idB))
		}
		f.interrupt(t)
		sendLines(t, b.Client, "RPUSH {b}2 y", "DEL a")
		require.Contains(t, c.kvctl(t, "import", b.url(), "--cutover", "--hold", "1h"), "4 keys compared")
		require.Equal(t, dataOf(t, a.address, b.address), dataOf(t, c.address))
		for s, key := range map[*realServer]string{a: "c", b: "a"} {
			requireSealed(t, s, key)
		}
	})
}
