package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"time"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

// caller identifies the sender of a request.
type caller struct {
	user      *access.User      // nil if not authenticated
	password  access.Credential // the password or token with which user logged in
	session   *session          // nil unless the request has the cookie of a session
	address   string
	plaintext bool // the request did not use TLS
	inConsole bool
}

// userIn returns the caller's user with its permissions in a user list, or nil if its login has ended or it must log in. Unlike a Redis
// connection, a login ends when its password is revoked.
func (c caller) userIn(users *access.Users) *access.User {
	if c.user == nil {
		return users.Anonymous()
	}
	if c.session != nil && c.session.hasEnded.Load() {
		return nil
	}
	user := users.Current(c.user)
	if user == nil || !users.StillAccepts(user, c.password) {
		return nil
	}
	return user
}

// auditSource describes the caller's connection for the audit log.
func (c caller) auditSource() access.Source {
	return access.Source{Address: c.address, Plaintext: c.plaintext, Context: "http", Client: func() string { return "addr=" + c.address }}
}

type callerKey struct{}

// requireAuth authenticates each request before any of its body is read, and reports failures in the request's
// protocol. Each call is authorized later, when it executes; see currentUser.
func (s *service) requireAuth(next http.Handler) http.Handler {
	if s.access == nil {
		return next
	}
	errorWriter := connect.NewErrorWriter()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, known := r.Context().Value(callerKey{}).(caller); known { // already authenticated by Sessions
			next.ServeHTTP(w, r)
			return
		}
		client, err := s.authenticate(r)
		switch rpc, _ := rpcOf(r); {
		case err == nil:
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), callerKey{}, client)))
		case rpc != nil && errorWriter.IsSupported(r):
			w.Header().Set("WWW-Authenticate", challenge)
			_ = errorWriter.Write(w, r, err) // fails only if the client has disconnected
		default:
			writeError(w, err)
		}
	})
}

// challenge is the value of the WWW-Authenticate header.
const challenge = `Basic realm="ringkv", charset="UTF-8"`

// authenticate identifies the caller from the request's Authorization header.
func (s *service) authenticate(r *http.Request) (caller, *connect.Error) {
	users, client, authorization := s.access.Users(), caller{address: r.RemoteAddr, plaintext: r.TLS == nil}, r.Header.Get("Authorization")
	if users == access.Closed() {
		return client, notExecuted("this node has not received the cluster's user list yet: try again shortly, or use another node")
	}
	name, ok := "", false
	scheme, credentials, _ := strings.Cut(authorization, " ")
	switch known := strings.ToLower(scheme); {
	case known == "basic":
		user, password, _ := r.BasicAuth()      // malformed credentials fail to log in
		name = cmp.Or(user, access.DefaultName) // like AUTH with only a password
		client.user, ok = users.Login(name, password)
		client.password = access.CredentialOf(password)
	case known == "bearer":
		token := strings.TrimSpace(credentials)
		name = token[:max(strings.LastIndexByte(token, '.'), 0)]
		client.user, ok = users.LoginToken(token)
		client.password = access.CredentialOf(token)
	case users.Anonymous() == nil && authorization != "":
		s.audit.CountUnauthenticated()
		return client, unauthenticated(kvv1.Reason_REASON_NOAUTH, "unsupported Authorization scheme %.20q: use Basic with a username and "+
			"password, or Bearer with a token", scheme)
	case users.Anonymous() == nil:
		s.audit.CountUnauthenticated()
		return client, noAuth()
	default:
		return client, nil
	}
	switch {
	case ok:
		s.audit.LoggedIn(client.user, client.auditSource())
	case users.Mode() != cluster.AccessOpen: // an open cluster ignores invalid credentials
		select { // delay the response to slow down password guessing
		case <-time.After(s.audit.LoginFailed(users, name, client.auditSource())):
		case <-r.Context().Done():
		}
		return client, wrongPass()
	}
	return client, nil
}

func unauthenticated(reason kvv1.Reason, format string, args ...any) *connect.Error {
	return apiError(connect.CodeUnauthenticated, &kvv1.ErrorDetail{Reason: reason}, format, args...)
}

func wrongPass() *connect.Error {
	return unauthenticated(kvv1.Reason_REASON_WRONGPASS, "invalid username-password pair or user is disabled")
}

func noAuth() *connect.Error {
	return unauthenticated(kvv1.Reason_REASON_NOAUTH, "authentication required: send a username and password (Authorization: Basic) or a "+
		"token (Bearer)")
}

// currentUser returns the calling user with its current permissions, which may have changed since the request arrived.
func (s *service) currentUser(ctx context.Context) (*access.User, *connect.Error) {
	if s.access == nil {
		return access.Open().Anonymous(), nil
	}
	client, _ := ctx.Value(callerKey{}).(caller)
	user := client.userIn(s.access.Users())
	if user == nil {
		return nil, noAuth()
	}
	return user, nil
}
