package backupcmd

import (
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/tasks"
	"github.com/ringkv/ringkv/internal/units"
)

// correctionTimeout is how long the nodes may take to accept corrected clocks.
const correctionTimeout = 90 * time.Second

func newResetTimeCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "resettime",
		Short: "Repair a cluster whose log is dated in the future",
		Long: `
Take the time of the log back to the present, after a clock was ahead. Until then, keys do not expire. Correct the clocks first.

A key whose TTL is shorter than the correction keeps that TTL, which counts down again. Other keys keep their expiry time. Each
partition pauses while it visits its keys.

A cluster with backups then takes one, and deletes those that are dated in the future. It is safe to repeat the command.`,
		Example: "  kvctl resettime",
		Args:    cobra.NoArgs,
	}
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask for confirmation")
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, t target.Target, _ []string) error {
		o, err := awaitCorrectedClocks(cmd, t)
		if err != nil {
			return err
		}
		if err := checkTimeReset(o); err != nil {
			return err
		}
		if o.Backups, err = t.Backups().BackupsStatus(cmd.Context()); err != nil {
			return err
		}
		w := display.WrapOutput(cmd.OutOrStdout())
		if !describeTimeReset(w, o) {
			return nil
		}
		if err := s.Confirm(cmd, *yes); err != nil {
			return err
		}
		if err := resetPartitions(cmd, t); err != nil {
			return err
		}
		fmt.Fprintln(w, "The log has the present time.")
		if !hasBackups(o) {
			return nil
		}
		return withBackups(s, &display.Output{Format: "text", Formats: []string{"text"}}, replaceFutureBackups)(cmd, nil)
	})
	return cmd
}

// awaitCorrectedClocks observes the cluster once no node ignores a clock that has just been corrected.
func awaitCorrectedClocks(cmd *cobra.Command, t target.Target) (*target.Observation, error) {
	for giveUp, isFirst := time.Now().Add(correctionTimeout), true; ; isFirst = false {
		o, err := t.Observe(cmd.Context())
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(o.Nodes, func(n target.Node) bool { return n.Status != nil && n.Status.Clock.IgnoresBetterClock(o.At) })
		switch {
		case i < 0:
			return o, nil
		case time.Now().After(giveUp):
			return nil, fmt.Errorf("%w: the clock of node %s agrees with this machine's, but the other nodes outvote it: set the "+
				"clocks that are wrong first", target.ErrRefused, o.Nodes[i].Name)
		case isFirst:
			fmt.Fprintf(cmd.ErrOrStderr(), "Waiting up to a minute for node %s to accept its corrected clock.\n", o.Nodes[i].Name)
		}
		if err := tasks.Sleep(cmd.Context(), time.Second); err != nil {
			return nil, err
		}
	}
}

// checkTimeReset returns an error if the cluster cannot be reset, or if its clocks seem to be the problem.
func checkTimeReset(o *target.Observation) error {
	if role := o.Standby(); role != nil && role.Role != cluster.Primary {
		return fmt.Errorf("%w: this cluster is not the primary: run the command there, and the standby follows", target.ErrRefused)
	}
	for i := range o.Nodes {
		switch n := &o.Nodes[i]; {
		case n.Status == nil:
		case n.Status.Clock.Lead(o.At) < -cluster.MaxOutsideSkew, n.Status.Clock.Lead(o.At) > cluster.MaxOutsideSkew && !isLogAhead(o):
			return fmt.Errorf("%w: node %s has the time %s, but this machine has %s: set the clock that is wrong first",
				target.ErrRefused, n.Name, cmdline.UTC(n.Status.Clock.Now), cmdline.UTC(cluster.MillisOf(o.At)))
		}
	}
	return nil
}

func isLogAhead(o *target.Observation) bool {
	return slices.ContainsFunc(o.Nodes, func(n target.Node) bool { return n.Status != nil && n.Status.Clock.LogAhead() > 0 })
}

// describeTimeReset says what a reset would do, and reports whether it is needed.
func describeTimeReset(w io.Writer, o *target.Observation) (isNeeded bool) {
	var worst cluster.ClockStatus
	for i := range o.Nodes {
		if s := o.Nodes[i].Status; s != nil && s.Clock.LogAhead() > worst.LogAhead() {
			worst = s.Clock
		}
	}
	switch {
	case worst.LogAhead() > 0:
		fmt.Fprintf(w, "The log is dated %s, which is %s in the future. Resetting it to %s. Keys with a shorter TTL than that difference "+
			"keep their TTL, and others their expiry time.\n", cmdline.UTC(worst.LogTime), units.Duration(worst.LogAhead()), cmdline.UTC(worst.Now))
	case hasBackups(o) && o.Backups.Problem != nil && o.Backups.Problem.Reason == cluster.BackupInFuture:
		fmt.Fprintln(w, "The backup location has data that is dated in the future.")
	default:
		fmt.Fprintln(w, "Nothing is dated in the future.")
		return false
	}
	if hasBackups(o) {
		var future []string
		for _, b := range o.Backups.Backups {
			if b.Taken > o.Backups.ListedAt+cluster.Millis(cluster.MaxOutsideSkew.Milliseconds()) {
				future = append(future, b.Name)
			}
		}
		if len(future) > 0 {
			fmt.Fprintf(w, "A new backup replaces those that are dated in the future, which are deleted: %s.\n", units.List(future, ", "))
		}
	}
	return true
}

func hasBackups(o *target.Observation) bool { return o.Backups.Settings.Location.URL != "" }

func resetPartitions(cmd *cobra.Command, t target.Target) error {
	var progress atomic.Value
	progress.Store("resetting the time")
	defer display.ShowProgress(cmd.ErrOrStderr(), func() string { return progress.Load().(string) })()
	return target.ResetTime(cmd.Context(), t, func(done, total int) {
		progress.Store(fmt.Sprintf("resetting the time: %d of %s", done, units.Plural(total, "partition")))
	})
}

// replaceFutureBackups takes the backup from which later times can be restored.
func replaceFutureBackups(b *backupRun, _ []string) error {
	p, err := b.start(cluster.StartBackup{ClusterID: b.id, DiscardFuture: true})
	if err == nil {
		_, err = b.await(p, "backup "+p.Name, func(made *cluster.Backup) bool { return !made.Incomplete && b.status.Running == nil })
	}
	if err != nil {
		return fmt.Errorf("take a new backup: %w", err)
	}
	_, err = fmt.Fprintf(display.WrapOutput(b.cmd.OutOrStdout()), "Backup %s completed. Later times can be restored.\n", p.Name)
	return err
}
