package store

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// modelRecord is an idempotency record in the model.
type modelRecord struct {
	id          RequestID
	fingerprint Fingerprint
	reply       string
	expireAt    int64
}

// idempotencyModel is the reference model of idempotencyLog: a list, oldest first.
type idempotencyModel []modelRecord

func (m idempotencyModel) size() (n int) {
	for _, a := range m {
		n += idempotencyOverhead + len(a.reply)
	}
	return n
}

func (m idempotencyModel) add(a modelRecord, now int64) idempotencyModel {
	for len(m) > 0 && (m[0].expireAt < now || m.size()+idempotencyOverhead+len(a.reply) > IdempotencyBytes) {
		m = m[1:]
	}
	return append(m[:len(m):len(m)], a)
}

// find returns the newest record of a request.
func (m idempotencyModel) find(id RequestID) (found modelRecord, ok bool) {
	for _, a := range m {
		if a.id == id {
			found, ok = a, true
		}
	}
	return found, ok
}

// TestIdempotencyRecordsKeptUntilExpiredOrEvicted compares the model with a store, with a store restored from its
// snapshot, and with a snapshot taken before later evictions.
func TestIdempotencyRecordsKeptUntilExpiredOrEvicted(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, now := New(1), int64(1000)
		s.Set([]byte("k"), []byte("v"), 0)
		var m idempotencyModel
		check := func(s *Store, m idempotencyModel) {
			for n := range 40 {
				id := RequestID{byte(n)}
				want, ok := m.find(id)
				ok = ok && want.expireAt >= now
				fingerprint, reply, found := s.LookupReply(id, now)
				require.Equal(t, ok, found, "request %d at %d", n, now)
				if ok {
					require.Equal(t, want.fingerprint, fingerprint)
					require.True(t, want.reply == string(reply), "request %d", n)
				}
			}
			require.Equal(t, len(m), s.requests.long.count)
			require.Equal(t, m.size(), s.requests.long.size)
			require.LessOrEqual(t, s.requests.long.size, IdempotencyBytes)
			held := 0
			for _, c := range s.requests.long.chunks {
				held += cap(c.buf)
			}
			require.Equal(t, held, s.requests.long.allocated)
		}
		var frozen *Snapshot
		var frozenModel idempotencyModel
		for range rapid.IntRange(1, 80).Draw(t, "steps") {
			switch rapid.IntRange(0, 12).Draw(t, "step") {
			case 0:
				now += rapid.Int64Range(0, 300).Draw(t, "later")
			case 1:
				hash := s.Hash()
				s = mustRestore(t, snapshotBytes(t, s))
				require.Equal(t, hash, s.Hash())
			case 2:
				if frozen == nil {
					frozen, frozenModel = s.Snapshot(), m
				}
			case 3:
				s.Clear()
			default:
				a := modelRecord{
					id:          RequestID{byte(rapid.IntRange(0, 39).Draw(t, "request"))},
					fingerprint: Fingerprint{byte(rapid.IntRange(0, 9).Draw(t, "asked"))},
					expireAt:    now + rapid.Int64Range(0, 500).Draw(t, "life"), // leaders' clocks differ
				}
				size := rapid.SampledFrom([]int{0, 30, 300, 20_000, 300_000}).Draw(t, "size")
				a.reply = string(bytes.Repeat([]byte{byte(size) + a.id[0]}, size))
				before := s.Hash()
				s.RecordReply(a.id, a.fingerprint, []byte(a.reply), a.expireAt, now)
				require.NotEqual(t, before, s.Hash(), "idempotency records are part of the state hash")
				m = m.add(a, now)
			}
			check(s, m)
		}
		if frozen != nil {
			var b bytes.Buffer
			_, err := frozen.WriteTo(&b)
			require.NoError(t, err)
			frozen.Release()
			check(mustRestore(t, b.Bytes()), frozenModel)
		}
	})
}

// TestIdempotencyRecordsAreNotKeys checks that the records are invisible to key operations and affect only the memory
// usage.
func TestIdempotencyRecordsAreNotKeys(t *testing.T) {
	s := New(1)
	s.Feed.KeepHistory(1 << 16)
	s.Set([]byte("k"), []byte("v"), 0)
	type visible struct {
		keys     int
		bytes    int64
		revision uint64
	}
	look := func() visible { return visible{s.Len(), s.Bytes(), s.Revision()} }
	before, memory := look(), s.MemoryBytes()
	for n := range 100 {
		s.RecordReply(RequestID{byte(n)}, Fingerprint{}, make([]byte, 1000), 5, 1)
	}
	require.Equal(t, before, look())
	require.GreaterOrEqual(t, s.MemoryBytes(), memory+100_000)
	s.Scan(0, 1000, func(key []byte, _ Item) bool {
		require.Equal(t, "k", string(key))
		return true
	})
	require.True(t, s.Feed.Changes(before.revision, func(Change) bool {
		t.Error("an idempotency record was reported as a key change")
		return true
	}))
}
