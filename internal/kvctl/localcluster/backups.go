package localcluster

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Backups configures the location, schedule and credentials of a cluster's backups.
type Backups struct {
	cluster.Backups
	// Credentials is a directory laid out like a mounted Secret. If empty, nodes take credentials from their
	// environment. It is ignored for external nodes.
	Credentials string `json:"credentials,omitempty"`
	// Complete is set if a missing schedule, log or verification was turned off on purpose. Releases up to 0.5.0 saved the same
	// values for a location alone.
	Complete bool `json:"complete,omitempty"`
}

// applyBackups applies the options about backups and fills in the defaults. It reports whether the settings need to be saved.
func (c *Cluster) applyBackups(w *desiredState) (changed bool, err error) {
	given, saved := c.options.Backups != nil, w.Backups
	if given {
		w.Backups = new(*c.options.Backups)
	}
	b := w.Backups
	if b == nil || b.Location.URL == "" {
		return given, nil
	}
	before := *b
	here, err := c.directoryIdentity()
	if err != nil {
		return false, err
	}
	named := b
	if b.Identity.Name == "" && saved != nil { // a replacement would look for the backups under the old name
		named = saved
	}
	hasFormerDefaultName := !named.Complete && named.Identity == cluster.Identity{Name: here.Name}
	b.Identity = named.Identity
	if b.Identity.Name == "" || hasFormerDefaultName {
		b.Identity = here
	}
	if !b.Complete {
		b.Backups, b.Complete = b.WithDefaults(), true
	}
	if given && !w.External {
		if err := b.createDir(); err != nil {
			return false, fmt.Errorf("create the backup directory: %w", err)
		}
	}
	return given || *b != before, nil
}

// directoryIdentity returns the name of the cluster if the user has given it none.
func (c *Cluster) directoryIdentity() (cluster.Identity, error) {
	dir, err := filepath.Abs(c.options.Dir)
	if err != nil {
		return cluster.Identity{}, err
	}
	host, err := os.Hostname()
	if err != nil {
		return cluster.Identity{}, fmt.Errorf("name the cluster after its host: %w: pass --backup-cluster-name", err)
	}
	return cluster.DirectoryIdentity(host, dir), nil
}

// backupEnvironment returns the environment variables that give a node its backup credentials and tell it to expect a
// restore. Versions without backup support ignore them.
func (d *desiredState) backupEnvironment() (variables []string) {
	if b := d.Backups; b != nil && b.Credentials != "" {
		variables = append(variables, "RINGKV_BACKUP_CREDENTIALS="+b.Credentials)
	}
	if dir := d.restoreCredentials(); dir != "" {
		variables = append(variables, "RINGKV_RESTORE_CREDENTIALS="+dir)
	}
	if f := d.Follow; f != nil {
		variables = append(variables, "RINGKV_FOLLOW_CREDENTIALS="+f.Credentials, "RINGKV_FOLLOW_LOGIN="+f.Login)
	}
	if d.Restore != nil {
		variables = append(variables, "RINGKV_AWAIT_RESTORE=true")
	}
	return variables
}

// restoreCredentials returns the directory of credentials for the restore, which defaults to that for backups in the same location.
func (d *desiredState) restoreCredentials() string {
	r, b := d.Restore, d.Backups
	switch {
	case r == nil:
		return ""
	case r.Credentials == "" && b != nil && b.Location.URL == r.Location.URL && b.Location.Endpoint == r.Location.Endpoint:
		return b.Credentials
	}
	return r.Credentials
}

// createDir creates the backup directory for nodes on this machine. Nodes do not create it themselves, because
// elsewhere a missing directory means an unmounted volume, whose mount point must not be written to.
func (b *Backups) createDir() error {
	if u, err := url.Parse(b.Location.URL); err == nil && u.Scheme == "file" {
		return os.MkdirAll(u.Path, 0o700)
	}
	return nil
}

// EarlierBackups returns cluster.BackupsStatus.EarlierBackups, or "" if there are no backups or no node answers.
func (c *Cluster) EarlierBackups(ctx context.Context) string {
	c.mu.Lock()
	backups, address := c.desired.Backups, c.desired.Members[0].peerAddress(c.options.Port)
	c.mu.Unlock()
	if backups == nil || backups.Location.URL == "" {
		return ""
	}
	s, err := c.client(address).BackupsStatus(ctx)
	if err != nil {
		return ""
	}
	return s.EarlierBackups()
}
