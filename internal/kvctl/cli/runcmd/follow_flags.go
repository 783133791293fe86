package runcmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// followFlags are the flags about a standby that local and coordinate share.
type followFlags struct {
	sources []string
	follow  localcluster.Follow
	maxLoss time.Duration
}

func (f *followFlags) register(flags *pflag.FlagSet, ownNodes bool) {
	flags.StringArrayVar(&f.sources, "follow", nil, "the primary's backup location (same format as --backup) or the http:// or https:// "+
		"address of its HTTP port; repeat it to give both. A new cluster becomes the standby of that primary, and an existing one keeps its "+
		`role. It is saved in the cluster's directory; "none" removes it`)
	flags.StringVar(&f.follow.Cluster, "follow-cluster", "", "the primary, if its location has backups of several clusters: ID or NAME")
	cmdline.DurationVar(flags, &f.maxLoss, "max-loss", 0,
		"as a primary, refuse writes while the standby is further behind than this; at least 10s, or 0 to never refuse them")
	if ownNodes {
		flags.StringVar(&f.follow.Credentials, "follow-credentials", "", "like --backup-credentials, for the --follow location")
		flags.StringVar(&f.follow.Login, "follow-login", "", "directory with the files user, password and ca.crt for the --follow address")
	}
}

// apply sets the options for the flags that were given.
func (f *followFlags) apply(flags *pflag.FlagSet, o *localcluster.Options) (err error) {
	if flags.Changed("max-loss") {
		if f.maxLoss != 0 && f.maxLoss < cluster.MinMaxLoss || f.maxLoss%time.Second != 0 {
			return fmt.Errorf("--max-loss %s: must be 0, or at least %s in whole seconds", f.maxLoss, cluster.MinMaxLoss)
		}
		o.MaxLoss = &f.maxLoss
	}
	switch {
	case len(f.sources) == 0 && f.follow != localcluster.Follow{}:
		return errors.New("--follow-cluster, --follow-credentials and --follow-login require --follow")
	case len(f.sources) == 0:
		return nil
	case o.Restore != nil:
		return errors.New("--follow and --restore exclude each other: a standby gets its data from the primary")
	}
	for _, source := range f.sources {
		if err := f.add(source); err != nil {
			return fmt.Errorf("--follow: %w", err)
		}
	}
	for _, dir := range []*string{&f.follow.Credentials, &f.follow.Login} {
		if *dir == "" {
			continue
		}
		if *dir, err = filepath.Abs(*dir); err == nil {
			_, err = os.ReadDir(*dir)
		}
		if err != nil {
			return err
		}
	}
	o.Follow = &f.follow
	return nil
}

var hostAndPort = regexp.MustCompile(`^[^/]*:\d+/?$`)

func (f *followFlags) add(source string) error {
	isAddress := strings.HasPrefix(source, "http://") || strings.HasPrefix(source, "https://")
	switch {
	case source == noBackups:
		return nil
	case hostAndPort.MatchString(source):
		return fmt.Errorf("write https://%[1]s or http://%[1]s for an address, or ./%[1]s for a directory", source)
	case isAddress && f.follow.Address != "", !isAddress && f.follow.Location.URL != "":
		return errors.New("give at most one backup location and one address")
	case isAddress:
		f.follow.Address = source
		return f.follow.CheckAddress()
	}
	var location cmdline.Location
	err := location.Set(source)
	f.follow.Location = location.BackupLocation
	return err
}
