package resp

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/access"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
)

// changeTime is how long a change of users may take: longer than an election.
const changeTime = 15 * time.Second

const whyUsers = "users cannot be changed: this server has only the default user, with all permissions"

// ACL SETUSER username [rule ...]
func aclSetUser(c *conn, args [][]byte, r *command.Reply) {
	c.changeUsers(cluster.ChangeUsers{Set: []cluster.SetUser{{Name: string(args[2]), Rules: texts(args[3:])}}}, r,
		func(r *command.Reply) { r.OK() })
}

// ACL DELUSER username [username ...]
func aclDelUser(c *conn, args [][]byte, r *command.Reply) {
	names := texts(args[2:])
	slices.Sort(names)
	names = slices.Compact(names)
	there, users := 0, c.server.users()
	for _, name := range names {
		if users.User(name) != nil {
			there++
		}
	}
	c.changeUsers(cluster.ChangeUsers{Delete: names}, r, func(r *command.Reply) { r.Int(int64(there)) })
}

func texts(args [][]byte) []string {
	out := make([]string, len(args))
	for i, a := range args {
		out[i] = string(a)
	}
	return out
}

// requirePassword is CONFIG SET requirepass: the password of the user default, without which
// nobody is served; empty: he needs none.
func (c *conn) requirePassword(password string, r *command.Reply, done func(*command.Reply)) {
	change := cluster.ChangeUsers{Set: []cluster.SetUser{{Name: access.DefaultName, Rules: []string{"nopass"}}}}
	if password != "" {
		change.Mode, change.Set[0].Rules = cluster.AccessRequired, []string{"resetpass", ">" + password}
	}
	c.changeUsers(change, r, done)
}

// changeUsers answers when a change is in force on all nodes, with done if there was no error.
// What the client sent after it waits for that.
func (c *conn) changeUsers(change cluster.ChangeUsers, r *command.Reply, done func(*command.Reply)) {
	keeper := c.server.options.Access
	if keeper == nil {
		r.Error("ERR " + whyUsers)
		return
	}
	change.By = c.user.Name()
	anonymous := c.login.Load() == nil
	c.changing.Store(true)
	later := c.answerLater(r, func(r *command.Reply) {
		defer c.changing.Store(false)
		ctx, cancel := context.WithTimeout(context.Background(), changeTime)
		defer cancel()
		status, err := keeper.ChangeUsers(ctx, change)
		if err != nil {
			r.Error(errorText(err))
			return
		}
		c.server.auditChange(change, status.Revision, c.remote)
		if anonymous {
			c.login.Store(provenBy(change, keeper.Users()))
		}
		done(r)
	})
	if !later {
		c.changing.Store(false)
		r.Error("ERR users cannot be changed inside MULTI: send the command separately")
		return
	}
	c.group.alone = true
}

// provenBy returns the user default if somebody who was him without a login has just given him the
// password without which nobody is: who sets a password knows it, and is not shut out by it.
func provenBy(c cluster.ChangeUsers, now *access.Users) *access.User {
	if now.Anonymous() != nil {
		return nil
	}
	for _, s := range c.Set {
		for _, rule := range s.Rules {
			if password, is := strings.CutPrefix(rule, ">"); is && s.Name == access.DefaultName {
				if user, ok := now.Login(s.Name, password); ok {
					return user
				}
			}
		}
	}
	return nil
}

// errorText is an error as clients are told: its first word is a kind.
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
		s.audit.Changed("a user was changed", c.By, revision, "user", u.Name, "rules", access.RulesShown(u.Rules), "address", address)
	}
	if len(c.Delete) > 0 {
		s.audit.Changed("users were deleted", c.By, revision, "users", c.Delete, "address", address)
	}
}
