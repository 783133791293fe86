package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/ops/doctor"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

func newDoctorCommand(s *session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Diagnose problems and suggest fixes",
		Long: `Diagnose problems in the cluster and suggest fixes.

The exit code is 1 if a problem is found. Notes point out risks and operations in progress, and do not affect the exit code.`,
		Args: cobra.NoArgs,
	}
	out := outputFlag(cmd, "json", "yaml")
	cmd.RunE = s.withObservation(out, func(w io.Writer, o *target.Observation) error {
		s.loadBackupStatus(cmd.Context(), o)
		findings := doctor.Examine(o, s.program(cmd))
		if findings == nil {
			findings = []doctor.Finding{} // encode as [] rather than null
		}
		done, err := out.writeStructured(w, map[string]any{"healthy": doctor.Healthy(findings), "findings": findings})
		if !done {
			printFindings(w, o, findings)
		}
		if err == nil && !doctor.Healthy(findings) {
			err = errReported
		}
		return err
	})
	return cmd
}

func printFindings(w io.Writer, o *target.Observation, findings []doctor.Finding) {
	for _, f := range findings {
		kind := "note"
		if f.Problem {
			kind = "PROBLEM"
		}
		fmt.Fprintf(w, "%-8s %s\n", kind, f.What)
		if f.Advice != "" {
			fmt.Fprintf(w, "         what to do: %s\n", f.Advice)
		}
	}
	if doctor.Healthy(findings) && !o.Stopped {
		s := o.Summarize()
		fmt.Fprintf(w, "%s is healthy: %s, %s with a leader and %s each\n",
			o.Name, units.Plural(len(s.Nodes), "node"), units.Plural(s.Partitions, "partition"), units.Plural(s.ReplicationFactor, "replica"))
		if b := o.Backups; b != nil && b.Settings.Location.URL != "" {
			fmt.Fprintln(w, target.DescribeRestorable(b, o.At))
		}
	}
}
