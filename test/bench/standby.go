//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kvctl/bench"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

const (
	standbyGroup   = "standby"
	withoutStandby = "no standby"
	fromBackup     = "restore"

	standbyKeys        = 100_000
	standbyValueBytes  = 1000
	standbyConnections = 200
	standbyRate        = 2000 // writes per second while the lag is measured
	standbyLagTime     = 10 * time.Second
	standbyInterval    = 20 * time.Millisecond // between samples of the lag
)

// The workloads of the group.
const (
	directLag       = "p99 of the replication lag, direct"
	bucketLag       = "p99 of the replication lag, through the bucket"
	switchoverPause = "Direct switchover, from the command to the first write"
	failoverPause   = "Failover through the bucket, from the command to the first write"
	primaryRate     = "Writes on the primary, with a direct standby on the same machine"
	primaryCPU      = "CPU time of the primary per write at that rate"
	steadyRate      = "Writes on the primary when clients offer 2,000 per second"
	creationTime    = "Creating a standby through the bucket"
)

// measureStandby measures two clusters of three nodes, with each transport.
func measureStandby(ctx context.Context, r *run) error {
	if r.port != 0 {
		return errors.New("two clusters cannot use one fixed port")
	}
	c := newSampleSet(standbyGroup)
	for range r.rounds {
		for _, direct := range []bool{true, false} {
			if err := r.replicate(ctx, c, direct); err != nil {
				return err
			}
		}
	}
	for _, work := range []string{directLag, bucketLag, switchoverPause, failoverPause} {
		c.addRow(r.results, comparison{Work: work, Unit: "ms"}, "")
	}
	c.addRow(r.results, comparison{Work: primaryRate, Unit: "/s", Peer: withoutStandby}, primaryRate)
	c.addRow(r.results, comparison{Work: primaryCPU, Unit: "µs", Peer: withoutStandby}, primaryCPU)
	c.addRow(r.results, comparison{Work: steadyRate, Unit: "/s", Peer: withoutStandby}, steadyRate)
	c.addRow(r.results, comparison{Work: creationTime, Unit: "ms", Peer: fromBackup}, creationTime)
	return nil
}

func (r *run) replicate(ctx context.Context, c *sampleSet, direct bool) error {
	dir, err := os.MkdirTemp("/dev/shm", "ringkv-standby-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	location := cluster.BackupLocation{URL: "file://" + dir}
	options := localcluster.Options{Nodes: 3, ReplicationFactor: 3}
	if !direct {
		options.Backups = &localcluster.Backups{Backups: cluster.Backups{Location: location, LogSeconds: 1}}
	}
	east, err := r.startCluster(ctx, "ringkv-east", options)
	if err != nil {
		return err
	}
	defer east.stop()
	load := loadOptions(east.addresses(), standbyConnections)
	load.Keys = standbyKeys
	load.MinValueBytes, load.MaxValueBytes = standbyValueBytes, standbyValueBytes
	if err := r.write(ctx, east, load); err != nil {
		return err
	}
	if direct {
		return r.streamDirectly(ctx, c, east, load)
	}
	return r.followBucket(ctx, c, east, location, load)
}

func (r *run) streamDirectly(ctx context.Context, c *sampleSet, east *ringkvServer, load bench.Options) error {
	measureRates := func(system string) error {
		o := load
		o.Duration = r.time // without a warmup, whose CPU time would count; the keys have just been written
		before, err1 := totalCPUTime(east)
		result, err := r.runLoad(ctx, east, o, false)
		after, err2 := totalCPUTime(east)
		if err := errors.Join(checkLoad(result, err), err1, err2); err != nil {
			return err
		}
		c.record(system, primaryRate, "/s", result.PerSecond)
		// The standby competes for this machine's cores, so only this shows what the primary itself pays.
		c.record(system, primaryCPU, "µs", float64((after-before).Microseconds())/float64(result.Operations))
		o.Rate = standbyRate
		result, err = r.runLoad(ctx, east, o, false)
		if err := checkLoad(result, err); err != nil {
			return err
		}
		c.record(system, steadyRate, "/s", result.PerSecond)
		return nil
	}
	if err := measureRates(withoutStandby); err != nil {
		return err
	}
	west, err := r.startStandby(ctx, cluster.Follow{Address: "http://" + east.Status(ctx).Nodes[0].HTTP})
	if err != nil {
		return err
	}
	defer west.stop()
	if err := awaitStandby(ctx, west); err != nil {
		return err
	}
	if err := measureRates(ringkv); err != nil {
		return err
	}
	if err := r.measureLag(ctx, c, directLag, east, west, load); err != nil {
		return err
	}
	return promote(ctx, c, switchoverPause, west, cluster.ActionSwitchover)
}

func (r *run) followBucket(ctx context.Context, c *sampleSet, east *ringkvServer, at cluster.BackupLocation, load bench.Options) error {
	if _, err := takeBackup(ctx, east); err != nil {
		return err
	}
	start := time.Now()
	restored, err := r.startCluster(ctx, "ringkv-restored", localcluster.Options{
		Nodes: 3, ReplicationFactor: 3, Restore: &localcluster.Restore{RestoreRequest: cluster.RestoreRequest{Location: at}},
	})
	if err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	c.record(fromBackup, creationTime, "ms", millisSince(start))
	restored.stop()
	start = time.Now()
	west, err := r.startStandby(ctx, cluster.Follow{Location: at})
	if err != nil {
		return err
	}
	defer west.stop()
	c.record(ringkv, creationTime, "ms", millisSince(start))
	if err := r.measureLag(ctx, c, bucketLag, east, west, load); err != nil {
		return err
	}
	return promote(ctx, c, failoverPause, west, cluster.ActionFailover)
}

func (r *run) startStandby(ctx context.Context, f cluster.Follow) (*ringkvServer, error) {
	return r.startCluster(ctx, "ringkv-west", localcluster.Options{Nodes: 3, ReplicationFactor: 3, Follow: &localcluster.Follow{Follow: f}})
}

// awaitStandby waits until a standby has caught up.
func awaitStandby(ctx context.Context, s *ringkvServer) error {
	status := s.Status(ctx)
	node := admin.NewClient(status.Nodes[0].Peer)
	defer node.Close()
	if _, err := node.Standby(ctx, cluster.StandbyRequest{ClusterID: status.ClusterID, Action: cluster.ActionWait}); err != nil {
		return fmt.Errorf("wait for the standby: %w", err)
	}
	return nil
}

// measureLag samples the age of the standby's consistent point under a steady load.
func (r *run) measureLag(ctx context.Context, c *sampleSet, work string, east, west *ringkvServer, load bench.Options) error {
	if err := awaitStandby(ctx, west); err != nil {
		return err
	}
	status := west.Status(ctx)
	node := admin.NewClient(status.Nodes[0].Peer)
	defer node.Close()
	load.Rate, load.Duration = standbyRate, standbyLagTime
	loadDone := r.startLoad(ctx, east, load)
	var lags []float64
	for start := time.Now(); time.Since(start) < standbyLagTime; time.Sleep(standbyInterval) {
		result, err := node.Standby(ctx, cluster.StandbyRequest{ClusterID: status.ClusterID, Action: cluster.ActionStatus})
		if err != nil {
			return errors.Join(err, (<-loadDone).err)
		}
		lags = append(lags, millisSince(time.UnixMilli(int64(result.Status.Point))))
	}
	slices.Sort(lags)
	c.record(ringkv, work, "ms", lags[len(lags)*99/100])
	done := <-loadDone
	return checkLoad(done.result, done.err)
}

// promote measures the time until a standby has accepted a write, which is an upper bound of the pause in a switchover.
func promote(ctx context.Context, c *sampleSet, work string, s *ringkvServer, action cluster.StandbyAction) error {
	status := s.Status(ctx)
	node := admin.NewClient(status.Nodes[0].Peer)
	defer node.Close()
	start := time.Now()
	if _, err := node.Standby(ctx, cluster.StandbyRequest{ClusterID: status.ClusterID, Action: action, Timeline: 2}); err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	if err := send(ctx, s, "SET", "promoted", "yes"); err != nil {
		return err
	}
	c.record(ringkv, work, "ms", millisSince(start))
	return nil
}

func millisSince(t time.Time) float64 { return float64(time.Since(t).Microseconds()) / 1000 }

// totalCPUTime returns the total CPU time of a store's processes.
func totalCPUTime(s server) (sum time.Duration, err error) {
	pids, err := s.pids()
	if err != nil {
		return 0, err
	}
	for _, pid := range pids {
		used, err := cpuTime(pid)
		if err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}
