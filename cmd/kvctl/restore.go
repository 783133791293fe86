package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

func newRestoreCommand(s *session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "restore --from PLACE --to NAME | FILE|-",
		Short: "Make a new cluster of a backup, or write keys that dump printed",
		Long: `Make a new cluster of a backup, of any size. The cluster that was backed up need not be there, and stays as it is if it is. Without --backup and --time it is the newest backup. Clients are served when all of the data is there.

If the location has backups of several clusters, they are listed and none is restored until --from-cluster selects one. The new cluster gets the size, resources and other settings that the backup records. It makes backups only if it has the namespace and name of the original, or with --make-backups.

With a FILE, write the keys in it, which "dump" printed, or "GET /v1/keys?values=true" of the HTTP API, into the cluster. What these keys held before is gone; all others stay. The whole file is checked first; it may also be one JSON array. Streams come back with their consumer groups, and function libraries are replaced. Expiry times are kept, and keys whose time is over are left out. If it ends with an error, run it again: it may have written some of the keys.`,
		Example: `  kubectl kv -n shop restore --from s3://acme/shop --secret shop-s3 --to shop
  kubectl kv -n shop restore --from s3://acme --like a --to b --time 14:03
  kvctl restore all.json
  kvctl --dir old dump | kvctl --dir new restore -`,
		Args: cobra.MaximumNArgs(1),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return nil, cobra.ShellCompDirectiveDefault
		},
	}
	f := new(clusterRestore)
	f.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case f.from.URL != "" && len(args) == 0 && cmd.Flags().Changed("db"):
			return usageError{errors.New("--db is for a FILE with keys: a backup has all databases")}
		case f.from.URL != "" && len(args) == 0:
			return f.run(cmd, s)
		case len(args) == 0:
			return usageError{errors.New("say what to restore: --from and --to for a new cluster of a backup, or a FILE that dump printed")}
		}
		for _, name := range f.names {
			if cmd.Flags().Changed(name) {
				return usageError{fmt.Errorf("--%s is for a new cluster, and %s is a file with keys: give one of them", name, args[0])}
			}
		}
		return s.on(restoreFile(s))(cmd, args)
	}
	return cmd
}

// clusterRestore are the flags about a new cluster.
type clusterRestore struct {
	names       []string
	to          string
	from        backupPlace
	at          moment
	shift       bool
	dryRun      bool
	makeBackups bool
	wait        *bool
	target.Restore
}

func (f *clusterRestore) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.Var(&f.from, "from", "where the backup is: "+placeForms)
	flags.StringVar(&f.Cluster, "from-cluster", "", "whose backups, if the location has several clusters: NAME, NAMESPACE/NAME or a cluster ID")
	flags.BoolVar(&f.makeBackups, "make-backups", false, "Kubernetes: back the new cluster up (default: only if it has the original's name)")
	flags.StringVar(&f.to, "to", "", "name of the new cluster")
	flags.StringVar(&f.Backup, "backup", "", "name of the backup (default: the newest)")
	flags.Var(&f.at, "time", "go back to this moment: "+momentForms)
	flags.BoolVar(&f.shift, "shift-expiry", false, "let keys live on for as long as they had left then (default: they end when they would have)")
	flags.IntVar(&f.Nodes, "nodes", 0, "number of nodes (default: as the backup records, or 3)")
	flags.StringVar(&f.Secret, "secret", "", "Kubernetes: Secret with the credentials of the store (default: the identity of the pods)")
	flags.StringVar(&f.Claim, "claim", "", "Kubernetes: PersistentVolumeClaim with the folder, if --from is one")
	flags.StringVar(&f.Storage, "storage", "", "Kubernetes: size of each volume, such as 20Gi")
	flags.StringVar(&f.Like, "like", "", "Kubernetes: KVCluster whose spec the new one gets, with these changes")
	flags.BoolVar(&f.dryRun, "dry-run", false, "Kubernetes: print the KVCluster, and make nothing")
	f.names = []string{"from", "from-cluster", "make-backups", "to", "backup", "time", "shift-expiry", "nodes", "secret", "claim", "storage", "like", "dry-run"}
	f.wait = waitFlag(cmd)
}

func (f *clusterRestore) run(cmd *cobra.Command, s *session) error {
	if f.to == "" {
		return usageError{errors.New("name the new cluster: --to NAME")}
	}
	if f.Nodes < 0 {
		return usageError{fmt.Errorf("--nodes %d: want 1 or more", f.Nodes)}
	}
	f.RestoreWish = cluster.RestoreWish{Place: f.from.BackupPlace, Cluster: f.Cluster, Backup: f.Backup, At: f.at.millis(), ShiftExpiry: f.shift}
	if cmd.Flags().Changed("make-backups") {
		f.MakeBackups = &f.makeBackups
	}
	if !s.inKubernetes() {
		return fmt.Errorf("%w: a cluster on this machine is restored when it is started:\n  %s", target.ErrRefused, f.locally())
	}
	if s.inShell {
		return usageError{errors.New("the shell is about one cluster: run restore outside of it")}
	}
	if err := s.flags.Set("cluster", f.to); err != nil { // the session is about the new one
		return err
	}
	t, err := s.target(cmd.Context())
	if err != nil {
		return err
	}
	k, ok := t.(target.Restorer)
	if !ok {
		return fmt.Errorf("%w: %s cannot be made of a backup", target.ErrRefused, t)
	}
	manifest, err := k.Manifest(cmd.Context(), f.Restore)
	if err != nil {
		return err
	}
	w := cmd.OutOrStdout()
	if f.dryRun {
		b, err := yaml.Marshal(manifest)
		if err == nil {
			_, err = w.Write(b)
		}
		return err
	}
	if err := k.Make(cmd.Context(), manifest); err != nil {
		return err
	}
	fmt.Fprintf(forPeople(w), "%s is made of %s\n", t, f.what())
	if !*f.wait {
		if f.MakeBackups == nil {
			fmt.Fprintln(forPeople(w), "It makes backups only if the backup records the same namespace and name; otherwise set spec.backup.")
		}
		return nil
	}
	return awaitRestore(cmd, s, k)
}

// what names the backup in words.
func (f *clusterRestore) what() string {
	text := "the newest backup"
	if f.Backup != "" {
		text = "backup " + f.Backup
	}
	if f.Cluster != "" {
		text += " of " + f.Cluster
	}
	text += " in " + f.from.URL
	if at := f.RestoreWish.At; at != 0 {
		text += ", as it was at " + utc(at)
	}
	return text
}

// locally is the command that does the same on this machine.
func (f *clusterRestore) locally() string {
	words := []string{"kvctl", "local", "--dir", f.to, "--restore", f.from.String()}
	if f.Nodes != 0 {
		words = append(words, "--nodes", strconv.Itoa(f.Nodes))
	}
	if f.Cluster != "" {
		words = append(words, "--restore-cluster", f.Cluster)
	}
	if f.Backup != "" {
		words = append(words, "--restore-backup", f.Backup)
	}
	if f.at.typed != "" {
		words = append(words, "--restore-time", f.at.at.UTC().Format(time.RFC3339))
	}
	if f.shift {
		words = append(words, "--restore-shift-expiry")
	}
	for i, word := range words {
		if strings.ContainsAny(word, " ?&'\"$") {
			words[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}

// hopeless are reasons that time does not mend: the new cluster has to be made in another way.
var hopeless = []string{
	string(cluster.BackupNotFound), string(cluster.BackupDamaged), string(cluster.BackupTooNew),
	string(cluster.BackupNotCovered), string(cluster.BackupNotEnoughRoom), string(cluster.BackupAmbiguous),
}

// awaitRestore waits until a new cluster serves what it was made of.
func awaitRestore(cmd *cobra.Command, s *session, t target.Restorer) error {
	began, why, p := time.Now(), "", new(pace)
	a := waiting{target: t, out: forPeople(cmd.OutOrStdout()), goesOn: "the restore goes on; " + s.program(cmd) + "status shows how far it is"}
	o, err := a.until(cmd.Context(), func(o *target.Observation) string {
		for _, blocked := range o.Blocked {
			if reason, _, _ := strings.Cut(blocked, ": "); slices.Contains(hopeless, reason) {
				why = blocked
				return ""
			}
		}
		switch r := o.Restoring(); {
		case r != nil && r.Problem != nil:
			return fmt.Sprintf("restoring waits: %s: %s", r.Problem.Reason, r.Problem.Message)
		case r != nil:
			return "restoring: " + p.text(r.Done, r.Total, o.At)
		}
		return unfilled(o)
	})
	if err != nil {
		return err
	}
	restored, err := t.Restored(cmd.Context())
	if err != nil {
		return err
	}
	if why != "" {
		return fmt.Errorf("nothing is restored: %s\nDelete the new KVCluster before you try again: kubectl -n %s delete %s",
			withCandidates(why, restored.Candidates), o.Namespace, o.Object)
	}
	fmt.Fprint(forPeople(cmd.OutOrStdout()), describeRestored(restored))
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s serves %s, after %s\n", t, units.Plural(o.Summarize().Keys, "key"), units.Duration(time.Since(began)))
	return err
}

// withCandidates adds the clusters of the location to the reason why none was restored.
func withCandidates(why string, candidates []string) string {
	if len(candidates) == 0 {
		return why
	}
	if strings.HasPrefix(why, string(cluster.BackupAmbiguous)) {
		why = "the location has backups of several clusters"
	}
	return why + "\nSelect one with --from-cluster:\n  " + strings.Join(candidates, "\n  ")
}

// describeRestored says whose data a cluster has, and how it differs from that cluster.
func describeRestored(r *target.Restored) string {
	var b strings.Builder
	if r.Cluster != "" {
		fmt.Fprintf(&b, "The data is from backup %s of %s.\n", r.Backup, r.Cluster)
	} else {
		fmt.Fprintf(&b, "The data is from backup %s, which records no KVCluster: check resources and storage.size.\n", r.Backup)
	}
	if len(r.ChangedSettings) > 0 {
		fmt.Fprintf(&b, "These fields of the spec differ from the original's: %s.\n", strings.Join(r.ChangedSettings, ", "))
	}
	if !r.MakesBackups {
		b.WriteString("The new cluster makes no backups. If it is more than a trial, set spec.backup.\n")
	}
	return b.String()
}
