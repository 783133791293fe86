package inspectcmd

import (
	"fmt"
	"io"
	"strconv"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// newShowCommands returns the show and stats commands.
func newShowCommands(s *session.Session) []*cobra.Command {
	show := &cobra.Command{
		Use:     "show",
		Aliases: []string{"nodes"},
		Short:   "List nodes with their state, address, leaders, replicas and keys",
		Long:    `List the nodes. KEYS and DATA are per node, so a key is counted once for each replica. For cluster totals, see kvctl stats.`,
		Args:    cobra.NoArgs,
	}
	showOutput := display.OutputFlag(show, "wide", "json", "yaml")
	show.RunE = s.WithObservation(showOutput, func(w io.Writer, o *target.Observation) error {
		summary := o.Summarize()
		if done, err := showOutput.WriteStructured(w, summary); done {
			return err
		}
		return printNodes(w, summary, showOutput.Wide())
	})
	stats := &cobra.Command{
		Use:   "stats",
		Short: "Print cluster-wide totals",
		Args:  cobra.NoArgs,
	}
	statsOutput := display.OutputFlag(stats, "json", "yaml")
	stats.RunE = s.WithObservation(statsOutput, func(w io.Writer, o *target.Observation) error {
		summary := o.Summarize()
		if done, err := statsOutput.WriteStructured(w, summary); done {
			return err
		}
		return printStats(w, summary)
	})
	return []*cobra.Command{show, stats}
}

func printNodes(out io.Writer, s *target.Summary, wide bool) error {
	t := new(display.Table)
	row := func(cells, more []string, problem string) {
		if wide {
			cells = append(cells, more...)
		}
		t.Add(append(cells, problem)...)
	}
	row([]string{"NODE", "STATE", "REDIS", "LEADERS", "REPLICAS", "KEYS", "DATA"},
		[]string{"ZONE", "PEER", "METRICS", "PID", "RESTARTS", "LOG", "DISK FREE", "MEMORY", "LAG", "VERSION", "ID"}, "PROBLEM")
	for _, n := range s.Nodes {
		row([]string{n.Name, n.State, n.RESP, strconv.Itoa(n.Leaders), strconv.Itoa(n.Replicas), units.Count(n.Keys), units.Bytes(n.Bytes)},
			[]string{
				n.Zone, n.Peer, n.Metrics, strconv.Itoa(n.PID), strconv.Itoa(n.Restarts), units.Bytes(n.LogBytes), units.Bytes(n.DiskFree),
				units.Bytes(n.MemoryUsed), strconv.FormatInt(n.Lag, 10), n.Version, n.ID.Short(),
			}, n.Problem)
	}
	if err := t.Print(out, display.ColumnsOf(out)); err != nil {
		return err
	}
	for _, b := range s.Blocked {
		fmt.Fprintln(out, "blocked:", b)
	}
	return nil
}

func printStats(out io.Writer, s *target.Summary) error {
	var replicas, bytes, log uint64
	for _, n := range s.Nodes {
		replicas += n.Keys
		bytes += n.Bytes
		log += n.LogBytes
	}
	average := replicas / uint64(max(len(s.Nodes), 1))
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	row := func(name, format string, args ...any) { fmt.Fprintf(t, name+"\t"+format+"\n", args...) }
	row("cluster", "%s", s.ClusterID)
	row("nodes", "%d, %d up", len(s.Nodes), nodesUp(s))
	row("partitions", "%d", s.Partitions)
	if s.Databases == ring.Whole {
		row("databases", "Whole (one partition each)")
	}
	if len(s.KeyGroups) > 0 {
		row("key groups", "%s", display.QuoteAll(s.KeyGroups))
	}
	row("replication factor", "%d", s.ReplicationFactor)
	row("available", "%t", s.Available)
	row("settled", "%t", s.Settled)
	row("moves", "%d of %d done", s.MovesDone, s.MovesTotal)
	row("keys", "%d", s.Keys)
	row("keys in replicas", "%d, %d on average per node", replicas, average)
	row("data", "%s, %s across all replicas", units.Bytes(s.Bytes), units.Bytes(bytes))
	row("logs", "%s on disk", units.Bytes(log))
	return t.Flush()
}
