package console

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// Login is the number of a node's clients that are logged in as one user. OldHosts are the hosts of those that used a
// previous password.
type Login struct {
	User     string   `json:"user"`
	Clients  int      `json:"clients"`
	OldHosts []string `json:"oldHosts,omitempty"`
}

// commandPrefix returns the command line with which users invoke kvctl for this cluster.
func (c *Console) commandPrefix() string {
	if c.options.Object != "" {
		return "kubectl kv -n " + c.options.Namespace + " "
	}
	return "kvctl "
}

// users serves the user list, without passwords, and the current logins.
func (c *Console) users(w http.ResponseWriter, r *http.Request) {
	status, err := c.options.Node.UsersStatus(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	reports, silent := c.collector.gather(r.Context(), url.Values{"part": {partLogins}})
	logins := []Login{}
	for _, report := range reports {
		logins = append(logins, report.Logins...)
	}
	writeJSON(w, struct {
		*cluster.UsersStatus
		Logins    []Login  `json:"logins"`
		Silent    []string `json:"silent"`
		Program   string   `json:"program"`
		MayChange bool     `json:"mayChange"`
	}{status, logins, silent, c.commandPrefix(), c.options.Allowed(r.Context(), "acl", "setuser")})
}

// backupListTimeout bounds a request to the backup location.
const backupListTimeout = 10 * time.Second

// backups serves the list of backups and the latest restorable time.
func (c *Console) backups(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), backupListTimeout)
	defer cancel()
	status, err := c.options.Backups(ctx)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	newest := ""
	if b := target.NewestBackup(status); b != nil {
		newest = b.Name
	}
	writeJSON(w, struct {
		*cluster.BackupsStatus
		Newest    string `json:"newest,omitempty"` // newest restorable backup
		MayMake   bool   `json:"mayMake"`
		Program   string `json:"program"`
		Namespace string `json:"namespace,omitempty"`
		Object    string `json:"object,omitempty"`
	}{status, newest, c.options.Allowed(r.Context(), "bgsave"), c.commandPrefix(), c.options.Namespace, c.options.Object})
}
