package resp

import (
	"strings"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/tracking"
)

// tracked is what CLIENT TRACKING has set on a connection. It belongs to the driver, but for isBroken.
type tracked struct {
	conn     *conn
	client   *tracking.Client
	prefixes []string // with broadcast
	// redirect is the number of the connection that is told; 0: this one.
	redirect                          uint64
	broadcast, optIn, optOut, isQuiet bool
	// given: CLIENT CACHING was sent for what comes next.
	given    bool
	isBroken atomic.Bool // nobody has that number any more
}

// trackedBy returns what a server needs to track for its clients; nil if the backend cannot tell who
// changes what.
func trackedBy(b Backend) *tracking.Tracker {
	if source, ok := b.(tracking.Source); ok {
		return tracking.New(source)
	}
	return nil
}

// tracks returns how much is remembered of what clients have read.
func (s *Server) tracks() (c tracking.Counts) {
	if s.tracker != nil {
		c = s.tracker.Counts()
	}
	return c
}

// track has a call for the backend remembered, if the client may keep what it reads.
func (t *tracked) track(call *command.Call) {
	var keys [][]byte
	undeclared := false
	if !t.optIn && !t.optOut || t.optIn && t.given || t.optOut && !t.given {
		keys, undeclared = keysRead(nil, call.Spec, call.Args), call.Spec.RunsUndeclaredScript(call.Args)
	}
	changed := t.keysChanged(call.Spec, call.Args)
	clears := !t.isQuiet && deletesAll(call.Spec, call.Args)
	if len(keys)+len(changed) > 0 || undeclared || clears || t.isQuiet && call.Spec.IsWrite() {
		w := t.client.Begin(keys, call.Spec.IsWrite())
		w.Change(changed)
		if undeclared {
			w.MayReadUndeclared()
		}
		if clears {
			w.Clear()
		}
		call.Witness = w
		call.ReadAny = false // what is behind could have been told already
	}
}

// deletesAll tells whether a command is FLUSHALL or FLUSHDB.
func deletesAll(spec *command.Spec, args [][]byte) bool {
	if !spec.IsWrite() {
		return false
	}
	asked, _ := command.Asked(spec, args)
	return asked != nil && (asked.FullName == "flushall" || asked.FullName == "flushdb")
}

// keysChanged returns the keys that a command changes, if the client wants to hear of that. Scripts and transactions are
// none: a client hears of their changes a moment later, as of those of others.
func (t *tracked) keysChanged(spec *command.Spec, args [][]byte) (keys [][]byte) {
	if t.isQuiet || t.broadcast || !spec.IsWrite() || spec.Program != nil || strings.HasPrefix(spec.Name, "ringkv.run") {
		return nil
	}
	for _, k := range spec.KeyArgs(args) {
		if _, writes := k.Flags.Needs(); writes {
			keys = append(keys, args[k.Index])
		}
	}
	return keys
}

// keysRead appends the keys that a command reads, or that commands inside of it do. Nobody knows which
// of its keys a script reads, so it counts as reading all.
func keysRead(keys [][]byte, spec *command.Spec, args [][]byte) [][]byte {
	if spec.Program != nil {
		commands, ok := spec.Program(args)
		for args = nil; ok; {
			if args, ok = commands.Next(nil); ok && len(args) > 1 {
				if inner := catalog.Commands.Executable(args[1:]); inner != nil {
					keys = keysRead(keys, inner, args[1:])
				}
			}
		}
		return keys
	}
	if strings.HasPrefix(spec.Name, "ringkv.run") || spec.Flags&(command.ReadOnly|command.Internal) == command.ReadOnly {
		for _, k := range spec.KeyArgs(args) {
			keys = append(keys, args[k.Index])
		}
	}
	return keys
}

// endTracked is called when the reply to a call is behind all that the client has been sent.
func endTracked(call *command.Call) {
	if w, ok := call.Witness.(*tracking.Call); ok {
		w.End(call.Out.IsError())
	}
}

// passed notes that a command is on its way: CLIENT CACHING is about one command or transaction.
func (t *tracked) passed(spec *command.Spec) {
	if t.conn.multi == nil && (spec == nil || !strings.HasPrefix(spec.FullName, "client|")) {
		t.given = false
	}
}

// invalidationChannel is where clients that speak RESP2 are told, on another connection than their own.
const invalidationChannel = "__redis__:invalidate"

// tell has the client forget keys; nil: all. Any goroutine may call it.
func (t *tracked) tell(keys []string) {
	if t.broadcast && keys != nil {
		if keys = t.conn.knowable(keys); len(keys) == 0 {
			return
		}
	}
	to, s := t.conn, t.conn.server
	if t.redirect != 0 {
		s.mu.Lock()
		to = s.conns[t.redirect]
		s.mu.Unlock()
	}
	if to == nil {
		t.isBroken.Store(true)
		if t.conn.speaks() >= 3 {
			r := command.Reply{Buf: []byte(">2\r\n"), Proto: 3}
			r.BulkString("tracking-redir-broken")
			r.Int(int64(t.redirect))
			t.conn.push(r.Buf)
		}
		return
	}
	r := command.Reply{Proto: to.speaks()}
	switch {
	case r.Proto >= 3:
		r.Buf = append(r.Buf, ">2\r\n"...)
		r.BulkString("invalidate")
	case t.redirect != 0 && to.isSubscribed():
		r.Buf = append(r.Buf, ">3\r\n"...)
		r.BulkString("message")
		r.BulkString(invalidationChannel)
	default:
		return // it could not tell the message from a reply
	}
	if keys == nil {
		r.Null()
	} else {
		r.Array(len(keys))
		for _, key := range keys {
			r.BulkString(key)
		}
	}
	to.push(r.Buf)
}

// speaks returns the protocol version. Any goroutine may call it.
func (c *conn) speaks() uint8 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.about.proto
}

// stopTracking ends CLIENT TRACKING.
func (c *conn) stopTracking() {
	if c.tracked != nil {
		c.tracked.client.Remove()
		c.tracked = nil
		c.seenTracked.Store(nil)
	}
}
