package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A write that was proposed before a deadline is applied after it. A read in between must not report the expiry.
func TestReadWaitsForWriteThatMayExtendTTL(t *testing.T) {
	for _, test := range []struct{ set, extend, read []string }{
		{[]string{"SET", "k", "v", "PX", "100"}, []string{"PERSIST", "k"}, []string{"GET", "k"}},
		{[]string{"SET", "k", "v", "PX", "100"}, []string{"PEXPIRE", "k", "9000"}, []string{"GETRANGE", "k", "0", "0"}},
		{
			[]string{"HSETEX", "k", "PX", "100", "FIELDS", "1", "f", "v"}, []string{"HPERSIST", "k", "FIELDS", "1", "f"}, []string{"HGET", "k", "f"},
		},
	} {
		s := newSingleVoterHarness(t)
		s.submit(test.set...)
		s.sync()
		s.submit(test.extend...)
		s.clock.advance(200 * time.Millisecond)
		read, other := s.submit(test.read...), s.submit("GET", "first")
		s.requirePending(read)
		s.requireOutcome(Done, other)
		s.sync()
		s.round()
		s.requireOutcome(Done, read)
		require.Equal(t, "$1\r\nv\r\n", string(read.Call.Out.Buf), test.extend)
	}
}
