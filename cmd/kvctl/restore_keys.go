package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/dumpfile"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

func newRestoreKeysCommand(s *session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "restore-keys --prefix P --at TIME",
		Short: "Restore keys to an earlier point in time",
		Long: paragraphs(`
Restore the keys with a given prefix to an earlier point in time, from the cluster's own backups. Keys deleted since then are
recreated, modified keys are reverted, and keys created later are kept. The cluster keeps serving clients.

The command covers all databases unless --db is given, and includes the consumer groups of streams. With --prefix "" and without
--db, it also restores function libraries.

A key whose earlier value would have expired by now cannot be restored. If such a key exists now, the command lists it and fails
after restoring the others. Pass --expired delete or --expired keep to decide.

With --dry-run, it only lists the keys that it would restore.`),
		Example: `  kvctl restore-keys --prefix cart: --at 14:03 --dry-run
  kvctl restore-keys --prefix cart: --at 14:03`,
		Args: cobra.NoArgs,
	}
	r := &keyRestorer{session: s}
	flags := cmd.Flags()
	flags.StringVar(&r.prefix, "prefix", "", `restore only keys with this prefix; "" means all keys`)
	flags.StringVar(&r.when, "at", "", "point to restore to: "+restorePointHelp)
	flags.BoolVar(&r.dryRun, "dry-run", false, "list the keys that would be restored, without changing anything")
	flags.StringVar(&r.onExpired, "expired", "", "what to do with existing keys whose earlier value would have expired by now: delete or keep")
	flags.BoolVar(&r.allowEviction, "allow-eviction", false, "succeed even if the cluster evicts keys during the restore")
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("prefix", s.prefixNames))
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("at", s.backupNames))
	cobra.CheckErr(cmd.MarkFlagRequired("prefix"))
	cobra.CheckErr(cmd.MarkFlagRequired("at"))
	cmd.RunE = s.withTarget(func(cmd *cobra.Command, t target.Target, _ []string) (err error) {
		if !slices.Contains([]string{"", "delete", "keep"}, r.onExpired) {
			return usageError{fmt.Errorf("--expired %q: must be delete or keep", r.onExpired)}
		}
		r.out = wrapOutput(cmd.OutOrStdout())
		if r.at, err = resolveRestorePoint(cmd.Context(), t, r.when); err != nil {
			return err
		}
		return r.run(cmd)
	})
	return cmd
}

// keyRestorer restores keys from the cluster's backups.
type keyRestorer struct {
	session       *session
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
	pastDumper := r.session.newDumper(cmd, r.prefix, r.at)
	done := showProgress(cmd.ErrOrStderr(), func() string { return "reading the backup" })
	past, expired, err := digest(cmd.Context(), pastDumper, dumpFile)
	if done(); err != nil {
		return err
	}
	done = showProgress(cmd.ErrOrStderr(), func() string { return "comparing with the current data" })
	current, _, err := digest(cmd.Context(), r.session.newDumper(cmd, r.prefix, time.Time{}), io.Discard)
	if done(); err != nil {
		return err
	}
	maps.DeleteFunc(expired, func(name dumpfile.Name, _ bool) bool {
		_, exists := current[name]
		return !exists
	})
	deleted, changed := r.keepDifferent(past, current)
	at := utc(cluster.MillisOf(r.at))
	if r.dryRun || len(past) == 0 {
		outcome := "nothing was restored"
		if r.dryRun {
			outcome = "dry run: " + outcome
		}
		fmt.Fprintf(r.out, "since %s, %s deleted and %d changed; %s\n", at, units.Plural(deleted, "key"), changed, outcome)
	} else {
		restorer := r.session.newDumpRestorer(cmd)
		restorer.only, restorer.allowEviction = past, r.allowEviction
		if err := restorer.run(cmd, dumpFile); err != nil {
			return err
		}
		fmt.Fprintf(r.out, "%s restored as of %s: %d had been deleted, %d changed\n", restorer.written(), at, deleted, changed)
	}
	deleter := r.session.api(0)
	if r.session.hasDatabase(cmd) { // in that case, the names carry no database
		deleter.Database = r.session.databaseOf(cmd)
	}
	err = r.handleExpired(cmd.Context(), deleter, expired)
	if incomplete := pastDumper.incomplete(); incomplete != nil {
		return errors.Join(fmt.Errorf("some keys were not restored: %w", incomplete), err)
	}
	return err
}

// handleExpired deals with the keys that exist now, and whose earlier values would have expired. Such a key may have been
// overwritten by mistake or recreated legitimately, so only the user can decide.
func (r *keyRestorer) handleExpired(ctx context.Context, a *apiclient.Client, expired map[dumpfile.Name]bool) error {
	if len(expired) == 0 || r.onExpired == "keep" {
		return nil
	}
	names, count := slices.SortedFunc(maps.Keys(expired), byName), units.Plural(len(expired), "key")
	if r.dryRun || r.onExpired == "" {
		for _, name := range names {
			r.list("expired", name)
		}
		if r.dryRun {
			return nil
		}
		return fmt.Errorf("%s not restored, because the earlier value would have expired by now: pass --expired delete or --expired keep", count)
	}
	deletes, ctx := errgroup.WithContext(ctx)
	deletes.SetLimit(apiclient.MaxConcurrentRequests)
	for _, name := range names {
		query := url.Values{}
		if name.Key == "" {
			query.Set("key", "")
		}
		if name.DB != 0 {
			query.Set("db", strconv.Itoa(name.DB))
		}
		deletes.Go(func() error {
			return a.Write(ctx, http.MethodDelete, "/v1/keys/"+url.PathEscape(name.Key)+"?"+query.Encode(), nil)
		})
	}
	if err := deletes.Wait(); err != nil {
		return fmt.Errorf("delete the keys whose earlier value has expired: %w", err)
	}
	_, err := fmt.Fprintf(r.out, "%s deleted, because the earlier value would have expired by now\n", count)
	return err
}

func (r *keyRestorer) list(what string, name dumpfile.Name) {
	switch {
	case name.IsLibrary:
		fmt.Fprintln(r.out, what, name)
	case name.DB != 0:
		fmt.Fprintf(r.out, "%s %s (database %d)\n", what, escape.Quoted(name.Key), name.DB)
	default:
		fmt.Fprintln(r.out, what, escape.Quoted(name.Key))
	}
}
