package replica

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/keyspace"
)

// TestFieldExpiryUsesNewerFormat checks that all expired fields are eventually deleted, and that sweeps of keys alone
// use a format that older versions can read.
func TestFieldExpiryUsesNewerFormat(t *testing.T) {
	const fields = 2500
	s := newSingleVoterHarness(t)
	args := []string{"HSETEX", "h", "PX", "1000", "FIELDS", strconv.Itoa(fields)}
	for i := range fields {
		args = append(args, strconv.Itoa(i), "v")
	}
	s.submit(args...)
	s.submit("HSET", "h", "stays", "v")
	s.submit("SET", "k", "v", "PX", "100000")
	s.sync()
	s.sync() // the writes queued meanwhile
	fieldCount := func() int {
		st := s.r.Store()
		it, _ := st.Get([]byte("h"))
		h := keyspace.OpenHash(st, []byte("h"), it, 0)
		return h.StoredLen()
	}
	// format returns the batch format of the last entry.
	format := func() uint8 {
		entries, err := s.r.log.Entries(s.r.log.LastIndex(), s.r.log.LastIndex()+1, 1<<20)
		require.NoError(t, err)
		return entries[0].Data[0]
	}
	pass := func() { // enough ticks for a sweep and its follow-ups
		for range 2 * maxExpiryTicks {
			s.r.Tick()
			s.sync()
		}
	}
	s.clock.advance(time.Minute)
	for range maxExpiryTicks {
		s.r.Tick()
		s.round()
	}
	require.Equal(t, fields+1, fieldCount(), "the log has not said so yet")
	pass()
	require.Equal(t, 1, fieldCount())
	require.EqualValues(t, formats.FieldExpiry, format())
	s.clock.advance(time.Minute)
	pass()
	require.Equal(t, 2, s.r.Store().Len(), "the hash and the first key")
	require.EqualValues(t, 1, format())
}

// TestExpiredKeysAreDeletedPromptly matters for clients that count keys or wait for expired events. Continuous expiry
// must still add only occasional log entries.
func TestExpiredKeysAreDeletedPromptly(t *testing.T) {
	s := newSingleVoterHarness(t)
	tick := func(n int) {
		for range n {
			s.clock.advance(50 * time.Millisecond)
			s.r.Tick()
			s.sync()
		}
	}
	tick(maxExpiryTicks)
	before := s.r.Store().Len()
	s.submit("SET", "a", "v", "PX", "100")
	s.submit("SET", "b", "v", "PX", "400")
	s.sync()
	tick(5)
	require.Equal(t, before+1, s.r.Store().Len())
	tick(8)
	require.Equal(t, before, s.r.Store().Len())

	keys, last := 0, s.r.log.LastIndex()
	for range 10 * maxExpiryTicks {
		s.submit("SET", strconv.Itoa(keys), "v", "PX", "1")
		s.sync()
		keys++
		tick(1)
	}
	require.LessOrEqual(t, s.r.log.LastIndex()-last, uint64(keys+15))
}
