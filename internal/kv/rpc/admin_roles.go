package rpc

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strings"

	"github.com/ringkv/ringkv/internal/pki"
)

// PeerPort says who may do what at the peer port:
//
//	role        /peer/   GET /admin/   POST /admin/, /admin/users
//	node        yes      -             -
//	viewer      -        yes           -
//	operator    -        yes           yes
//
// Who comes without TLS may do everything as long as RequireTLS does not say that there is to
// be nobody: that is how a cluster was before it had certificates.
type PeerPort struct {
	Name       pki.Name    // of the cluster in certificates
	RequireTLS func() bool // asked for every request
	Logger     *slog.Logger
}

// Guard lets through to next who may do what he asks for. Requests of operators that change
// something are logged.
func (p PeerPort) Guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS == nil {
			if p.RequireTLS() {
				refuse(w, r, http.StatusBadRequest, "this port requires TLS with a cluster certificate: use versions of kvctl and kvnode "+
					"that support --peer-cert-file")
				return
			}
			next.ServeHTTP(w, r)
			return
		}
		role, known := pki.RoleOf(r.TLS, p.Name)
		if !known {
			refuse(w, r, http.StatusForbidden, fmt.Sprintf("the certificate has no role in cluster %s", p.Name))
			return
		}
		admin := strings.HasPrefix(r.URL.Path, "/admin/")
		changes := r.Method != http.MethodGet && r.Method != http.MethodHead
		allowed := !admin && role == pki.RoleNode || admin && role == pki.RoleOperator ||
			admin && role == pki.RoleViewer && !changes && r.URL.Path != usersPath
		if !allowed {
			refuse(w, r, http.StatusForbidden, fmt.Sprintf("a certificate with role %s does not permit this request", role))
			return
		}
		if admin && changes {
			p.Logger.Info("received an admin change request", "audit", true, "path", r.URL.Path, "role", role, "address", r.RemoteAddr)
		}
		next.ServeHTTP(w, r)
	})
}

// refuse answers in the form that the caller shows to people: a coordinator or tool believes
// only a node's JSON, another node takes a line of text.
func refuse(w http.ResponseWriter, r *http.Request, status int, text string) {
	if !strings.HasPrefix(r.URL.Path, "/admin/") {
		http.Error(w, text, status)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	offer(w.Header())
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(errorBody{Error: text}) // the caller has gone
}
