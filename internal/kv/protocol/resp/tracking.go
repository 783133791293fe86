package resp

import (
	"bytes"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/protocol/tracking"
)

// trackingState is a connection's CLIENT TRACKING state. It is owned by the driver, except for redirectBroken.
type trackingState struct {
	conn     *conn
	client   *tracking.Client
	prefixes []string // for broadcast mode
	// redirect is the ID of the client that receives invalidations, or 0 for this client.
	redirect                         uint64
	broadcast, optIn, optOut, noLoop bool
	// cachingSet records that CLIENT CACHING was sent for the next command.
	cachingSet     bool
	redirectBroken atomic.Bool // the redirect target has disconnected
}

// newTracker returns a tracker for b, or nil if b cannot report changes to keys.
func newTracker(b Backend) *tracking.Tracker {
	if source, ok := b.(tracking.Source); ok {
		return tracking.New(source)
	}
	return nil
}

// trackingCounts returns the size of the tracking table.
func (s *Server) trackingCounts() (c tracking.Counts) {
	if s.tracker != nil {
		c = s.tracker.Counts()
	}
	return c
}

// trackedReads are the reads of a call whose results the client may cache.
type trackedReads struct {
	keys       [][]byte
	undeclared bool // a script may read other keys
}

func (r *trackedReads) add(spec *command.Spec, args [][]byte) {
	r.keys, r.undeclared = keysRead(r.keys, spec, args), r.undeclared || spec.RunsUndeclaredScript(args)
}

// tracksReads reports whether the client may cache the result of its next command.
func (t *trackingState) tracksReads() bool {
	return !t.optIn && !t.optOut || t.optIn && t.cachingSet || t.optOut && !t.cachingSet
}

// track is register for a call whose reads are all tracked, or none.
func (t *trackingState) track(call *command.Call) {
	var reads trackedReads
	if t.tracksReads() {
		reads.add(call.Spec, call.Args)
	}
	t.register(call, reads)
}

// register registers a backend call with the tracker if the client may cache its result or must be notified of its writes.
func (t *trackingState) register(call *command.Call, reads trackedReads) {
	keys, undeclared := reads.keys, reads.undeclared
	changed := t.keysChanged(call.Spec, call.Args)
	clears := !t.noLoop && deletesAll(call.Spec, call.Args)
	if len(keys)+len(changed) > 0 || undeclared || clears || t.noLoop && call.Spec.IsWrite() {
		w := t.client.Begin(keys, call.Spec.IsWrite())
		w.Change(changed)
		if undeclared {
			w.MayReadUndeclared()
		}
		if clears {
			w.Clear()
		}
		call.Observer = w
		call.ReadAny = false // a stale replica could return a value whose invalidation was already sent
	}
}

// deletesAll reports whether a command is FLUSHALL or FLUSHDB.
func deletesAll(spec *command.Spec, args [][]byte) bool {
	if !spec.IsWrite() {
		return false
	}
	asked, _ := command.ClientCommand(spec, args)
	return asked != nil && (asked.FullName == "flushall" || asked.FullName == "flushdb")
}

// keysChanged returns the keys that a command modifies, if the client wants invalidations for its own writes. It
// excludes scripts and transactions, whose invalidations arrive slightly later, like those for other clients' writes.
func (t *trackingState) keysChanged(spec *command.Spec, args [][]byte) (keys [][]byte) {
	if t.noLoop || t.broadcast || !spec.IsWrite() || spec.Program != nil || strings.HasPrefix(spec.Name, "ringkv.run") {
		return nil
	}
	for _, k := range spec.KeyArgs(args) {
		if _, writes := k.Flags.Permissions(); writes {
			keys = append(keys, args[k.Index])
		}
	}
	return keys
}

// keysRead appends the keys that a command or its nested commands read. A script that may read at all is assumed to read all of
// its keys.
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
	isScript := strings.HasPrefix(spec.Name, "ringkv.run")
	if isScript && scripts.MayRead(spec, args) || spec.Flags&(command.ReadOnly|command.Internal) == command.ReadOnly {
		for _, k := range spec.KeyArgs(args) {
			keys = append(keys, args[k.Index])
		}
	}
	return keys
}

// endTracked finishes tracking a call. It is called once the reply's position in the output is fixed.
func endTracked(call *command.Call) {
	if w, ok := call.Observer.(*tracking.Call); ok {
		if call.Layout.Converted {
			w.KeysMoved()
		}
		w.End(call.Out.IsError() && !errorDependsOnData(call, w))
	}
}

// errorDependsOnData reports whether a call's error may result from the keys that it read. As in Redis, they are then tracked, because
// the client may learn as much from the error as from a value.
func errorDependsOnData(call *command.Call, w *tracking.Call) bool {
	code, _, _ := bytes.Cut(call.Out.Buf[1:], []byte(" "))
	switch {
	case call.Spec.Group == scriptingGroup:
		return string(code) != "NOSCRIPT" && w.MayHaveRun()
	case call.Spec.Flags&command.ReadOnly != 0:
		return slices.Contains([]string{"ERR", "WRONGTYPE", "NOGROUP"}, string(code))
	}
	return false
}

// afterCommand clears CLIENT CACHING, which applies to a single command or transaction.
func (t *trackingState) afterCommand(spec *command.Spec) {
	if t.conn.multi == nil && (spec == nil || !strings.HasPrefix(spec.FullName, "client|")) {
		t.cachingSet = false
	}
}

// invalidationChannel is the channel on which RESP2 clients receive invalidations, over a separate connection.
const invalidationChannel = "__redis__:invalidate"

// invalidate sends an invalidation for keys, or for all keys if keys is nil. Any goroutine may call it.
func (t *trackingState) invalidate(keys []string) {
	to, s := t.conn, t.conn.server
	if t.redirect != 0 {
		to = s.openConn(t.redirect)
	}
	if to == nil {
		t.redirectBroken.Store(true)
		if t.conn.protocolVersion() >= 3 {
			r := command.Reply{Buf: []byte(">2\r\n"), Proto: 3}
			r.BulkString("tracking-redir-broken")
			r.Int(int64(t.redirect))
			t.conn.push(r.Buf)
		}
		return
	}
	r := command.Reply{Proto: to.protocolVersion()}
	switch {
	case r.Proto >= 3:
		r.Buf = append(r.Buf, ">2\r\n"...)
		r.BulkString("invalidate")
	case t.redirect != 0 && to.isSubscribed():
		r.Buf = append(r.Buf, ">3\r\n"...)
		r.BulkString("message")
		r.BulkString(invalidationChannel)
	default:
		return // a RESP2 client could not distinguish the message from a reply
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

// protocolVersion returns the client's RESP version. Any goroutine may call it.
func (c *conn) protocolVersion() uint8 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.attrs.proto
}

// clientOptions returns the options of the state's tracking client.
func (t *trackingState) clientOptions() tracking.Options {
	return tracking.Options{NoLoop: t.noLoop, Invalidate: t.invalidate, MaySee: t.conn.maySeeKey}
}

// stopTracking ends CLIENT TRACKING.
func (c *conn) stopTracking() {
	if c.tracking != nil {
		c.tracking.client.Remove()
		c.tracking = nil
		c.sharedTracking.Store(nil)
	}
}
