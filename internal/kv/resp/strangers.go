package resp

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/access"
)

// loginTimeout is how long a client that must log in may stay connected without doing so.
const loginTime = time.Minute

// limitUnauthenticated closes the oldest unauthenticated connection when such connections use more than half of the
// client limit, so that they cannot lock out clients with valid credentials. The caller holds mu.
func (s *Server) makeRoom(newest *conn) {
	if newest.strangerSince.Load() == 0 {
		return
	}
	s.waiting = append(s.waiting, newest)
	if s.strangers.Load() <= max(s.maxConnections.Load()/2, 1) {
		return
	}
	for len(s.waiting) > 1 {
		oldest := s.waiting[0]
		s.waiting = s.waiting[1:]
		if oldest.strangerSince.Load() != 0 {
			oldest.wire.Close()
			return
		}
	}
}

// clearUnauthenticated stops counting a client as unauthenticated after it has logged in or disconnected. It returns
// false if the client was not counted.
func (s *Server) noStranger(c *conn) bool {
	if c.strangerSince.Swap(0) == 0 {
		return false
	}
	s.strangers.Add(-1)
	return true
}

// pruneAwaitingLogin removes the clients that have logged in or disconnected from awaitingLogin.
func (s *Server) forgetLoggedIn() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = slices.DeleteFunc(s.waiting, func(c *conn) bool { return c.strangerSince.Load() == 0 })
}

// usersChanged closes the connections whose login was revoked, or that lost permission for a subscription or for
// MONITOR. A client blocked on a key that is now forbidden gets an error. For other clients the new permissions apply
// from their next command.
func (s *Server) usersChanged(now *access.Users) {
	for _, c := range s.connections() {
		c.flushBroadcastCache()
		if login := c.login.Load(); login != nil && now.Current(login) == nil && !c.changing.Load() {
			c.wire.Close()
		} else if user := c.userNow(); c.monitors.Load() && (user == nil || !maySee(user)) {
			c.wire.Close()
		} else if c.isSubscribed() {
			if user == nil || !s.subscriptions.mayKeep(c, user) {
				c.wire.Close()
			}
		} else {
			c.endForbidden()
		}
	}
}

// anonymousClients returns the number of clients that sent commands without logging in, and are connected or
// disconnected within the last one to two minutes.
func (s *Server) withoutLogin() int64 {
	n := s.stats.anonymousLeft.Load() + s.stats.anonymousLeftBefore.Load()
	for _, c := range s.connections() {
		if c.isAnonymous() {
			n++
		}
	}
	return n
}

func (c *conn) isAnonymous() bool { return c.login.Load() == nil && c.lastCommand.Load() != nil }
