package inspectcmd

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/forecast"
	"github.com/ringkv/ringkv/internal/units"
)

func newPlanCommand(s *session.Session) *cobra.Command {
	var change forecast.Change
	cmd := &cobra.Command{
		Use:   "plan",
		Short: "Preview the data moves that a change would cause",
		Long: `
Preview a change without applying it: how many replicas and bytes would move, what each node would store afterwards, how the
throughput would change, and whether the change would be refused. Without flags, show the moves that are currently pending.

The plan is the one that the coordinator would make for the current state of the cluster. The exit code is 1 if the change would
be refused.`,
		Example: "  kvctl plan --nodes 6\n  kvctl plan --replication-factor 2\n  kvctl plan --remove n2\n  kvctl plan --goal FewestPartitions",
		Args:    cobra.NoArgs,
	}
	flags := cmd.Flags()
	flags.IntVar(&change.Nodes, "nodes", 0, "number of nodes; 0 keeps the current number")
	flags.StringSliceVar(&change.Add, "add", nil, "nodes to add, by name")
	flags.StringSliceVar(&change.Remove, "remove", nil, "nodes to remove, by name")
	flags.IntVar(&change.ReplicationFactor, "replication-factor", 0, "number of replicas of each partition; 0 keeps the current number")
	flags.StringSliceVar(&change.Zones, "zones", nil,
		"zones of the new nodes, assigned round-robin (default: in Kubernetes, the zone with the fewest nodes; otherwise none)")
	goal := cmdline.GoalFlag(cmd)
	cmd.MarkFlagsMutuallyExclusive("nodes", "add")
	cmd.MarkFlagsMutuallyExclusive("nodes", "remove")
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("remove", s.NodeNames))
	out := display.OutputFlag(cmd, "wide", "json", "yaml")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := out.Check(); err != nil {
			return err
		}
		if change.Nodes < 0 || change.ReplicationFactor < 0 {
			return cmdline.Invalidf("--nodes and --replication-factor must be at least 1")
		}
		change.Goal = goal()
		t, err := s.OpenTarget(cmd.Context())
		if err != nil {
			return err
		}
		o, err := t.Observe(cmd.Context())
		if err != nil {
			return err
		}
		f, err := forecast.Compute(t, o, change)
		if err != nil {
			return err
		}
		w := display.WrapOutput(cmd.OutOrStdout())
		done, err := out.WriteStructured(w, f)
		if !done {
			err = printForecast(w, f, out.Wide())
		}
		if err == nil && len(f.Refused) > 0 {
			err = cmdline.ErrReported
		}
		return err
	}
	return cmd
}

// causeDescriptions maps the cause of a move to its display text.
var causeDescriptions = map[string]string{
	string(coordinator.CauseRepair):      "for repair",
	string(coordinator.CauseReplication): "for a higher replication factor",
	string(coordinator.CauseScaleIn):     "for node removal",
	string(coordinator.CauseBalance):     "for balance",
}

func printForecast(w io.Writer, f *forecast.Forecast, wide bool) error {
	fmt.Fprintf(w, "nodes     %s\nreplicas  %s\n", fromTo(f.NodesBefore, f.NodesAfter), fromTo(f.ReplicasBefore, f.ReplicasAfter))
	if len(f.Refused) > 0 {
		for _, r := range f.Refused {
			fmt.Fprintln(w, "refused:", r)
		}
		return nil
	}
	var causes []string
	for _, cause := range slices.Sorted(maps.Keys(f.ByCause)) {
		causes = append(causes, fmt.Sprintf("%d %s", f.ByCause[cause], causeDescriptions[cause]))
	}
	why := ""
	if len(causes) > 0 {
		why = " (" + strings.Join(causes, ", ") + ")"
	}
	fmt.Fprintf(w, "moves     %s, %s%s\n", units.Plural(f.Moves, "replica"), units.Bytes(f.Bytes), why)
	if len(f.SplitFor) > 0 {
		fmt.Fprintf(w, "splits    %s instead of %d: %s\n", units.Plural(f.PartitionsAfter+f.Merged, "partition"), f.PartitionsBefore,
			strings.Join(f.SplitFor, ", and "))
	}
	if f.Merged > 0 {
		fmt.Fprintf(w, "merges    %s instead of %d, which copies %s again\n", units.Plural(f.PartitionsAfter, "partition"),
			f.PartitionsAfter+f.Merged, units.Bytes(f.MergedBytes))
	}
	if f.Dropped > 0 {
		fmt.Fprintf(w, "removes   %s, each after enough other replicas are in sync\n", units.Plural(f.Dropped, "replica"))
	}
	fmt.Fprintln(w)
	t := new(display.Table)
	t.Add("NODE", "REPLICAS", "KEYS", "DATA", "RECEIVES", "DISK FREE", "")
	for _, n := range f.Nodes {
		part := ""
		switch {
		case n.New && n.Zone != "":
			part = "new, in " + n.Zone
		case n.New:
			part = "new"
		case n.Leaves:
			part = "leaving"
		}
		disk := units.Bytes(n.DiskFree)
		if n.DiskTotal == 0 {
			disk = "unknown"
		}
		t.Add(n.Name, fromTo(n.ReplicasBefore, n.ReplicasAfter),
			arrow(units.Count(n.KeysBefore), units.Count(n.KeysAfter)), arrow(units.Bytes(n.BytesBefore), units.Bytes(n.BytesAfter)),
			units.Bytes(n.Incoming), disk, part)
	}
	if err := t.Print(w, display.ColumnsOf(w)); err != nil {
		return err
	}
	if f.Throughput != nil {
		fmt.Fprintf(w, "\nthroughput: %s\n", f.Throughput.Summary)
	}
	for _, warning := range f.Warnings {
		fmt.Fprintf(w, "\nwarning: %s\n", warning)
	}
	if f.Example {
		fmt.Fprintln(w, "\nNew nodes get their ring positions when they start, so these figures may\nchange by a few replicas.")
	}
	if !wide || len(f.Moved) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t = new(display.Table)
	t.Add("PARTITION", "TO", "KEYS", "DATA")
	for _, m := range f.Moved {
		t.Add(strconv.Itoa(m.Partition), m.To, units.Count(m.Keys), units.Bytes(m.Bytes))
	}
	return t.Print(w, display.ColumnsOf(w))
}

func fromTo(before, after int) string { return arrow(units.Count(before), units.Count(after)) }

// arrow returns "before -> after", or a single value if the two are equal.
func arrow(before, after string) string {
	if before == after {
		return before
	}
	return before + " -> " + after
}
