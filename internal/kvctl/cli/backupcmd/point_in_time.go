package backupcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// RestorePointHelp describes what ResolveRestorePoint accepts.
const RestorePointHelp = "a time such as " + cmdline.TimeFormsHelp + `, or the name of a backup`

// ResolveRestorePoint converts a time or a backup name to a point in time. Without log archiving, only the times of
// backups can be read.
func ResolveRestorePoint(ctx context.Context, t target.Target, typed string) (time.Time, error) {
	var at cmdline.Time
	parseErr := at.Set(typed)
	if parseErr == nil {
		return at.At, nil
	}
	s, err := t.Backups().BackupsStatus(ctx)
	if err != nil {
		return time.Time{}, err
	}
	if err := target.CheckListed(s); err != nil {
		return time.Time{}, fmt.Errorf("--at %q is not a time, and %w", typed, err)
	}
	one := findBackup(s, typed)
	if typed == Latest {
		one = target.NewestBackup(s)
	}
	if one == nil {
		return time.Time{}, cmdline.Invalidf("--at %q: no backup has this name, and it is not a valid time: %w", typed, parseErr)
	}
	return time.UnixMilli(int64(one.Taken)), nil
}
