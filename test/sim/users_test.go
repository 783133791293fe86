package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
)

// TestDeletedUsersCannotLogIn creates and deletes users under faults; see users.
func TestDeletedUsersCannotLogIn(t *testing.T) {
	in, out, seeds := 0, 0, long.Pick(2, 6)
	for seed := range uint64(seeds) {
		c := Random(seed + 1)
		c.Loads, c.Interval, c.Duration = []string{"users"}, false, 40*time.Second
		r := Run(c)
		require.Nil(t, r.Failure, "seed %d: %+v", seed+1, r.Failure)
		in, out = in+r.LoginsAccepted, out+r.LoginsRejected
	}
	require.Greater(t, in, 100*seeds/6)
	require.Greater(t, out, 100*seeds/6)
}

// TestRollingUpgradeWritesNoUnsupportedFormat checks that, during a rolling upgrade with faults, no entry has the new format until the
// last member is upgraded.
func TestRollingUpgradeWritesNoUnsupportedFormat(t *testing.T) {
	logins := 0
	for seed := range long.Pick[uint64](1, 3) {
		c := Random(seed + 1)
		c.Machines, c.Replicas, c.Interval, c.Old, c.Loads, c.Duration = 4, 3, false, true, []string{"users", "collections"}, 50*time.Second
		c.Faults = generateSchedule(c)
		for i := range c.Machines {
			c.Faults = append(c.Faults, Fault{At: time.Duration(10+5*i) * time.Second, Kind: "upgrade", Machine: i, For: time.Second})
		}
		r := Run(c)
		require.Nil(t, r.Failure, "seed %d: %+v", seed+1, r.Failure)
		require.Positive(t, r.ReplyGaps["HINCRBY"], "seed %d: at least two HINCRBY commands must get a reply", seed+1)
		logins += r.LoginsAccepted
	}
	require.Positive(t, logins, "at least one login must succeed across all runs")
}
