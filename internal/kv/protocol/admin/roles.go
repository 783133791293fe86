package admin

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strings"

	"github.com/ringkv/ringkv/internal/pki"
)

// PeerPort authorizes requests on the peer port by the role in the client's certificate:
//
//	role        /peer/   GET /admin/   POST /admin/, /admin/users
//	node        yes      -             -
//	viewer      -        yes           -
//	operator    -        yes           yes
//
// Plaintext requests have full access until RequireTLS returns true. This supports clusters that do not have
// certificates yet.
type PeerPort struct {
	Name       pki.Name    // the cluster's name in certificates
	RequireTLS func() bool // called for every request
	Logger     *slog.Logger
}

// Guard passes authorized requests to next and rejects the rest. It writes an audit log entry for each mutating admin
// request over TLS.
func (p PeerPort) Guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS == nil {
			if p.RequireTLS() {
				WriteRejection(w, r, http.StatusBadRequest, "this port requires TLS with a cluster certificate: start kvctl coordinate and "+
					"all nodes with --peer-cert-file and the other --peer flags")
				return
			}
			next.ServeHTTP(w, r)
			return
		}
		role, known := pki.RoleOf(r.TLS, p.Name)
		if !known {
			WriteRejection(w, r, http.StatusForbidden, fmt.Sprintf("the certificate has no role in cluster %s", p.Name))
			return
		}
		admin := strings.HasPrefix(r.URL.Path, "/admin/")
		changes := r.Method != http.MethodGet && r.Method != http.MethodHead
		allowed := !admin && role == pki.RoleNode || admin && role == pki.RoleOperator ||
			admin && role == pki.RoleViewer && !changes && r.URL.Path != usersPath
		if !allowed {
			WriteRejection(w, r, http.StatusForbidden, fmt.Sprintf("a certificate with role %s does not permit this request", role))
			return
		}
		if admin && changes {
			p.Logger.Info("received an admin change request", "audit", true, "path", r.URL.Path, "role", role, "address", r.RemoteAddr)
		}
		next.ServeHTTP(w, r)
	})
}

// WriteRejection writes an error in the format that the caller expects: JSON for admin clients, which trust nothing
// else, and plain text for other nodes.
func WriteRejection(w http.ResponseWriter, r *http.Request, status int, text string) {
	if !strings.HasPrefix(r.URL.Path, "/admin/") {
		http.Error(w, text, status)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	advertiseGzip(w.Header())
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(errorBody{Error: text}) // fails only if the client has disconnected
}
