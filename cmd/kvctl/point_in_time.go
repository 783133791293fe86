package main

import (
	"context"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/ops/target"
)

const restorePointHelp = "a time such as " + timeFormsHelp + `, or the name of a backup`

// resolveRestorePoint converts a time or a backup name to a point in time. Without log archiving, only the times of
// backups can be read.
func resolveRestorePoint(ctx context.Context, t target.Target, typed string) (time.Time, error) {
	var at timeFlag
	parseErr := at.Set(typed)
	if parseErr == nil {
		return at.at, nil
	}
	s, err := t.Backups().BackupsStatus(ctx)
	if err != nil {
		return time.Time{}, err
	}
	if err := target.CheckListed(s); err != nil {
		return time.Time{}, fmt.Errorf("--at %q is not a time, and %w", typed, err)
	}
	one := findBackup(s, typed)
	if typed == latest {
		one = target.NewestBackup(s)
	}
	if one == nil {
		return time.Time{}, usageError{fmt.Errorf("--at %q: no backup has this name, and it is not a valid time: %w", typed, parseErr)}
	}
	return time.UnixMilli(int64(one.Taken)), nil
}
