package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

func newRecoverCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Continue from the surviving replicas after a majority is lost",
		Long: `
Make a cluster available again after a majority of the replicas of some partitions is lost for good. Each of those partitions
continues from its most advanced surviving replica, and the other replicas are rebuilt from that.

Acknowledged writes that the survivors lack are lost. The command shows what it would do, and changes nothing without
--accept-loss.

The cluster never again uses the volumes of the nodes that are down at that moment. If you can bring back enough of those nodes,
do that instead: it loses nothing.`,
		Example: "  kvctl recover --dry-run\n  kvctl recover --accept-loss",
		Args:    cobra.NoArgs,
	}
	dryRun := cmd.Flags().Bool("dry-run", false, "show what may be lost, and change nothing")
	acceptLoss := cmd.Flags().Bool("accept-loss", false, "go ahead, and give up the writes that the surviving replicas lack")
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask for confirmation")
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, t target.Target, _ []string) error {
		r := &recovery{target: t, out: display.WrapOutput(cmd.OutOrStdout()), program: s.Program(cmd)}
		o, err := s.Observe(cmd.Context())
		if err != nil {
			return err
		}
		switch r.plan, err = o.PlanRecovery(); {
		case errors.Is(err, coordinator.ErrHasQuorum):
			fmt.Fprintf(r.out, "There is nothing to recover: %v.\n", err)
			return nil
		case err != nil:
			return fmt.Errorf("%w, nothing was changed: %w", target.ErrRefused, err)
		}
		r.preview(cmd.Context(), o)
		switch {
		case *dryRun:
			return nil
		case !*acceptLoss:
			return fmt.Errorf("%w, nothing was changed: to go ahead, run %srecover --accept-loss", target.ErrRefused, r.program)
		case o.Paused:
			return fmt.Errorf("%w, nothing was changed%s", target.ErrRefused, session.OperatorStatus(o))
		case o.Stale != "":
			return fmt.Errorf("%w, nothing was changed: %w", target.ErrRefused, session.StaleError(o))
		}
		if err := s.Confirm(cmd, *yes); err != nil {
			return err
		}
		return r.run(cmd.Context())
	})
	return cmd
}

// recovery is one run of the recover command.
type recovery struct {
	target  target.Target
	out     io.Writer
	program string // see session.program
	plan    *coordinator.RecoveryPlan
}

func (r *recovery) printf(format string, args ...any) { fmt.Fprintf(r.out, format+"\n", args...) }

// run confirms the plan, and waits until every partition has a leader.
func (r *recovery) run(ctx context.Context) error {
	recoverer, ok := r.target.(target.Recoverer)
	if !ok {
		return fmt.Errorf("%w: %s cannot be recovered from here", target.ErrRefused, r.target)
	}
	if err := recoverer.ConfirmRecovery(ctx, r.plan.ID); err != nil {
		return err
	}
	w := session.Waiter{
		Target: r.target, Out: r.out, CancelNote: "a recovery that has begun continues; " + r.program + "doctor shows its state",
	}
	if err := cmp.Or(r.awaitStart(ctx, &w), withdrawRecovery(ctx, recoverer)); err != nil {
		return err
	}
	var silent string
	o, err := w.Until(ctx, func(o *target.Observation) string {
		leaderless := slices.DeleteFunc(o.Partitions(), func(p target.Partition) bool { return p.Leader != nil })
		if len(leaderless) == 0 {
			return ""
		}
		for _, s := range r.plan.Survivors {
			if n := o.Node(s.MemberSlot); n == nil || !n.Up() {
				silent = s.MemberSlot
				return ""
			}
		}
		return "waiting for the leaders of " + units.Plural(len(leaderless), "partition")
	})
	switch {
	case err != nil:
		return err
	case silent != "":
		return fmt.Errorf("%s has stopped responding: the recovery continues when it is back", silent)
	}
	r.printNextSteps(o)
	return nil
}

// awaitStart waits until the cluster record has the plan.
func (r *recovery) awaitStart(ctx context.Context, w *session.Waiter) error {
	start, failure := time.Now(), error(nil)
	_, err := w.Until(ctx, func(o *target.Observation) string {
		if m := o.Map(); m != nil && m.Recovery.ID == r.plan.ID {
			return ""
		}
		if now, err := o.PlanRecovery(); err != nil || now.ID != r.plan.ID {
			failure = errors.New("the state of the cluster has changed since the preview: run the command again")
			return ""
		}
		if time.Since(start) > session.OperatorResponseTimeout {
			failure = errors.New("the coordinator has not begun the recovery: it reaches other nodes than this command does, or needs an upgrade")
			return ""
		}
		return "waiting for the coordinator"
	})
	return cmp.Or(err, failure)
}

// withdrawRecovery removes the confirmation, which has either been recorded or must not take effect later.
func withdrawRecovery(ctx context.Context, r target.Recoverer) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), session.OperatorResponseTimeout)
	defer cancel()
	return r.ConfirmRecovery(ctx, "")
}

func (r *recovery) printNextSteps(o *target.Observation) {
	r.printf("Recovered: every partition accepts reads and writes again. The missing replicas are rebuilt in the background; "+
		"%srebalance shows the progress.", r.program)
	for _, n := range o.Nodes {
		switch {
		case !n.Abandoned:
		case o.Object != "":
			r.printf("%s needs an empty volume: %sreplacevolume %[1]s", n.Name, r.program)
		default:
			r.printf("%s needs an empty volume: move its data directory away, and restart it.", n.Name)
		}
	}
}
