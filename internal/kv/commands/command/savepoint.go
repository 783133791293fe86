package command

// savepoint is the state before a transaction that may have to be undone. Either release or fail must follow.
type savepoint struct {
	writes   bool
	messages int
	lookups  Lookups
	reply    ReplyMark
}

func (c *Context) savepoint(writes bool, r *Reply) savepoint {
	if writes {
		c.Store.Begin()
	}
	return savepoint{writes: writes, messages: len(c.Messages), lookups: c.Lookups, reply: r.Mark()}
}

// release keeps what the transaction has done.
func (s savepoint) release(c *Context) {
	if s.writes {
		c.Store.Commit()
	}
}

// fail undoes the transaction, and replaces its reply with an error.
func (s savepoint) fail(c *Context, r *Reply, message string) {
	if s.writes {
		c.Store.Rollback()
	}
	c.Messages, c.Lookups = c.Messages[:s.messages], s.lookups
	r.Rewind(s.reply)
	r.Error(message)
}
