package keycmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

func newDumpCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "dump",
		Short: "Print keys and their values as JSON lines",
		Long: `
Print keys of all types with their values, one JSON object per line, as input for "restore" or another program.

The dump covers all databases unless --db is given, and includes the consumer groups of streams. Without --prefix, it also
includes search indexes and, unless --db is given, function libraries. Users and CONFIG SET settings are included only in backups.

A dump is not a point-in-time snapshot. It contains every key that exists for the entire run, with a value that the key had during
the run. If a node fails, the dump continues on another node, and some lines may be repeated.`,
		Example: "  kvctl dump >all.json\n  kvctl dump --prefix session: | wc -l",
		Args:    cobra.NoArgs,
	}
	prefix := cmd.Flags().String("prefix", "", "dump only keys with this prefix")
	stale := cmd.Flags().Bool("stale", false, "allow stale data, as from a standby or from the survivor of a cluster without a quorum")
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("prefix", s.PrefixNames))
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, t target.Target, _ []string) error {
		if *stale {
			if o, err := t.Observe(cmd.Context()); err == nil && o.HasScatteredSurvivors() {
				return fmt.Errorf("no single node has replicas of all partitions that lack a quorum: bring back a node, or first continue from "+
					"the surviving replicas, which keeps their data: %srecover", s.Program(cmd))
			}
		}
		d, done := s.NewDumper(cmd, *prefix, time.Time{}), func() {}
		if !display.IsTerminal(cmd.OutOrStdout()) { // on a terminal, the output itself shows progress
			done = display.ShowProgress(cmd.ErrOrStderr(), func() string { return units.Plural(d.Lines(), "line") + " printed" })
		}
		d.Stale = *stale
		err := d.WriteMarked(cmd.Context(), cmd.OutOrStdout())
		done()
		if refusal, refused := errors.AsType[*apiclient.Error](err); refused && apiclient.IsNotPrimary(refusal) {
			return errors.New("this cluster is not the primary, so its data may be stale: pass --stale to dump it anyway")
		}
		if err != nil {
			return err
		}
		if d.IsWholeCluster() {
			if conn, err := s.ConnectRedis(cmd.Context(), t, ""); err == nil { // optional: the dump does not need this port
				fmt.Fprint(cmd.ErrOrStderr(), omittedConfigNote(cmd.Context(), conn))
				_ = conn.Close() // all replies were read
			}
		}
		return d.Incomplete()
	})
	return cmd
}

// countContents formats what a dump or an export has.
func countContents(keys, libraries, indexes int64) string {
	parts := []string{units.Plural(keys, "key")}
	if libraries > 0 {
		parts = append(parts, units.Plural(libraries, "function library"))
	}
	if indexes > 0 {
		parts = append(parts, countIndexes(int(indexes)))
	}
	if len(parts) > 2 {
		parts[0] += ", " + parts[1]
		parts = slices.Delete(parts, 1, 2)
	}
	return strings.Join(parts, " and ")
}

func countIndexes(n int) string {
	if n == 1 {
		return "1 search index"
	}
	return units.Count(int64(n)) + " search indexes"
}
