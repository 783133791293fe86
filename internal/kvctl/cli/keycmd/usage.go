package keycmd

import (
	"fmt"
	"io"
	"net/url"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

func newUsageCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "usage",
		Short: "Show memory usage by database and key prefix",
		Long: `
Show memory usage by database and key prefix. Sizes come from MEMORY USAGE, for one replica. The command covers all databases
unless --db is given, and counts only the keys on which the user may run SCAN and MEMORY USAGE.

A database that cannot be measured within --time is estimated from the keys measured so far, which are a uniform sample. An estimate
can miss or overstate a few very large keys.`,
		Example: "  kvctl usage\n  kvctl usage --db 0 --prefix cart: --depth 2\n  kvctl usage --time 10m -o json",
		Args:    cobra.NoArgs,
	}
	flags := cmd.Flags()
	prefix := flags.String("prefix", "", "measure only keys with this prefix, and group them by what follows it")
	separator := flags.String("separator", ":", "text that ends a prefix")
	depth := flags.Int("depth", 1, "number of separators in a prefix")
	top := flags.Int("top", 20, "number of prefixes to show for each database")
	limit := cmdline.DurationFlag(flags, "time", 10*time.Second, "how long to measure each database before estimating the rest")
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("prefix", s.PrefixNames))
	out := display.OutputFlag(cmd, "json", "yaml")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		switch {
		case *separator == "":
			return cmdline.Invalidf("--separator must not be empty")
		case *depth < 1 || *depth > httpapi.MaxUsageDepth:
			return cmdline.Invalidf("--depth %d: must be 1 to %d", *depth, httpapi.MaxUsageDepth)
		case *top < 1 || *top > httpapi.MaxUsagePrefixes:
			return cmdline.Invalidf("--top %d: must be 1 to %d", *top, httpapi.MaxUsagePrefixes)
		case *limit <= 0:
			return cmdline.Invalidf("--time %s: must be a positive duration", *limit)
		}
		return out.Check()
	}
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, _ target.Target, _ []string) error {
		query := url.Values{
			"prefix": {*prefix}, "separator": {*separator}, "depth": {strconv.Itoa(*depth)}, "limit": {strconv.Itoa(*top)},
			"within": {limit.String()},
		}
		first, last := 0, ring.Databases-1
		if s.HasDatabase(cmd) {
			first, last = s.DatabaseOf(cmd), s.DatabaseOf(cmd)
		}
		a, progress := s.API(first), display.NewProgressReporter(cmd.ErrOrStderr(), "measuring")
		report, err := a.MeasureUsage(cmd.Context(), first, last, query, func(scanned float64) {
			progress.SetStatus(fmt.Sprintf("database %d: %.0f%% measured", a.Database, 100*scanned))
		})
		progress.Clear()
		if err != nil {
			return err
		}
		if done, err := out.WriteStructured(cmd.OutOrStdout(), report); done {
			return err
		}
		return printUsage(cmd.OutOrStdout(), report, *prefix)
	})
	return cmd
}

// printUsage prints a table for each database. prefix is the prefix that all measured keys have.
func printUsage(w io.Writer, r *apiclient.UsageReport, prefix string) error {
	if len(r.Databases) == 0 {
		fmt.Fprintln(w, "no keys found")
	}
	for i := range r.Databases {
		if i > 0 {
			fmt.Fprintln(w)
		}
		if err := printDatabaseUsage(w, &r.Databases[i], prefix); err != nil {
			return err
		}
	}
	if len(r.Denied) > 0 {
		fmt.Fprintf(w, "\nDatabases that the user may not measure: %s\n", units.List(r.Denied, ", "))
	}
	return nil
}

func printDatabaseUsage(w io.Writer, d *apiclient.DatabaseUsage, prefix string) error {
	fmt.Fprintf(w, "Database %d: %s, %s", d.Database, units.Plural(d.Keys, "key"), units.Bytes(d.Bytes))
	if d.Scanned < 1 {
		fmt.Fprintf(w, " (estimated from a sample of %.2g%%; raise --time for exact numbers)", min(100*d.Scanned, 99))
	}
	fmt.Fprintln(w)
	t := display.Table{AlignRight: true}
	t.Add("PREFIX", "KEYS", "MEMORY", "SHARE")
	otherKeys, otherBytes := d.Keys, d.Bytes
	for _, p := range d.Prefixes {
		name := string(p.PrefixBase64)
		if p.Prefix != nil {
			name = *p.Prefix
		}
		label := escape.Quoted(name)
		if name == prefix {
			label = "(no separator)"
		}
		t.Add(label, units.Count(p.Keys), units.Bytes(p.Bytes), display.Percent(p.Bytes, d.Bytes))
		otherKeys, otherBytes = otherKeys-min(p.Keys, otherKeys), otherBytes-min(p.Bytes, otherBytes)
	}
	if d.Omitted {
		t.Add("(other)", units.Count(otherKeys), units.Bytes(otherBytes), display.Percent(otherBytes, d.Bytes))
	}
	err := t.Print(w, 0)
	if d.Truncated {
		fmt.Fprintln(w, "There are too many prefixes to count them all, so the numbers of a prefix may be too low.")
	}
	return err
}
