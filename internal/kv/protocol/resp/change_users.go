package resp

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// userChangeTimeout bounds a change to users. It is longer than an election.
const userChangeTimeout = 15 * time.Second

const msgUsersImmutable = "users cannot be changed: this server has only the default user, with all permissions"

// ACL SETUSER username [rule ...]
func aclSetUser(c *conn, args [][]byte, r *command.Reply) {
	user := cluster.SetUser{Name: string(args[2]), Rules: toStrings(args[3:])}
	if s := c.server; c.port.cluster {
		s.removedPasswords.observe(s.users)
		user.Rules = s.removedPasswords.repeatable(user.Name, user.Rules)
	}
	c.changeUsers(cluster.ChangeUsers{Set: []cluster.SetUser{user}}, r, func(r *command.Reply) { r.OK() })
}

// ACL DELUSER username [username ...]
func aclDelUser(c *conn, args [][]byte, r *command.Reply) {
	names := toStrings(args[2:])
	slices.Sort(names)
	names = slices.Compact(names)
	existing, users := 0, c.server.users()
	for _, name := range names {
		if users.User(name) != nil {
			existing++
		}
	}
	c.changeUsers(cluster.ChangeUsers{Delete: names}, r, func(r *command.Reply) { r.Int(int64(existing)) })
}

func toStrings(args [][]byte) []string {
	out := make([]string, len(args))
	for i, a := range args {
		out[i] = string(a)
	}
	return out
}

// requirePassword implements CONFIG SET requirepass. It sets the default user's password and requires all clients to
// authenticate. An empty password lets the default user log in without one.
func (c *conn) requirePassword(password string, r *command.Reply, done func(*command.Reply)) {
	change := cluster.ChangeUsers{Set: []cluster.SetUser{{Name: access.DefaultName, Rules: []string{"nopass"}}}}
	if password != "" {
		change.Mode, change.Set[0].Rules = cluster.AccessRequired, []string{"resetpass", ">" + password}
	}
	c.changeUsers(change, r, done)
}

// changeUsers applies a change and replies once all nodes have applied it. On success, done writes the reply. The
// client's later commands wait until then.
func (c *conn) changeUsers(change cluster.ChangeUsers, r *command.Reply, done func(*command.Reply)) {
	provider := c.server.options.Access
	if provider == nil {
		r.Error("ERR " + msgUsersImmutable)
		return
	}
	change.By = c.user.Name()
	before := c.users
	c.changingUsers.Store(true)
	later := c.replyAsync(r, func(r *command.Reply) {
		defer c.changingUsers.Store(false)
		ctx, cancel := context.WithTimeout(context.Background(), userChangeTimeout)
		defer cancel()
		status, err := provider.ChangeUsers(ctx, change)
		if err != nil {
			r.Error(errorText(err))
			return
		}
		c.server.auditChange(change, status.Revision, c.remote)
		c.keepLogin(before, change)
		done(r)
	})
	if !later {
		c.changingUsers.Store(false)
		r.Error("ERR users cannot be changed inside MULTI: send the command separately")
	}
}

// keepLogin lets a client continue after a change with which it has revoked its own login, or its anonymous access.
func (c *conn) keepLogin(before *access.Users, change cluster.ChangeUsers) {
	if c.currentUser() != nil {
		return
	}
	if user := c.server.users().AfterOwnChange(before, change.By, change); user != nil {
		c.login.Store(user)
	}
}

// errorText formats err as a Redis error, whose first word is the error code.
func errorText(err error) string {
	text := err.Error()
	kind, _, _ := strings.Cut(text, " ")
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return command.UnknownResult + " timed out waiting for all nodes to confirm the user change: it is safe to repeat the command"
	case len(kind) > 2 && strings.ToUpper(kind) == kind:
		return text
	}
	return "ERR " + text
}

func (s *Server) auditChange(c cluster.ChangeUsers, revision uint64, address string) {
	for _, u := range c.Set {
		s.audit.Changed("a user was changed", c.By, revision, "user", u.Name, "rules", access.RedactedRulesString(u.Rules), "address", address)
	}
	if len(c.Delete) > 0 {
		s.audit.Changed("users were deleted", c.By, revision, "users", c.Delete, "address", address)
	}
}
