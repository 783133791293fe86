package keycmd

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/dump"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

func newRestoreCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "restore --from LOCATION --to NAME | FILE|-",
		Short: "Create a cluster from a backup, or load keys from a dump",
		Long: `
Create a new cluster, of any size, from a backup. The original cluster does not have to exist and is never modified. Without
--backup or --time, it restores the newest backup and replays the archived log to its end, including any accidental deletion. The
new cluster has the latest users, and serves clients once all data is restored.

If the location has backups of several clusters, the command lists them and restores nothing until you select one with
--from-cluster. The new cluster gets the size, resources and other settings recorded in the backup. Backups are enabled for it
only if it has the original's namespace and name, or with --make-backups.

With FILE, load keys into an existing cluster from the output of "dump" or of "GET /v1/keys?values=true" in the HTTP API. The file
may also be a single JSON array, and is validated in full before anything is written. Keys in the file are overwritten; other keys
are not changed. Streams are restored with their consumer groups, and function libraries and search indexes are replaced. Expiry
times are preserved, and expired keys are skipped. If the command fails, some keys may already be written: run it again.

Keys return to the databases that they were dumped from. To load a dump of one database into another, pass --db.

To load only some keys, use --key and --prefix, which apply to all databases in the file. A large collection takes several lines, and
is refused if any of them is missing.`,
		Example: `  kubectl kv -n shop restore --from s3://acme/shop --secret shop-s3 --to shop
  kubectl kv -n shop restore --from s3://acme --like a --to b --time 14:03
  kvctl restore all.json
  kvctl restore all.json --key jobs --prefix cart:
  kvctl --dir old dump | kvctl --dir new restore -`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: session.CompleteFiles,
	}
	f := new(clusterRestore)
	f.register(cmd)
	partial := cmd.Flags().Bool("partial", false, "accept a dump FILE whose last line is missing")
	cmd.MarkFlagsMutuallyExclusive("partial", "from")
	allowEviction := cmd.Flags().Bool("allow-eviction", false, "succeed even if the cluster evicts keys while it loads a dump FILE")
	cmd.MarkFlagsMutuallyExclusive("allow-eviction", "from")
	var selection dump.Selection
	cmd.Flags().StringArrayVar(&selection.Keys, "key", nil, "load only this key of a dump FILE; may be repeated")
	cmd.Flags().StringArrayVar(&selection.Prefixes, "prefix", nil, "load only the keys of a dump FILE with this prefix; may be repeated")
	cmd.MarkFlagsMutuallyExclusive("key", "from")
	cmd.MarkFlagsMutuallyExclusive("prefix", "from")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case f.from.URL != "" && len(args) == 0 && cmd.Flags().Changed("db"):
			return cmdline.Invalidf("--db applies only to a dump FILE: a backup restores all databases")
		case f.from.URL != "" && len(args) == 0:
			return f.run(cmd, s)
		case len(args) == 0:
			return cmdline.Invalidf("specify what to restore: --from and --to to create a cluster from a backup, or a FILE written by dump")
		}
		for _, name := range f.names {
			if cmd.Flags().Changed(name) {
				return cmdline.Invalidf("--%s is for restoring a backup, but %s is a dump file: specify only one of them", name, args[0])
			}
		}
		return s.WithTarget(restoreFile(s, selection, *partial, *allowEviction))(cmd, args)
	}
	return cmd
}

// clusterRestore holds the flags for creating a cluster from a backup.
type clusterRestore struct {
	names       []string
	to          string
	from        cmdline.Location
	at          cmdline.Time
	shift       bool
	dryRun      bool
	makeBackups bool
	wait        *bool
	target.RestoreOptions
}

func (r *clusterRestore) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.Var(&r.from, "from", "backup location: "+cmdline.LocationFormsHelp)
	flags.StringVar(&r.Cluster, "from-cluster", "",
		"source cluster, if the location has backups of several: NAME, NAMESPACE/NAME or a cluster ID")
	flags.BoolVar(&r.makeBackups, "make-backups", false,
		"Kubernetes: enable backups for the new cluster (default: only if it has the original's name)")
	flags.StringVar(&r.to, "to", "", "name of the new cluster")
	flags.StringVar(&r.Backup, "backup", "", "name of the backup to restore, without later writes unless a time is given "+
		"(default: the newest backup and the archived log after it)")
	flags.Var(&r.at, "time", "restore to this point in time: "+cmdline.TimeFormsHelp)
	flags.BoolVar(&r.shift, "shift-expiry", false,
		"give keys the TTL that they had left at the restore point (default: keep their original expiry times)")
	flags.BoolVar(&r.OldUsers, "old-users", false, cmdline.OldUsersHelp)
	flags.IntVar(&r.Nodes, "nodes", 0, "number of nodes (default: as recorded in the backup, or 3)")
	flags.StringVar(&r.Secret, "secret", "", "Kubernetes: Secret with the object store credentials (default: the pods' workload identity)")
	flags.StringVar(&r.Claim, "claim", "", "Kubernetes: PersistentVolumeClaim that contains the backups, if --from is a directory")
	flags.StringVar(&r.Storage, "storage", "", "Kubernetes: size of each volume, such as 20Gi")
	flags.StringVar(&r.Like, "like", "", "Kubernetes: copy the spec of this KVCluster, then apply the other flags")
	flags.BoolVar(&r.dryRun, "dry-run", false, "Kubernetes: print the KVCluster without creating it")
	r.names = []string{
		"from", "from-cluster", "make-backups", "to", "backup", "time", "shift-expiry", "old-users",
		"nodes", "secret", "claim", "storage", "like", "dry-run",
	}
	r.wait = cmdline.WaitFlag(cmd)
}

func (r *clusterRestore) run(cmd *cobra.Command, s *session.Session) error {
	if r.to == "" {
		return cmdline.Invalidf("specify the name of the new cluster: --to NAME")
	}
	if r.Nodes < 0 {
		return cmdline.Invalidf("--nodes %d: must be at least 1", r.Nodes)
	}
	r.RestoreRequest = cluster.RestoreRequest{
		Location: r.from.BackupLocation, Cluster: r.Cluster, Backup: r.Backup, At: r.at.Millis(), ShiftExpiry: r.shift, OldUsers: r.OldUsers,
	}
	if cmd.Flags().Changed("make-backups") {
		r.MakeBackups = &r.makeBackups
	}
	if !s.InKubernetes() {
		return fmt.Errorf("%w: to restore a local cluster, start it with --restore:\n  %s", target.ErrRefused, r.localCommand())
	}
	if s.InShell {
		return cmdline.Invalidf("the shell works on a single cluster: run restore outside the shell")
	}
	if err := s.Flags.Set("cluster", r.to); err != nil { // point the session at the new cluster
		return err
	}
	t, err := s.OpenTarget(cmd.Context())
	if err != nil {
		return err
	}
	k, ok := t.(target.Restorer)
	if !ok {
		return fmt.Errorf("%w: %s cannot be created from a backup", target.ErrRefused, t)
	}
	manifest, err := k.Manifest(cmd.Context(), r.RestoreOptions)
	if err != nil {
		return err
	}
	w := cmd.OutOrStdout()
	if r.dryRun {
		b, err := yaml.Marshal(manifest)
		if err == nil {
			_, err = w.Write(b)
		}
		return err
	}
	if err := k.Create(cmd.Context(), manifest); err != nil {
		return err
	}
	fmt.Fprintf(display.WrapOutput(w), "Creating %s from %s\n", t, r.describeSource())
	if !*r.wait {
		if r.MakeBackups == nil {
			fmt.Fprintln(display.WrapOutput(w),
				"Backups are enabled only if the backup records the same namespace and name; otherwise, set spec.backup.")
		}
		return nil
	}
	return r.await(cmd, s, k)
}

// describeSource describes the selected backup for display.
func (r *clusterRestore) describeSource() string {
	text := "the newest backup"
	if r.Backup != "" {
		text = "backup " + r.Backup
	}
	if r.Cluster != "" {
		text += " of " + r.Cluster
	}
	text += " in " + r.from.URL
	if at := r.RestoreRequest.At; at != 0 {
		text += ", as of " + cmdline.UTC(at)
	} else if r.Backup == "" {
		text += ", and any archived log after it"
	}
	return text
}

// localCommand returns the equivalent kvctl local command.
func (r *clusterRestore) localCommand() string {
	words := []string{"kvctl", "local", "--dir", r.to, "--restore", r.from.String()}
	if r.Nodes != 0 {
		words = append(words, "--nodes", strconv.Itoa(r.Nodes))
	}
	if r.Cluster != "" {
		words = append(words, "--restore-cluster", r.Cluster)
	}
	if r.Backup != "" {
		words = append(words, "--restore-backup", r.Backup)
	}
	if r.at.Typed != "" {
		words = append(words, "--restore-time", r.at.At.UTC().Format(time.RFC3339))
	}
	if r.shift {
		words = append(words, "--restore-shift-expiry")
	}
	if r.OldUsers {
		words = append(words, "--restore-old-users")
	}
	return escape.ShellWords(words...)
}

// permanentRestoreFailures are the reasons that waiting cannot resolve. The cluster must be recreated with different
// options.
var permanentRestoreFailures = []string{
	string(cluster.BackupNotFound), string(cluster.BackupDamaged), string(cluster.BackupTooNew),
	string(cluster.BackupNotCovered), string(cluster.BackupInsufficientCapacity), string(cluster.BackupAmbiguous), health.DataFound,
}

// await waits until the new cluster serves the restored data.
func (r *clusterRestore) await(cmd *cobra.Command, s *session.Session, t target.Restorer) error {
	start := time.Now()
	why := ""
	p := new(display.EtaEstimator)
	a := session.Waiter{
		Target: t, Out: display.WrapOutput(cmd.OutOrStdout()),
		CancelNote: "the restore continues; " + s.Program(cmd) + "status shows the progress",
	}
	o, err := a.Until(cmd.Context(), func(o *target.Observation) string {
		failure := o.BlockedBy(permanentRestoreFailures...)
		if failure != nil {
			why = failure.Line()
			return ""
		}
		switch progress := o.RestoreProgress(); {
		case progress != nil && progress.Problem != nil:
			return fmt.Sprintf("restore is blocked: %s: %s", progress.Problem.Reason, progress.Problem.Message)
		case progress != nil:
			return "restoring: " + p.Text(progress.Done, progress.Total, o.At)
		}
		return session.PendingWork(o)
	})
	if err != nil {
		return err
	}
	restored, err := t.RestoreResult(cmd.Context())
	if err != nil {
		return err
	}
	if why != "" {
		return fmt.Errorf("restore failed: %s\nDelete the new KVCluster before you try again: kubectl -n %s delete %s",
			r.withCandidates(why, restored.Candidates), o.Namespace, o.Object)
	}
	fmt.Fprint(display.WrapOutput(cmd.OutOrStdout()), describeRestored(restored))
	if o.PasswordsDiffer != "" {
		fmt.Fprintf(display.WrapOutput(cmd.OutOrStdout()), "Note: %s.\n", o.PasswordsDiffer)
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s is ready with %s, after %s\n",
		t, units.Plural(o.Summarize().Keys, "key"), units.Duration(time.Since(start)))
	return err
}

// withCandidates appends the clusters found in the backup location to a failure message.
func (r *clusterRestore) withCandidates(why string, candidates []string) string {
	if len(candidates) == 0 {
		return why
	}
	if r.Cluster == "" && strings.HasPrefix(why, string(cluster.BackupAmbiguous)) {
		why = "the location has backups of several clusters"
	}
	return why + "\nSelect one with --from-cluster:\n  " + strings.Join(candidates, "\n  ")
}

// describeRestored describes the source of a restored cluster and how its settings differ from the original's.
func describeRestored(r *target.RestoreResult) string {
	var b strings.Builder
	if r.Cluster != "" {
		fmt.Fprintf(&b, "The data is from backup %s of %s.\n", r.Backup, r.Cluster)
	} else {
		fmt.Fprintf(&b, "The data is from backup %s, which records no KVCluster: check resources and storage.size.\n", r.Backup)
	}
	if len(r.ChangedSettings) > 0 {
		fmt.Fprintf(&b, "These spec fields differ from the original cluster: %s.\n", strings.Join(r.ChangedSettings, ", "))
	}
	if !r.MakesBackups {
		b.WriteString("Backups are not enabled for the new cluster. Unless this is a test, set spec.backup.\n")
	}
	return b.String()
}
