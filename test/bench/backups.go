//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kvctl/bench"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// The data set is 300 MB with three replicas. Clients use only part of the maximum throughput, as in production.
const (
	backupKeys         = 300_000
	backupValueBytes   = 1000
	backupLoadFraction = 0.3 // of the maximum throughput
	backupTime         = 8 * time.Second

	withoutBackup = "no backup"
	perMinute     = "GB/min"
)

// The workloads of the group.
const (
	backupRate      = "Backup of three nodes under load"
	restoreRate     = "Restore into three new nodes, from startup until ready"
	p99DuringBackup = "p99 during a backup"
	maxDuringBackup = "Slowest write during a backup"
)

// measureBackups measures a backup under load, its effect on clients, and a restore.
func measureBackups(ctx context.Context, r *run) error {
	c := newSampleSet("backups")
	for range r.rounds {
		if err := r.backUpAndRestore(ctx, c); err != nil {
			return err
		}
	}
	for _, work := range []string{backupRate, restoreRate} {
		c.addRow(r.results, comparison{Work: work, Unit: perMinute}, "")
	}
	for _, work := range []string{p99DuringBackup, maxDuringBackup} {
		c.addRow(r.results, comparison{Work: work, Unit: "ms", Peer: withoutBackup}, work)
	}
	return nil
}

func (r *run) backUpAndRestore(ctx context.Context, c *sampleSet) error {
	// The backup goes to memory, because a real bucket does not share a disk with the logs.
	dir, err := os.MkdirTemp("/dev/shm", "ringkv-backups-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	location := cluster.BackupLocation{URL: "file://" + dir}
	s, err := r.startCluster(ctx, ringkv, localcluster.Options{
		Nodes: 3, ReplicationFactor: 3, Backups: &localcluster.Backups{Backups: cluster.Backups{Location: location}},
	})
	if err != nil {
		return err
	}
	made, err := r.backUp(ctx, c, s)
	s.stop()
	if err != nil {
		return err
	}
	startTime := time.Now()
	restored, err := r.startCluster(ctx, "ringkv-restored", localcluster.Options{
		Nodes: 3, ReplicationFactor: 3, Restore: &localcluster.Restore{RestoreRequest: cluster.RestoreRequest{Location: location}},
	})
	if err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	restored.stop()
	c.record(ringkv, restoreRate, perMinute, float64(made.Bytes)/1e9/time.Since(startTime).Minutes())
	return nil
}

// backUp fills a cluster, measures clients without and with a backup, and returns the backup.
func (r *run) backUp(ctx context.Context, c *sampleSet, s *ringkvServer) (*cluster.Backup, error) {
	o := loadOptions(s.addresses(), pauseConnections)
	o.Keys, o.MinValueBytes, o.MaxValueBytes, o.ReadFraction, o.Timeout = backupKeys, backupValueBytes, backupValueBytes, 0.5, 10*time.Second
	if err := r.write(ctx, s, o); err != nil {
		return nil, err
	}
	o.Duration, o.Warmup = r.time, r.time/4
	peak, err := r.runLoad(ctx, s, o, false)
	if err := checkLoad(peak, err); err != nil {
		return nil, err
	}
	o.Rate, o.Duration, o.Warmup, o.Pipeline = backupLoadFraction*peak.PerSecond, backupTime, time.Second, 64
	baseline, err := r.runLoad(ctx, s, o, false)
	if err := checkLoad(baseline, err); err != nil {
		return nil, err
	}
	recordBackupLatency(c, withoutBackup, baseline)

	loadDone := r.startLoad(ctx, s, o)
	time.Sleep(o.Warmup)
	made, took, backupErr := takeBackup(ctx, s)
	load := <-loadDone
	if err := errors.Join(backupErr, checkLoad(load.result, load.err)); err != nil {
		return nil, err
	}
	recordBackupLatency(c, ringkv, load.result)
	c.record(ringkv, backupRate, perMinute, float64(made.Bytes)/1e9/took.Minutes())
	return made, nil
}

func recordBackupLatency(c *sampleSet, system string, result *bench.Result) {
	c.record(system, p99DuringBackup, "ms", max(result.Reads.Latency.P99, result.Writes.Latency.P99))
	c.record(system, maxDuringBackup, "ms", result.Writes.Latency.Max)
}

// takeBackup takes a backup and returns it with its duration.
func takeBackup(ctx context.Context, s *ringkvServer) (*cluster.Backup, time.Duration, error) {
	status := s.Status(ctx)
	node := admin.NewClient(status.Nodes[0].Peer)
	defer node.Close()
	startTime := time.Now()
	progress, err := node.StartBackup(ctx, cluster.StartBackup{ClusterID: status.ClusterID})
	if err != nil {
		return nil, 0, fmt.Errorf("start a backup: %w", err)
	}
	for {
		now, err := node.BackupsStatus(ctx)
		switch {
		case err != nil:
			return nil, 0, err
		case now.Problem != nil:
			return nil, 0, now.Problem
		}
		for i := range now.Backups {
			if b := &now.Backups[i]; b.Name == progress.Name && !b.Incomplete {
				return b, time.Since(startTime), nil
			}
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return nil, 0, ctx.Err()
		}
	}
}
