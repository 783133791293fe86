package store

import (
	"bytes"
	"encoding/binary"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
	"github.com/ringkv/ringkv/test/long"
)

var shortReply, longReply = []byte(":1\r\n"), bytes.Repeat([]byte("v"), 60<<10)

func requestID(n int) (id RequestID) {
	binary.LittleEndian.PutUint64(id[:], wyhash.Mix(uint64(n)^wyhash.K0, wyhash.K1))
	return id
}

func hasReply(s *Store, n int, now int64) bool {
	_, _, found := s.LookupReply(requestID(n), now)
	return found
}

// burst records the requests from first up to end at a rate per second, and returns the time of the last.
func burst(s *Store, first, end, rate int, start int64) (now int64) {
	for n := first; n < end; n++ {
		now = start + int64(n-first)*1000/int64(rate)
		s.RecordRequest(requestID(n), Fingerprint{}, shortReply, now)
	}
	return now
}

func TestRequestsAreKeptByTimeAtAnyRate(t *testing.T) {
	for _, rate := range long.Pick([]int{1, 1000}, []int{1, 30, 1000, 20_000}) {
		s, window := New(1), rate*int(MinRequestTTL.Seconds())
		total := max(2*window, 100_000)
		now := burst(s, 0, total, rate, 0)
		for n := total - window; n < total; n++ {
			if !s.HasExecuted(requestID(n), now) {
				t.Fatalf("at %d a second, request %d of %d is forgotten", rate, n, total)
			}
		}
		require.False(t, s.HasExecuted(requestID(total), now))
		require.LessOrEqual(t, s.requests.ids.count, max(UsualRequests, window+rate*60))
		require.Less(t, len(s.requests.ids.runs), 64, "at %d a second", rate)
		require.True(t, hasReply(s, total-5*rate, now), "a retry after a failover gets its reply")
	}
}

func TestRequestsAreKeptForADayIfThereAreFew(t *testing.T) {
	s, day := New(1), RequestTTL.Milliseconds()
	s.RecordRequest(requestID(-1), Fingerprint{}, shortReply, 0)
	burst(s, 0, 20_000, 10, 1)
	s.TrimRequests(day, MaxShortReplies)
	require.False(t, hasReply(s, -1, day))
	require.True(t, s.HasExecuted(requestID(-1), day))
	require.False(t, s.HasExecuted(requestID(-1), day+1), "the key can be used again")
}

func TestLongRepliesDoNotEvictShortOnes(t *testing.T) {
	s := New(1)
	s.RecordRequest(requestID(0), Fingerprint{}, shortReply, 0)
	for n := 1; n < 1000; n++ {
		s.RecordRequest(requestID(n), Fingerprint{}, longReply, 0)
	}
	require.True(t, hasReply(s, 0, 0))
	require.False(t, hasReply(s, 1, 0))
	require.True(t, s.HasExecuted(requestID(1), 0))
	require.Less(t, s.MemoryBytes(), int64(2<<20))
}

func TestTheMemoryOfABurstOfRequestsReturns(t *testing.T) {
	const future = 1 << 40
	for _, start := range []int64{0, future} { // the second is followed by a reset of the time
		s := New(1)
		now := burst(s, 0, 400_000, 20_000, start) - start
		require.Less(t, s.MemoryBytes(), int64(MaxShortReplies+5<<20))
		s.RecordRequest(requestID(-1), Fingerprint{}, shortReply, now)
		require.False(t, s.CanTrimRequests(now, MaxShortReplies))
		now += MinRequestTTL.Milliseconds() + 1
		require.True(t, s.CanTrimRequests(now, MaxShortReplies))
		s.TrimRequests(now, MaxShortReplies)
		require.False(t, s.CanTrimRequests(now, MaxShortReplies))
		require.Less(t, s.MemoryBytes(), int64(4<<20), "from %d", start)
	}
}

func TestRequestIDsHaveALimitWhileTimeStandsStill(t *testing.T) {
	s := requestIDs{count: MaxRequests + largeRunIDs}
	for range s.count / largeRunIDs {
		s.runs = append(s.runs, idRun{ids: make([]uint64, largeRunIDs)})
	}
	s.add(requestID(0), 0)
	require.Equal(t, MaxRequests+1, s.count)
}

// TestRequestsFollowTheKeys also checks that a replica which takes snapshots and misses stays equal to one that does not.
func TestRequestsFollowTheKeys(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		plain, s := New(1), New(1)
		var now int64
		var count int
		record := func(s *Store, n int) {
			reply := shortReply
			if n%4 == 0 {
				reply = longReply
			}
			s.RecordRequest(requestID(n), Fingerprint{}, reply, now)
		}
		for range rapid.IntRange(1, 20).Draw(t, "steps") {
			now += rapid.Int64Range(0, time.Hour.Milliseconds()).Draw(t, "later")
			added := rapid.IntRange(1, 50).Draw(t, "requests")
			switch rapid.IntRange(0, 3).Draw(t, "step") {
			case 0:
				s = mustRestore(t, snapshotBytes(t, s))
			case 1: // a split, whose child gets the next requests, and a merge
				for _, parent := range []*Store{plain, s} {
					child := &Store{requests: parent.requests.clone()}
					for n := range added {
						record(child, count+n)
					}
					parent.requests.absorb(&child.requests)
				}
				count += added
			case 2:
				for _, moved := range []**Store{&plain, &s} {
					exported := (*moved).ExportReplies()
					*moved = New(1)
					require.True(t, (*moved).ImportReplies(exported))
					require.True(t, (*moved).ImportReplies(exported))
				}
			default:
				l := new(Loads)
				s.BeginAttempt(l, 0)
				for n := range added {
					record(s, -1-n)
				}
				l.missed = true
				require.False(t, s.EndAttempt())
			}
			for range added {
				record(plain, count)
				record(s, count)
				count++
			}
			require.Equal(t, plain.Hash(), s.Hash())
			for n := -50; n < count; n++ {
				require.Equal(t, n >= 0, s.HasExecuted(requestID(n), now), "request %d", n)
				require.Equal(t, hasReply(plain, n, now), hasReply(s, n, now), "request %d", n)
			}
		}
	})
}

func TestAChildAndItsParentRememberEachOthersRequests(t *testing.T) {
	s := New(1)
	s.RecordRequest(requestID(0), Fingerprint{}, shortReply, 0)
	lower, upper := ring.AllSlots.Halves()
	child := s.Split(lower, upper, 1)
	require.True(t, child.HasExecuted(requestID(0), 0))
	s.RecordRequest(requestID(1), Fingerprint{}, shortReply, 0)
	child.RecordRequest(requestID(2), Fingerprint{}, shortReply, 0)
	copyChild(t, s, child, 1<<10, func() {})
	require.NoError(t, s.Absorb())
	for n := range 3 {
		require.True(t, s.HasExecuted(requestID(n), 0) && hasReply(s, n, 0), "request %d", n)
	}
}

func TestDamagedRequestsAreRejected(t *testing.T) {
	s := New(1)
	burst(s, 0, 5, 1, 0)
	exported := s.ExportReplies()
	for end := 1; end < len(exported); end++ {
		require.False(t, New(1).ImportReplies(exported[:end]), "%d bytes", end)
	}
}

func TestRequestsOfAllGenerationsAreRead(t *testing.T) {
	write := func(t *testing.T) []byte {
		s := New(1)
		s.RecordRequest(RequestID{1}, Fingerprint{1}, shortReply, 1000)
		for n := range byte(4) {
			s.RecordRequest(RequestID{2 + n}, Fingerprint{}, make([]byte, 300), 2000)
		}
		s.PutMetadata(BorrowedTimes, "name", []byte("time"))
		return snapshotBytes(t, s)
	}
	golden.Read(t, "requests", write, func(t *testing.T, content []byte) {
		s := mustRestore(t, content)
		for n, want := range []bool{false, true, true, true, true, true, false} {
			require.Equal(t, want, s.HasExecuted(RequestID{byte(n)}, 3000), "request %d", n)
		}
		fingerprint, reply, _ := s.LookupReply(RequestID{1}, 3000)
		require.Equal(t, Fingerprint{1}, fingerprint)
		require.Equal(t, shortReply, reply)
		_, reply, _ = s.LookupReply(RequestID{5}, 3000)
		require.Len(t, reply, 300)
		require.Equal(t, "time", string(s.Metadata(BorrowedTimes, "name")))
	})
}

func BenchmarkRequestAtFullLoad(b *testing.B) {
	const rate = 10_000
	s, n := New(1), rate*400
	now := burst(s, 0, n, rate, 0)
	for b.Loop() {
		id := requestID(n)
		if _, _, found := s.LookupReply(id, now); found || s.HasExecuted(id, now) {
			b.Fatal("a new request is known")
		}
		n++
		now = int64(n) * 1000 / rate
		s.RecordRequest(id, Fingerprint{}, shortReply, now)
	}
	b.ReportMetric(float64(s.MemoryBytes())/(1<<20), "MiB")
}
