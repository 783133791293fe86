package runcmd

import (
	"path/filepath"

	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// restoreFlags are the restore flags shared by local and coordinate.
type restoreFlags struct {
	from        cmdline.Location
	cluster     string
	ifExists    bool
	backup      string
	at          cmdline.Time
	shift       bool
	oldUsers    bool
	credentials string
}

func (f *restoreFlags) register(flags *pflag.FlagSet, ownNodes bool) {
	flags.Var(&f.from, "restore", "create the new cluster, with any number of nodes, from a backup in this location (same format as --backup)")
	flags.StringVar(&f.cluster, "restore-cluster", "", "source cluster, if the location has backups of several: ID, NAME or NAMESPACE/NAME")
	flags.BoolVar(&f.ifExists, "restore-if-exists", false, "start empty if the location has no backup of the source cluster, "+
		"which then defaults to --backup-cluster-name (default: fail)")
	flags.StringVar(&f.backup, "restore-backup", "", "name of the backup to restore, without later writes unless a time is given "+
		"(default: the newest backup and the archived log after it)")
	flags.Var(&f.at, "restore-time", "restore to this point in time: "+cmdline.TimeFormsHelp)
	flags.BoolVar(&f.shift, "restore-shift-expiry", false,
		"give keys the TTL that they had left at the restore point (default: keep their original expiry times)")
	flags.BoolVar(&f.oldUsers, "restore-old-users", false, cmdline.OldUsersHelp)
	if ownNodes {
		flags.StringVar(&f.credentials, "restore-credentials", "", "like --backup-credentials, for the --restore location "+
			"(default: --backup-credentials if the locations are the same)")
	}
}

// restore returns the restore settings, or nil if no restore flag is set.
func (f *restoreFlags) restore(flags *pflag.FlagSet) (_ *localcluster.Restore, err error) {
	if f.from.URL == "" {
		return nil, cmdline.RefuseFlags(flags, "restore-", "--%s requires --restore, which sets the backup location")
	}
	r := &localcluster.Restore{RestoreRequest: cluster.RestoreRequest{
		Location: f.from.BackupLocation, Cluster: f.cluster, IfExists: f.ifExists, Backup: f.backup, At: f.at.Millis(), ShiftExpiry: f.shift,
		OldUsers: f.oldUsers,
	}}
	if f.credentials != "" {
		r.Credentials, err = filepath.Abs(f.credentials)
	}
	return r, err
}
