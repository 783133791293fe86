// Package httpapi implements a node's public REST and gRPC API, with its authentication, browser sessions, metrics and
// tracing. It also serves the health checks. The RPCs on the peer port are in package admin.
package httpapi

import (
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
)

// newAPI returns the handler for a node's public API:
//
//	/kv.v1.*/...    rpcServices, as gRPC, gRPC-Web and Connect (JSON over HTTP)
//	/v1/...         the same operations as a REST API (see restHandler)
//	/openapi.yaml   the OpenAPI description of both
//
// If the backend manages users, everything except the description is subject to authentication.
func newAPI(s *service) http.Handler {
	if s.access, _ = s.backend.(access.Provider); s.access != nil {
		s.access.OnUsers(func(*access.Users) { s.usersChanged.send() })
	}
	s.kicks = new(access.Kicks)
	if b, ok := s.backend.(kicking); ok {
		s.kicks = b.Kicks()
	}
	memory := budget.New(0, nil)
	if b, ok := s.backend.(budgeted); ok {
		memory = b.Budget()
	}
	rpcHandlers := newRPCHandlers(s, memory)
	plain := &restHandler{service: s}
	pageTimeout := cmp.Or(s.pageTimeout, stallTimeout)
	api := s.requireAuth(s.withReplication(withinBudget(memory, pageTimeout, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if rpc, _ := rpcOf(r); rpc != nil {
			if strings.HasPrefix(r.Header.Get("Content-Type"), "application/json") {
				r.Body = readCloser{admin.SkipBOM(r.Body), r.Body}
			}
			rpcHandlers[rpc.FullName()].ServeHTTP(w, r)
			return
		}
		plain.ServeHTTP(w, r)
	}))))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/openapi.yaml" && (r.Method == http.MethodGet || r.Method == http.MethodHead) {
			w.Header().Set("Content-Type", "application/yaml")
			http.ServeContent(w, r, "", time.Time{}, strings.NewReader(kvv1.OpenAPI))
			return
		}
		api.ServeHTTP(w, r)
	})
}

// kicking is a backend whose users can be kicked.
type kicking interface{ Kicks() *access.Kicks }

// pausing is a backend whose clients can be paused.
type pausing interface {
	AwaitUnpaused(ctx context.Context, writes bool) bool
}

// readCloser combines a reader that wraps a request body with the body's Closer.
type readCloser struct {
	io.Reader
	io.Closer
}

// NewAPIServer returns a server for the public API. It serves HTTP/1.1 and unencrypted HTTP/2 on one port, so gRPC
// clients do not need TLS. It can also serve a listener from ListenTLS. Logins and denials are recorded in audit, which
// may be nil.
func NewAPIServer(backend Backend, audit *access.Audit) *http.Server {
	var protocols http.Protocols
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true)
	protocols.SetHTTP2(true) // with TLS
	if audit == nil {
		audit = access.NewAudit(slog.New(slog.DiscardHandler))
	}
	s := &service{backend: backend, audit: audit, stopping: make(chan struct{})}
	server := &http.Server{
		Handler:           newAPI(s),
		Protocols:         &protocols,
		ReadHeaderTimeout: 5 * time.Second,
		IdleTimeout:       5 * time.Minute,
		MaxHeaderBytes:    1 << 20,
	}
	server.RegisterOnShutdown(sync.OnceFunc(func() { close(s.stopping) }))
	return server
}

// ListenTLS wraps l so that the API server negotiates HTTP/2 or HTTP/1.1 over TLS. config may select a different
// configuration for each connection.
func ListenTLS(l net.Listener, config *tls.Config) net.Listener {
	protocols := []string{"h2", "http/1.1"}
	config = config.Clone()
	config.NextProtos = protocols
	if choose := config.GetConfigForClient; choose != nil {
		config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			chosen, err := choose(hello)
			if chosen != nil {
				chosen = chosen.Clone()
				chosen.NextProtos = protocols
			}
			return chosen, err
		}
	}
	return tls.NewListener(l, config)
}
