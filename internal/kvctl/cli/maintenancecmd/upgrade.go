package maintenancecmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// NewUpgradeCommand returns the upgrade command, which also works outside Kubernetes.
func NewUpgradeCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "upgrade",
		Short: "Control whether an upgrade can be rolled back",
		Long: "A cluster switches to a new log format as soon as all nodes support it, and older versions cannot run it after that. " +
			"To be able to roll back, hold the format before you upgrade the nodes, and finalize the upgrade when you are satisfied.",
		Example: "  kvctl upgrade hold\n  kvctl upgrade finalize",
	}
	cmd.AddCommand(&cobra.Command{
		Use:   "hold",
		Short: "Keep the current log format, so that an upgrade can be rolled back",
		Long: "Keep the current log format until you finalize the upgrade. Until then, commands that need a newer format are rejected. " +
			"In Kubernetes, this sets spec.holdFormat.",
		Args: cobra.NoArgs,
		RunE: s.WithTarget(func(cmd *cobra.Command, t target.Target, _ []string) error {
			if err := t.SetHoldFormat(cmd.Context(), true); err != nil {
				return err
			}
			fmt.Fprintf(display.WrapOutput(cmd.OutOrStdout()), "%s keeps its log format until you run: %supgrade finalize\n", t, s.Program(cmd))
			return nil
		}),
	}, &cobra.Command{
		Use:   "finalize",
		Short: "Switch to the newest log format; this cannot be undone",
		Long: "Stop holding the log format, and wait until the cluster uses the newest one that all nodes support. " +
			"After that, the nodes cannot be rolled back. In Kubernetes, this clears spec.holdFormat.",
		Args: cobra.NoArgs,
		RunE: s.WithTarget(finalizeUpgrade),
	})
	return cmd
}

func finalizeUpgrade(cmd *cobra.Command, t target.Target, _ []string) error {
	if err := t.SetHoldFormat(cmd.Context(), false); err != nil {
		return err
	}
	w := session.Waiter{
		Target: t, Out: display.WrapOutput(cmd.OutOrStdout()), CancelNote: "the log format is raised once all nodes support a newer one",
	}
	o, err := w.Until(cmd.Context(), pendingFormat)
	if err == nil {
		fmt.Fprintf(w.Out, "%s uses log format %d, the newest that all its nodes support\n", t, o.Record.Map.Format())
	}
	return err
}

// pendingFormat describes what remains until all nodes use the newest log format that they have in common, or returns "".
func pendingFormat(o *target.Observation) string {
	if o.Record == nil || o.Record.Map == nil {
		return "waiting for the cluster record"
	}
	m, newest := o.Record.Map, false
	for i := range o.Nodes {
		switch n := &o.Nodes[i]; {
		case !n.Up():
			return fmt.Sprintf("waiting for %s: %v", n.Name, n.Err)
		case n.Status.Revision < m.Revision:
			return "waiting for " + n.Name + " to receive the cluster map"
		case n.Status.WaitsForStandbyUpgrade(m.Format()):
			return "waiting for the standby, which could not follow a newer log format: upgrade it, and finalize its upgrade"
		case n.Status.BatchFormat <= m.Format():
			newest = true
		}
	}
	if !newest {
		return "waiting for the coordinator to raise the log format"
	}
	return ""
}
