package main

import (
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

const locationFormsHelp = "s3://BUCKET/PREFIX (add ?endpoint=https://HOST for stores other than AWS, " +
	"and region=NAME if it is not detected), gs://BUCKET/PREFIX, azblob://CONTAINER/PREFIX (with the storage account's endpoint) " +
	"or a directory such as file:///var/backups"

// locationValue is a flag value for a backup location.
type locationValue struct{ cluster.BackupLocation }

// Set implements pflag.Value. Text that is not a URL is a local directory.
func (v *locationValue) Set(text string) error {
	if text == "" {
		return errors.New("expected " + locationFormsHelp)
	}
	if scheme, rest, ok := strings.Cut(text, ":"); ok && (bucket.IsService(scheme) || scheme == "file") && !strings.HasPrefix(rest, "//") {
		return fmt.Errorf("a URL needs two slashes after %q", scheme+":")
	}
	if !strings.Contains(text, "://") {
		dirName, err := filepath.Abs(text)
		v.BackupLocation = cluster.BackupLocation{URL: (&url.URL{Scheme: "file", Path: dirName}).String()}
		return err
	}
	u, err := url.Parse(text)
	switch {
	case err != nil, u.Fragment != "", u.Scheme != "file" && (!bucket.IsService(u.Scheme) || u.Host == ""):
		return errors.New("expected " + locationFormsHelp)
	case u.User != nil:
		return errors.New("credentials in a URL are visible to other users: remove them from the URL")
	case u.Scheme == "file" && (u.Host != "" || u.Path == ""):
		return fmt.Errorf("a file URL needs three slashes: file:///%s", strings.TrimPrefix(u.Host+u.Path, "/"))
	}
	parts, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return errors.New("expected " + locationFormsHelp)
	}
	v.BackupLocation = cluster.BackupLocation{Endpoint: parts.Get("endpoint"), Region: parts.Get("region"), KMSKey: parts.Get("kmsKey")}
	for name := range parts {
		if u.Scheme == "file" || !slices.Contains([]string{"endpoint", "region", "kmsKey"}, name) {
			return fmt.Errorf("unknown parameter %s=: expected %s", name, locationFormsHelp)
		}
	}
	u.RawQuery = ""
	v.URL = u.String()
	return nil
}

// String implements pflag.Value.
func (v *locationValue) String() string {
	parts := url.Values{}
	for name, value := range map[string]string{"endpoint": v.Endpoint, "region": v.Region, "kmsKey": v.KMSKey} {
		if value != "" {
			parts.Set(name, value)
		}
	}
	if len(parts) == 0 {
		return v.URL
	}
	return v.URL + "?" + parts.Encode()
}

// Type implements pflag.Value.
func (v *locationValue) Type() string { return "URL" }

// noBackups is the value of --backup that disables backups.
const noBackups = "none"

// backupFlags are the backup flags shared by local and coordinate.
type backupFlags struct {
	location              string
	name                  string
	schedule              string
	keepDays, keepAtLeast int
	log                   time.Duration
	verify                enumFlag
	credentials           string
}

func (f *backupFlags) register(flags *pflag.FlagSet, ownNodes bool) {
	flags.StringVar(&f.location, "backup", "", "backup location, which gets a backup now, scheduled ones and the archived log: "+
		locationFormsHelp+`. It is saved in the cluster's directory with the other --backup flags; "none" disables backups`)
	flags.StringVar(&f.name, "backup-cluster-name", "",
		"name of the cluster in its backups; give a replacement the same one (default: the host name and --dir)")
	flags.StringVar(&f.schedule, "backup-schedule", cluster.DefaultBackupSchedule,
		`backup schedule in cron format, in UTC; "" disables scheduled backups`)
	flags.IntVar(&f.keepDays, "backup-keep-days", 0, "delete backups older than this many days; 0 keeps all")
	flags.IntVar(&f.keepAtLeast, "backup-keep-at-least", cluster.DefaultBackupKeepAtLeast,
		"minimum number of complete backups to keep, regardless of age")
	durationVar(flags, &f.log, "backup-log", cluster.DefaultBackupLogSeconds*time.Second,
		"log archiving interval for point-in-time recovery; 0 disables archiving")
	f.verify = enumFlag{
		string(cluster.DefaultBackupVerify),
		[]string{"Never", string(cluster.VerifyDaily), string(cluster.VerifyWeekly), string(cluster.VerifyMonthly)},
	}
	flags.Var(&f.verify, "backup-verify", "how often to verify the newest backup: "+strings.Join(f.verify.allowed, ", "))
	if ownNodes {
		flags.StringVar(&f.credentials, "backup-credentials", "", credentialsHelp)
	}
}

// backups returns the backup settings, or nil if no backup flag is set.
func (f *backupFlags) backups(flags *pflag.FlagSet) (*localcluster.Backups, error) {
	if !flags.Changed("backup") {
		return nil, refuseFlags(flags, "backup-", "--%s requires --backup: specify all backup flags together")
	}
	if f.location == noBackups {
		return &localcluster.Backups{}, nil
	}
	var p locationValue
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
	if f.verify.value != "Never" {
		b.Verify = cluster.VerifyInterval(f.verify.value)
	}
	if f.credentials != "" {
		var err error
		if b.Credentials, err = filepath.Abs(f.credentials); err != nil {
			return nil, err
		}
	}
	return b, nil
}
