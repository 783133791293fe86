package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/test/long"
)

// TestStaleReadsSeeLogPrefix runs stale reads while some replicas stay down long enough to need a snapshot and others
// lose their volume and are rebuilt.
func TestStaleReadsSeeLogPrefix(t *testing.T) {
	for seed := range long.Pick[uint64](1, 6) { // some seeds read a replica both before and after the snapshot
		c := Config{Seed: seed, Machines: 3, Partitions: 1, Replicas: 3, Duration: 100 * time.Second, Loads: []string{"any"}}
		for i, at := 0, warmUp; at < c.Duration; i, at = i+1, at+12*time.Second {
			c.Faults = append(c.Faults, Fault{At: at, Kind: []string{"kill", "kill", "lost volume"}[i%3], Machine: i, For: 8 * time.Second})
		}
		r := Run(c)
		require.Nil(t, r.Failure, "seed %d: %+v", seed, r.Failure)
		require.Equal(t, len(c.Faults), r.Faults, "seed %d", seed)
	}
}

func TestCheckStaleReads(t *testing.T) {
	a, b := new(replica.Replica), new(replica.Replica)
	read := func(from *replica.Replica, pair, x, y int) *staleRead {
		reply := fmt.Sprintf("*2\r\n$1\r\n%d\r\n$%d\r\n%d\r\n", x, len(fmt.Sprint(y)), y)
		return &staleRead{tag: pairTag(pair), repliedAt: 100, from: from, reply: reply}
	}
	last, early := read(a, 0, 1, -1), read(a, 0, 4, -4)
	last.final, early.repliedAt = true, 20
	for want, reads := range map[string][]*staleRead{
		"":                    {read(a, 0, 1, -1), read(a, 0, 4, -4), read(b, 0, 1, -1), read(nil, 1, 2, -2), read(nil, 0, 1, -1)},
		"partial transaction": {read(a, 0, 1, 0)},
		"never written":       {read(a, 0, 3, -3)},
		"from the future":     {early},
		"went backwards":      {read(a, 1, 2, -2), {tag: pairTag(0), repliedAt: 100, from: a, reply: "*2\r\n$-1\r\n$-1\r\n"}},
		"caught-up replica":   {last},
	} {
		w := &world{engine: &engine{}, oracle: &oracle{sawAllEntries: true}}
		c := &clients{w: w, staleReads: reads}
		for i, pair := range []int{0, 1, 0} { // the third transfer is the second on its pair
			c.ops = append(c.ops, &operation{
				id: i + 1, key: pairTag(pair), args: []string{"TRANSFER"}, call: int64(i+1) * 10, timesLogged: 1, index: uint64(i + 1),
			})
		}
		c.checkStaleReads()
		if want == "" {
			require.Nil(t, w.failure)
			continue
		}
		require.NotNil(t, w.failure, want)
		require.Contains(t, w.failure.Message, want)
	}
}
