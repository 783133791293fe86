package runcmd

import (
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// clusterFlags are the flags that local and coordinate share.
type clusterFlags struct {
	options localcluster.Options
	backups backupFlags
	restore restoreFlags
	follow  followFlags
	out     *cmdline.Enum
}

const layoutUsage = "database layout of a new cluster: Spread (database 0 is sharded across all nodes; 1 to 15 use one partition each) " +
	"or Whole (database 0 also uses one partition, for faster transactions and scripts); change it with kvctl setdatabases"

// register adds the flags. ownNodes is set if the command starts the nodes, and so passes them their credentials.
func (f *clusterFlags) register(cmd *cobra.Command, ownNodes bool) {
	flags, o := cmd.Flags(), &f.options
	flags.IntVar(&o.ReplicationFactor, "replication-factor", 0,
		"number of replicas of each partition in a new cluster (default 3, or the number of nodes if lower)")
	flags.IntVar(&o.Partitions, "partitions", 0,
		"minimum number of partitions in a new cluster, a power of two (default: as few as the nodes need)")
	flags.Var(&o.Databases, "databases", layoutUsage)
	flags.StringArrayVar(&o.KeyGroups, "key-group", nil,
		"`rule` that keeps related keys of a new cluster in one partition, such as 'bull:*:'; repeat it for several, and change them "+
			"with kvctl setkeygroups")
	flags.IntVar(&o.VirtualNodes, "virtual-nodes", 128, "number of virtual nodes per node on the hash ring of a new cluster")
	flags.Int64Var(&o.CompactionOperations, "compaction-operations", 0,
		"write a snapshot of a partition after this many operations; 0 means 100000")
	flags.BoolVar(&o.HoldFormat, "hold-format", false,
		`keep the current log format until "kvctl upgrade finalize", so that an upgrade can be rolled back`)
	f.backups.register(flags, ownNodes)
	f.restore.register(flags, ownNodes)
	f.follow.register(flags, ownNodes)
	f.out = addressesFlag(cmd)
}

// apply completes f.options for a cluster in dir. If verbose is set, it logs the coordinator's actions.
func (f *clusterFlags) apply(cmd *cobra.Command, dir string, verbose bool) (err error) {
	o, level := &f.options, slog.LevelWarn
	if verbose {
		level = slog.LevelInfo
	}
	o.Dir, o.Logger = dir, slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), &slog.HandlerOptions{Level: level}))
	if o.KeyGroups, err = cmdline.KeyGroupRules(o.Databases, o.KeyGroups); err != nil {
		return cmdline.Invalid(err)
	}
	if o.Backups, err = f.backups.backups(cmd.Flags()); err != nil {
		return cmdline.Invalid(err)
	}
	if o.Restore, err = f.restore.restore(cmd.Flags()); err != nil {
		return cmdline.Invalid(err)
	}
	if err := f.follow.apply(cmd.Flags(), o); err != nil {
		return cmdline.Invalid(err)
	}
	return nil
}
