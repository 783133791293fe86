package backupcmd

import (
	"errors"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/tasks"
)

// idleConflicts is how many conflicts whenIdle accepts from a cluster that then reports no operation. A backup and its verification can
// each end between a request and the next status.
const idleConflicts = 3

// start starts a backup as soon as no other operation runs.
func (b *backupRun) start(r cluster.StartBackup) (p *cluster.BackupProgress, err error) {
	err = b.whenIdle(func() (err error) {
		p, err = b.StartBackup(b.cmd.Context(), r)
		return err
	})
	return p, err
}

// whenIdle repeats a request while it conflicts with a backup or verification, which the cluster may have started by itself.
func (b *backupRun) whenIdle(request func() error) error {
	for conflicts := 1; ; {
		err := request()
		if !errors.Is(err, cluster.ErrConflict) || conflicts == idleConflicts {
			return err
		}
		waited, err := b.awaitIdle()
		if err != nil {
			return err
		}
		if !waited {
			conflicts++
		}
	}
}

// awaitIdle updates b.status until no operation runs, and reports whether one did.
func (b *backupRun) awaitIdle() (waited bool, err error) {
	reporter := display.NewProgressReporter(b.cmd.ErrOrStderr(), "waiting for another backup operation")
	defer reporter.Clear()
	for ; ; waited = true {
		s, err := b.BackupsStatus(b.cmd.Context())
		if err != nil {
			return waited, err
		}
		b.status = s
		if s.Running == nil {
			return waited, nil
		}
		what := "waiting for backup " + s.Running.Name
		if s.Running.Verifying {
			what = "waiting for the verification of backup " + s.Running.Name
		}
		reporter.Update(what, s.Running.Done, s.Running.Total)
		if err := tasks.Sleep(b.cmd.Context(), session.PollInterval); err != nil {
			return waited, fmt.Errorf("%s: %w", what, err)
		}
	}
}
