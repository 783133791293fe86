package replica

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRepliesToALargeEntryAreLeftToAnotherGoroutine(t *testing.T) {
	s := newHarness(t)
	s.lead()
	host := &slowHost{harness: s}
	s.r.host = host
	commit := func() {
		s.sync()
		s.ack(2)
	}
	single := s.submit("SET", "k", "v")
	single.Origin = "client"
	internal := s.submit("SET", "k", "v") // this and the following writes wait for the first sync
	var batch []*Request
	for range minBackgroundReplies {
		batch = append(batch, s.submit("INCR", "n"))
		batch[len(batch)-1].Origin = "client"
	}
	commit()
	commit()
	s.requireOutcome(Done, single)
	s.requireOutcome(Done, internal)
	s.requirePending(batch[0])
	require.Len(t, host.tasks, 1)
	host.tasks[0]()
	for _, req := range batch {
		s.requireOutcome(Done, req)
	}
}
