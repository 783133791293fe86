package keycmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/cli/backupcmd"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/dump"
	"github.com/ringkv/ringkv/internal/kvctl/dumpfile"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

func newRestoreKeysCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "restore-keys --prefix P --at TIME",
		Short: "Restore keys to an earlier point in time",
		Long: `
Restore the keys with a given prefix to an earlier point in time, from the cluster's own backups. Keys deleted since then are
recreated, modified keys are reverted, and keys created later are kept. The cluster keeps serving clients.

The command covers all databases unless --db is given, and includes the consumer groups of streams. With --prefix "", it also
restores search indexes and, unless --db is given, function libraries.

A key whose earlier value would have expired by now cannot be restored. If such a key exists now, the command lists it and fails
after restoring the others. Pass --expired delete or --expired keep to decide.

With --dry-run, it only lists the keys that it would restore.`,
		Example: `  kvctl restore-keys --prefix cart: --at 14:03 --dry-run
  kvctl restore-keys --prefix cart: --at 14:03`,
		Args: cobra.NoArgs,
	}
	r := &keyRestorer{session: s}
	flags := cmd.Flags()
	flags.StringVar(&r.prefix, "prefix", "", `restore only keys with this prefix; "" means all keys`)
	flags.StringVar(&r.when, "at", "", "point to restore to: "+backupcmd.RestorePointHelp)
	flags.BoolVar(&r.dryRun, "dry-run", false, "list the keys that would be restored, without changing anything")
	flags.StringVar(&r.onExpired, "expired", "", "what to do with existing keys whose earlier value would have expired by now: delete or keep")
	flags.BoolVar(&r.allowEviction, "allow-eviction", false, "succeed even if the cluster evicts keys during the restore")
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("prefix", s.PrefixNames))
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("at", s.BackupNames))
	cobra.CheckErr(cmd.MarkFlagRequired("prefix"))
	cobra.CheckErr(cmd.MarkFlagRequired("at"))
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, t target.Target, _ []string) (err error) {
		if !slices.Contains([]string{"", "delete", "keep"}, r.onExpired) {
			return cmdline.Invalidf("--expired %q: must be delete or keep", r.onExpired)
		}
		r.out = display.WrapOutput(cmd.OutOrStdout())
		if r.at, err = backupcmd.ResolveRestorePoint(cmd.Context(), t, r.when); err != nil {
			return err
		}
		return r.run(cmd)
	})
	return cmd
}

// keyRestorer restores keys from the cluster's backups.
type keyRestorer struct {
	session       *session.Session
	prefix        string
	when          string // value of --at
	at            time.Time
	dryRun        bool
	onExpired     string
	allowEviction bool
	out           io.Writer
}

func (r *keyRestorer) run(cmd *cobra.Command) error {
	// Reading a backup is slow, so it is read once, into a file.
	dumpFile, cleanUp, err := temporaryFile()
	if err != nil {
		return err
	}
	defer cleanUp()
	pastDumper := r.session.NewDumper(cmd, r.prefix, r.at)
	done := display.ShowProgress(cmd.ErrOrStderr(), func() string { return "reading the backup" })
	past, err := pastDumper.Digest(cmd.Context(), dumpFile)
	if done(); err != nil {
		return err
	}
	done = display.ShowProgress(cmd.ErrOrStderr(), func() string { return "comparing with the current data" })
	current, err := r.session.NewDumper(cmd, r.prefix, time.Time{}).Digest(cmd.Context(), io.Discard)
	if done(); err != nil {
		return err
	}
	diff := dump.Compare(past, current)
	at := cmdline.UTC(cluster.MillisOf(r.at))
	if r.dryRun || len(diff.Keys) == 0 {
		outcome := "nothing was restored"
		if r.dryRun {
			outcome = "dry run: " + outcome
		}
		for _, name := range slices.SortedFunc(maps.Keys(diff.Keys), byName) {
			r.list(string(diff.Keys[name]), name)
		}
		fmt.Fprintf(r.out, "since %s, %s deleted and %d changed; %s\n", at, units.Plural(diff.Deleted, "key"), diff.Changed, outcome)
	} else {
		restorer := newDumpRestorer(r.session, cmd)
		restorer.Only = diff
		if err := restoreDump(r.session, cmd, restorer, dumpFile, r.allowEviction); err != nil {
			return err
		}
		fmt.Fprintf(r.out, "%s restored as of %s: %d had been deleted, %d changed\n", countContents(restorer.Written()), at,
			diff.Deleted, diff.Changed)
	}
	err = r.handleExpired(cmd, diff)
	if incomplete := pastDumper.Incomplete(); incomplete != nil {
		return errors.Join(fmt.Errorf("some keys were not restored: %w", incomplete), err)
	}
	return err
}

// handleExpired deals with the keys that exist now, and whose earlier values would have expired. Such a key may have been
// overwritten by mistake or recreated legitimately, so only the user can decide.
func (r *keyRestorer) handleExpired(cmd *cobra.Command, diff *dump.Diff) error {
	if len(diff.Expired) == 0 || r.onExpired == "keep" {
		return nil
	}
	count := units.Plural(len(diff.Expired), "key")
	if r.dryRun || r.onExpired == "" {
		for _, name := range slices.SortedFunc(maps.Keys(diff.Expired), byName) {
			r.list("expired", name)
		}
		if r.dryRun {
			return nil
		}
		return fmt.Errorf("%s not restored, because the earlier value would have expired by now: pass --expired delete or --expired keep", count)
	}
	if err := diff.DeleteExpired(cmd.Context(), r.session.API(0)); err != nil {
		return fmt.Errorf("delete the keys whose earlier value has expired: %w", err)
	}
	_, err := fmt.Fprintf(r.out, "%s deleted, because the earlier value would have expired by now\n", count)
	return err
}

func byName(a, b dumpfile.Name) int {
	return cmp.Or(cmp.Compare(a.DB, b.DB), cmp.Compare(a.Key, b.Key))
}

func (r *keyRestorer) list(what string, name dumpfile.Name) {
	switch {
	case name.IsLibrary, name.IsIndex:
		fmt.Fprintln(r.out, what, name)
	case name.DB != 0:
		fmt.Fprintf(r.out, "%s %s (database %d)\n", what, escape.Quoted(name.Key), name.DB)
	default:
		fmt.Fprintln(r.out, what, escape.Quoted(name.Key))
	}
}
