package runcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/units"
)

func newLocalCommand(dir *string) *cobra.Command {
	var (
		shared  clusterFlags
		binary  string
		verbose bool
		tiering bool
		drill   bool
		memory  string
	)
	options := &shared.options
	cmd := &cobra.Command{
		Use:   "local",
		Short: "Run a cluster on this machine",
		Long: `
Run a cluster on this machine, in the foreground, until you press Ctrl-C or send SIGTERM.

The command starts kvnode processes, restarts them if they exit, and runs the coordinator. When all nodes are ready, it prints
their addresses: as a table on a terminal, or as one line of JSON otherwise or with -o json. Nodes listen on the loopback address
only. Node i (0, 1, 2, ...) uses --port + 10*i for Redis clients, and the next four ports for peers (+1), metrics and health
checks (+2), HTTP (+3) and Redis Cluster clients (+4).

All state is stored in --dir: each node's data in <node>/data and its log in <node>/node.log. Running the command again on the
same directory restarts the same cluster, with the same data, nodes and replication factor. To change those, use kvctl addnode,
removenode and setreplica.`,
		Example: `  kvctl local --nodes 3 --dir /tmp/kv
  kvctl local --nodes 5 --replication-factor 3 --port 9000
  kvctl --dir /tmp/kv addnode n4`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if options.Nodes < 1 {
				return cmdline.Invalidf("--nodes %d: must be at least 1", options.Nodes)
			}
			var err error
			if options.NodeFlags, err = withMemoryFlags(options.NodeFlags, memory, tiering); err != nil {
				return err
			}
			if drill {
				options.NodeFlags = append(options.NodeFlags, "--drill")
			}
			if err := shared.apply(cmd, *dir, verbose); err != nil {
				return err
			}
			if options.Binary, err = localcluster.FindBinary(binary); err != nil {
				return err
			}
			return runLocal(cmd, *options, shared.out.Value)
		},
	}
	flags := cmd.Flags()
	flags.IntVar(&options.Nodes, "nodes", 3, "number of nodes in a new cluster")
	flags.StringSliceVar(&options.Zones, "zones", nil, "zones for the nodes of a new cluster, assigned round-robin")
	flags.BoolVar(&options.Secure, "secure", false,
		"require a password and certificates, which are stored in DIR/secure, where kvctl finds them; cannot be turned off later")
	flags.IntVar(&options.Port, "port", 7000, "first port; each node uses the first 5 ports of a block of 10")
	flags.BoolVar(&options.NoRestart, "no-restart", false, "do not restart nodes that exit")
	flags.StringVar(&binary, "kvnode", "", "path of the kvnode binary (default: next to kvctl, then in PATH, then kvctl itself)")
	flags.StringVar(&memory, "memory-limit", "", "maximum memory for the data of each node, such as 256Mi (default: no limit)")
	flags.BoolVar(&tiering, "tiering", false, "keep cold values on disk, so that the data may exceed --memory-limit")
	flags.BoolVar(&drill, "drill", false,
		"--dir is a copy for a recovery drill: never write to the backup location, or contact a primary or standby")
	flags.StringArrayVar(&options.NodeFlags, "node-flag", nil,
		"flag to pass to every kvnode, such as --node-flag=--log-level=debug; can be repeated")
	flags.BoolVarP(&verbose, "verbose", "v", false, "log the coordinator's actions")
	shared.register(cmd, true)
	return cmd
}

// withMemoryFlags puts the kvnode flags for --memory-limit and --tiering before the other node flags.
func withMemoryFlags(nodeFlags []string, memoryLimit string, tiering bool) ([]string, error) {
	if tiering && memoryLimit == "" {
		return nil, errors.New("--tiering needs --memory-limit, such as --memory-limit 256Mi")
	}
	if tiering {
		nodeFlags = append([]string{"--tiering"}, nodeFlags...)
	}
	if memoryLimit != "" {
		if _, err := humanize.ParseBytes(memoryLimit); err != nil {
			return nil, fmt.Errorf("--memory-limit is %q: use a size such as 256Mi", memoryLimit)
		}
		nodeFlags = append([]string{"--memory-limit=" + memoryLimit}, nodeFlags...)
	}
	return nodeFlags, nil
}

func runLocal(cmd *cobra.Command, options localcluster.Options, form string) (err error) {
	c, err := localcluster.Open(options)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	warnIgnoredFlags(cmd, c)

	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		defer cancel() // unblock WaitFor
		ended <- c.Run(ctx)
	}()
	reporter := display.NewProgressReporter(cmd.ErrOrStderr(), "starting "+units.Plural(c.Shape().Nodes, "node"))
	status, err := c.WaitFor(ctx, func(s *localcluster.Status) bool {
		reporter.UpdateRestore(s.Restore)
		return s.Ready() || s.Available && s.Postponed || foundDamage(s.Restore)
	})
	reporter.Clear()
	if err == nil && foundDamage(status.Restore) {
		cancel()
		return errors.Join(damagedRestoreError(options, status.Restore.Problem), <-ended)
	}
	if err == nil {
		err = printReady(cmd.OutOrStdout(), form, options.Dir, &status)
		if warning := c.EarlierBackups(ctx); warning != "" {
			fmt.Fprintf(display.WrapOutput(cmd.ErrOrStderr()),
				"warning: %s. To restore it, use another --dir with --restore and --restore-cluster ID\n",
				warning)
		}
	} else {
		err = nil // stopped before it was ready; report Run's error
	}
	return errors.Join(err, <-ended)
}

// foundDamage reports whether a node has found that the backup to restore is damaged. Waiting does not resolve that.
func foundDamage(r *cluster.RestoreProgress) bool {
	return r != nil && r.Problem != nil && r.Problem.Reason == cluster.BackupDamaged
}

func damagedRestoreError(options localcluster.Options, problem *cluster.BackupProblem) error {
	unfinished := options.Dir
	if len(options.Seeds) > 0 {
		unfinished += " and the data directories of the nodes"
	}
	return fmt.Errorf("restore failed: %s. First delete %s, which holds the unfinished cluster. If you repair the backup instead, "+
		"run the same command again", problem.Message, unfinished)
}

// warnIgnoredFlags warns about flags that have no effect because the cluster already exists.
func warnIgnoredFlags(cmd *cobra.Command, c *localcluster.Cluster) {
	shape := c.Shape()
	has := map[string]any{
		"nodes":              shape.Nodes,
		"replication-factor": shape.ReplicationFactor,
		"partitions":         shape.Partitions,
		"virtual-nodes":      shape.VirtualNodes,
		"databases":          shape.Databases,
	}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if n, fixed := has[f.Name]; fixed && f.Value.String() != fmt.Sprint(n) {
			fmt.Fprintf(cmd.ErrOrStderr(), "--%s %s is ignored: it applies only to a new cluster, and the existing cluster has %v\n", f.Name,
				f.Value, n)
		}
	})
	if rules, _ := cmd.Flags().GetStringArray("key-group"); len(rules) > 0 &&
		!slices.Equal(slices.Compact(slices.Sorted(slices.Values(rules))), shape.KeyGroups) {
		fmt.Fprintln(cmd.ErrOrStderr(), "--key-group is ignored: it applies only to a new cluster. Change the rules with kvctl setkeygroups")
	}
}
