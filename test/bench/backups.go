//go:build linux

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
)

// takeBackup takes a backup and waits until it is complete.
func takeBackup(ctx context.Context, s *ringkvServer) (*cluster.Backup, error) {
	status := s.Status(ctx)
	node := admin.NewClient(status.Nodes[0].Peer)
	defer node.Close()
	progress, err := node.StartBackup(ctx, cluster.StartBackup{ClusterID: status.ClusterID})
	if err != nil {
		return nil, fmt.Errorf("start a backup: %w", err)
	}
	for {
		now, err := node.BackupsStatus(ctx)
		switch {
		case err != nil:
			return nil, err
		case now.Problem != nil:
			return nil, now.Problem
		}
		for i := range now.Backups {
			if b := &now.Backups[i]; b.Name == progress.Name && !b.Incomplete {
				return b, nil
			}
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
