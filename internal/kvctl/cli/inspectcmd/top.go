package inspectcmd

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/nodemetrics"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/internal/tasks"
	"github.com/ringkv/ringkv/internal/units"
)

func newTopCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show live node activity",
		Long: `Show node activity, updated every second until Ctrl-C: command rates and latency, log syncs and network traffic.

Latencies come from histograms, and each is the upper bound of its bucket. If the output is not a terminal, the command prints once.

With --keys, show the hottest keys instead. The nodes sample 1 in 64 commands over 10 to 20 seconds, so the rates are estimates.`,
		Args: cobra.NoArgs,
	}
	interval := cmdline.DurationFlag(cmd.Flags(), "interval", time.Second, "time between updates")
	count := cmd.Flags().Int("count", 0, "number of updates; 0 means until Ctrl-C")
	keys := cmd.Flags().Bool("keys", false, "show the most frequently accessed keys")
	out := display.OutputFlag(cmd, "json")
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, t target.Target, _ []string) error {
		if err := out.Check(); err != nil {
			return err
		}
		if *interval <= 0 || *count < 0 {
			return cmdline.Invalidf("--interval %s --count %d: both must be positive", *interval, *count)
		}
		if *count == 0 && !display.IsTerminal(cmd.OutOrStdout()) {
			*count = 1
		}
		if *keys {
			return topKeys(cmd.Context(), cmd.OutOrStdout(), t, out, *interval, *count)
		}
		stored, err := s.ConfiguredLogin(cmd.Context(), t)
		if err != nil {
			return err
		}
		v := &topView{target: t, login: stored, samples: map[string]*nodemetrics.Sample{}}
		if _, err := v.sample(cmd.Context()); err != nil { // baseline for the first rates
			return err
		}
		for shown := 0; *count == 0 || shown < *count; shown++ {
			if tasks.Sleep(cmd.Context(), *interval) != nil {
				return nil
			}
			o, err := v.sample(cmd.Context())
			if err != nil {
				if cmd.Context().Err() != nil {
					return nil
				}
				return err
			}
			done, err := out.WriteStructured(cmd.OutOrStdout(), v.rows(o))
			if !done {
				err = v.show(cmd.OutOrStdout(), o)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	return cmd
}

// topView holds the latest metrics samples and the rates derived from them.
type topView struct {
	target  target.Target
	login   respclient.Login // for nodes that require authentication for metrics
	samples map[string]*nodemetrics.Sample
	rates   map[string]nodemetrics.Rates // only for nodes with two consecutive samples
}

// sample reads the metrics of all nodes that are up and updates the rates.
func (v *topView) sample(ctx context.Context) (*target.Observation, error) {
	o, err := v.target.Observe(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	now := make([]*nodemetrics.Sample, len(o.Nodes))
	var all sync.WaitGroup
	for i := range o.Nodes {
		if !o.Nodes[i].Up() {
			continue
		}
		all.Go(func() {
			if address, err := v.target.Address(ctx, o.Nodes[i].Name, target.Metrics); err == nil {
				now[i], _ = nodemetrics.Read(ctx, address, v.login) // on error, the node is shown without rates
			}
		})
	}
	all.Wait()
	before := v.samples
	v.samples, v.rates = map[string]*nodemetrics.Sample{}, map[string]nodemetrics.Rates{}
	for i := range o.Nodes {
		if name := o.Nodes[i].Name; now[i] != nil {
			v.samples[name] = now[i]
			if before[name] != nil {
				v.rates[name] = nodemetrics.Between(before[name], now[i], commandKind)
			}
		}
	}
	return o, nil
}

// commandKind classifies a command as "read", "write", or "" for neither.
func commandKind(name string) string {
	spec := catalog.Commands.Lookup([]byte(name))
	switch {
	case spec == nil || strings.Contains(name, "|"):
		return ""
	case spec.Flags&command.Write != 0:
		return "write"
	case spec.Flags&command.ReadOnly != 0:
		return "read"
	}
	return ""
}

// topRow is the JSON output for one node.
type topRow struct {
	target.NodeSummary
	Rates *nodemetrics.Rates `json:"rates,omitempty"`
}

func (v *topView) rows(o *target.Observation) []topRow {
	var rows []topRow
	for _, n := range o.Summarize().Nodes {
		row := topRow{NodeSummary: n}
		if r, known := v.rates[n.Name]; known {
			row.Rates = &r
		}
		rows = append(rows, row)
	}
	return rows
}

func (v *topView) show(w io.Writer, o *target.Observation) error {
	var b strings.Builder
	s := o.Summarize()
	fmt.Fprintf(&b, "%s  %s  %s, %s\n", s.Cluster, o.At.Format(time.TimeOnly), units.Plural(s.Keys, "key"), units.Bytes(s.Bytes))
	for _, line := range stateLines(o, s) {
		fmt.Fprintln(&b, line)
	}
	fmt.Fprintln(&b)
	t := &display.Table{AlignRight: true}
	t.Add("NODE", "STATE", "LEADERS", "CLIENTS", "READS/s", "WRITES/s", "ERRORS/s", "P50", "P99", "SYNCS/s", "SYNC", "LOG/s", "IN/s", "OUT/s",
		"DATA", "LAG")
	var total nodemetrics.Rates
	for _, n := range s.Nodes {
		figures := slices.Repeat([]string{"-"}, 11)
		if r, known := v.rates[n.Name]; known {
			figures = rateColumns(&r)
			total.Clients, total.Reads, total.Writes, total.Errors = total.Clients+r.Clients, total.Reads+r.Reads, total.Writes+
				r.Writes, total.Errors+r.Errors
			total.Syncs, total.LogBytes = total.Syncs+r.Syncs, total.LogBytes+r.LogBytes
			total.InBytes, total.OutBytes = total.InBytes+r.InBytes, total.OutBytes+r.OutBytes
		}
		t.Add(slices.Concat([]string{n.Name, n.State, strconv.Itoa(n.Leaders)}, figures,
			[]string{units.Bytes(n.Bytes), strconv.FormatInt(n.Lag, 10)})...)
	}
	t.Add(slices.Concat([]string{"all", "", ""}, rateColumns(&total), []string{"", ""})...)
	if err := t.Print(&b, display.ColumnsOf(w)); err != nil {
		return err
	}
	return redraw(w, b.String())
}

// redraw writes a screen of output. On a capable terminal, it overwrites the previous screen.
func redraw(w io.Writer, screen string) error {
	columns := display.ColumnsOf(w)
	if columns > 0 {
		screen = display.WrapLines(screen, columns)
	}
	if display.CanDraw(w) { // move the cursor home and erase leftovers of the previous screen
		screen = "\x1b[H" + strings.ReplaceAll(screen, "\n", "\x1b[K\n") + "\x1b[J"
	}
	_, err := io.WriteString(w, screen)
	return err
}

func rateColumns(r *nodemetrics.Rates) []string {
	whole := func(v float64) string { return units.Count(int64(math.Round(v))) }
	time := func(m float64) string {
		if m == 0 {
			return "-"
		}
		return display.FormatMillis(m)
	}
	size := func(v float64) string { return units.Bytes(uint64(v)) }
	return []string{
		units.Count(r.Clients), whole(r.Reads), whole(r.Writes), whole(r.Errors), time(r.P50), time(r.P99),
		whole(r.Syncs), time(r.SyncMillis), size(r.LogBytes), size(r.InBytes), size(r.OutBytes),
	}
}
