package resp

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

// loginTimeout is how long a client that must log in may stay connected without doing so.
const loginTimeout = time.Minute

// limitUnauthenticated closes the oldest unauthenticated connection when such connections use more than half of the
// client limit, so that they cannot lock out clients with valid credentials. The caller holds mu.
func (s *Server) limitUnauthenticated(newest *conn) {
	if newest.unauthenticatedSince.Load() == 0 {
		return
	}
	s.awaitingLogin = append(s.awaitingLogin, newest)
	if s.unauthenticated.Load() <= max(s.maxConnections.Load()/2, 1) {
		return
	}
	for len(s.awaitingLogin) > 1 {
		oldest := s.awaitingLogin[0]
		s.awaitingLogin = s.awaitingLogin[1:]
		if oldest.unauthenticatedSince.Load() != 0 {
			oldest.close()
			return
		}
	}
}

// clearUnauthenticated stops counting a client as unauthenticated after it has logged in or disconnected. It returns
// false if the client was not counted.
func (s *Server) clearUnauthenticated(c *conn) bool {
	if c.unauthenticatedSince.Swap(0) == 0 {
		return false
	}
	s.unauthenticated.Add(-1)
	return true
}

// pruneAwaitingLogin removes the clients that have logged in or disconnected from awaitingLogin.
func (s *Server) pruneAwaitingLogin() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.awaitingLogin = slices.DeleteFunc(s.awaitingLogin, func(c *conn) bool { return c.unauthenticatedSince.Load() == 0 })
}

// usersChanged closes the connections whose login was revoked, or that lost permission for a subscription or for
// MONITOR. A client blocked on a key that is now forbidden gets an error. For other clients the new permissions apply
// from their next command.
func (s *Server) usersChanged(now *access.Users) {
	s.removedPasswords.observe(s.users)
	for _, c := range s.connections() {
		c.flushBroadcastCache()
		if login := c.login.Load(); login != nil && now.Current(login) == nil && !c.changingUsers.Load() {
			c.close()
		} else if user := c.currentUser(); c.isMonitor.Load() && (user == nil || !mayMonitor(user)) {
			c.close()
		} else if c.isSubscribed() {
			if user == nil || !s.subscriptions.mayKeep(c, user) {
				c.close()
			}
		} else {
			c.unblockIfForbidden()
		}
	}
}

// anonymousClients returns the number of clients that sent commands without logging in, and are connected or
// disconnected within the last one to two minutes.
func (s *Server) anonymousClients() int64 {
	n := s.stats.anonymousLeft.Load() + s.stats.anonymousLeftBefore.Load()
	for _, c := range s.connections() {
		if c.isAnonymous() {
			n++
		}
	}
	return n
}

func (c *conn) isAnonymous() bool { return c.login.Load() == nil && c.lastCommand.Load() != nil }
