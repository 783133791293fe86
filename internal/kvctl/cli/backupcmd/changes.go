package backupcmd

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/changefeed"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/tasks"
)

// changesPollInterval is how often --follow looks for newly archived entries.
const changesPollInterval = 500 * time.Millisecond

var errNoArchivedLog = errors.New("no archived log follows the backup: enable log archiving with spec.backup.log or --backup-log")

type changesFlags struct {
	locationFlags
	since          cmdline.Time
	prefix, resume string
	allDatabases   bool
	follow         bool
	maxElements    int
}

func newChangesCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "changes [KEY] --from LOCATION",
		Short: "Print the changes to keys from the archived log",
		Long: `
Print the changes to keys, with their new values and the previous values of strings, as far back as the backups reach.

The command reads only the backup location, which must have an archived log. It loads a backup and executes the log that follows,
so it needs memory for all keys, and space for their values in the temporary directory ($TMPDIR).

Each change is printed once, and changes to the same key are printed in order. On exit, the command prints a token that you can pass
to --resume (with -o json, the tokens are in the output lines). It also accepts the tokens of "kvctl watch", and the other way around.`,
		Example: `  kvctl changes --from /var/backups/shop --since 14:03 --prefix cart:
  kvctl changes --from s3://acme-backups/shop --since 1h --follow -o json`,
		Args: cobra.MaximumNArgs(1),
	}
	f, flags := new(changesFlags), cmd.Flags()
	flags.Var(&f.from, "from", "backup location: "+cmdline.LocationFormsHelp)
	flags.StringVar(&f.of, "of", "", "cluster, if the location has backups of several: ID, NAME or NAMESPACE/NAME")
	flags.StringVar(&f.credentials, "credentials", "", cmdline.CredentialsHelp)
	flags.Var(&f.since, "since", "start at this time: "+cmdline.TimeFormsHelp+" (default: the time of the newest backup)")
	flags.StringVar(&f.resume, "resume", "", "resume from a token that this command or a watch printed for the same keys")
	flags.StringVar(&f.prefix, "prefix", "", "print only the changes to keys with this prefix")
	flags.BoolVar(&f.allDatabases, "all-databases", false, "print the changes in all databases")
	flags.BoolVarP(&f.follow, "follow", "f", false, "at the end of the archived log, wait for more until Ctrl-C")
	flags.IntVar(&f.maxElements, "max-elements", 10_000,
		"omit the values of larger collections, because every change prints all elements; 0 means no limit")
	s.DatabaseFlag(cmd)
	cmd.MarkFlagsMutuallyExclusive("since", "resume")
	cmd.MarkFlagsMutuallyExclusive("db", "all-databases")
	out := display.OutputFlag(cmd, "json")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := f.options(args, s.DatabaseOf(cmd))
		if err = errors.Join(err, out.Check()); err != nil {
			return err
		}
		p := newChangesPrinter(cmd, out.Format, f.allDatabases)
		defer p.progress.Clear()
		o.OnLoad = func(done, total uint64) { p.progress.Update("loading the backup", done, total) }
		o.OnSpillError = func(err error) {
			p.endProgress()
			cmd.PrintErrf("warning: keeping the values in memory: %v; set TMPDIR to a directory with more space\n", err)
		}
		feed, err := f.open(cmd.Context(), o)
		if err != nil {
			return err
		}
		defer feed.Close()
		err = f.run(cmd.Context(), feed, p)
		if errors.Is(err, changefeed.ErrOtherKeys) {
			return err
		}
		return errors.Join(err, p.printEnd(feed))
	}
	return cmd
}

func (f *changesFlags) options(args []string, database int) (changefeed.Options, error) {
	o := changefeed.Options{
		Since: f.since.Millis(), Filter: changefeed.Filter{Database: database, Name: []byte(f.prefix)}, MaxElements: f.maxElements,
	}
	switch {
	case f.from.URL == "":
		return o, cmdline.Invalidf("--from is required: it is the cluster's backup location")
	case f.maxElements < 0:
		return o, cmdline.Invalidf("--max-elements must be positive, or 0 for no limit")
	case len(args) == 1 && f.prefix != "":
		return o, cmdline.Invalidf("specify KEY or --prefix, not both")
	case len(args) == 1:
		o.Filter.Name, o.Filter.Exact = []byte(args[0]), true
	}
	if f.allDatabases {
		o.Filter.Database = changefeed.AllDatabases
	}
	if f.resume != "" {
		encoded, err := base64.RawURLEncoding.DecodeString(f.resume)
		token, ok := operations.DecodeResumeToken(encoded)
		if err != nil || !ok {
			return o, cmdline.Invalidf("--resume %q: must be a token printed by this command or by a watch", f.resume)
		}
		o.Resume = &token
	}
	return o, nil
}

func (f *changesFlags) open(ctx context.Context, o changefeed.Options) (*changefeed.Feed, error) {
	location, err := backup.OpenLocation(f.from.BackupLocation, f.credentials)
	if err == nil {
		err = f.chooseCluster(ctx, location, &o)
	}
	if err != nil {
		return nil, backup.ProblemOf(err)
	}
	feed, err := changefeed.Open(ctx, location, o)
	if err != nil {
		return nil, backup.ProblemOf(err)
	}
	return feed, nil
}

// chooseCluster sets the cluster that --of and the token select. Clusters that have taken over from each other count as one, and stand
// for the latest primary.
func (f *changesFlags) chooseCluster(ctx context.Context, location bucket.Bucket, o *changefeed.Options) error {
	all, err := backup.Sources(ctx, location, "")
	if err != nil {
		return err
	}
	clusters, err := f.selectClusters(all)
	if err != nil {
		return err
	}
	if len(clusters) == 0 {
		return fmt.Errorf("%s has no complete backup: check that this is the cluster's backup location", f.from.URL)
	}
	if o.Resume != nil {
		var accepting []cluster.BackupSource
		for _, s := range clusters {
			if accepts, err := changefeed.Accepts(ctx, location, &s, o.Resume); err != nil {
				return err
			} else if accepts {
				accepting = append(accepting, s)
			}
		}
		if clusters = accepting; len(clusters) == 0 {
			return errors.New("the resume token belongs to another cluster; a restored cluster does not accept the original's tokens")
		}
	}
	latest := &clusters[max(0, slices.IndexFunc(clusters, func(s cluster.BackupSource) bool { return s.SupersededBy == "" }))]
	o.ClusterID = latest.ClusterID
	if o.Related, err = changefeed.Related(ctx, location, latest, all); err != nil {
		return err
	}
	for _, s := range clusters {
		if s.ClusterID != o.ClusterID && !slices.Contains(o.Related, s.ClusterID) {
			return fmt.Errorf("%s has backups of %d clusters: list them with 'kvctl backup ls --from', and select one with --of ID",
				f.from.URL, len(clusters))
		}
	}
	return nil
}

// run prints changes until the end of the archived log or, with --follow, until ctx is done.
func (f *changesFlags) run(ctx context.Context, feed *changefeed.Feed, p *changesPrinter) error {
	for {
		changes, err := feed.Next(ctx)
		_, isFinal := errors.AsType[*cluster.BackupProblem](err)
		switch atEnd := errors.Is(err, io.EOF); {
		case err == nil:
			if err := p.print(feed, changes); err != nil {
				return err
			}
			continue
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, changefeed.ErrOtherKeys):
			return err
		case atEnd && !feed.HasLog() && !f.follow:
			return errNoArchivedLog
		case atEnd && !feed.HasLog():
			p.warn(errNoArchivedLog)
		case atEnd && !f.follow:
			return feed.CheckComplete()
		case atEnd:
			p.caughtUp()
		case isFinal || !f.follow:
			return backup.ProblemOf(err)
		default:
			p.warn(backup.ProblemOf(err))
		}
		_ = tasks.Sleep(ctx, changesPollInterval) // the next iteration notices a cancellation
	}
}
