package kvnode

import (
	"context"
	"net"
	"net/http"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/tcp"
)

// ownerCheckKey is the context key of a connection's func() error, which checks who owns its client.
type ownerCheckKey struct{}

// admitOnlyOwner guards a peer port that has no certificate, and so listens on loopback. While clients need a password, the other users of
// the machine could bypass it there.
func admitOnlyOwner(s *http.Server, users access.Provider) {
	s.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		check := func() error { return tcp.CheckOwner(c.RemoteAddr().(*net.TCPAddr), c.LocalAddr().(*net.TCPAddr)) }
		return context.WithValue(ctx, ownerCheckKey{}, sync.OnceValue(check))
	}
	next := s.Handler
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if users.Users().Anonymous() != nil {
			next.ServeHTTP(w, r)
			return
		}
		check := r.Context().Value(ownerCheckKey{}).(func() error)
		if err := check(); err != nil {
			w.Header().Set("Connection", "close")
			admin.WriteRejection(w, r, http.StatusForbidden, "without certificates, the peer port serves only root and the node's own "+
				"user, but "+err.Error()+": use sudo, or create certificates with kvctl pki init")
			return
		}
		next.ServeHTTP(w, r)
	})
}
