package resp

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/access"
)

// loginTime is how long a client may be connected that has to log in and does not.
const loginTime = time.Minute

// makeRoom ends the connection that has been without its login for longest, when such have half of
// all places: so strangers cannot keep out who has a password. The caller holds the lock.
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

// noStranger takes a client out of their number that has logged in or left. It returns false if it
// was none.
func (s *Server) noStranger(c *conn) bool {
	if c.strangerSince.Swap(0) == 0 {
		return false
	}
	s.strangers.Add(-1)
	return true
}

// forgetLoggedIn drops those from the strangers who are none any more.
func (s *Server) forgetLoggedIn() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = slices.DeleteFunc(s.waiting, func(c *conn) bool { return c.strangerSince.Load() == 0 })
}

// usersChanged ends the connections whose login has ended, and those that may no longer hear what they have
// subscribed to, or what MONITOR shows. Who waits for elements of a key that is forbidden now is told so. Others
// learn of their new rights with their next command.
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

// withoutLogin returns how many clients have sent commands without a login: those that are
// connected, and those that have left within the last minute or two.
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
