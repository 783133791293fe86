package expiry

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/replica/replicatest"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func hooks(l *replica.Leader) replica.Hooks { return replica.Hooks{All: []replica.Hook{New(l)}} }

// TestFieldExpiryUsesNewerFormat checks that all expired fields are eventually deleted, and that sweeps of keys alone
// use a format that older versions can read.
func TestFieldExpiryUsesNewerFormat(t *testing.T) {
	const fields = 2500
	s := replicatest.NewSingleVoter(t, hooks)
	args := []string{"HSETEX", "h", "PX", "1000", "FIELDS", strconv.Itoa(fields)}
	for i := range fields {
		args = append(args, strconv.Itoa(i), "v")
	}
	s.Submit(args...)
	s.Submit("HSET", "h", "stays", "v")
	s.Submit("SET", "k", "v", "PX", "100000")
	s.Sync()
	s.Sync() // the writes queued meanwhile
	fieldCount := func() (n int) {
		s.Replica.State().View(func(st *store.Store) {
			it, _ := st.Get([]byte("h"))
			h := keyspace.OpenHash(st, []byte("h"), it, 0)
			n = h.StoredLen()
		})
		return n
	}
	pass := func() { // enough ticks for a sweep and its follow-ups
		for range 2 * maxExpiryTicks {
			s.Replica.Tick()
			s.Sync()
		}
	}
	s.Clock.Advance(time.Minute)
	for range maxExpiryTicks {
		s.Replica.Tick()
		s.Round()
	}
	require.Equal(t, fields+1, fieldCount(), "the deletion is not in the log yet")
	pass()
	require.Equal(t, 1, fieldCount())
	s.Clock.Advance(time.Minute)
	pass()
	require.Equal(t, 2, s.Replica.State().Len(), "the hash and the first key")
}

// TestExpiredKeysAreDeletedPromptly matters for clients that count keys or wait for expired events. Continuous expiry
// must still add only occasional log entries.
func TestExpiredKeysAreDeletedPromptly(t *testing.T) {
	s := replicatest.NewSingleVoter(t, hooks)
	tick := func(n int) {
		for range n {
			s.Clock.Advance(50 * time.Millisecond)
			s.Replica.Tick()
			s.Sync()
		}
	}
	tick(maxExpiryTicks)
	before := s.Replica.State().Len()
	s.Submit("SET", "a", "v", "PX", "100")
	s.Submit("SET", "b", "v", "PX", "400")
	s.Sync()
	tick(5)
	require.Equal(t, before+1, s.Replica.State().Len())
	tick(8)
	require.Equal(t, before, s.Replica.State().Len())

	keys, last := 0, s.LastIndex()
	for range 10 * maxExpiryTicks {
		s.Submit("SET", strconv.Itoa(keys), "v", "PX", "1")
		s.Sync()
		keys++
		tick(1)
	}
	require.LessOrEqual(t, s.LastIndex()-last, uint64(keys+15))
}

func TestExpiredKeysAreDeletedThroughLog(t *testing.T) {
	s := replicatest.NewSingleVoter(t, hooks)
	req := s.Submit("SET", "k", "v", "PX", "1000")
	s.Sync()
	s.RequireOutcome(replica.Done, req)
	s.Clock.Advance(time.Minute)
	keys := s.Replica.State().Len()
	for range maxExpiryTicks {
		s.Replica.Tick()
		s.Sync()
	}
	require.Equal(t, keys-1, s.Replica.State().Len())
	b, err := batch.Decode(s.LastEntry())
	require.NoError(t, err)
	args, _ := b.Next(nil)
	require.Equal(t, expireCommand, string(args[0]))
}

func TestAnIdlePartitionFreesTheRepliesOfABurst(t *testing.T) {
	s := replicatest.NewSingleVoter(t, hooks)
	memory := func() (bytes int64) {
		s.Replica.State().View(func(st *store.Store) { bytes = st.MemoryBytes() })
		return bytes
	}
	pass := func() {
		for range 2 * maxExpiryTicks {
			s.Replica.Tick()
			s.Sync()
		}
	}
	s.Replica.State().Update(func(st *store.Store) {
		for n := range 50_000 {
			st.RecordRequest(store.RequestID{byte(n), byte(n >> 8)}, store.Fingerprint{}, []byte("+OK\r\n"), s.Clock.WallMillis())
		}
	})
	pass()
	require.Greater(t, memory(), int64(4<<20))
	last := s.LastIndex()
	s.Clock.Advance(time.Minute)
	pass()
	require.Less(t, memory(), int64(2<<20))
	require.Equal(t, last+1, s.LastIndex())
}
