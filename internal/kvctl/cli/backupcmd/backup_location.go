package backupcmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/units"
)

// locationFlags make "backup ls" read a location directly, without a cluster.
type locationFlags struct {
	from        cmdline.Location
	of          string
	credentials string
}

func (f *locationFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.Var(&f.from, "from",
		"read this backup location directly, without a cluster, and list the clusters in it: "+cmdline.LocationFormsHelp)
	flags.StringVar(&f.of, "of", "", "with --from: list the backups of this cluster, given as ID, NAME or NAMESPACE/NAME")
	flags.StringVar(&f.credentials, "credentials", "", "with --from: "+cmdline.CredentialsHelp)
}

// listOr returns a RunE that lists the location if one is given, and calls onCluster otherwise.
func (f *locationFlags) listOr(
	out *display.Output, all *bool, onCluster func(*cobra.Command, []string) error,
) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case f.from.URL != "":
			if err := out.Check(); err != nil {
				return err
			}
			return f.list(cmd, out, *all)
		case f.of != "" || f.credentials != "":
			return cmdline.Invalidf("--of and --credentials require --from")
		}
		return onCluster(cmd, args)
	}
}

// listedLocation is the JSON and YAML output for a location.
type listedLocation struct {
	cluster.LocationListing
	Backups []cluster.Backup `json:"backups,omitempty"`
}

func (f *locationFlags) list(cmd *cobra.Command, out *display.Output, all bool) error {
	l, err := f.read(cmd)
	if err != nil {
		return backup.ProblemOf(err)
	}
	w, now := display.WrapOutput(cmd.OutOrStdout()), time.Now()
	if done, err := out.WriteStructured(w, l); done {
		return err
	}
	if len(l.Clusters) == 0 {
		_, err := fmt.Fprintf(w, "%s has no complete backup\n", f.from.URL)
		return err
	}
	if err := printSources(w, l.Clusters, now); err != nil {
		return err
	}
	if fmt.Fprintln(w); len(l.Clusters) > 1 {
		_, err := fmt.Fprintln(w, "add --of ID to list the backups of one cluster")
		return err
	}
	return printBackupTable(w, l.Backups, now, all, out.Wide())
}

// read returns the selected clusters and, if there is exactly one, its backups.
func (f *locationFlags) read(cmd *cobra.Command) (l listedLocation, err error) {
	defer display.ShowProgress(cmd.ErrOrStderr(), func() string { return "reading " + f.from.URL })()
	location, err := backup.OpenLocation(f.from.BackupLocation, f.credentials)
	if err != nil {
		return l, err
	}
	all, err := backup.Sources(cmd.Context(), location, "")
	if err != nil {
		return l, err
	}
	if l.Clusters, err = f.selectClusters(all); len(l.Clusters) == 1 {
		l.Backups, err = backup.List(cmd.Context(), location, l.Clusters[0].ClusterID)
	}
	return l, err
}

// selectClusters returns the clusters that --of selects.
func (f *locationFlags) selectClusters(clusters []cluster.BackupSource) ([]cluster.BackupSource, error) {
	if f.of != "" {
		clusters = slices.DeleteFunc(slices.Clone(clusters), func(s cluster.BackupSource) bool { return !s.Matches(f.of) })
		if len(clusters) == 0 {
			return nil, fmt.Errorf("%s has no backup of cluster %s: 'kvctl backup ls --from' without --of lists its clusters", f.from.URL, f.of)
		}
	}
	return clusters, nil
}

func printSources(w io.Writer, sources []cluster.BackupSource, now time.Time) error {
	t := new(display.Table)
	t.Add("CLUSTER ID", "NAME", "BACKUPS", "KEYS", "RESTORABLE TO ("+now.Format("MST")+")", "RESTORED FROM")
	for _, s := range sources {
		name := cmp.Or(s.Identity.String(), "unknown")
		if s.SupersededBy != "" {
			name += " (superseded)"
		}
		t.Add(s.ClusterID, name, strconv.Itoa(s.Backups), units.Count(s.Newest.Keys),
			localTime(max(s.Newest.Taken, s.Newest.RestorableTo), now), s.RestoredFrom)
	}
	return t.Print(w, display.ColumnsOf(w))
}

// localTime formats m in the time zone of now. It returns "" for zero.
func localTime(m cluster.Millis, now time.Time) string {
	if m == 0 {
		return ""
	}
	return time.UnixMilli(int64(m)).In(now.Location()).Format(time.DateTime)
}
