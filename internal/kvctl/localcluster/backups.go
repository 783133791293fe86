package localcluster

import (
	"context"
	"net/url"
	"os"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Backups says where the backups of a cluster go, when they are made, and how its nodes get
// in there.
type Backups struct {
	cluster.Backups
	// Credentials is a folder with files as a mounted Secret has them; empty: the nodes find
	// some in their environment. It has no meaning for nodes that somebody else starts.
	Credentials string `json:"credentials,omitempty"`
}

// backupEnvironment tells a node its credentials for backups, and whether to expect a restore. Builds that know no
// backups ignore it.
func (w *wish) backupEnvironment() (variables []string) {
	if b := w.Backups; b != nil && b.Credentials != "" {
		variables = append(variables, "RINGKV_BACKUP_CREDENTIALS="+b.Credentials)
	}
	if r := w.Restore; r != nil && r.Credentials != "" {
		variables = append(variables, "RINGKV_RESTORE_CREDENTIALS="+r.Credentials)
	}
	if w.Restore != nil {
		variables = append(variables, "RINGKV_AWAIT_RESTORE=true")
	}
	return variables
}

// makeFolder makes the folder for the backups of nodes on this machine. Elsewhere one that is
// missing is a volume that is not mounted, and nobody should write where it belongs.
func (b *Backups) makeFolder() error {
	if u, err := url.Parse(b.Place.URL); err == nil && u.Scheme == "file" {
		return os.MkdirAll(u.Path, 0o700)
	}
	return nil
}

// EarlierBackups returns cluster.BackupsStatus.EarlierBackups, or "" if there are no backups or no node answers.
func (c *Cluster) EarlierBackups(ctx context.Context) string {
	c.mu.Lock()
	backups, address := c.wish.Backups, c.wish.Seats[0].peerAddress(c.options.Port)
	c.mu.Unlock()
	if backups == nil || backups.Place.URL == "" {
		return ""
	}
	s, err := c.client(address).BackupsStatus(ctx)
	if err != nil {
		return ""
	}
	return s.EarlierBackups()
}
