package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestBlockingPopsDeliverEachElementOnce runs blocking pops, first without faults and then while leaders fail, move or
// are isolated. Each element must be popped once, and the client must receive it or be told that the outcome is
// unknown.
func TestBlockingPopsDeliverEachElementOnce(t *testing.T) {
	c := Config{Seed: 1, Machines: 3, Partitions: 4, Replicas: 3, Duration: 10 * time.Second, Loads: []string{"waiting"}, Faults: []Fault{}}
	r := Run(c)
	require.Nil(t, r.Failure, "%+v", r.Failure)
	require.Greater(t, r.BlockingPops, 300)

	c.Seed, c.Duration = 2, 30*time.Second
	for i, at := 0, warmUp; at < c.Duration; i, at = i+1, at+700*time.Millisecond {
		kind := []string{"kill", "hand-over", "cut", "stop", "hand-over", "graceful restart", "isolation"}[i%7]
		c.Faults = append(c.Faults, Fault{At: at, Kind: kind, Machine: i, Peer: i + 1, N: i * 7, For: 600 * time.Millisecond})
	}
	r = Run(c)
	require.Nil(t, r.Failure, "%+v", r.Failure)
	require.Greater(t, r.BlockingPops, 200)
}
