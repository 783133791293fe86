package httpapi

import (
	"context"
	"io"
	"net/http"
	"strings"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
)

// Replicator is a Backend that serves the other cluster of a primary and its standby.
type Replicator interface {
	CallFromCluster(ctx context.Context, name string, body []byte) (io.ReadCloser, error)
}

// withReplication serves standby.PublicPath, and passes other requests to next.
func (s *service) withReplication(next http.Handler) http.Handler {
	replicator, supported := s.backend.(Replicator)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, matches := strings.CutPrefix(r.URL.Path, standby.PublicPath)
		if !supported || !matches || r.Method != http.MethodPost {
			next.ServeHTTP(w, r)
			return
		}
		if err := s.authorizeReplication(r); err != nil {
			writeError(w, err)
		} else if err := admin.ServeCall(w, r, name, replicator.CallFromCluster); err != nil {
			w.Header().Set(standby.RefusalHeader, "true")
			http.Error(w, admin.ErrorText(err), statuses[adminError(err).Code()])
		}
	})
}

var psyncSpec = catalog.Commands.Lookup([]byte("psync"))

// authorizeReplication requires access to all keys and to the users, because the log has both.
func (s *service) authorizeReplication(r *http.Request) *connect.Error {
	if r.Header.Get("Content-Type") != "application/json" { // a web page cannot send that to another origin
		return invalid("the request must have the Content-Type application/json")
	}
	u, err := s.currentUser(r.Context())
	if err == nil {
		err = s.authorizeCommand(r.Context(), anyDatabase, "acl", "setuser", "any")
	}
	if err == nil && u != nil && !u.MayReadAll(psyncSpec) {
		err = apiError(connect.CodePermissionDenied, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_NOPERM},
			"replication needs the permissions ~* +psync +acl in all databases")
	}
	return err
}
