package resp

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/access"
	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/command"
)

const (
	errNoAuth = "NOAUTH Authentication required."
	// errNoAuthHello begins as that of Redis, by which clients know it.
	errNoAuthHello = "NOAUTH HELLO must be called with the client already authenticated, or with credentials: HELLO 3 AUTH name password"
	// errNoUsersYet is no WRONGPASS, which clients take for the last word.
	errNoUsersYet    = "NOAUTH this node has not received the cluster's user list yet: try again shortly, or use another node"
	errWrongPassword = "WRONGPASS invalid username-password pair or user is disabled."
	errNoPassword    = "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?"

	// maxFailedLogins is after how many failed logins a connection ends.
	maxFailedLogins = 10
)

// identity is who a client is. Its fields belong to the connection's driver, except for login and
// strangerSince.
type identity struct {
	users *access.Users // by which the rest was decided
	user  *access.User  // whose rights the client has; nil: nobody's, it has to log in
	free  bool          // the user may do everything, so there is nothing to check
	// displaced: the client was served without a login, and has to log in by now.
	displaced bool
	// failed counts failed logins.
	failed int
	// login is as whom the client has logged in; nil: it has not. Any goroutine may look at it.
	login atomic.Pointer[access.User]
	proof atomic.Pointer[access.Proof] // of that login
	// strangerSince is since when the client has to log in, in Unix nanoseconds; 0: it need not.
	strangerSince atomic.Int64
	// changing: the client is changing users, and hears of it before its own connection ends.
	changing atomic.Bool
}

// users returns who may use the cluster now.
func (s *Server) users() *access.Users {
	if s.options.Access == nil {
		return access.Open()
	}
	return s.options.Access.Users()
}

// knowUsers takes note of users that have changed. It returns false if the client's own login has
// ended: then the connection does, too.
func (c *conn) knowUsers() bool {
	now := c.server.users()
	if now == c.users {
		return c.user != nil || c.login.Load() == nil
	}
	c.users = now
	user := now.Anonymous()
	if login := c.login.Load(); login != nil {
		if user = now.Current(login); user == nil {
			c.become(nil)
			c.closing = true
			return false
		}
		c.login.Store(user)
	}
	c.displaced = user == nil && (c.user != nil || c.displaced)
	c.become(user)
	return true
}

// become gives the client the rights of a user; nil: none.
func (c *conn) become(user *access.User) {
	c.user, c.free = user, user != nil && user.Unrestricted()
	c.parser.stranger = user == nil
	if user != nil {
		c.server.noStranger(c)
	} else if c.strangerSince.Load() == 0 {
		c.strangerSince.Store(time.Now().UnixNano())
		c.server.strangers.Add(1)
	}
}

// logIn makes the client a user, if the password is right, and returns the error reply if not. That
// is held back when there were many like it: the reply of this client, and nothing else.
func (c *conn) logIn(name, password string) (problem string) {
	c.knowUsers()
	user, ok := c.users.Login(name, password)
	switch {
	case ok:
	case c.users == access.Closed():
		return errNoUsersYet
	case c.users.Revision() == 0: // there is nothing to guess
		return errWrongPassword
	default:
		c.nap = c.server.audit.LoginFailed(c.users, name, c.from())
		if c.failed++; c.failed >= maxFailedLogins {
			c.closing = true
		}
		return errWrongPassword
	}
	c.server.audit.LoggedIn(user, c.from())
	c.displaced = false
	c.login.Store(user)
	c.proof.Store(new(access.ProofOf(password)))
	if user == c.users.Anonymous() { // everybody is, so it says nothing
		c.login.Store(nil)
	}
	c.become(user)
	return ""
}

// userNow returns whose rights the client has at this moment, or nil. Any goroutine may call it.
func (c *conn) userNow() *access.User {
	now := c.server.users()
	if login := c.login.Load(); login != nil {
		return now.Current(login)
	}
	return now.Anonymous()
}

// hasOldPassword tells whether the client's user has got a newer password since than the client
// came with. Any goroutine may call it.
func (c *conn) hasOldPassword() bool {
	proof := c.proof.Load()
	if proof == nil || c.login.Load() == nil {
		return false
	}
	now := c.userNow()
	return now != nil && now.IsOld(*proof)
}

// userName is how CLIENT LIST calls the client's user. Any goroutine may call it.
func (c *conn) userName() string {
	if login := c.login.Load(); login != nil {
		return login.Name()
	}
	return access.DefaultName
}

// from says where the client is, for the account of refusals.
func (c *conn) from() access.From {
	context := "toplevel"
	if c.multi != nil {
		context = "multi"
	}
	return access.From{Address: c.remote, Bare: !c.port.tls, Context: context, Client: func() string { return c.describe(time.Now()) }}
}

// mayNot tells whether the client may not execute a command, and makes the refusal. The spec is nil
// if there is none for the arguments.
func (c *conn) mayNot(spec *command.Spec, args [][]byte) bool {
	if c.user == nil {
		if known := catalog.Commands.Lookup(args[0]); known != nil && known.Flags&command.NoAuth != 0 {
			return false
		}
		c.server.audit.NoLogin()
		c.refusal.Reset()
		c.refusal.Error(errNoAuth)
		// Libraries log in when they connect, so one that knows the password will now.
		c.closing = c.closing || c.displaced
		return true
	}
	if spec == nil {
		return false
	}
	spec, args = command.Asked(spec, args)
	err := c.user.Check(spec, args)
	if err == nil {
		return false
	}
	c.lastCommand.Store(spec) // ACL LOG shows it
	if denied := (*access.Denied)(nil); errors.As(err, &denied) {
		c.server.audit.Denied(denied, c.from())
	}
	c.refusal.Reset()
	c.refusal.Error(err.Error())
	return true
}

// checkAgain checks what was held back once more: the users may have changed meanwhile.
func (c *conn) checkAgain() {
	g, before := &c.group, c.users
	if c.knowUsers(); c.users == before || c.free {
		return
	}
	g.remote = slices.DeleteFunc(g.remote, func(call *command.Call) bool {
		if g.step.forbidden != nil {
			if !g.step.forbidden() {
				return false
			}
			call.Spec, g.step.done = g.step.spec, nil
		} else if !c.mayNot(call.Spec, call.Args) {
			return false
		}
		call.Out.Buf = append(call.Out.Buf[:0], c.refusal.Buf...)
		call.Finish()
		return true
	})
}
