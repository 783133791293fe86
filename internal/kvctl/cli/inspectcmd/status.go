package inspectcmd

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/doctor"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

func newStatusCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show an overview of the cluster",
		Long: `
Show an overview of the cluster: node health, leaders, key distribution, replication lag, and the progress of rebalancing and of
search indexes.

LEADERS and REPLICAS count partitions. LOG is the size of the node's write-ahead log, FREE is its free disk space, and LAG is the
number of log entries by which its slowest replica is behind.

With -o json or -o yaml, the output is the same as that of show.`,
		Args: cobra.NoArgs,
	}
	out := display.OutputFlag(cmd, "json", "yaml")
	cmd.RunE = s.WithObservation(out, func(w io.Writer, o *target.Observation) error {
		s.LoadBackupStatus(cmd.Context(), o)
		summary := o.Summarize()
		if done, err := out.WriteStructured(w, summary); done {
			return err
		}
		return printStatus(w, o, summary)
	})
	return cmd
}

func printStatus(w io.Writer, o *target.Observation, s *target.Summary) error {
	up := nodesUp(s)
	fmt.Fprintf(w, "%s: %d of %s up, %s, %s each\n", s.Cluster, up, units.Plural(len(s.Nodes), "node"),
		units.Plural(s.Partitions, "partition"), units.Plural(s.ReplicationFactor, "replica"))
	for _, line := range stateLines(o, s) {
		fmt.Fprintln(w, line)
	}
	if s.Stopped && up == 0 {
		return nil
	}
	fmt.Fprintln(w)

	fmt.Fprint(w, nodeTable(s))
	for _, n := range s.Nodes {
		if n.Problem != "" {
			fmt.Fprintf(w, "%s: %s\n", n.Name, n.Problem)
		}
	}
	_, err := fmt.Fprintf(w, "\n%s, %s, not counting replication\n", units.Plural(s.Keys, "key"), units.Bytes(s.Bytes))
	return err
}

func nodesUp(s *target.Summary) (up int) {
	for _, n := range s.Nodes {
		if n.Up {
			up++
		}
	}
	return up
}

// screenWidth is the assumed minimum terminal width.
const screenWidth = 80

// nodeTable formats one line per node. Bars use the remaining width, and the gap between columns shrinks if the table
// is too wide.
func nodeTable(s *target.Summary) string {
	for _, gap := range []int{2, 1} {
		table := nodeColumns(s, gap, 0)
		if remaining := screenWidth - width(table); remaining >= 0 {
			return nodeColumns(s, gap, min(remaining, 10))
		}
	}
	return nodeColumns(s, 1, 0)
}

func nodeColumns(s *target.Summary, gap, barWidth int) string {
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 0, gap, ' ', 0)
	fmt.Fprintln(t, "NODE\tSTATE\tLEADERS\tREPLICAS\tKEYS\tDATA\tSHARE\tLOG\tFREE\tLAG")
	var all uint64
	for _, n := range s.Nodes {
		all += n.Bytes
	}
	for _, n := range s.Nodes {
		share := float64(n.Bytes) / float64(max(all, 1))
		fmt.Fprintf(t, "%s\t%s\t%d\t%d\t%s\t%s\t%s%3.0f%%\t%s\t%s\t%s\n", n.Name, n.State, n.Leaders, n.Replicas, units.Count(n.Keys),
			compactBytes(n.Bytes), display.Bar(share, barWidth), 100*share, compactBytes(n.LogBytes), compactBytes(n.DiskFree), units.Count(n.Lag))
	}
	_ = t.Flush() // writes to a Builder cannot fail
	return b.String()
}

// width returns the width of the longest line in text.
func width(text string) (limit int) {
	for line := range strings.Lines(text) {
		limit = max(limit, utf8.RuneCountInString(strings.TrimRight(line, " \n")))
	}
	return limit
}

// compactBytes formats a size like df -h: 1.5G.
func compactBytes(n uint64) string {
	return strings.Replace(strings.TrimSuffix(units.Bytes(n), "iB"), " ", "", 1)
}

// stateLines describes the state of the cluster, of which s is the summary. It says "healthy" only if doctor does.
func stateLines(o *target.Observation, s *target.Summary) (lines []string) {
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	if r := s.Restore; r != nil {
		add("restoring: %s; clients are served once the restore completes", new(display.EtaEstimator).Text(r.Done, r.Total, s.ObservedAt))
		if r.Problem != nil {
			add("restore is blocked: %s: %s", r.Problem.Reason, r.Problem.Message)
		}
	}
	findings := doctor.Examine(o, "")
	switch {
	case s.Stopped && nodesUp(s) > 0:
		add("stopping as requested: the data is kept on the volumes")
	case s.Stopped:
		add("stopped as requested: no nodes are running, and the data is kept on the volumes")
	case s.ClusterID == "":
		add("starting: waiting for all nodes of the new cluster to respond")
	case s.Leaderless > 0:
		add("%s no leader right now", partitionsHave(s.Leaderless))
	case !s.Available:
		add("some nodes are down or not ready")
	case s.Settled && !health.Healthy(findings):
		add("all replicas are in place, but there are problems: run the doctor command")
	case s.Settled:
		add("healthy and balanced")
	}
	for _, f := range findings {
		if f.Problem && f.Reason == health.DisksSlow { // the table shows such a node as up
			add("%s", f.Message)
		}
	}
	if s.Incomplete > 0 && !s.Stopped && s.ClusterID != "" {
		add("%s fewer than %d healthy replicas", partitionsHave(s.Incomplete), s.ReplicationFactor)
	}
	switch {
	case s.MovesDone < s.MovesTotal:
		add("rebalancing: %s", display.ProgressLine(s))
	case !s.Settled && len(s.Notes) > 0:
		add("%s", s.Notes[0])
	case !s.Settled && len(lines) == 0 && len(s.Blocked) == 0:
		add("not in the desired state yet: the coordinator is reconciling")
	}
	if s.Merges != "" && !s.Stopped {
		add("%s", s.Merges)
	}
	for _, b := range o.Blocked {
		if b.Reason == health.NodesDown && nodesUp(s) < len(s.Nodes) {
			continue // the node list already shows each problem
		}
		add("blocked: %s", b.Line())
	}
	lines = append(lines, indexLines(s)...)
	if s.Standby != nil {
		add("role: %s", target.DescribeStandby(s.Standby))
	}
	if b := s.Backups; b != nil && b.Settings.Location.URL != "" {
		add("%s", target.DescribeRestorable(b, s.ObservedAt))
		if b.Problem != nil {
			add("backups: %s: %s", b.Problem.Reason, b.Problem.Message)
		}
	}
	if s.Stale != "" {
		add("%s: changes and repairs are on hold; %s", s.Stale, s.Remedy)
	}
	return lines
}

// indexLines describes the search indexes.
func indexLines(s *target.Summary) (lines []string) {
	const maxBuilds = 5
	for _, b := range s.IndexBuilds[:min(len(s.IndexBuilds), maxBuilds)] {
		lines = append(lines, b.String())
	}
	if more := len(s.IndexBuilds) - maxBuilds; more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more, which status -o yaml lists", more))
	}
	var most uint64
	for _, n := range s.Nodes {
		most = max(most, n.IndexBytes)
	}
	if most > 0 {
		lines = append(lines, fmt.Sprintf("search indexes take up to %s of a node's memory", units.Bytes(most)))
	}
	return lines
}

// partitionsHave returns "1 partition has" or "N partitions have".
func partitionsHave(partitions int) string {
	if partitions == 1 {
		return "1 partition has"
	}
	return units.Plural(partitions, "partition") + " have"
}
