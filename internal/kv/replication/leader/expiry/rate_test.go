package expiry

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/replica/replicatest"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// TestExpiryKeepsUpWithWrites creates 60,000 keys or fields a second that live for 100 ms. A write is always pending.
func TestExpiryKeepsUpWithWrites(t *testing.T) {
	const perTick, ticks = 3000, 30
	names := func(tick int, before []string, value ...string) []string {
		for i := range perTick {
			before = append(append(before, strconv.Itoa(tick*perTick+i)), value...)
		}
		return before
	}
	script := "for _, k in ipairs(ARGV) do redis.call('SET', k, 'v', 'PX', 100) end"
	for kind, write := range map[string]func(tick int) []string{
		"keys": func(tick int) []string { return names(tick, []string{"ringkv.run", "eval", "", "", "", script, "0"}) },
		"fields": func(tick int) []string {
			return names(tick, []string{"HSETEX", "h", "PX", "100", "FIELDS", "3000"}, "v")
		},
	} {
		t.Run(kind, func(t *testing.T) {
			s := replicatest.New(t, hooks)
			stored := func() (bytes int64) {
				s.Replica.State().View(func(st *store.Store) { bytes = st.Bytes() })
				return bytes
			}
			var first *replica.Request
			var oneTick int64
			for tick := range ticks {
				req := s.Submit(write(tick)...)
				s.Clock.Advance(50 * time.Millisecond)
				s.Replica.Tick()
				s.Ack()
				if tick == 0 {
					first, oneTick = req, stored()
				}
			}
			s.RequireOutcome(replica.Done, first)
			require.Greater(t, oneTick, int64(perTick), "%s", first.Call.Out.Buf)
			require.Less(t, stored(), 8*oneTick, "two ticks' worth has not expired yet")
		})
	}
}

func TestExpiryBacklogDrainsWithoutStarvingWrites(t *testing.T) {
	s := replicatest.NewSingleVoter(t, hooks)
	for i := range 10 * expiryBatch {
		s.Submit("SET", strconv.Itoa(i), "v", "PX", "100")
	}
	s.Sync()
	s.Sync()
	s.Clock.Advance(time.Second)
	for range minExpiryTicks {
		s.Replica.Tick()
	}
	s.Round()
	req := s.Submit("SET", "first", "again")
	s.Sync()
	s.Sync()
	s.RequireOutcome(replica.Done, req)
	require.Greater(t, s.Replica.State().Len(), 5*expiryBatch)
	for range 12 {
		s.Sync()
	}
	require.Equal(t, 1, s.Replica.State().Len())
}
