package inspectcmd

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/doctor"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

func newDoctorCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Diagnose problems and suggest fixes",
		Long: `Diagnose problems in the cluster and suggest fixes.

The exit code is 1 if a problem is found. Notes point out risks and operations in progress, and do not affect the exit code.`,
		Args: cobra.NoArgs,
	}
	out := display.OutputFlag(cmd, "json", "yaml")
	cmd.RunE = s.WithObservation(out, func(w io.Writer, o *target.Observation) error {
		s.LoadBackupStatus(cmd.Context(), o)
		findings := doctor.Examine(o, s.Program(cmd))
		if findings == nil {
			findings = []health.Finding{} // encode as [] rather than null
		}
		done, err := out.WriteStructured(w, map[string]any{"healthy": health.Healthy(findings), "findings": findings})
		if !done {
			printFindings(w, o, findings)
		}
		if err == nil && !health.Healthy(findings) {
			err = cmdline.ErrReported
		}
		return err
	})
	return cmd
}

func printFindings(w io.Writer, o *target.Observation, findings []health.Finding) {
	for _, f := range findings {
		kind := "note"
		if f.Problem {
			kind = "PROBLEM"
		}
		fmt.Fprintf(w, "%-8s %s\n", kind, f.Message)
		if f.Advice != "" {
			fmt.Fprintf(w, "         what to do: %s\n", f.Advice)
		}
	}
	if health.Healthy(findings) && !o.Stopped {
		s := o.Summarize()
		fmt.Fprintf(w, "%s is healthy: %s, %s with a leader and %s each\n",
			o.Name, units.Plural(len(s.Nodes), "node"), units.Plural(s.Partitions, "partition"), units.Plural(s.ReplicationFactor, "replica"))
		if b := o.Backups; b != nil && b.Settings.Location.URL != "" {
			fmt.Fprintln(w, target.DescribeRestorable(b, o.At))
		}
	}
}
