package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/units"
)

func newLocalCommand(dir *string) *cobra.Command {
	var (
		options localcluster.Options
		binary  string
		verbose bool
		backups backupFlags
		restore restoreFlags
		out     *choice
	)
	cmd := &cobra.Command{
		Use:   "local",
		Short: "Run a cluster on this machine",
		Long: `Run a cluster on this machine, in the foreground, until you press Ctrl-C (or send SIGTERM).

It starts kvnode processes, restarts them if they die, and coordinates them. When all of them serve, it prints their addresses: as a table on a terminal, and as one line of JSON otherwise or with -o json. Node i (0, 1, 2, ...) uses these ports, on the loopback address only: --port + 10*i for Redis clients, and from there +1 for other nodes, +2 for metrics and health, +3 for HTTP, +4 for Redis Cluster clients.

Everything is kept in --dir: each node's data in <node>/data, its log in <node>/node.log. Started again on the same folder, it is the same cluster with the same data, nodes and copies. To change those, use kvctl addnode, removenode and setcopies.`,
		Example: `  kvctl local --nodes 3 --dir /tmp/kv
  kvctl local --nodes 5 --replication-factor 3 --port 9000
  kvctl --dir /tmp/kv addnode n4`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if options.Nodes < 1 {
				return usageError{fmt.Errorf("--nodes %d: a cluster has at least one node", options.Nodes)}
			}
			level := slog.LevelWarn
			if verbose {
				level = slog.LevelInfo
			}
			options.Dir = *dir
			options.Logger = slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), &slog.HandlerOptions{Level: level}))
			var err error
			if options.Backups, err = backups.backups(cmd.Flags()); err != nil {
				return usageError{err}
			}
			if options.Restore, err = restore.restore(cmd.Flags()); err != nil {
				return usageError{err}
			}
			if options.Binary, err = localcluster.FindBinary(binary); err != nil {
				return err
			}
			return runLocal(cmd, options, out.value)
		},
	}
	flags := cmd.Flags()
	flags.IntVar(&options.Nodes, "nodes", 3, "number of nodes of a new cluster")
	flags.IntVar(&options.ReplicationFactor, "replication-factor", 0, "copies of every key in a new cluster (default 3, or fewer with fewer nodes)")
	flags.IntVar(&options.Partitions, "partitions", 0, "partitions that a new cluster begins with, a power of two; it splits them when it grows (default as many as its nodes need)")
	flags.Var(&options.Databases, "databases", layoutUsage)
	flags.IntVar(&options.VirtualNodes, "virtual-nodes", 128, "virtual nodes of each node on the ring of a new cluster")
	flags.Int64Var(&options.CompactionOperations, "compaction-operations", 0, "write a snapshot of a partition after this many operations; 0 means 100000")
	flags.StringSliceVar(&options.Zones, "zones", nil, "zones for the nodes of a new cluster, assigned in turn")
	flags.BoolVar(&options.Secure, "secure", false, "close the cluster with a password and certificates, which are kept in DIR/secure; kvctl finds them there. Once closed it stays so")
	flags.IntVar(&options.Port, "port", 7000, "first port; every node uses the first 5 of 10")
	flags.BoolVar(&options.NoRestart, "no-restart", false, "do not restart nodes that die")
	flags.StringVar(&binary, "kvnode", "", "kvnode program (default: the one beside kvctl, or in PATH, or kvctl itself)")
	flags.StringArrayVar(&options.NodeFlags, "node-flag", nil, "flag for every kvnode, such as --node-flag=--log-level=debug; can be repeated")
	flags.BoolVarP(&verbose, "verbose", "v", false, "log what the coordinator does")
	backups.register(flags, true)
	restore.register(flags, true)
	out = addressesFlag(cmd)
	return cmd
}

func runLocal(cmd *cobra.Command, options localcluster.Options, form string) (err error) {
	if err := nameAfterDirectory(&options); err != nil {
		return err
	}
	c, err := localcluster.Open(options)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	tellDifferences(cmd, c)

	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		defer cancel() // there is nothing to wait for any more
		ended <- c.Run(ctx)
	}()
	tell := newTeller(cmd.ErrOrStderr(), "starting "+units.Plural(c.Shape().Nodes, "node"))
	status, err := c.WaitFor(ctx, func(s *localcluster.Status) bool {
		tell.restoring(s.Restore)
		return s.Ready()
	})
	tell.clear()
	if err == nil {
		err = printReady(cmd.OutOrStdout(), form, options.Dir, &status)
		if warning := c.EarlierBackups(ctx); warning != "" {
			fmt.Fprintf(forPeople(cmd.ErrOrStderr()), "warning: %s. To restore it, use another --dir with --restore and --restore-cluster ID\n", warning)
		}
	} else {
		err = nil // the end came first: what Run says is what counts
	}
	return errors.Join(err, <-ended)
}

// tellDifferences says which flags an existing folder overrules.
func tellDifferences(cmd *cobra.Command, c *localcluster.Cluster) {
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
			fmt.Fprintf(cmd.ErrOrStderr(), "--%s %s is ignored: it is for a new cluster, and the one in this folder has %v\n", f.Name, f.Value, n)
		}
	})
}
