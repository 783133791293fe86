package resp

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

const (
	errNoAuth = "NOAUTH Authentication required."
	// errNoAuthHello starts like the Redis error, because clients match on that prefix.
	errNoAuthHello = "NOAUTH HELLO must be called with the client already authenticated, or with credentials: HELLO 3 AUTH name password"
	// errNoUsersYet avoids WRONGPASS, which clients treat as permanent.
	errNoUsersYet    = "NOAUTH this node has not received the cluster's user list yet: try again shortly, or use another node"
	errProtected     = "DENIED " + access.ProtectedModeRefusal
	errWrongPassword = "WRONGPASS invalid username-password pair or user is disabled."
	errNoPassword    = "ERR AUTH <password> called without any password configured for the default user. " +
		"Are you sure your configuration is correct?"

	// maxFailedLogins is the number of failed logins after which a connection is closed.
	maxFailedLogins = 10
)

// identity is a client's authentication state. Its non-atomic fields are owned by the connection's driver.
type identity struct {
	users        *access.Users // the user list from which the other fields were derived
	user         *access.User  // the effective user; nil if the client must log in
	unrestricted bool          // the user has all permissions, so checks are skipped
	// isRemote is set if the client is never served without a login; see access.ProtectedMode. It does not change.
	isRemote bool
	// loginNowRequired is set if the client was served anonymously but must now log in.
	loginNowRequired bool
	failedLogins     int
	// login is the user that the client logged in as, or nil. Any goroutine may read it.
	login atomic.Pointer[access.User]
	proof atomic.Pointer[access.Credential] // identifies the password used for login
	// unauthenticatedSince is when the client started to need a login, in Unix nanoseconds, or 0 if it needs none.
	unauthenticatedSince atomic.Int64
	// changingUsers is set while the client changes users, so that it gets the reply before the change closes its own
	// connection.
	changingUsers atomic.Bool
}

// users returns the current user list.
func (s *Server) users() *access.Users {
	if s.options.Access == nil {
		return access.Open()
	}
	return s.options.Access.Users()
}

// refreshUser applies changes to the user list. If the client's login has been revoked, it marks the connection for
// closing and returns false.
func (c *conn) refreshUser() bool {
	now := c.server.users()
	if now == c.users {
		return c.user != nil || c.login.Load() == nil
	}
	c.users = now
	user := c.anonymousIn(now)
	if login := c.login.Load(); login != nil {
		if user = now.Current(login); user == nil {
			c.setUser(nil)
			c.closing = true
			return false
		}
		c.login.Store(user)
	}
	c.loginNowRequired = user == nil && (c.user != nil || c.loginNowRequired)
	c.setUser(user)
	return true
}

// setUser sets the client's effective user. A nil user has no permissions.
func (c *conn) setUser(user *access.User) {
	c.user, c.unrestricted = user, user != nil && user.Unrestricted()
	c.parser.unauthenticated = user == nil
	if user != nil {
		c.server.clearUnauthenticated(c)
	} else if c.unauthenticatedSince.Load() == 0 {
		c.unauthenticatedSince.Store(time.Now().UnixNano())
		c.server.unauthenticated.Add(1)
	}
}

// logIn authenticates the client, or returns an error reply. After many failed attempts the reply is delayed, without
// blocking other clients.
func (c *conn) logIn(name, password string) (errMsg string) {
	c.refreshUser()
	if c.isRefused() { // the default user would accept any password
		return errProtected
	}
	user, ok := c.users.Login(name, password)
	switch {
	case ok:
	case c.users == access.Closed():
		return errNoUsersYet
	case c.users.Revision() == 0: // no passwords exist, so there is nothing to throttle
		return errWrongPassword
	default:
		c.replyDelay = c.server.audit.LoginFailed(c.users, name, c.auditSource())
		if c.failedLogins++; c.failedLogins >= maxFailedLogins {
			c.closing = true
		}
		return errWrongPassword
	}
	c.server.audit.LoggedIn(user, c.auditSource())
	c.loginNowRequired = false
	c.login.Store(user)
	c.proof.Store(new(access.CredentialOf(password)))
	if user == c.users.Anonymous() { // equivalent to not logging in
		c.login.Store(nil)
	}
	c.setUser(user)
	return ""
}

// currentUser returns the client's effective user under the latest user list, or nil. Any goroutine may call it.
func (c *conn) currentUser() *access.User {
	now := c.server.users()
	if login := c.login.Load(); login != nil {
		return now.Current(login)
	}
	return c.anonymousIn(now)
}

// anonymousIn returns the user that the client acts as without a login, or nil. Any goroutine may call it.
func (c *conn) anonymousIn(users *access.Users) *access.User {
	if c.isRemote {
		return nil
	}
	return users.Anonymous()
}

// isRefused reports whether protected mode keeps the client from logging in.
func (c *conn) isRefused() bool { return c.isRemote && c.users.Anonymous() != nil }

// refusalOr returns errMsg, unless protected mode refuses the client. Unlike in Redis, the connection stays open then: libraries ignore
// errors in their handshake, and would report only that the connection was lost.
func (c *conn) refusalOr(errMsg string) string {
	if c.isRefused() {
		return errProtected
	}
	return errMsg
}

// hasOldPassword reports whether the user has a newer password than the one that the client logged in with. Any
// goroutine may call it.
func (c *conn) hasOldPassword() bool {
	proof := c.proof.Load()
	if proof == nil || c.login.Load() == nil {
		return false
	}
	now := c.currentUser()
	return now != nil && now.IsOutdated(*proof)
}

// userName returns the user name that CLIENT LIST shows. Any goroutine may call it.
func (c *conn) userName() string {
	if login := c.login.Load(); login != nil {
		return login.Name()
	}
	return access.DefaultName
}

// auditSource describes the client for the audit log.
func (c *conn) auditSource() access.Source {
	context := "toplevel"
	if c.multi != nil {
		context = "multi"
	}
	return access.Source{Address: c.remote, Plaintext: !c.port.tls, Context: context, Client: func() string { return c.describe(time.Now()) }}
}

// denies reports whether the client lacks permission for a command, and if so sets c.rejection. spec is nil if args did
// not resolve to a command.
func (c *conn) denies(spec *command.Spec, args [][]byte) bool {
	return c.deniesIn(c.currentDatabase(), spec, args)
}

// deniesTranslated is denies for a backend command, after which the client may have selected another database. Such a command
// runs in database 0 unless its keys say otherwise.
func (c *conn) deniesTranslated(spec *command.Spec, args [][]byte) bool {
	return c.deniesIn(0, spec, args)
}

// deniesIn is denies for a command that was sent in the given database.
func (c *conn) deniesIn(database int, spec *command.Spec, args [][]byte) bool {
	if c.user == nil {
		if known := catalog.Commands.Lookup(args[0]); known != nil && known.Flags&command.NoAuth != 0 {
			return false
		}
		c.server.audit.CountUnauthenticated()
		c.rejection.Reset()
		c.rejection.Error(c.refusalOr(errNoAuth))
		// Client libraries log in when they connect, so closing makes one that has the password use it.
		c.closing = c.closing || c.loginNowRequired
		return true
	}
	if spec == nil {
		return false
	}
	err := checkPermissions(c.user, database, spec, args)
	if err == nil {
		return false
	}
	spec, _ = command.ClientCommand(spec, args)
	c.lastCommand.Store(spec) // ACL LOG shows it
	if denied := (*access.Denied)(nil); errors.As(err, &denied) {
		c.server.audit.Denied(denied, c.auditSource())
	}
	c.rejection.Reset()
	c.rejection.Error(err.Error())
	return true
}

// recordScriptDenials adds the commands that the scripts of a call were denied to ACL LOG.
func (c *conn) recordScriptDenials(call *command.Call) {
	from := c.auditSource()
	from.Context = "lua"
	for _, d := range call.Out.Denials.Decode() {
		denied := &access.Denied{User: c.userName(), Reason: access.Reason(d.Reason), Command: d.Command}
		switch denied.Reason {
		case access.ReasonKey:
			denied.Key, denied.AllKeys = d.Object, d.Object == ""
		case access.ReasonChannel:
			denied.Channel = d.Object
		default:
			denied.Database = d.Object
		}
		c.server.audit.Denied(denied, from)
	}
	call.Out.Denials = nil
}

// checkPermissions authorizes a command that was sent in the given database. If its keys have their stored names, as they do after
// translation or when an importer sends them to the cluster port, those names determine the databases instead.
func checkPermissions(user *access.User, database int, spec *command.Spec, args [][]byte) error {
	sent, sentArgs := command.ClientCommand(spec, args)
	if !user.HasDatabaseRules() || !slices.ContainsFunc(args, ring.HasDatabasePrefix) {
		return user.Check(database, sent, sentArgs)
	}
	keys := spec.KeyArgs(args)
	if !slices.ContainsFunc(keys, func(k command.KeyArg) bool { return ring.HasDatabasePrefix(args[k.Index]) }) {
		return user.Check(database, sent, sentArgs)
	}
	var checked command.DatabaseSet
	for _, k := range keys {
		database := ring.Database(args[k.Index])
		if database >= ring.Databases {
			return &access.Denied{User: user.Name(), Reason: access.ReasonDatabase, Command: sent.FullName}
		}
		if checked.Has(database) {
			continue
		}
		if err := user.Check(database, sent, sentArgs); err != nil {
			return err
		}
		checked = checked.With(database)
	}
	return nil
}

// recheckPermissions authorizes a delayed group again, because users may have changed in the meantime.
func (c *conn) recheckPermissions() {
	g, before := &c.group, c.users
	if c.refreshUser(); c.users == before || c.unrestricted {
		return
	}
	step := g.lastStep() // a delayed group has one command
	g.remote = slices.DeleteFunc(g.remote, func(call *command.Call) bool {
		if step.forbidden != nil {
			if !step.forbidden() {
				return false
			}
			call.Spec = step.spec
			g.finishedSteps++
		} else if !c.deniesTranslated(call.Spec, call.Args) {
			return false
		}
		call.Out.Buf = append(call.Out.Buf[:0], c.rejection.Buf...)
		call.Finish()
		return true
	})
}
