package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/rpc"
	"github.com/ringkv/ringkv/internal/kvctl/bench"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// The data set is 300 MB with three replicas. Clients use only part of the maximum throughput, as in production.
const (
	backedUpKeys  = 300_000
	backedUpValue = 1000
	backupShare   = 0.3 // of the maximum throughput
	backupTime    = 8 * time.Second

	withoutBackup = "no backup"
	perMinute     = "GB/min"
)

// The workloads of the group.
const (
	backupRate  = "Backup of three nodes under load"
	restoreRate = "Restore into three new nodes, from startup until ready"
	besideP99   = "p99 during a backup"
	besideWorst = "Slowest write during a backup"
)

// measureBackups measures a backup under load, its effect on clients, and a restore.
func measureBackups(ctx context.Context, r *run) error {
	c := newContest("backups")
	for range r.rounds {
		if err := r.backUpAndRestore(ctx, c); err != nil {
			return err
		}
	}
	for _, work := range []string{backupRate, restoreRate} {
		c.add(r.results, comparison{Work: work, Unit: perMinute}, "")
	}
	for _, work := range []string{besideP99, besideWorst} {
		c.add(r.results, comparison{Work: work, Unit: "ms", Peer: withoutBackup}, work)
	}
	return nil
}

func (r *run) backUpAndRestore(ctx context.Context, c *contest) error {
	// The backup goes to memory, because a real bucket does not share a disk with the logs.
	dir, err := os.MkdirTemp("/dev/shm", "ringkv-backups-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	place := cluster.BackupPlace{URL: "file://" + dir}
	s, err := r.startCluster(ctx, ringkv, localcluster.Options{Nodes: 3, ReplicationFactor: 3, Backups: &localcluster.Backups{Backups: cluster.Backups{Place: place}}})
	if err != nil {
		return err
	}
	made, err := r.backUp(ctx, c, s)
	s.stop()
	if err != nil {
		return err
	}
	began := time.Now()
	restored, err := r.startCluster(ctx, "ringkv-restored", localcluster.Options{Nodes: 3, ReplicationFactor: 3, Restore: &localcluster.Restore{RestoreWish: cluster.RestoreWish{Place: place}}})
	if err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	restored.stop()
	c.note(ringkv, restoreRate, perMinute, float64(made.Bytes)/1e9/time.Since(began).Minutes())
	return nil
}

// backUp fills a cluster, measures clients without and with a backup, and returns the backup.
func (r *run) backUp(ctx context.Context, c *contest, s *ringkvServer) (*cluster.Backup, error) {
	o := order(s.addresses(), pauseConnections)
	o.Keys, o.MinValueBytes, o.MaxValueBytes, o.ReadFraction, o.Timeout = backedUpKeys, backedUpValue, backedUpValue, 0.5, 10*time.Second
	if err := r.write(ctx, s, o); err != nil {
		return nil, err
	}
	o.Duration, o.Warmup = r.time, r.time/4
	most, err := r.goLoad(ctx, s, o, false)
	if err := noneFailed(most, err); err != nil {
		return nil, err
	}
	o.Rate, o.Duration, o.Warmup, o.Pipeline = backupShare*most.PerSecond, backupTime, time.Second, 64
	calm, err := r.goLoad(ctx, s, o, false)
	if err := noneFailed(calm, err); err != nil {
		return nil, err
	}
	noteBeside(c, withoutBackup, calm)

	beside := r.inBackground(ctx, s, o)
	time.Sleep(o.Warmup)
	made, took, backupErr := makeBackup(ctx, s)
	load := <-beside
	if err := errors.Join(backupErr, noneFailed(load.result, load.err)); err != nil {
		return nil, err
	}
	noteBeside(c, ringkv, load.result)
	c.note(ringkv, backupRate, perMinute, float64(made.Bytes)/1e9/took.Minutes())
	return made, nil
}

func noteBeside(c *contest, system string, result *bench.Result) {
	c.note(system, besideP99, "ms", max(result.Reads.Latency.P99, result.Writes.Latency.P99))
	c.note(system, besideWorst, "ms", result.Writes.Latency.Max)
}

// takeBackup takes a backup and returns it with its duration.
func makeBackup(ctx context.Context, s *ringkvServer) (*cluster.Backup, time.Duration, error) {
	status := s.Status(ctx)
	node := rpc.NewClient(status.Nodes[0].Peer)
	defer node.Close()
	began := time.Now()
	progress, err := node.StartBackup(ctx, cluster.StartBackup{ClusterID: status.ClusterID})
	if err != nil {
		return nil, 0, fmt.Errorf("begin a backup: %w", err)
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
				return b, time.Since(began), nil
			}
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return nil, 0, ctx.Err()
		}
	}
}
