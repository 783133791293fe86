package state_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/notify"
	"github.com/ringkv/ringkv/internal/kv/state"
	"github.com/ringkv/ringkv/internal/kv/store"
)

var args = catalogtest.Args

// partition is a machine with its store. It is also the machine's observer, and records the last entry's results.
type partition struct {
	machine *state.Machine
	store   *store.Store
	calls   []*command.Call // by command
	replies []string
	ids     map[int]uint64 // request IDs by command
	served  []uint64
}

func newPartition() *partition {
	return &partition{machine: state.New(state.Config{Commands: catalog.Commands, Partitions: 1}), store: store.New(1)}
}

func (p *partition) BeginEntry(*store.Store) { p.replies, p.ids = nil, map[int]uint64{} }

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

func (p *partition) EndEntry(_ *store.Store, served []uint64) {
	p.served = append([]uint64(nil), served...)
}

func (p *partition) apply(t *testing.T, e state.Entry) state.Effects {
	t.Helper()
	effects, err := p.machine.Apply(p.store, e, p)
	require.NoError(t, err)
	return effects
}

func entry(t *testing.T, seq uint64, commands ...[][]byte) state.Entry {
	t.Helper()
	payload := command.AppendBatchHeader(nil, 1, seq, catalogtest.Now+int64(seq))
	for _, c := range commands {
		payload = command.AppendCommand(payload, c)
	}
	batch, err := command.DecodeBatch(payload)
	require.NoError(t, err)
	return state.Entry{Batch: batch}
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
	effects.Messages = nil // the buffer is reused
	require.Equal(t, state.Effects{Commands: 1, RevisionBefore: before}, effects)
	require.Empty(t, p.served)
	require.Empty(t, p.ids)
}

func TestEffectsAreResetBetweenEntries(t *testing.T) {
	p := newPartition()
	effects := p.apply(t, entry(t, 1, everyEffect(t)...))
	require.Equal(t, state.Effects{
		Commands:      6,
		Messages:      []command.Message{{Channel: []byte("channel"), Text: []byte("text")}},
		Split:         &command.SplitRequest{Into: 1},
		TxnProgressed: true,
		Unlocked:      args("key"),
	}, effects, "replies: %q", p.replies)
	require.Equal(t, []uint64{7}, p.served)
	require.Equal(t, map[int]uint64{1: 7}, p.ids)

	requireNextEntryHasNoEffects(t, p)
}

func TestUnknownCommandStopsEntry(t *testing.T) {
	p := newPartition()
	commands := append(everyEffect(t), args("NEWER k"), args("SET later v"))
	_, err := p.machine.Apply(p.store, entry(t, 1, commands...), p)
	require.ErrorIs(t, err, command.ErrNotApplicable)
	_, found := p.store.Get([]byte("later"))
	require.False(t, found)
	require.Equal(t, []uint64{7}, p.served)
	require.True(t, p.store.TryLock(), "the store is still locked")

	p.store = store.New(1) // as when a snapshot arrives
	requireNextEntryHasNoEffects(t, p)
}

func TestRequestIDsAreNotACommand(t *testing.T) {
	p := newPartition()
	ids := [][]byte{[]byte("ringkv.names"), command.AppendRequestID(nil, 1, 42, 3)}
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
	replica.store.KeepHistory(1 << 10)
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
		require.Equal(t, replica.store.Revision(), restore.store.Revision(), "entry %d", i)
		require.Equal(t, replica.store.Hash(), restore.store.Hash(), "entry %d", i)
		require.Equal(t, replica.store.MetadataHash(), restore.store.MetadataHash(), "entry %d", i)
	}
	require.Positive(t, notifications)
	require.Equal(t, []string{"queue"}, ready)
	lease, _ := restore.store.Get([]byte("lease"))
	require.Equal(t, "w", string(lease.Value), "keys expire by the entries' timestamps")
}
