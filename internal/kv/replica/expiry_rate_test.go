package replica

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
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
			s := newHarness(t)
			s.lead()
			var first *Request
			var oneTick int64
			for tick := range ticks {
				c := s.submit(write(tick)...)
				s.clock.advance(50 * time.Millisecond)
				s.r.Tick()
				s.sync()
				s.ack(2)
				if tick == 0 {
					first, oneTick = c, s.r.Store().Bytes()
				}
			}
			s.requireOutcome(Done, first)
			require.Greater(t, oneTick, int64(perTick), "%s", first.Call.Out.Buf)
			require.Less(t, s.r.Store().Bytes(), 8*oneTick, "two ticks' worth has not expired yet")
		})
	}
}

func TestExpiryBacklogDrainsWithoutStarvingWrites(t *testing.T) {
	s := newSingleVoterHarness(t)
	for i := range 10 * expiryBatch {
		s.submit("SET", strconv.Itoa(i), "v", "PX", "100")
	}
	s.sync()
	s.sync()
	s.clock.advance(time.Second)
	for range minExpiryTicks {
		s.r.Tick()
	}
	s.round()
	c := s.submit("SET", "first", "again")
	s.sync()
	s.sync()
	s.requireOutcome(Done, c)
	require.Greater(t, s.r.Store().Len(), 5*expiryBatch)
	for range 12 {
		s.sync()
	}
	require.Equal(t, 1, s.r.Store().Len())
}
