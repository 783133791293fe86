package state_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/notify"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/valuefile"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/test/long"
)

// coldPartition is a partition in which a value of any length can be cold.
type coldPartition struct {
	*partition
	fs     *crashfs.FS
	volume *store.Volume
	misses int
}

func newColdPartition(t *testing.T) *coldPartition {
	p := &coldPartition{partition: newPartition(), fs: crashfs.New()}
	files, _, err := valuefile.Open(valuefile.Options{FS: p.fs, Dir: "/values", FileBytes: 1 << 20})
	require.NoError(t, err)
	p.volume = store.NewVolume(files, 0)
	p.volume.MinBytes, p.volume.MayRecall = 1, func(int64) bool { return true }
	p.data.Tiering.UseVolume(p.volume)
	return p
}

func (p *coldPartition) spill(t *testing.T) {
	p.store.Update(func(st *store.Store) {
		var transfer store.Transfer
		for complete := false; !complete; st.Tiering.Install(&transfer) {
			complete = st.Tiering.CollectUnused(&transfer, true)
			require.NoError(t, transfer.Write())
		}
	})
}

// apply applies an entry as a replica does.
func (p *coldPartition) apply(t *testing.T, e state.Entry) state.Effects {
	t.Helper()
	for e.MayMiss = true; ; p.misses++ {
		effects := p.partition.apply(t, e)
		if e.Loads = effects.Missed; e.Loads == nil {
			return effects
		}
		require.Empty(t, p.replies, "the results of an attempt that missed were passed on")
		require.Empty(t, effects.Messages)
		require.Equal(t, effects.RevisionBefore, effects.RevisionAfter)
		require.NoError(t, e.Loads.Fetch())
	}
}

func (p *partition) read(t *testing.T, now int64, args [][]byte) string {
	t.Helper()
	c := command.NewCall(catalog.Commands.Executable(args), args, 2)
	for p.store.Read(c, now, 0, 1, ring.Spread); c.Missed(); p.store.Read(c, now, 0, 1, ring.Spread) {
		require.Empty(t, c.Out.Buf)
		require.NoError(t, c.Loads.Fetch())
	}
	return string(c.Out.Buf)
}

func latestEntry(t *testing.T, seq uint64, commands ...[][]byte) state.Entry {
	e := entry(t, seq, commands...)
	e.Batch.Format, e.Notify = formats.Latest, true
	return e
}

// In these templates, a capital letter after $ stands for a key of that type (K for any), m for a member, v for a value, n for a number, i
// for an index and t for a time to live. A group in braces is repeated.
var (
	writeTemplates = strings.Split(`SET $S $v|SET $K $v PX $t|SET $S $v GET|SET $S $v NX|SET $S $v XX KEEPTTL|SET $S $v IFEQ $v|SETNX $S $v|`+
		`MSET $S $v $S $v|MSETNX $S $v $S $v|APPEND $S $v|SETRANGE $S $n $v|SETBIT $S $n 1|GETDEL $S|GETEX $S PX $t|GETSET $S $n|INCR $S|`+
		`BITOP OR $S $S $S|BITFIELD $S INCRBY u8 $n 1|PFADD $P {$m}|PFMERGE $P $P|DEL $K|PEXPIRE $K $t|PERSIST $K|RENAME $K $K|`+
		`RENAMENX $K $K|COPY $H $H REPLACE|COPY $L $L REPLACE|COPY $K $K|RINGKV.EXPIRE $K $H $H|`+
		`HSET $H {$m $v}|HSET $H {$m $v}|HDEL $H {$m}|HINCRBY $H $m 1|HSETNX $H $m $v|HPEXPIRE $H $t FIELDS 2 $m $m|HPERSIST $H FIELDS 1 $m|`+
		`RPUSH $L {$v}|LPUSH $L {$m}|LPOP $L|RPOP $L $n|LSET $L $i $v|LREM $L 2 $m|LINSERT $L BEFORE $m $v|LTRIM $L 3 -5|`+
		`LMOVE $L $L LEFT RIGHT|SORT $L ALPHA STORE $L|SADD $E {$m}|SADD $E {$m}|SREM $E {$m}|SPOP $E 3|SMOVE $E $E $m|SUNIONSTORE $E $E $E|`+
		`SDIFFSTORE $E $E $E|ZADD $Z {$n $m}|ZADD $Z {$n $m}|ZINCRBY $Z 1.5 $m|ZREM $Z {$m}|ZPOPMIN $Z 3|ZREMRANGEBYSCORE $Z $n $n|`+
		`ZUNIONSTORE $Z 2 $Z $E|ZRANGESTORE $Z $Z 0 $n|XADD $X * f $v|XADD $X * $m $v $m $v|XADD $X MAXLEN 90 * f $v|XGROUP CREATE $X g 0|`+
		`XREADGROUP GROUP g c COUNT 9 STREAMS $X >|XAUTOCLAIM $X g d 0 0 COUNT 5|XTRIM $X MAXLEN $n|RINGKV.AMONG GET $S|`+
		`EVAL return{pcall(redis.call,'APPEND',KEYS[1],math.random(99)),redis.pcall('XRANGE',KEYS[2],'-','+'),redis.pcall('LPOP',KEYS[3])} `+
		`3 $S $X $L|`+
		`EVAL redis.pcall('DEL',KEYS[1]);redis.call('PUBLISH','c','m');return(redis.pcall('HGETALL',KEYS[2])) 2 $S $H`, "|")
	readTemplates = strings.Split(`GET $S|MGET $S $K $S|STRLEN $K|GETRANGE $S 2 $n|BITCOUNT $S|EXISTS $K $K|TYPE $K|PTTL $K|DUMP $K|`+
		`OBJECT ENCODING $K|PFCOUNT $P|HGET $H $m|HMGET $H {$m}|HGETALL $H|HLEN $H|HSCAN $H 0 COUNT 50|LRANGE $L $i $i|LINDEX $L $i|`+
		`LPOS $L $m|SMISMEMBER $E {$m}|SMEMBERS $E|SINTERCARD 2 $E $E|ZRANGE $Z 0 -1 WITHSCORES|ZRANGEBYSCORE $Z $n $n|ZRANK $Z $m|`+
		`ZSCORE $Z $m|XRANGE $X - +|XREVRANGE $X + - COUNT 7|XLEN $X|XINFO STREAM $X|XPENDING $X g|DBSIZE|SORT_RO $E ALPHA LIMIT 0 9`, "|")
)

// expand returns a random command for a template.
func expand(r *rand.Rand, template string) (command [][]byte) {
	if before, group, found := strings.Cut(template, " {"); found {
		template = before + strings.Repeat(" "+strings.TrimSuffix(group, "}"), 1+r.IntN(1<<r.IntN(9)))
	}
	for _, word := range strings.Fields(template) {
		switch word {
		case "$m":
			word = fmt.Sprint("member:", r.IntN(600))
		case "$v":
			word = strings.Repeat(fmt.Sprint(r.IntN(99)), 1+r.IntN(1<<r.IntN(8)))
		case "$n":
			word = fmt.Sprint(r.IntN(200))
		case "$i":
			word = fmt.Sprint(r.IntN(400) - 200)
		case "$t":
			word = fmt.Sprint(1 + r.IntN(100))
		case "$K":
			word = fmt.Sprintf("%c%d", "SSSPHLEZX"[r.IntN(9)], r.IntN(3))
		case "$S", "$P", "$H", "$L", "$E", "$Z", "$X":
			word = fmt.Sprint(word[1:], r.IntN(3))
		}
		command = append(command, []byte(word))
	}
	return command
}

// randomWrite returns a command, a transaction, or the steps of a cross-partition transaction, which also change metadata.
func randomWrite(r *rand.Rand) [][][]byte {
	one := func() [][]byte { return expand(r, writeTemplates[r.IntN(len(writeTemplates))]) }
	switch r.IntN(20) {
	case 0:
		var txn command.Transaction
		for range 3 {
			if c := one(); !bytes.HasPrefix(c[0], []byte("RINGKV")) {
				txn.Add(catalog.Commands.Executable(c), c, 2)
			}
		}
		_, exec := txn.Command(nil)
		return [][][]byte{exec}
	case 1:
		const txn, lockInfo, emptyProgram = "12345678", "\x00\x00\x00\x00\x00", "\x00"
		return [][][]byte{args("RINGKV.LOCK " + txn + " " + lockInfo + " " + emptyProgram + " key"), one()}
	case 2:
		return [][][]byte{args("RINGKV.FINISH 12345678 - \x00 key"), one()}
	}
	return [][][]byte{one()}
}

func changesOf(s *store.Store, after uint64) (changes []string) {
	s.Feed.Changes(after, func(c store.Change) bool {
		changes = append(changes, fmt.Sprint(c.Revision, c.Kind, c.Type, string(c.Key), c.ExpireAt, c.First))
		return true
	})
	return changes
}

func TestColdValuesChangeNothing(t *testing.T) {
	for seed := range uint64(long.Pick(3, 40)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			r, warm, cold := rand.New(rand.NewPCG(seed, 0)), newPartition(), newColdPartition(t)
			for _, st := range []*store.Store{warm.data, cold.data} {
				st.Feed.KeepHistory(1 << 20)
				st.PutMetadata(store.Settings, notify.Setting, []byte("KEAn"))
			}
			for seq := uint64(1); seq <= 700; seq++ {
				var commands [][][]byte
				for range 1 + r.IntN(8) {
					commands = append(commands, randomWrite(r)...)
				}
				if r.IntN(4) > 0 {
					cold.spill(t)
				}
				want, got := warm.apply(t, latestEntry(t, seq, commands...)), cold.apply(t, latestEntry(t, seq, commands...))
				require.Equal(t, warm.replies, cold.replies, "entry %d: %.60q", seq, commands)
				require.Equal(t, fmt.Sprint(want), fmt.Sprint(got), "entry %d: %.60q", seq, commands)
				require.Equal(t, changesOf(warm.data, want.RevisionBefore), changesOf(cold.data, want.RevisionBefore))
				for range 3 {
					read, now := expand(r, readTemplates[r.IntN(len(readTemplates))]), catalogtest.Now+int64(seq)
					require.Equal(t, warm.read(t, now, read), cold.read(t, now, read), "after entry %d: %.60q", seq, read)
				}
				if seq%20 == 0 {
					_, hash, _, err := cold.store.Hashes()
					require.NoError(t, err)
					require.Equal(t, warm.data.Hash(), hash, "after entry %d", seq)
				}
			}
			require.Greater(t, cold.misses, 300)
			require.Zero(t, cold.volume.BlockingReads.Load())
		})
	}
}

func TestCommandsThatIgnoreValuesReadNothing(t *testing.T) {
	p := newColdPartition(t)
	p.data.PutMetadata(store.Settings, notify.Setting, []byte("KEAn"))
	p.apply(t, latestEntry(t, 1, args("MSET a 1 b 2 c 3 d 4"), args("HSET h f v"), args("XADD x * f v")))
	p.spill(t)
	for _, read := range []string{"EXISTS a h", "TYPE h", "STRLEN a", "TTL a", "DBSIZE", "SCAN 0", "KEYS *", "MEMORY USAGE h"} {
		require.NotEqual(t, '-', p.read(t, catalogtest.Now, args(read))[0])
	}
	p.apply(t, latestEntry(t, 2, args("SET a new"), args("SET b new EX 9 XX"), args("EXPIRE c 9"), args("PERSIST c"), args("DEL d h"),
		args("EXPIRE x 9"), args("SET x string")))
	require.Zero(t, p.volume.Reads.Load())
	require.Equal(t, "$1\r\n3\r\n", p.read(t, catalogtest.Now, args("GET c")))
}

func TestOneFetchServesManyCommandsAndElements(t *testing.T) {
	p := newColdPartition(t)
	fields, appends := args("HSET h"), [][][]byte{}
	for i := range 2000 {
		fields = append(fields, fmt.Append(nil, "field", i), bytes.Repeat([]byte("v"), 100))
	}
	for i := range 200 {
		appends = append(appends, args(fmt.Sprint("APPEND key", i, " text")))
	}
	p.apply(t, latestEntry(t, 1, append(appends, fields)...))
	p.spill(t)
	require.Contains(t, p.read(t, catalogtest.Now, args("HGET h field7")), "vvv")
	require.EqualValues(t, 1, p.volume.Reads.Load(), "one field is one leaf")

	p.apply(t, latestEntry(t, 2, append(appends, fields[:202])...))
	require.LessOrEqual(t, p.misses, 2)
}

func TestValueReturnsToMemoryAtItsSecondRead(t *testing.T) {
	p := newColdPartition(t)
	p.apply(t, latestEntry(t, 1, args("SET k value")))
	p.spill(t)
	for _, isCold := range []bool{true, false, false} {
		require.Equal(t, "$5\r\nvalue\r\n", p.read(t, catalogtest.Now, args("GET k")))
		require.Equal(t, isCold, p.store.HasCold())
	}
	require.EqualValues(t, 2, p.volume.Reads.Load())
}

func TestLongChainOfMissesEndsWithBlockingReads(t *testing.T) {
	p := newColdPartition(t)
	var links [][][]byte
	for i := range 100 {
		links = append(links, args(fmt.Sprint("SET ", i, " ", i+1)))
	}
	p.apply(t, latestEntry(t, 1, links...))
	p.spill(t)
	p.apply(t, latestEntry(t, 2, [][]byte{[]byte("EVAL"), []byte("local k=0 for i=1,100 do k=redis.call('GET',k) end return k"), []byte("0")}))
	require.Equal(t, []string{"$3\r\n100\r\n"}, p.replies)
	require.NotZero(t, p.volume.BlockingReads.Load())
}

func TestDamagedValueIsAnErrorAndNotAnAbsentKey(t *testing.T) {
	p := newColdPartition(t)
	p.apply(t, latestEntry(t, 1, args("SET k value")))
	p.spill(t)
	require.NoError(t, p.fs.Flip("/values/0000000001.val", 1, 0))
	const problem = "value file /values/0000000001.val is corrupt"

	e := latestEntry(t, 2, args("APPEND k more"))
	e.MayMiss = true
	require.ErrorContains(t, p.partition.apply(t, e).Missed.Fetch(), problem)
	require.ErrorContains(t, p.store.Failure(), problem)
	_, err := p.machine.Apply(p.store, latestEntry(t, 2, args("APPEND k more")), p)
	require.ErrorContains(t, err, problem)
	_, _, _, err = p.store.Hashes()
	require.ErrorContains(t, err, problem)
	_, err = p.store.Snapshot().WriteTo(new(bytes.Buffer))
	require.ErrorContains(t, err, problem)
	require.EqualValues(t, 1, p.store.Revision())
}
