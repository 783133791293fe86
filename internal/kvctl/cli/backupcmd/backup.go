package backupcmd

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/tasks"
	"github.com/ringkv/ringkv/internal/units"
)

func newBackupCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup",
		Short: "Create, list, verify and delete backups",
		Long: `
Create, list, verify and delete backups. Each backup is a consistent snapshot of the whole cluster, taken while the cluster keeps
serving writes.

The nodes store backups in the location set by "kvctl local --backup" or by spec.backup of the KVCluster. Use "kvctl restore" to
create a new cluster from a backup.`,
		Example: `  kvctl backup now --name before-release
  kvctl backup ls
  kvctl backup verify`,
	}
	cmd.AddCommand(newBackupNowCommand(s), newBackupListCommand(s), newBackupVerifyCommand(s), newBackupRemoveCommand(s))
	return cmd
}

// backupRun is the state of one backup subcommand.
type backupRun struct {
	cluster.BackupAdmin
	cmd     *cobra.Command
	program string // see session.program
	target  target.Target
	status  *cluster.BackupsStatus
	id      string    // cluster ID
	now     time.Time // time of the observation
}

// withBackups returns a RunE that loads the backup status and calls run. It fails if the cluster has no backup
// location.
func withBackups(
	s *session.Session, out *display.Output, run func(b *backupRun, args []string) error,
) func(*cobra.Command, []string) error {
	return s.WithTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
		if err := out.Check(); err != nil {
			return err
		}
		b := &backupRun{BackupAdmin: t.Backups(), target: t, cmd: cmd, program: s.Program(cmd)}
		stopProgress := display.ShowProgress(cmd.ErrOrStderr(), func() string { return "contacting " + t.String() })
		o, err := t.Observe(cmd.Context())
		if err == nil {
			b.id, b.now = o.ClusterID(), o.At
			b.status, err = b.BackupsStatus(cmd.Context())
		}
		if stopProgress(); err == nil {
			err = b.awaitOriginCheck()
		}
		if err != nil {
			return err
		}
		if b.status.Settings.Location.URL == "" {
			return b.explainDisabled()
		}
		return run(b, args)
	})
}

// explainDisabled returns the error for a cluster that reports no backup location.
func (b *backupRun) explainDisabled() error {
	switch o, current, err := session.ObserveRole(b.cmd, b.target); {
	case err != nil:
		return err
	case !current.Status.IsConfirmed():
		return session.ErrRoleUnknown
	case current.Status.Role != cluster.Primary:
		return fmt.Errorf("%w: %s is not the primary, and only the primary takes backups: list them with backup ls --from",
			target.ErrRefused, b.target)
	default:
		return fmt.Errorf("%w: %s has no backup location: %s", target.ErrRefused, b.target, enableBackupsHint(o, b.program))
	}
}

// enableBackupsHint explains how to enable backups for the cluster.
func enableBackupsHint(o *target.Observation, program string) string {
	if o.Object != "" {
		return fmt.Sprintf("set spec.backup.url: kubectl -n %s edit %s", o.Namespace, o.Object)
	}
	return "restart it with --backup, for example --backup file:///var/backups/ringkv"
}

func newBackupNowCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "now",
		Short: "Create a backup now",
		Long: `
Create a consistent backup while the cluster keeps serving writes, and wait for it to complete. Ctrl-C stops waiting but does not
cancel the backup.

The retention policy applies to on-demand backups as it does to scheduled ones.`,
		Example: "  kvctl backup now --name before-release",
		Args:    cobra.NoArgs,
	}
	name := cmd.Flags().String("name", "", "name of the backup: letters, digits, '-', '_' and '.' (default: the current time in UTC)")
	wait := cmdline.WaitFlag(cmd)
	out := display.OutputFlag(cmd, "json", "yaml")
	cmd.RunE = withBackups(s, out, func(b *backupRun, _ []string) error {
		if err := b.refuseIfHeldBack(); err != nil {
			return err
		}
		return b.backUp(*name, *wait, out)
	})
	return cmd
}

// backUp starts a backup and prints the result, after it has completed if wait is set. An empty name stands for the default.
func (b *backupRun) backUp(name string, wait bool, out *display.Output) error {
	p, err := b.start(cluster.StartBackup{ClusterID: b.id, Name: name})
	if err != nil {
		return err
	}
	w := display.WrapOutput(b.cmd.OutOrStdout())
	if !wait {
		if done, err := out.WriteStructured(w, p); done {
			return err
		}
		_, err := fmt.Fprintf(w, "backup %s started; check its progress with %sbackup ls\n", p.Name, b.program)
		return err
	}
	start := time.Now()
	made, err := b.await(p, "backup "+p.Name, func(made *cluster.Backup) bool { return !made.Incomplete })
	if err != nil {
		return err
	}
	if done, err := out.WriteStructured(w, made); done {
		return err
	}
	_, err = fmt.Fprintf(w, "backup %s completed: %s, %s, as of %s, after %s\n", made.Name, units.Plural(made.Keys, "key"),
		units.Bytes(made.Bytes), cmdline.UTC(made.Taken), units.Duration(time.Since(start)))
	return err
}

func newBackupVerifyCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "verify [NAME|latest]",
		Short: "Verify that a backup can be restored",
		Long: `
Read an entire backup, and the archived log up to the next backup, and check that they can be restored. Without a name, verify
the newest backup. The exit code is 1 if verification fails.

One node reads the backup, a part at a time, and keeps serving clients.`,
		Example:           "  kvctl backup verify\n  kvctl backup verify before-release",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: session.FirstArgOnly(s.BackupNames),
	}
	wait := cmdline.WaitFlag(cmd)
	out := display.OutputFlag(cmd, "json", "yaml")
	cmd.RunE = withBackups(s, out, func(b *backupRun, args []string) error {
		if err := b.refuseIfHeldBack(); err != nil {
			return err
		}
		name := Latest
		if len(args) > 0 {
			name = args[0]
		}
		was := map[string]cluster.Millis{}
		var p *cluster.BackupProgress
		err := b.whenIdle(func() (err error) {
			for _, one := range b.status.Backups {
				was[one.Name] = one.Verified
			}
			p, err = b.VerifyBackup(cmd.Context(), cluster.NamedBackup{ClusterID: b.id, Name: name})
			return err
		})
		if err != nil {
			return err
		}
		w := display.WrapOutput(cmd.OutOrStdout())
		if !*wait {
			if done, err := out.WriteStructured(w, p); done {
				return err
			}
			_, err := fmt.Fprintf(w, "verification of backup %s started; check its progress with %sbackup ls\n", p.Name, b.program)
			return err
		}
		seen, err := b.await(p, "verifying backup "+p.Name, func(seen *cluster.Backup) bool {
			return seen.Verified > was[seen.Name] || seen.Damage != "" && b.status.Running == nil
		})
		if err != nil {
			return err
		}
		done, err := out.WriteStructured(w, seen)
		switch {
		case err != nil:
			return err
		case done && (seen.Damage != "" || seen.LogDamage != ""):
			return cmdline.ErrReported
		case seen.Damage != "":
			return fmt.Errorf("backup %s is damaged: %s%s", seen.Name, seen.Damage, b.suggestAlternative())
		case seen.LogDamage != "":
			return fmt.Errorf("backup %s can be restored only up to %s: %s. Later times need a newer backup: check with %sbackup ls",
				seen.Name, cmdline.UTC(seen.RestorableTo), seen.LogDamage, b.program)
		case !done:
			_, err = fmt.Fprintf(w, "backup %s is intact: %s, %s, as of %s\n",
				seen.Name, units.Plural(seen.Keys, "key"), units.Bytes(seen.Bytes), cmdline.UTC(seen.Taken))
		}
		return err
	})
	return cmd
}

// Latest refers to the newest complete backup.
const Latest = "latest"

// suggestAlternative returns a message suffix that names the newest backup not known to be damaged.
func (b *backupRun) suggestAlternative() string {
	if good := target.NewestBackup(b.status); good != nil {
		return fmt.Sprintf("; the newest good backup is %s, taken %s", good.Name, cmdline.UTC(good.Taken))
	}
	return fmt.Sprintf("; there is no other backup: create one with %sbackup now", b.program)
}

// backupStallTimeout is how long a started operation may be missing from the status before it is considered lost.
const backupStallTimeout = 90 * time.Second

// await shows the progress of a backup operation, and returns the backup once done reports true for it.
func (b *backupRun) await(p *cluster.BackupProgress, what string, done func(*cluster.Backup) bool) (*cluster.Backup, error) {
	ctx := b.cmd.Context()
	reporter := display.NewProgressReporter(b.cmd.ErrOrStderr(), what)
	defer reporter.Clear()
	lastActive := time.Now() // when the operation was last seen running
	for {
		s, err := b.BackupsStatus(ctx)
		switch {
		case ctx.Err() != nil:
			return nil, fmt.Errorf("stopped waiting, but the operation continues: check its progress with %sbackup ls", b.program)
		case err != nil && time.Since(lastActive) > backupStallTimeout:
			return nil, err
		case err != nil:
			reporter.SetStatus(what + ": cannot get the status right now: " + err.Error())
		case s.Settings.Location.URL == "":
			reporter.Clear()
			return nil, fmt.Errorf("%s: interrupted: %w", what, b.explainDisabled())
		default:
			b.status = s
			if one := findBackup(s, p.Name); one != nil && done(one) {
				return one, nil
			}
			if r := s.Running; r != nil && r.Name == p.Name && r.Verifying == p.Verifying {
				lastActive = time.Now()
				reporter.Update(what, r.Done, r.Total)
			} else if s.Problem != nil {
				return nil, s.Problem
			} else if time.Since(lastActive) > backupStallTimeout {
				return nil, fmt.Errorf("%s: interrupted, probably because the node running it stopped: start it again", what)
			}
		}
		_ = tasks.Sleep(ctx, session.PollInterval) // the next iteration notices a cancellation
	}
}

func findBackup(s *cluster.BackupsStatus, name string) *cluster.Backup {
	for i := range s.Backups {
		if s.Backups[i].Name == name {
			return &s.Backups[i]
		}
	}
	return nil
}

func newBackupRemoveCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:               "rm NAME",
		Short:             "Delete a backup",
		Example:           "  kvctl backup rm before-release",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: session.FirstArgOnly(s.BackupNames),
	}
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask for confirmation")
	out := &display.Output{Format: "text", Formats: []string{"text"}}
	cmd.RunE = withBackups(s, out, func(b *backupRun, args []string) error {
		if err := b.refuseIfHeldBack(); err != nil {
			return err
		}
		if err := target.CheckListed(b.status); err != nil {
			return err
		}
		one := findBackup(b.status, args[0])
		if one == nil {
			return fmt.Errorf("backup %s not found; list backups with %sbackup ls --all", escape.Quoted(args[0]), b.program)
		}
		if !*yes {
			what := fmt.Sprintf("Deleting backup %s, taken %s", one.Name, cmdline.UTC(one.Taken))
			if good := target.NewestBackup(b.status); good != nil && good.Name == one.Name {
				what += " (the newest backup)"
			}
			fmt.Fprintln(display.WrapOutput(cmd.ErrOrStderr()), what+".")
			if err := s.Confirm(cmd, false); err != nil {
				return err
			}
		}
		err := b.whenIdle(func() error {
			return b.DeleteBackup(cmd.Context(), cluster.NamedBackup{ClusterID: b.id, Name: one.Name})
		})
		if err != nil {
			return err
		}
		_, err = fmt.Fprintf(display.WrapOutput(cmd.OutOrStdout()), "backup %s deleted\n", one.Name)
		return err
	})
	return cmd
}

func newBackupListCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "ls",
		Aliases: []string{"list"},
		Short:   "List backups and their recovery windows",
		Long: `
List the backups in the backup location, newest first.

With log archiving, you can restore to any point in time between a backup's TAKEN and RESTORABLE TO. VERIFIED is when the backup
last passed verification.

With --from, no cluster is needed: the command reads the location directly and lists the clusters that have backups there.`,
		Example: `  kvctl backup ls
  kvctl backup ls --from s3://acme/shop
  kvctl backup ls --from s3://acme/shop --of web/shop`,
		Args: cobra.NoArgs,
	}
	all := cmd.Flags().Bool("all", false, "include incomplete backups, which cannot be restored")
	out := display.OutputFlag(cmd, "wide", "json", "yaml")
	location := new(locationFlags)
	location.register(cmd)
	cmd.RunE = location.listOr(out, all, withBackups(s, out, func(b *backupRun, _ []string) error {
		w := display.WrapOutput(cmd.OutOrStdout())
		if done, err := out.WriteStructured(w, b.status); done {
			return err
		}
		if err := printBackupTable(w, b.status.Backups, b.now, *all, out.Wide()); err != nil {
			return err
		}
		return printBackupSummary(w, b)
	}))
	return cmd
}

// printBackupTable prints backups as a table, with times in the time zone of now.
func printBackupTable(w io.Writer, backups []cluster.Backup, now time.Time, all, wide bool) error {
	clock := func(m cluster.Millis) string { return localTime(m, now) }
	zone := " (" + now.Format("MST") + ")"
	t := new(display.Table)
	head := []string{"NAME", "TAKEN" + zone, "KEYS", "SIZE", "VERIFIED", "RESTORABLE TO"}
	if wide {
		head = append(head, "STORED", "PARTITIONS", "VERSION")
	}
	t.Add(head...)
	var damage []string
	for _, one := range backups {
		if one.Incomplete && !all {
			continue
		}
		verified := cmp.Or(clock(one.Verified), "never")
		switch {
		case one.Incomplete:
			verified = "incomplete"
		case one.Damage != "":
			verified = "DAMAGED"
			damage = append(damage, one.Name+": "+one.Damage)
		case one.LogDamage != "":
			verified = "LOG DAMAGED"
			damage = append(damage, one.Name+": "+one.LogDamage)
		}
		row := []string{one.Name, clock(one.Taken), units.Count(one.Keys), units.Bytes(one.Bytes), verified, clock(one.RestorableTo)}
		if wide {
			row = append(row, units.Bytes(one.Stored), strconv.Itoa(one.Partitions), one.Version)
		}
		t.Add(row...)
	}
	if len(t.Rows) > 1 {
		if err := t.Print(w, display.ColumnsOf(w)); err != nil {
			return err
		}
		fmt.Fprintln(w)
	}
	for _, line := range damage {
		fmt.Fprintln(w, line)
	}
	return nil
}

// printBackupSummary prints the running operation, the latest restore point, the next scheduled backup and any
// problems.
func printBackupSummary(w io.Writer, b *backupRun) error {
	s, now := b.status, b.now
	if r := s.Running; r != nil {
		p, what := display.EtaEstimator{Start: time.UnixMilli(int64(r.Started))}, "being created: "
		if r.Verifying {
			what = "being verified: "
		}
		fmt.Fprintln(w, r.Name+" is "+what+p.Text(r.Done, r.Total, now))
	}
	line := target.DescribeRestorable(s, now)
	if target.CheckListed(s) == nil && target.NewestBackup(s) == nil && s.Running == nil {
		line += ": create one with " + b.program + "backup now"
	}
	if s.Next != 0 {
		line += "; next backup at " + target.FormatTime(s.Next, now)
	}
	fmt.Fprintln(w, line)
	if warning := s.EarlierBackups(); warning != "" {
		fmt.Fprintln(w, "warning: "+warning)
	} else if len(s.Others) > 0 {
		fmt.Fprintf(w, "the location also has backups of %s: %sbackup ls --from '%s'\n",
			units.Plural(len(s.Others), "other cluster"), b.program, &cmdline.Location{BackupLocation: s.Settings.Location})
	}
	if s.Problem != nil {
		_, err := fmt.Fprintf(w, "%s: %s\n", s.Problem.Reason, s.Problem.Message)
		return err
	}
	return nil
}
