package state_test

import (
	"bytes"
	"runtime"
	"testing"
	"weak"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/notify"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

var args = catalogtest.Args

// partition is a machine with its store. It is also the machine's observer, and records the last entry's results.
type partition struct {
	machine *state.Machine
	store   *state.Store
	data    *store.Store    // the content of store
	calls   []*command.Call // by command
	replies []string
	ids     map[int]uint64 // request IDs by command
}

func newPartition() *partition {
	data := store.New(1)
	return &partition{machine: state.New(state.Config{Commands: catalog.Commands, Partitions: 1}), store: state.NewStore(data), data: data}
}

func (p *partition) Call(i int) *command.Call {
	if i < len(p.calls) {
		return p.calls[i]
	}
	return nil
}

func (p *partition) Executed(i int, r state.Result) {
	p.replies = append(p.replies, string(r.Reply.Buf))
	if r.HasRequestID {
		p.ids[i] = r.RequestID
	}
}

func (p *partition) apply(t *testing.T, e state.Entry) state.Effects {
	t.Helper()
	p.replies, p.ids = nil, map[int]uint64{}
	effects, err := p.machine.Apply(p.store, e, p)
	require.NoError(t, err)
	return effects
}

func entry(t *testing.T, seq uint64, commands ...[][]byte) state.Entry {
	t.Helper()
	payload := batch.AppendHeader(nil, 1, seq, catalogtest.Now+int64(seq))
	for _, c := range commands {
		payload = batch.AppendCommand(payload, c)
	}
	b, err := batch.Decode(payload)
	require.NoError(t, err)
	return state.Entry{Batch: b}
}

// everyEffect returns commands that serve the blocking call 7, publish a message, unlock a key and request a split.
func everyEffect(t *testing.T) [][][]byte {
	const txn, lockInfo, emptyProgram = "12345678", "\x00\x00\x00\x00\x00", "\x00"
	return [][][]byte{
		args("RPUSH list a"),
		command.TakeArgs(7, catalogtest.Call(t, "LPOP list")),
		args("EVAL redis.call('PUBLISH','channel','text') 0"),
		args("RINGKV.LOCK " + txn + " " + lockInfo + " " + emptyProgram + " key"),
		args("RINGKV.FINISH " + txn + " - " + emptyProgram + " key"),
		command.Split(command.SplitRequest{Into: 1}),
	}
}

func requireNextEntryHasNoEffects(t *testing.T, p *partition) {
	t.Helper()
	before := p.store.Revision()
	effects := p.apply(t, entry(t, 2, args("SET k v")))
	require.Empty(t, effects.Messages)
	require.Empty(t, effects.Served)
	effects.Messages, effects.Served = nil, nil // the buffers are reused
	require.Equal(t, state.Effects{Commands: 1, RevisionBefore: before, RevisionAfter: before + 1}, effects)
	require.Empty(t, p.ids)
}

func TestEffectsAreResetBetweenEntries(t *testing.T) {
	p := newPartition()
	effects := p.apply(t, entry(t, 1, everyEffect(t)...))
	require.Equal(t, state.Effects{
		Commands:      6,
		RevisionAfter: p.store.Revision(),
		Served:        []uint64{7},
		Messages:      []command.Message{{Channel: []byte("channel"), Text: []byte("text")}},
		Split:         &command.SplitRequest{Into: 1},
		TxnProgressed: true,
		Unlocked:      args("key"),
	}, effects, "replies: %q", p.replies)
	require.Equal(t, map[int]uint64{1: 7}, p.ids)

	requireNextEntryHasNoEffects(t, p)
}

func TestUnknownCommandStopsEntry(t *testing.T) {
	p := newPartition()
	commands := append(everyEffect(t), args("NEWER k"), args("SET later v"))
	p.ids = map[int]uint64{}
	effects, err := p.machine.Apply(p.store, entry(t, 1, commands...), p)
	require.ErrorIs(t, err, command.ErrNotApplicable)
	require.Equal(t, []uint64{7}, effects.Served)
	read := catalogtest.Call(t, "EXISTS later")
	read.Inline = true
	p.store.Read(read, catalogtest.Now, 0, 1, ring.Spread)
	require.False(t, read.NeedsOffload, "the store is still locked")
	require.Equal(t, ":0\r\n", string(read.Out.Buf))

	p.store = state.NewStore(store.New(1)) // as when a snapshot arrives
	requireNextEntryHasNoEffects(t, p)
}

func TestRequestIDsAreNotACommand(t *testing.T) {
	p := newPartition()
	ids := [][]byte{[]byte("ringkv.names"), batch.AppendRequestID(nil, 1, 42, 3)}
	effects := p.apply(t, entry(t, 1, ids, args("LPOP list"), args("LPOP list"), args("LPOP list")))
	require.Equal(t, 3, effects.Commands)
	require.Equal(t, map[int]uint64{1: 42}, p.ids)
	require.Equal(t, []string{"$-1\r\n", "_\r\n", "$-1\r\n"}, p.replies, "only the forwarded write uses RESP3")
}

// A leading replica has callers, notifications, blocked clients and a change history. A restore has none of them.
func TestReplicaAndRestoreReachEqualStates(t *testing.T) {
	log := [][][][]byte{
		{args("RINGKV.SETTING " + notify.Setting + " KEA")},
		{args("SADD set a b c d e f g h i j k l m n o p"), args("SPOP set 8"), args("SET lease v PX 1")},
		everyEffect(t),
		{args("SET lease w NX PX 1000"), args("EVAL redis.call('RPUSH',KEYS[1],'x') 1 queue"), args("INCR set")},
	}
	replica, restore := newPartition(), newPartition()
	replica.data.Feed.KeepHistory(1 << 10)
	var ready []string
	notifications := 0
	for i, commands := range log {
		e := entry(t, uint64(i), commands...)
		notifications -= len(restore.apply(t, e).Messages)

		replica.calls = nil
		for _, c := range commands {
			replica.calls = append(replica.calls, command.NewCall(nil, c, 2))
		}
		e.Notify, e.OnKeyReady = true, func(key []byte) { ready = append(ready, string(key)) }
		notifications += len(replica.apply(t, e).Messages)

		for j, call := range replica.calls {
			require.Equal(t, restore.replies[j], string(call.Out.Buf), "entry %d, command %d", i, j)
		}
		require.Equal(t, replica.data.Revision(), restore.data.Revision(), "entry %d", i)
		require.Equal(t, replica.data.Hash(), restore.data.Hash(), "entry %d", i)
		require.Equal(t, replica.data.MetadataHash(), restore.data.MetadataHash(), "entry %d", i)
	}
	require.Positive(t, notifications)
	require.Equal(t, []string{"queue"}, ready)
	lease, _ := restore.data.Get([]byte("lease"))
	require.Equal(t, "w", string(lease.Value), "keys expire by the entries' timestamps")
}

func TestMachineDoesNotRetainAnEntry(t *testing.T) {
	p := newPartition()
	payload := batch.AppendCommand(batch.AppendHeader(nil, 1, 1, catalogtest.Now), [][]byte{[]byte("DEL"), make([]byte, 1<<10)})
	b, err := batch.Decode(payload)
	require.NoError(t, err)
	held := weak.Make(&payload[0])
	p.apply(t, state.Entry{Batch: b})
	runtime.GC()
	require.True(t, held.Value() == nil)
	runtime.KeepAlive(p)
}

// A node's cluster map is newer than the entries that it replays, and a follower's may be older than the split that it has applied.
func TestWritesDoNotDependOnTheClusterMap(t *testing.T) {
	lower, _ := ring.AllSlots.Halves()
	script := func(text string) [][]byte { return [][]byte{[]byte("EVAL"), []byte(text), []byte("0")} }
	commands := [][][]byte{
		args("RPUSH {b}list x y"), args("SORT {b}list BY weight-* STORE {b}sorted"),
		script("redis.call('SET', 'a', 1)"), // the key is in the upper half
		script("redis.call('SET', '{b}size', redis.call('DBSIZE'))"),
		script("redis.call('SET', '{b}listed', #redis.call('KEYS', '*'))"),
		script("redis.call('SET', '{b}cursor', redis.call('SCAN', 0, 'COUNT', 100)[1])"),
		script("redis.call('SET', '{b}random', redis.call('RANDOMKEY'))"),
	}
	for slots, keys := range map[ring.Range]int{ring.AllSlots: 7, lower: 1} {
		hashes := map[uint64]bool{}
		for _, partitions := range []uint32{1, 2, 16} {
			p := newPartition()
			p.data.Slots.Set(slots, 0)
			p.machine.SetPartitions(partitions)
			p.apply(t, entry(t, 1, commands...))
			require.Equal(t, keys, p.data.Len(), "slots %v, %d partitions: %q", slots, partitions, p.replies)
			hashes[p.data.Hash()] = true
		}
		require.Len(t, hashes, 1)
	}
}

// One replica has been restored from a snapshot, so its index has another layout.
func TestScriptsWriteTheSameChoicesOnAllReplicas(t *testing.T) {
	run := func(p *partition, text string) {
		e := entry(t, 1, [][]byte{[]byte("ringkv.run"), []byte("eval/6"), nil, nil, nil, []byte(text), []byte("0")})
		e.Batch.Format = formats.Latest
		p.apply(t, e)
		require.Equal(t, []string{":1\r\n"}, p.replies, text)
	}
	a, b := newPartition(), newPartition()
	run(a, `for i = 1, 3000 do redis.call('SET', 'k' .. i, i) end
		for i = 1, 2000 do redis.call('DEL', 'k' .. i) end
		for i = 1, 100 do redis.call('SADD', 's', i) redis.call('HSET', 'h', i, i) redis.call('ZADD', 'z', i, i) end
		return 1`)
	var snapshot bytes.Buffer
	_, err := a.data.Snapshot().WriteTo(&snapshot)
	require.NoError(t, err)
	require.NoError(t, b.data.Restore(&snapshot))
	reads := []string{"'RANDOMKEY'", "'KEYS', 'k*'", "'SCAN', 0", "'SCAN', 0, 'COUNT', 500"}
	for _, read := range []string{"'SRANDMEMBER', 's'", "'HRANDFIELD', 'h'", "'ZRANDMEMBER', 'z'"} {
		reads = append(reads, read, read+", 5", read+", 50", read+", -5")
	}
	for _, read := range reads {
		for _, p := range []*partition{a, b} {
			run(p, "for i = 1, 4 do redis.call('APPEND', 'out', cjson.encode(redis.call("+read+"))) end return 1")
		}
		require.Equal(t, a.data.Hash(), b.data.Hash(), read)
	}
	run(a, `local cursor, seen, n = '0', {}, 0
		repeat
			local page = redis.call('SCAN', cursor, 'MATCH', 'k*')
			for _, key in ipairs(page[2]) do assert(not seen[key]) seen[key], n = true, n + 1 end
			cursor = page[1]
		until cursor == '0'
		return n == 1000 and #redis.call('KEYS', 'k*') == n and redis.call('RANDOMKEY') ~= redis.call('RANDOMKEY')`)
}
