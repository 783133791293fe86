package backupcmd

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
)

func newTakeoverCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "takeover",
		Short: "Make a cluster on moved or copied volumes replace its original",
		Long: `
A cluster whose volumes were moved or copied holds back: it takes no backups, and has no contact with a primary or standby. Only this
command ends that. It then takes a backup, so that a restore returns this cluster's data. The original replies READONLY if it returns.

Stop the original first. The command looks for it for 45 seconds, and fails if it is running. To promote a standby, use
"kvctl standby failover" instead.

A copy of a standby that has been promoted replaces the primary too, so the command also fails if the primary is running.`,
		Example: "  kvctl takeover --yes",
		Args:    cobra.NoArgs,
	}
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask for confirmation")
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, t target.Target, _ []string) error {
		o, err := t.Observe(cmd.Context())
		if err != nil {
			return err
		}
		out := display.WrapOutput(cmd.OutOrStdout())
		switch hold := o.Hold(); {
		case hold == nil:
			fmt.Fprintf(out, "%s does not hold back, so there is nothing to take over\n", t)
			return nil
		case hold.Reason == cluster.BackupDrill:
			return fmt.Errorf("%w: %s is a drill: first start it without --drill, or remove spec.drill", target.ErrRefused, t)
		}
		other := "its original"
		if o.Hold().Reason == cluster.BackupReplaced {
			other = "the copy that has taken over from it"
		}
		fmt.Fprintf(out, "%s will replace %s. That cluster's later writes remain only in earlier backups, and a standby that has "+
			"them must be created again.\n", t, other)
		if role := o.Standby(); role.IsConfirmed() && role.Role == cluster.Primary && role.Timeline > 1 && role.PeerRole == "" {
			fmt.Fprintf(out, "If it was copied from a standby and then promoted, it also replaces the primary %s, which must be stopped too, "+
				"and will never accept writes again.\n", role.Peer)
		}
		if err := s.Confirm(cmd, *yes); err != nil {
			return err
		}
		stopProgress := display.ShowProgress(cmd.ErrOrStderr(), func() string { return "contacting " + t.String() })
		err = target.RequestTakeover(cmd.Context(), t, o)
		if stopProgress(); err != nil {
			return err
		}
		w := session.Waiter{Target: t, Out: out, CancelNote: "the cluster still takes over if the original stays silent"}
		if o, err = w.Until(cmd.Context(), pendingTakeover); err != nil {
			return err
		}
		if hold := o.Hold(); hold != nil {
			_, why, ok := strings.Cut(hold.Message, cluster.TakeoverFailed)
			if !ok { // the nodes have restarted, or run an earlier release
				why = hold.Message
			}
			return fmt.Errorf("%s has not taken over: %s", t, why)
		}
		fmt.Fprintf(out, "%s has taken over\n", t)
		b := &backupRun{BackupAdmin: t.Backups(), target: t, cmd: cmd, program: s.Program(cmd), id: o.ClusterID()}
		if err := b.backUpSuccessor(); err != nil {
			return fmt.Errorf("a restore may still return the data of %s, so run %sbackup now: %w", other, b.program, err)
		}
		return nil
	})
	return cmd
}

// backUpSuccessor takes the first backup after a takeover. A standby, and a cluster without a backup location, take none.
func (b *backupRun) backUpSuccessor() (err error) {
	b.status, err = b.BackupsStatus(b.cmd.Context())
	if err != nil || b.status.Settings.Location.URL == "" {
		return err
	}
	return b.backUp("", true, new(display.Output))
}

func pendingTakeover(o *target.Observation) string {
	if o.IsTakingOver() {
		return "checking that the original is not running, which takes up to a minute and needs a leader of partition 0"
	}
	return ""
}

// maxOriginCheck allows for a takeover. A pod without an operator never finishes its check.
const maxOriginCheck = 2 * time.Minute

// awaitOriginCheck waits while a cluster finds out whether it may use its backup location, because it has no list of backups until then.
func (b *backupRun) awaitOriginCheck() error {
	if p := b.status.Problem; p == nil || p.Reason != cluster.BackupCheckingOriginal {
		return nil
	}
	w := session.Waiter{Target: b.target, Out: display.WrapOutput(b.cmd.ErrOrStderr()), CancelNote: "nothing was changed"}
	deadline := time.Now().Add(maxOriginCheck)
	o, err := w.Until(b.cmd.Context(), func(o *target.Observation) string {
		hold := o.Hold()
		if hold != nil && hold.Reason == cluster.BackupCheckingOriginal && time.Now().Before(deadline) {
			return "waiting: " + hold.Message
		}
		return ""
	})
	if err != nil {
		return err
	}
	b.now = o.At
	b.status, err = b.BackupsStatus(b.cmd.Context())
	return err
}

// refuseIfHeldBack fails if the cluster may not write to its backup location.
func (b *backupRun) refuseIfHeldBack() error {
	if p := b.status.Problem; p != nil && p.Reason.IsHold() {
		return fmt.Errorf("%w: %w", target.ErrRefused, p)
	}
	return nil
}
