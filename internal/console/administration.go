package console

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// Login is how many clients of a node are connected as a user. OldHosts are from where some of them came with a password
// that is not the newest.
type Login struct {
	User     string   `json:"user"`
	Clients  int      `json:"clients"`
	OldHosts []string `json:"oldHosts,omitempty"`
}

// program is how people call kvctl for this cluster.
func (c *Console) program() string {
	if c.options.Object != "" {
		return "kubectl kv -n " + c.options.Namespace + " "
	}
	return "kvctl "
}

// users serves who may use the cluster, without passwords, and who is connected.
func (c *Console) users(w http.ResponseWriter, r *http.Request) {
	status, err := c.options.Node.UsersStatus(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	reports, silent := c.look.answers(r.Context(), url.Values{"part": {partLogins}})
	logins := []Login{}
	for _, report := range reports {
		logins = append(logins, report.Logins...)
	}
	send(w, struct {
		*cluster.UsersStatus
		Logins    []Login  `json:"logins"`
		Silent    []string `json:"silent"`
		Program   string   `json:"program"`
		MayChange bool     `json:"mayChange"`
	}{status, logins, silent, c.program(), c.options.May(r.Context(), "acl", "setuser")})
}

// placeWithin is how long the place of backups may take to answer.
const placeWithin = 10 * time.Second

// backups serves which backups there are, and up to when the cluster can be restored.
func (c *Console) backups(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), placeWithin)
	defer cancel()
	status, err := c.options.Backups(ctx)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	newest := ""
	if b := target.Newest(status); b != nil {
		newest = b.Name
	}
	send(w, struct {
		*cluster.BackupsStatus
		Newest    string `json:"newest,omitempty"` // that can be restored
		MayMake   bool   `json:"mayMake"`
		Program   string `json:"program"`
		Namespace string `json:"namespace,omitempty"`
		Object    string `json:"object,omitempty"`
	}{status, newest, c.options.May(r.Context(), "bgsave"), c.program(), c.options.Namespace, c.options.Object})
}
