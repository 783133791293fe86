package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
)

func newTakeoverCommand(s *session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "takeover",
		Short: "Make a cluster on copied volumes replace its original",
		Long: `
A cluster that starts on a copy of another's volumes holds back: it writes nothing to the backup location, and has no contact with a
primary or standby. It takes over by itself if the original is gone. Use this command if it does not, because it has seen the original
running, or because the original's directory or KVCluster still exists.

Stop the original first. The command waits until that has been silent for 45 seconds, and fails if it is running. Backups then continue
from this cluster's data. To promote a standby, use "kvctl standby failover" instead.

A copy of a standby that has been promoted replaces the primary too, so the command also fails if the primary is running.`,
		Example: "  kvctl takeover --yes",
		Args:    cobra.NoArgs,
	}
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask for confirmation")
	cmd.RunE = s.withTarget(func(cmd *cobra.Command, t target.Target, _ []string) error {
		o, err := t.Observe(cmd.Context())
		if err != nil {
			return err
		}
		out := wrapOutput(cmd.OutOrStdout())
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
		if err := s.confirm(cmd, *yes); err != nil {
			return err
		}
		stopProgress := showProgress(cmd.ErrOrStderr(), func() string { return "contacting " + t.String() })
		err = target.RequestTakeover(cmd.Context(), t, o)
		if stopProgress(); err != nil {
			return err
		}
		w := waiter{target: t, out: out, cancelNote: "the cluster still takes over if the original stays silent"}
		if o, err = w.until(cmd.Context(), pendingTakeover); err != nil {
			return err
		}
		if hold := o.Hold(); hold != nil {
			return fmt.Errorf("nothing was changed, because a cluster that this one would replace is still running, or the nodes have "+
				"restarted: %s", hold.Message)
		}
		fmt.Fprintf(out, "%s has taken over\n", t)
		return nil
	})
	return cmd
}

func pendingTakeover(o *target.Observation) string {
	if o.IsTakingOver() {
		return "checking that the original is not running, which takes up to a minute and needs a leader of partition 0"
	}
	return ""
}

// awaitOriginCheck waits while a cluster finds out whether its original is gone, because it has no list of backups until then.
func (b *backupRun) awaitOriginCheck() error {
	if p := b.status.Problem; p == nil || p.Reason != cluster.BackupCheckingOriginal {
		return nil
	}
	w := waiter{target: b.target, out: wrapOutput(b.cmd.ErrOrStderr()), cancelNote: "nothing was changed"}
	o, err := w.until(b.cmd.Context(), func(o *target.Observation) string {
		if hold := o.Hold(); hold != nil && hold.Reason == cluster.BackupCheckingOriginal {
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
