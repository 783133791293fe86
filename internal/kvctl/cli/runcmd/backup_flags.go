package runcmd

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// noBackups is the value of --backup that disables backups.
const noBackups = "none"

// backupFlags are the backup flags shared by local and coordinate.
type backupFlags struct {
	location              string
	name                  string
	schedule              string
	keepDays, keepAtLeast int
	log                   time.Duration
	verify                cmdline.Enum
	credentials           string
}

func (f *backupFlags) register(flags *pflag.FlagSet, ownNodes bool) {
	flags.StringVar(&f.location, "backup", "", "backup location, which gets a backup now, scheduled ones and the archived log: "+
		cmdline.LocationFormsHelp+`. It is saved in the cluster's directory with the other --backup flags; "none" disables backups`)
	flags.StringVar(&f.name, "backup-cluster-name", "",
		"name of the cluster in its backups; give a replacement the same one (default: the host name and --dir)")
	flags.StringVar(&f.schedule, "backup-schedule", cluster.DefaultBackupSchedule,
		`backup schedule in cron format, in UTC; "" disables scheduled backups`)
	flags.IntVar(&f.keepDays, "backup-keep-days", 0, "delete backups older than this many days; 0 keeps all")
	flags.IntVar(&f.keepAtLeast, "backup-keep-at-least", cluster.DefaultBackupKeepAtLeast,
		"minimum number of complete backups to keep, regardless of age")
	cmdline.DurationVar(flags, &f.log, "backup-log", cluster.DefaultBackupLogSeconds*time.Second,
		"log archiving interval for point-in-time recovery; 0 disables archiving")
	f.verify = cmdline.Enum{
		Value:   string(cluster.DefaultBackupVerify),
		Allowed: []string{"Never", string(cluster.VerifyDaily), string(cluster.VerifyWeekly), string(cluster.VerifyMonthly)},
	}
	flags.Var(&f.verify, "backup-verify", "how often to verify the newest backup: "+strings.Join(f.verify.Allowed, ", "))
	if ownNodes {
		flags.StringVar(&f.credentials, "backup-credentials", "", cmdline.CredentialsHelp)
	}
}

// backups returns the backup settings, or nil if no backup flag is set.
func (f *backupFlags) backups(flags *pflag.FlagSet) (*localcluster.Backups, error) {
	if !flags.Changed("backup") {
		return nil, cmdline.RefuseFlags(flags, "backup-", "--%s requires --backup: specify all backup flags together")
	}
	if f.location == noBackups {
		return &localcluster.Backups{}, nil
	}
	var p cmdline.Location
	if err := p.Set(f.location); err != nil {
		return nil, fmt.Errorf("--backup %q: %w", f.location, err)
	}
	if f.keepDays < 0 || f.keepAtLeast < 0 || f.log < 0 || f.log%time.Second != 0 {
		return nil,
			errors.New("--backup-keep-days, --backup-keep-at-least and --backup-log must not be negative, and --backup-log must be in whole seconds")
	}
	if f.schedule != "" {
		if _, err := cluster.ParseSchedule(f.schedule); err != nil {
			return nil, fmt.Errorf("--backup-schedule: %w", err)
		}
	}
	b := &localcluster.Backups{Complete: true, Backups: cluster.Backups{
		Identity: cluster.Identity{Name: f.name},
		Location: p.BackupLocation, Schedule: f.schedule, KeepDays: f.keepDays, KeepAtLeast: f.keepAtLeast,
		LogSeconds: int(f.log / time.Second),
	}}
	if f.verify.Value != "Never" {
		b.Verify = cluster.VerifyInterval(f.verify.Value)
	}
	if f.credentials != "" {
		var err error
		if b.Credentials, err = filepath.Abs(f.credentials); err != nil {
			return nil, err
		}
	}
	return b, nil
}
