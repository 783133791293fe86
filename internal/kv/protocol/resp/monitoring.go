package resp

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
)

const (
	// monitorArgBytes and monitorLineBytes limit how much MONITOR shows of an argument and of a command.
	monitorArgBytes  = 4 << 10
	monitorLineBytes = 64 << 10
)

// monitors is the set of clients that have sent MONITOR. They see the commands of this node's other clients. Queued
// commands appear at EXEC.
type monitors struct {
	count atomic.Int32 // lets commands skip the lock when there are no monitors

	mu      sync.RWMutex
	clients map[*conn]*monitorState // guarded by mu
}

// monitorState is the state of a client that has sent MONITOR.
type monitorState struct {
	// sentScriptNotice is set once the client was notified that commands called by scripts are not shown.
	sentScriptNotice atomic.Bool
}

func (m *monitors) add(c *conn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.clients == nil {
		m.clients = map[*conn]*monitorState{}
	}
	m.clients[c] = new(monitorState)
	m.count.Store(int32(len(m.clients)))
	c.isMonitor.Store(true)
}

func (m *monitors) remove(c *conn) {
	if !c.isMonitor.Load() {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.clients, c)
	m.count.Store(int32(len(m.clients)))
	c.isMonitor.Store(false)
}

// broadcast sends a line to all monitors except source.
func (m *monitors) broadcast(source *conn, line []byte, isScript bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	shared := source.server.newMessage(line)
	defer shared.release()
	for c, to := range m.clients {
		if c == source {
			continue
		}
		c.pushShared(shared)
		if isScript && to.sentScriptNotice.CompareAndSwap(false, true) {
			when, _, _ := bytes.Cut(line, []byte{' '})
			c.push(append(bytes.Clone(when), " [0 lua] \"commands called by scripts are not shown\"\r\n"...))
		}
	}
}

var monitorSpec = catalog.Commands.Lookup([]byte("monitor"))

// MONITOR
func monitor(c *conn, _ [][]byte, r *command.Reply) {
	if !c.user.MayReadAll(monitorSpec) {
		denied := &access.Denied{User: c.user.Name(), Reason: access.ReasonKey, AllKeys: true, Command: monitorSpec.FullName}
		c.server.audit.Denied(denied, c.auditSource())
		r.Error("NOPERM No permissions to read all keys, which 'monitor' requires")
		return
	}
	c.server.monitors.add(c)
	r.OK()
}

// mayMonitor reports whether user has the permissions that MONITOR requires.
func mayMonitor(user *access.User) bool {
	return user.Check(0, monitorSpec, [][]byte{[]byte(monitorSpec.Name)}) == nil && user.MayReadAll(monitorSpec)
}

// feedMonitors reports a command that is about to execute. For EXEC it first reports the queued commands.
func (c *conn) feedMonitors(spec *command.Spec, args [][]byte) {
	database := int(c.database.Load())
	if spec == execSpec && c.multi != nil && !c.multi.aborted {
		database = c.feedMonitorsQueued(database)
	}
	spec, args = command.ClientCommand(spec, args)
	c.feedMonitorsCommand(databaseAfter(database, spec, args), spec, args)
}

// databaseAfter returns the database that is selected after a command.
func databaseAfter(database int, spec *command.Spec, args [][]byte) int {
	if spec == selectSpec {
		if n, ok := command.DatabaseArg(args[1], "", new(command.Reply)); ok {
			return n
		}
	}
	return database
}

// feedMonitorsQueued reports the queued commands and returns the database that is selected after them.
func (c *conn) feedMonitorsQueued(database int) int {
	var keyed [][][]byte
	c.multi.keyed.Each(func(spec *command.Spec, args [][]byte) bool {
		_, args = command.ClientCommand(spec, slices.Clone(args))
		keyed = append(keyed, args)
		return true
	})
	for _, q := range c.multi.queue {
		args := q.args
		if args == nil {
			args, keyed = keyed[0], keyed[1:]
		}
		database = databaseAfter(database, q.spec, args)
		c.feedMonitorsCommand(database, q.spec, args)
	}
	return database
}

// feedMonitorsCommand reports one command. Like Redis, it omits admin commands.
func (c *conn) feedMonitorsCommand(database int, spec *command.Spec, args [][]byte) {
	if spec.Flags&command.Admin != 0 {
		return
	}
	now := time.Now().UnixMicro()
	line := fmt.Appendf(nil, "+%d.%06d [%d %s]", now/1e6, now%1e6, database, c.remote)
	for i, a := range command.Redacted(args) {
		if len(line) > monitorLineBytes {
			line = fmt.Appendf(line, ` "... (%d more arguments)"`, len(args)-i)
			break
		}
		line = appendQuoted(append(line, ' '), a)
	}
	c.server.monitors.broadcast(c, append(line, "\r\n"...), scripts.IsScriptCall(spec))
}

// appendQuoted appends arg, quoted as by Redis and redis-cli.
func appendQuoted(line, arg []byte) []byte {
	const hex = "0123456789abcdef"
	more := len(arg) - monitorArgBytes
	line = append(line, '"')
	for _, b := range arg[:min(len(arg), monitorArgBytes)] {
		switch {
		case b == '"' || b == '\\':
			line = append(line, '\\', b)
		case b == '\n':
			line = append(line, `\n`...)
		case b == '\r':
			line = append(line, `\r`...)
		case b == '\t':
			line = append(line, `\t`...)
		case b == '\a':
			line = append(line, `\a`...)
		case b == '\b':
			line = append(line, `\b`...)
		case b < ' ' || b > '~':
			line = append(line, '\\', 'x', hex[b>>4], hex[b&15])
		default:
			line = append(line, b)
		}
	}
	if more > 0 {
		line = append(append(line, "... ("...), strconv.Itoa(more)+" more bytes)"...)
	}
	return append(line, '"')
}
