package resp

import (
	"errors"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	ftcommands "github.com/ringkv/ringkv/internal/kv/commands/types/indexes"
	"github.com/ringkv/ringkv/internal/kv/protocol/ft"
)

const errSearchWithWrites = "ERR a transaction cannot both search and write: search first, and WATCH the keys that the writes depend on"

// readsIndex reports whether a command is a query. In a transaction, it runs after the other commands.
func readsIndex(spec *command.Spec) bool {
	return spec.Group == ftcommands.Group && spec.Flags&command.ReadOnly != 0
}

// indexChangeAdvice completes the error for a change of an index inside MULTI, which Redis allows. It is empty for other commands.
func indexChangeAdvice(spec *command.Spec) string {
	if spec.Group != ftcommands.Group {
		return ""
	}
	return ": change the index before or after it, or use a pipeline without MULTI"
}

// searchHandler returns the handler of an FT command.
func searchHandler(handle ft.Handler) handler {
	return func(c *conn, args [][]byte, r *command.Reply) {
		spec := catalog.Commands.Resolve(args, r)
		if errMsg := c.server.searchUnavailable(spec); errMsg != "" {
			r.Error(errMsg)
			return
		}
		session, source := c.searchSession(spec, args), c.auditSource()
		answer := func(r *command.Reply) {
			charge := c.chargerOf(r)
			session.OnReply = charge
			err := handle(session, args, r)
			charge()
			if denied := (*access.Denied)(nil); errors.As(err, &denied) {
				c.server.audit.Denied(denied, source)
			}
			if err != nil {
				r.Error(ft.ErrorReply(err))
			}
		}
		if !c.replyAsync(r, answer) {
			c.replyAfterExec(r, answer)
		}
	}
}

// chargerOf returns a function that charges what a reply has grown by to the connection, until the client has read it. Any goroutine may
// call it.
func (c *conn) chargerOf(r *command.Reply) func() {
	charged := max(cap(r.Buf), replySlack)
	return func() {
		if cap(r.Buf) > charged {
			c.backpressure.account.Force(int64(cap(r.Buf) - charged))
			charged = cap(r.Buf)
		}
	}
}

// searchUnavailable returns the error reply if the server cannot run an FT command, or "".
func (s *Server) searchUnavailable(spec *command.Spec) string {
	switch {
	case s.options.Backend.Format() == 0:
		return command.ErrNoCluster
	case s.options.Indexes == nil:
		return "ERR this server has no search indexes"
	case spec.IsWrite() && s.isStandby(): // otherwise the read with which a change begins would be refused
		return command.ErrStandbyWrite
	}
	return ""
}

// searchSession returns the connection's present state, for a command that runs on another goroutine.
func (c *conn) searchSession(spec *command.Spec, args [][]byte) *ft.Session {
	o := &c.server.options
	s := ft.NewSession(o.Indexes, c.user, c.currentDatabase(), spec, args)
	s.OnStandby, s.Client = c.readAny, &c.client
	s.IsFull = spec.Flags&command.DenyOOM != 0 && o.DataHeadroom != nil && o.DataHeadroom() <= 0
	return s
}
