package main

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// restoreFlags are those of local and coordinate about what a new cluster begins with.
type restoreFlags struct {
	from        backupPlace
	cluster     string
	ifExists    bool
	backup      string
	at          moment
	shift       bool
	credentials string
}

func (f *restoreFlags) register(flags *pflag.FlagSet, ownNodes bool) {
	flags.Var(&f.from, "restore", "begin the new cluster with a backup that is here, as --backup has it. The number of nodes is free")
	flags.StringVar(&f.cluster, "restore-cluster", "", "whose backups to restore if the location has several clusters: ID, NAME or NAMESPACE/NAME")
	flags.BoolVar(&f.ifExists, "restore-if-exists", false, "start empty if the location has no backup yet (default: fail)")
	flags.StringVar(&f.backup, "restore-backup", "", "name of the backup (default: the newest)")
	flags.Var(&f.at, "restore-time", "go back to this moment: "+momentForms)
	flags.BoolVar(&f.shift, "restore-shift-expiry", false, "let keys live on for as long as they had left then (default: they end when they would have)")
	if ownNodes {
		flags.StringVar(&f.credentials, "restore-credentials", "", "what --backup-credentials is, for the place of --restore")
	}
}

// restore returns what the flags say; nil if there are none.
func (f *restoreFlags) restore(flags *pflag.FlagSet) (_ *localcluster.Restore, err error) {
	if f.from.URL == "" {
		var lonely error
		flags.Visit(func(given *pflag.Flag) {
			if strings.HasPrefix(given.Name, "restore-") {
				lonely = fmt.Errorf("--%s says nothing without --restore, which names the place of the backup", given.Name)
			}
		})
		return nil, lonely
	}
	r := &localcluster.Restore{RestoreWish: cluster.RestoreWish{
		Place: f.from.BackupPlace, Cluster: f.cluster, IfExists: f.ifExists, Backup: f.backup, At: f.at.millis(), ShiftExpiry: f.shift,
	}}
	if f.credentials != "" {
		r.Credentials, err = filepath.Abs(f.credentials)
	}
	return r, err
}
