package httpapi

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/tasks"
)

// Sessions authenticates browser users: they log in once with a name and password, and are then identified by a cookie.
// Sessions are local to the node and do not survive a restart. The cookie is honored only by handlers wrapped with
// Guard, not by the public API.
type Sessions struct {
	service *service
	cookie  string
	now     func() time.Time

	mu   sync.Mutex
	open map[string]*session // by the cookie's value; guarded by mu
}

type session struct {
	user              *access.User
	created, lastUsed time.Time
}

const (
	sessionIdleTimeout = time.Hour // an open page keeps its session active
	sessionLifetime    = 12 * time.Hour
	maxSessions        = 1000
	maxLoginBody       = 64 << 10
)

// NewSessions returns the session store for a node. The cookie name includes the node ID, because nodes on one host
// share cookies.
func NewSessions(id cluster.NodeID, provider access.Provider, audit *access.Audit) *Sessions {
	return &Sessions{
		service: &service{access: provider, audit: audit}, cookie: "ringkv-" + id.Short(), now: time.Now, open: map[string]*session{},
	}
}

// sessionJSON names the logged-in user or, if there is none, says whether a login is required or possible.
type sessionJSON struct {
	User     string `json:"user,omitempty"`
	Needed   bool   `json:"needed"`
	Possible bool   `json:"possible,omitempty"`
}

// ServeHTTP returns the current user (GET), logs in with a JSON body of user and password (POST), or logs out (DELETE).
func (s *Sessions) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	switch r.Method {
	case http.MethodGet:
		users := s.service.access.Users()
		client := sessionJSON{Needed: users.Anonymous() == nil, Possible: users.Mode() != cluster.AccessOpen || len(users.All()) > 1}
		if user := s.userOf(r); user != nil {
			client = sessionJSON{User: user.Name()}
		}
		writeJSON(w, http.StatusOK, client)
	case http.MethodPost:
		s.logIn(w, r)
	case http.MethodDelete:
		if c, err := r.Cookie(s.cookie); err == nil {
			s.mu.Lock()
			delete(s.open, c.Value)
			s.mu.Unlock()
		}
		s.setCookie(w, r, "")
		w.WriteHeader(http.StatusNoContent)
	default:
		methodNotAllowed(w, r, "GET, POST, DELETE")
	}
}

func (s *Sessions) logIn(w http.ResponseWriter, r *http.Request) {
	var given struct{ User, Password string }
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxLoginBody)).Decode(&given); err != nil {
		writeError(w, invalid("the body is not {\"user\": …, \"password\": …}: %v", err))
		return
	}
	r.SetBasicAuth(cmp.Or(given.User, access.DefaultName), given.Password)
	client, err := s.service.authenticate(r)
	if err != nil {
		writeJSON(w, http.StatusUnauthorized, errorOf(err)) // no challenge, or browsers would show their own login dialog
		return
	}
	if client.user == nil { // an open cluster ignores a wrong password, but the login form should report it
		delay := s.service.audit.LoginFailed(s.service.access.Users(), given.User, client.auditSource())
		_ = tasks.Sleep(r.Context(), delay) // a client that has left reads no reply
		writeJSON(w, http.StatusUnauthorized, errorOf(wrongPass()))
		return
	}
	value := rand.Text()
	s.mu.Lock()
	s.evict()
	now := s.now()
	s.open[value] = &session{user: client.user, created: now, lastUsed: now}
	s.mu.Unlock()
	s.setCookie(w, r, value)
	writeJSON(w, http.StatusOK, sessionJSON{User: client.user.Name()})
}

// evict removes expired sessions and, if the limit is still reached, the least recently used one. The caller must hold
// mu.
func (s *Sessions) evict() {
	now, oldest := s.now(), ""
	for value, open := range s.open {
		if open.expired(now) {
			delete(s.open, value)
		} else if oldest == "" || open.lastUsed.Before(s.open[oldest].lastUsed) {
			oldest = value
		}
	}
	if len(s.open) >= maxSessions {
		delete(s.open, oldest)
	}
}

func (s *session) expired(now time.Time) bool {
	return now.Sub(s.lastUsed) > sessionIdleTimeout || now.Sub(s.created) > sessionLifetime
}

// setCookie sets a session cookie that scripts and other sites cannot use. An empty value deletes the cookie.
func (s *Sessions) setCookie(w http.ResponseWriter, r *http.Request, value string) {
	c := &http.Cookie{Name: s.cookie, Value: value, Path: ConsolePath, HttpOnly: true, Secure: r.TLS != nil, SameSite: http.SameSiteStrictMode}
	if value == "" {
		c.MaxAge = -1
	}
	http.SetCookie(w, c)
}

// userOf returns the user of the request's session with its current permissions, or nil if there is no valid session.
func (s *Sessions) userOf(r *http.Request) *access.User {
	c, err := r.Cookie(s.cookie)
	if err != nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	open, now := s.open[c.Value], s.now()
	if open == nil {
		return nil
	}
	user := s.service.access.Users().Current(open.user)
	if user == nil || open.expired(now) {
		delete(s.open, c.Value)
		return nil
	}
	open.lastUsed = now
	return user
}

// ConsolePath is the path of the console. Session cookies are scoped to it.
const ConsolePath = "/console/"

// Guard passes a request to next, with its user in the context, if it has a valid session or no login is required. If
// words is not empty, the user must also be permitted to run that Redis command.
func (s *Sessions) Guard(next http.Handler, words ...string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx := context.WithValue(r.Context(), callerKey{}, caller{user: s.userOf(r), address: r.RemoteAddr, plaintext: r.TLS == nil})
		_, err := s.service.currentUser(ctx)
		if err == nil && len(words) > 0 {
			err = s.service.authorizeCommand(ctx, anyDatabase, words...)
		}
		if err != nil {
			status := http.StatusForbidden
			if err.Code() == connect.CodeUnauthenticated {
				status = http.StatusUnauthorized
			}
			writeJSON(w, status, errorOf(err)) // without a challenge, as above
			return
		}
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

// CanRun reports whether the user of a request that passed Guard may run a Redis command.
func (s *Sessions) CanRun(ctx context.Context, words ...string) bool {
	user, err := s.service.currentUser(ctx)
	return err == nil && checkCommand(user, anyDatabase, words...) == nil
}
