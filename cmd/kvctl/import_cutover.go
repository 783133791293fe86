package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/redisimport"
	"github.com/ringkv/ringkv/internal/units"
)

// runCutover runs --cutover.
func (f *importFlags) runCutover(cmd *cobra.Command, s *session, origin *redisimport.Origin) error {
	follower, snapshot, err := f.startFollower(cmd, s, origin, redisimport.FollowOptions{Cutover: true, IgnoreCutover: f.ignoreCutover})
	if err != nil {
		return explainCutOver(err, origin)
	}
	defer follower.Close(cmd.Context())
	switch err := f.copyAll(cmd, s, origin.String(), follower, snapshot); {
	case errors.Is(err, redisimport.ErrCutoverStarted), errors.Is(err, redisimport.ErrCutOver):
		return redisimport.ErrOtherCutover
	case err != nil:
		return err
	}
	return f.switchClients(cmd, origin.String(), follower)
}

// switchClients performs the cutover and prints the result.
func (f *importFlags) switchClients(cmd *cobra.Command, from string, follower *redisimport.Follower) error {
	start := time.Now()
	follower.Evictions = f.evictions
	compared, err := follower.CutOver(cmd.Context(), f.writePause)
	if errors.Is(err, redisimport.ErrOtherCutover) {
		return err
	} else if err != nil {
		return fmt.Errorf("%w. Do not switch your clients: %s accepts writes again, and no data was lost", err, from)
	}
	left := max(f.writePause-time.Since(start), 0)
	if left > time.Second {
		left = left.Truncate(time.Second)
	}
	if servers := follower.Servers(); len(servers) > 1 {
		from = "the Redis Cluster of " + from
	}
	out, copied := cmd.OutOrStdout(), "All data is copied"
	if f.evictions.Count() > 0 {
		copied = "Evicted keys are missing, and the rest is copied"
	}
	fmt.Fprintf(out, "Switch your clients now: writes to %s are paused for another %s.\n%s; %s compared, all equal.\n",
		from, units.Duration(left), copied, units.Plural(int64(compared), "key"))
	if stale := &follower.StaleStreams; stale.Count > 0 {
		fmt.Fprintf(out, "To keep the pause short, some streams were not copied again. Delivery counts and times, and consumers without "+
			"pending entries, may be out of date in %s.\n", stale)
	}
	servers := strings.Join(follower.Servers(), ", ")
	if replicas := follower.Replicas(); len(replicas) > 0 {
		servers += " and to every replica, because a failover can promote it: " + strings.Join(replicas, ", ")
	}
	fmt.Fprintf(out, "To reject writes permanently, send CONFIG SET min-replicas-to-write 1000 to %s.\n", servers)
	return nil
}
