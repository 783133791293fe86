package httpapi

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/tasks"
)

// Sessions authenticates browser users: they log in once with a name and password, and are then identified by a cookie.
// Sessions are local to the node and do not survive a restart. The cookie is honored only by handlers wrapped with
// Guard, not by the public API.
//
// A session ends for good when its password is revoked, or its user is kicked, disabled or deleted. Its requests in progress then lose
// all permissions.
type Sessions struct {
	service *service
	kicks   *access.Kicks
	cookie  string
	now     func() time.Time

	mu   sync.Mutex
	open map[string]*session // by the cookie's value; guarded by mu
}

type session struct {
	user              *access.User
	password          access.Credential
	created, lastUsed time.Time // lastUsed is guarded by Sessions.mu
	hasEnded          atomic.Bool
	unregister        func() // removes the session from Sessions.kicks
}

const (
	sessionIdleTimeout = time.Hour // an open page keeps its session active
	sessionLifetime    = 12 * time.Hour
	maxSessions        = 1000
	maxLoginBody       = 64 << 10
)

// NewSessions returns the session store for a node. The cookie name includes the node ID, because nodes on one host
// share cookies.
func NewSessions(id cluster.NodeID, provider access.Provider, audit *access.Audit, kicks *access.Kicks) *Sessions {
	s := &Sessions{
		service: &service{access: provider, audit: audit}, kicks: kicks, cookie: "ringkv-" + id.Short(), now: time.Now,
		open: map[string]*session{},
	}
	provider.OnUsers(s.endRevoked)
	return s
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
		if user := s.callerOf(r).user; user != nil {
			client = sessionJSON{User: user.Name()}
		}
		writeJSON(w, http.StatusOK, client)
	case http.MethodPost:
		s.logIn(w, r)
	case http.MethodDelete:
		if c, err := r.Cookie(s.cookie); err == nil {
			s.logOut(c.Value)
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
	s.open[value] = &session{
		user: client.user, password: client.password, created: now, lastUsed: now,
		unregister: s.kicks.Add(client.user.Name(), func() { s.logOut(value) }),
	}
	s.mu.Unlock()
	s.setCookie(w, r, value)
	writeJSON(w, http.StatusOK, sessionJSON{User: client.user.Name()})
}

// logOut ends the session that has a cookie's value, if there is one.
func (s *Sessions) logOut(value string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.end(value)
}

// end is logOut for a caller that holds mu.
func (s *Sessions) end(value string) {
	if open, ok := s.open[value]; ok {
		open.hasEnded.Store(true)
		open.unregister()
		delete(s.open, value)
	}
}

// endRevoked ends the sessions that a new user list does not admit, so that adding their password again does not revive them.
func (s *Sessions) endRevoked(users *access.Users) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for value, open := range s.open {
		if open.caller().userIn(users) == nil {
			s.end(value)
		}
	}
}

// evict removes expired sessions and, if the limit is still reached, the least recently used one. The caller must hold
// mu.
func (s *Sessions) evict() {
	now, oldest := s.now(), ""
	for value, open := range s.open {
		if open.expired(now) {
			s.end(value)
		} else if oldest == "" || open.lastUsed.Before(s.open[oldest].lastUsed) {
			oldest = value
		}
	}
	if len(s.open) >= maxSessions {
		s.end(oldest)
	}
}

func (s *session) caller() caller { return caller{user: s.user, password: s.password, session: s} }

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

// callerOf returns the login of the request's session. Its user is nil if there is no valid session.
func (s *Sessions) callerOf(r *http.Request) caller {
	c, err := r.Cookie(s.cookie)
	if err != nil {
		return caller{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	open, now := s.open[c.Value], s.now()
	if open == nil {
		return caller{}
	}
	client := open.caller()
	if client.userIn(s.service.access.Users()) == nil || open.expired(now) {
		s.end(c.Value)
		return caller{}
	}
	open.lastUsed = now
	return client
}

// ConsolePath is the path of the console. Session cookies are scoped to it.
const ConsolePath = "/console/"

// Guard passes a request to next, with its user in the context, if it has a valid session or no login is required. If
// words is not empty, the user must also be permitted to run that Redis command.
func (s *Sessions) Guard(next http.Handler, words ...string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		client := s.callerOf(r)
		client.address, client.plaintext, client.inConsole = r.RemoteAddr, r.TLS == nil, true
		ctx := context.WithValue(r.Context(), callerKey{}, client)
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
		if client.session != nil { // a stream must not outlive its session
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, sessionLifetime-s.now().Sub(client.session.created))
			defer cancel()
		}
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

// CanRun reports whether the user of a request that passed Guard may run a Redis command.
func (s *Sessions) CanRun(ctx context.Context, words ...string) bool {
	user, err := s.service.currentUser(ctx)
	return err == nil && checkCommand(user, anyDatabase, words...) == nil
}
