package session

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

// shellConnection carries the Redis commands that the user enters in the shell, and no others. A connection that breaks is replaced by
// one with the same user and database. The transaction cannot be carried over, so its remaining commands are refused.
type shellConnection struct {
	conn *respclient.Conn // nil until the next command

	watching, InTransaction bool
	queued                  [][]string
	// aborted is set if the server has forgotten the watched keys or the transaction.
	aborted bool
}

var (
	errNotQueued = errors.New("not run, because the transaction was aborted: end it with DISCARD")
	errExecAbort = errors.New("nothing was run, because the transaction was aborted")
)

// SendInShell is like SendRedis, but uses the shell's connection.
func (s *Session) SendInShell(ctx context.Context, t target.Target, timeout time.Duration, words []string) (*respclient.Reply, error) {
	c, name := &s.Shell, strings.ToUpper(words[0])
	if c.conn != nil && !c.conn.IsIdle() { // after a failed send, the command's outcome would be unknown
		c.Close()
	}
	if c.aborted && (c.InTransaction || name == "MULTI") && name != "RESET" {
		return c.refuse(name)
	}
	var reply *respclient.Reply
	var err error
	if c.conn == nil {
		c.conn, err = s.ConnectRedis(ctx, t, "")
	}
	if err == nil {
		reply, err = exchange(ctx, c.conn, timeout, words)
	}
	if reply == nil {
		s.trackUnanswered(words)
	} else {
		s.TrackReply(words, reply)
	}
	return reply, err
}

// Close closes the connection, which aborts its transaction.
func (c *shellConnection) Close() {
	if c.conn != nil {
		_ = c.conn.Close() // no reply is awaited
	}
	c.conn, c.aborted = nil, c.watching || c.InTransaction
}

func (c *shellConnection) endTransaction() { *c = shellConnection{conn: c.conn} }

// refuse answers a command of an aborted transaction.
func (c *shellConnection) refuse(name string) (*respclient.Reply, error) {
	c.InTransaction = true
	c.Close() // it may watch keys that were added since
	switch name {
	case "DISCARD":
		c.endTransaction()
		return &respclient.Reply{Kind: respclient.Simple, Text: []byte("OK")}, nil
	case "EXEC":
		c.endTransaction()
		return nil, errExecAbort
	}
	return nil, errNotQueued
}

// trackUnanswered records a command that got no reply. The commands after it must not run as if it had never been entered.
func (s *Session) trackUnanswered(words []string) {
	c := &s.Shell
	switch strings.ToUpper(words[0]) {
	case "MULTI":
		c.InTransaction = true
	case "WATCH":
		c.watching = true
	case "EXEC", "DISCARD", "RESET":
		c.endTransaction()
	case "SELECT":
		if !c.InTransaction {
			s.trackSelect(words)
		}
	}
	c.Close()
}

// TrackReply records what a command has changed about the connection.
func (s *Session) TrackReply(words []string, reply *respclient.Reply) {
	c, name := &s.Shell, strings.ToUpper(words[0])
	switch {
	case c.InTransaction && name == "EXEC":
		queued := c.queued
		c.endTransaction()
		for i := range min(len(queued), len(reply.Elements)) {
			s.TrackReply(queued[i], &reply.Elements[i])
		}
	case reply.Err() != nil:
	case c.InTransaction && string(reply.Text) == "QUEUED":
		c.queued = append(c.queued, words)
	case name == "MULTI":
		c.InTransaction = true
	case name == "WATCH":
		c.watching = true
	case name == "DISCARD", name == "UNWATCH":
		c.endTransaction()
	case name == "RESET":
		c.endTransaction()
		s.Database, s.Resolved = 0, new(respclient.Login)
	case name == "SELECT":
		s.trackSelect(words)
	case name == "AUTH" && len(words) == 2:
		s.Resolved = &respclient.Login{Password: words[1]}
	case name == "AUTH" && len(words) == 3:
		s.Resolved = &respclient.Login{User: words[1], Password: words[2]}
	case name == "HELLO":
		s.trackHello(words)
	}
}

// trackSelect makes kvctl's own commands and later connections use the selected database.
func (s *Session) trackSelect(words []string) {
	var database databaseValue
	if len(words) == 2 && database.Set(words[1]) == nil {
		s.Database = int(database)
	}
}

// trackHello records the login of HELLO VERSION [AUTH USER PASSWORD] [SETNAME NAME], whose options come in any order.
func (s *Session) trackHello(words []string) {
	for i := 2; i+2 < len(words); i += 2 {
		if strings.EqualFold(words[i], "AUTH") {
			s.Resolved = &respclient.Login{User: words[i+1], Password: words[i+2]}
			i++
		}
	}
}
