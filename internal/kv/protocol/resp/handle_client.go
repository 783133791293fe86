package resp

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

const errClientName = "ERR Client names cannot contain spaces, newlines or special characters."

// validName reports whether name has only printable characters and no spaces.
func validName(name []byte) bool {
	for _, b := range name {
		if b < '!' || b > '~' {
			return false
		}
	}
	return true
}

func (c *conn) setName(name []byte) {
	c.mu.Lock()
	c.attrs.name = string(name)
	c.mu.Unlock()
}

// CLIENT SETNAME name
func clientSetName(c *conn, args [][]byte, r *command.Reply) {
	if !validName(args[2]) {
		r.Error(errClientName)
		return
	}
	c.setName(args[2])
	r.OK()
}

// CLIENT GETNAME
func clientGetName(c *conn, _ [][]byte, r *command.Reply) {
	c.mu.Lock()
	name := c.attrs.name
	c.mu.Unlock()
	if name == "" {
		r.Null()
		return
	}
	r.BulkString(name)
}

// CLIENT SETINFO LIB-NAME name | LIB-VER version
func clientSetInfo(c *conn, args [][]byte, r *command.Reply) {
	var field *string
	switch {
	case is(args[2], "LIB-NAME"):
		field = &c.attrs.libName
	case is(args[2], "LIB-VER"):
		field = &c.attrs.libVersion
	default:
		r.Error("ERR Unrecognized option '" + string(args[2]) + "'")
		return
	}
	if !validName(args[3]) {
		r.Error("ERR " + strings.ToLower(string(args[2])) + " cannot contain spaces, newlines or special characters.")
		return
	}
	c.mu.Lock()
	*field = string(args[3])
	c.mu.Unlock()
	r.OK()
}

// CLIENT CAPA capability [capability ...]
func clientCapa(_ *conn, _ [][]byte, r *command.Reply) { r.OK() }

// CLIENT NO-EVICT ON | OFF
func clientNoEvict(c *conn, args [][]byte, r *command.Reply) { c.setFlag(&c.attrs.noEvict, args[2], r) }

// CLIENT NO-ORDER ON | OFF
func clientNoOrder(c *conn, args [][]byte, r *command.Reply) {
	c.setFlag(&c.attrs.noOrder, args[2], r)
	c.group.sealed = true // all calls of a group are ordered in the same way
}

// CLIENT NO-TOUCH ON | OFF
func clientNoTouch(c *conn, args [][]byte, r *command.Reply) { c.setFlag(&c.attrs.noTouch, args[2], r) }

func (c *conn) setFlag(flag *bool, arg []byte, r *command.Reply) {
	on := is(arg, "ON")
	if !on && !is(arg, "OFF") {
		syntaxError(r)
		return
	}
	c.mu.Lock()
	*flag = on
	c.mu.Unlock()
	r.OK()
}

// CLIENT REPLY ON | OFF | SKIP
func clientReply(c *conn, args [][]byte, r *command.Reply) {
	switch {
	case is(args[2], "ON"):
		c.replyOff, c.skip, c.skipNext = false, false, false
		r.OK()
	case is(args[2], "OFF"):
		c.replyOff = true
	case is(args[2], "SKIP"):
		c.skipNext = !c.replyOff
	default:
		syntaxError(r)
	}
}

// CLIENT INFO
func clientInfo(c *conn, _ [][]byte, r *command.Reply) { r.Verbatim(c.describe(time.Now()) + "\n") }

// CLIENT LIST [TYPE normal | master | replica | pubsub] [ID id [id ...]]
func clientList(c *conn, args [][]byte, r *command.Reply) {
	switch wanted := clientListFilter(args, r); {
	case wanted == nil:
	case c.seesSharedClients():
		c.replyWithSharedClients(args, c.server.describeClients(wanted), r)
	default:
		r.Verbatim(string(c.server.describeClients(wanted)))
	}
}

// clientListFilter parses the arguments of CLIENT LIST. On failure it writes an error reply and returns nil.
func clientListFilter(args [][]byte, r *command.Reply) func(*conn) bool {
	wanted := func(*conn) bool { return true }
	switch {
	case len(args) == 2:
	case len(args) == 4 && is(args[2], "TYPE"):
		ofType, ok := clientType(args[3], r)
		if !ok {
			return nil
		}
		wanted = ofType
	case len(args) > 3 && is(args[2], "ID"):
		ids := map[uint64]bool{}
		for _, a := range args[3:] {
			id, err := strconv.ParseUint(string(a), 10, 63)
			if err != nil || id == 0 {
				r.Error("ERR Invalid client ID")
				return nil
			}
			ids[id] = true
		}
		wanted = func(o *conn) bool { return ids[o.id] }
	default:
		syntaxError(r)
		return nil
	}
	return wanted
}

func (s *Server) describeClients(wanted func(*conn) bool) (lines []byte) {
	now := time.Now()
	for _, o := range s.openConns() {
		if wanted(o) {
			lines = append(append(lines, o.describe(now)...), '\n')
		}
	}
	return lines
}

// clientType returns a predicate that matches connections of the named type. The master and replica types match
// nothing.
func clientType(arg []byte, r *command.Reply) (ofType func(*conn) bool, ok bool) {
	switch {
	case is(arg, "NORMAL"):
		return func(c *conn) bool { return !c.isSubscribed() }, true
	case is(arg, "PUBSUB"):
		return (*conn).isSubscribed, true
	case is(arg, "MASTER"), is(arg, "REPLICA"), is(arg, "SLAVE"):
		return func(*conn) bool { return false }, true
	}
	r.Error("ERR Unknown client type '" + string(arg) + "'")
	return nil, false
}

// memory returns the bytes that a connection holds. Any goroutine may call it.
func (c *conn) memory() int64 {
	return c.unparsed.Load() + c.inputFree.Load() + c.outputCap.Load() + c.queuedBytes.Load() + c.pushes.pendingBytes.Load() +
		c.ahead.reserved()
}

// describe returns the connection's line in CLIENT LIST.
func (c *conn) describe(now time.Time) string {
	c.mu.Lock()
	a := c.attrs
	c.mu.Unlock()
	flags, queued, t, redirect := "", c.queued.Load(), c.sharedTracking.Load(), int64(-1)
	if t != nil {
		redirect = int64(t.redirect)
	}
	for _, f := range []struct {
		set  bool
		name string
	}{{c.isMonitor.Load(), "O"}, {a.readAny, "r"}, {c.isSubscribed(), "P"}, {queued != notQueueing, "x"}, {c.client.IsBlocked(), "b"},
		{a.noEvict, "e"}, {a.noTouch, "T"},
		{t != nil, "t"}, {t != nil && t.redirectBroken.Load(), "R"}, {t != nil && t.broadcast, "B"}} {
		if f.set {
			flags += f.name
		}
	}
	if flags == "" {
		flags = "N"
	}
	last := "NULL"
	if spec := c.lastCommand.Load(); spec != nil {
		last = spec.FullName
	}
	unparsed, inputFree, outputCap, queuedBytes := c.unparsed.Load(), c.inputFree.Load(), c.outputCap.Load(), c.queuedBytes.Load()
	writing, events := c.writing.Load()+c.ahead.replies.account.Reserved(), "r"
	if writing > 0 {
		events = "rw"
	}
	password := "" // Redis has no such field, so it appears only when set
	if c.hasOldPassword() {
		password = " password=old"
	}
	return fmt.Sprintf("id=%d addr=%s laddr=%s fd=-1 name=%s age=%d idle=%d flags=%s db=%d sub=%d psub=%d ssub=%d multi=%d "+
		"qbuf=%d qbuf-free=%d argv-mem=0 multi-mem=%d rbs=%d rbp=%d obl=%d oll=0 omem=%d tot-mem=%d events=%s cmd=%s user=%s "+
		"redir=%d resp=%d lib-name=%s lib-ver=%s%s",
		c.id, c.remote, c.local, a.name, int(now.Sub(c.createdAt).Seconds()),
		int(now.Sub(time.Unix(0, c.lastActive.Load())).Seconds()), flags, c.database.Load(),
		c.counts[kindChannel].Load(), c.counts[kindPattern].Load(), c.counts[kindShard].Load(), queued,
		unparsed, inputFree, queuedBytes, outputCap, outputCap, writing, c.pushes.pendingBytes.Load(), c.memory(), events, last, c.userName(),
		redirect, a.proto, a.libName, a.libVersion, password)
}
