package resp

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
)

// transaction holds the commands queued since MULTI. The keyed commands are combined into one backend command.
// Connection-scoped commands run locally when its reply arrives, and all replies are merged in queue order.
type transaction struct {
	queue []queuedCommand
	keyed command.Transaction
	reach scripts.Reach // of its commands; see conn.reachOf
	bytes int
	// overhead is the memory that the commands use beyond their bytes. overBudget is set if they were dropped for lack
	// of memory.
	overhead   int64
	overBudget error
	// proto and database are the protocol version and the database in effect after the commands queued so far.
	proto    uint8
	database int
	// aborted is set if a command was rejected, which makes EXEC fail. abortReason is the error, if the client has not
	// seen it yet.
	aborted       bool
	abortReason   string
	listsKeys     bool // it has one of the keyListingCommands
	pausedAsWrite bool // by CLIENT PAUSE WRITE
	// isSpecial is set if a command does more than use the keys that it names. values counts those that may return stored values.
	isSpecial bool
	values    int
	// searches is set if a command reads an index, and writes if one may write. A transaction cannot have both.
	searches, writes bool
	// user is the user against which the commands were authorized.
	user *access.User
	// unsent are the indexes in queue of the PUBLISH commands since the last script that may publish. hidden are the indexes in keyed
	// of the scripts that stand in for such commands; see publishBefore.
	unsent, hidden []int
}

// queuedCommand is a command of a transaction.
type queuedCommand struct {
	spec *command.Spec
	args [][]byte // nil if the command is in transaction.keyed
	sent bool     // a PUBLISH whose message a script sends
	// database is the database that is selected when the command runs.
	database int
	// keyedBefore is the number of commands in transaction.keyed that precede it.
	keyedBefore int
	// enablesTracking marks the CLIENT TRACKING command that conn.nextTracker belongs to.
	enablesTracking bool
}

var (
	execSpec  = catalog.Commands.Lookup([]byte("exec"))
	watchSpec = catalog.Commands.Lookup([]byte("watch"))
	watchRead = catalog.Commands.Lookup([]byte("ringkv.watch"))

	// immediate lists the commands that execute immediately inside MULTI.
	immediate = map[string]bool{
		"multi": true, "exec": true, "discard": true, "watch": true, "quit": true, "reset": true, "post": true, "host:": true,
	}
)

// abortTransaction makes EXEC fail after a command was rejected. If the rejected command is EXEC itself, the
// transaction is discarded immediately.
func (c *conn) abortTransaction(args [][]byte) {
	if is(args[0], "EXEC") && (c.multi != nil || c.user != nil) {
		c.endTransaction()
		reason := strings.TrimPrefix(string(c.rejection.Buf[1:]), "ERR ")
		c.rejection.Reset()
		c.rejection.Error("EXECABORT Transaction discarded because of: " + reason)
	} else if c.multi != nil {
		c.multi.aborted = true
	}
}

// queue adds a command to the transaction.
func (c *conn) queue(spec *command.Spec, args [][]byte, r *command.Reply) {
	t := c.multi
	if spec.Flags&command.NoMulti != 0 {
		r.Error("ERR Command not allowed inside a transaction" + indexChangeAdvice(spec))
		t.aborted = true
		return
	}
	if t.searches, t.writes = t.searches || readsIndex(spec), t.writes || spec.IsWrite(); t.searches && t.writes {
		r.Error(errSearchWithWrites)
		t.aborted = true
		return
	}
	reach := c.reachOf(spec, args)
	if c.port.cluster && spec.Scope != command.Connection && !spec.FitsTransaction() && reach == scripts.OnlyKeys {
		asked, _ := command.ClientCommand(spec, args)
		r.Error("ERR Command not allowed inside a transaction: '" + asked.FullName + "' does not operate on specific keys")
		t.aborted = true
		return
	}
	if c.port.cluster && !c.readAny && c.replyIfMoved(spec, args, r) {
		t.aborted = true
		return
	}
	for _, a := range args {
		t.bytes += len(a)
	}
	if t.bytes > c.server.options.MaxRequestBytes {
		r.Error("ERR the transaction is too large: its commands are " +
			"limited to " + strconv.Itoa(c.server.options.MaxRequestBytes) + " bytes")
		t.aborted = true
		return
	}
	if err := c.reserveQueue(t, len(args)); err != nil {
		r.Error("OOM " + err.Error())
		t.aborted = true
		return
	}
	entry := queuedCommand{database: t.database, keyedBefore: t.keyed.Len()}
	entry.spec, _ = command.ClientCommand(spec, args)
	if spec.Scope == command.Connection {
		entry.args = make([][]byte, len(args))
		for i, a := range args {
			entry.args[i] = bytes.Clone(a)
		}
		if spec.FullName == "hello" {
			if o, errMsg := parseHello(args, t.proto); errMsg == "" && c.hasValidCredentials(o) {
				t.proto = o.version
			}
		}
		if isPublish(spec) {
			t.unsent = append(t.unsent, len(t.queue))
		}
		if spec == selectSpec {
			t.queueSelect(c, args)
		}
	} else {
		c.publishBefore(spec, args)
		t.keyed.Add(spec, args, t.proto)
		t.reach = max(t.reach, reach)
		t.listsKeys = t.listsKeys || !entry.spec.HasKeys() && slices.Contains(keyListingCommands, entry.spec)
	}
	t.queue, t.pausedAsWrite = append(t.queue, entry), t.pausedAsWrite || c.isPausedAsWrite(spec)
	t.isSpecial = t.isSpecial || !c.usesOnlyItsKeys(spec, args)
	if !spec.IsWrite() || c.server.returnsValues[spec.ID] {
		t.values++
	}
	c.queued.Store(int32(len(t.queue)))
	c.queuedBytes.Store(int64(t.bytes))
	r.Simple("QUEUED")
}

// MULTI
func multi(c *conn, _ [][]byte, r *command.Reply) {
	if c.multi != nil {
		r.Error("ERR MULTI calls can not be nested")
		return
	}
	keyed := command.Transaction{OneSlot: c.port.cluster, OnePartition: c.server.hasOnePartition()}
	c.multi = &transaction{proto: c.proto, database: c.currentDatabase(), user: c.user, keyed: keyed}
	c.queued.Store(0)
	r.OK()
}

// DISCARD
func discard(c *conn, _ [][]byte, r *command.Reply) {
	if c.multi == nil {
		r.Error("ERR DISCARD without MULTI")
		return
	}
	c.endTransaction()
	r.OK()
}

// endTransaction clears the transaction and the watched keys, and returns the transaction.
func (c *conn) endTransaction() *transaction {
	t := c.multi
	c.multi = nil
	c.unwatchAll()
	c.queued.Store(notQueueing)
	c.queuedBytes.Store(0)
	return t
}

// notQueueing is the value of conn.queued outside a transaction.
const notQueueing = -1

// UNWATCH
func unwatch(c *conn, _ [][]byte, r *command.Reply) {
	c.unwatchAll()
	r.OK()
}

// WATCH key [key ...] inside MULTI. beginWatch handles all other cases.
func rejectWatchInMulti(_ *conn, _ [][]byte, r *command.Reply) {
	r.Error("ERR WATCH inside MULTI is not allowed")
}

// EXEC, when it needs no backend call.
func execLocal(c *conn, _ [][]byte, r *command.Reply) {
	if c.multi == nil {
		r.Error("ERR EXEC without MULTI")
		return
	}
	t := c.endTransaction()
	if t.abortReason != "" {
		r.Error("EXECABORT Transaction discarded because of: " + t.abortReason)
		return
	}
	if t.aborted {
		r.Error("EXECABORT Transaction discarded because of previous errors.")
		return
	}
	c.finishTransaction(t, nil, r)
}

// beginStep starts a backend call for WATCH or EXEC if one is needed, and reports whether it did.
func (c *conn) beginStep(spec *command.Spec, args [][]byte) bool {
	if t := c.multi; spec == execSpec && t != nil && t.user != c.user && c.deniesTransaction(t) {
		t.aborted, t.abortReason = true, strings.TrimSpace(string(c.rejection.Buf[1:]))
	}
	switch {
	case spec == watchSpec && c.multi == nil:
		c.beginWatch(args)
		return true
	case spec == execSpec && c.execNeedsBackend():
		c.beginExec()
		return true
	}
	return false
}

func (c *conn) execNeedsBackend() bool {
	return c.multi != nil && !c.multi.aborted && (c.multi.keyed.Len() > 0 || len(c.watched) > 0)
}

// beginWatch fetches the current state of the keys. A cluster client's watched keys must share a slot, so a previously
// watched key is included for that check.
func (c *conn) beginWatch(args [][]byte) {
	request := append([][]byte{[]byte(watchRead.Name)}, args[1:]...)
	if len(c.watched) > 0 {
		request = append(request, c.watched[0].Key)
	}
	c.submitStep(watchRead, request, step{spec: watchSpec, done: func(r *command.Reply) {
		tokens, ok := command.Tokens(r.Buf, len(request)-1)
		if !ok {
			return // an error
		}
		r.Reset()
		if err := c.reserveWatch(args[1:]); err != nil {
			r.Error("OOM " + err.Error())
			return
		}
		for i, key := range args[1:] {
			c.watch(command.Watched{Key: bytes.Clone(key), Token: tokens[i]})
		}
		r.OK()
	}, forbidden: func() bool { return c.denies(watchSpec, args) }})
}

// isWatched reports whether a key is watched. It indexes the keys once they are too many to search.
func (c *conn) isWatched(key []byte) bool {
	const fewKeys = 32
	if len(c.watched) < fewKeys {
		return slices.ContainsFunc(c.watched, func(w command.Watched) bool { return bytes.Equal(w.Key, key) })
	}
	if c.watchedKeys == nil {
		c.watchedKeys = map[string]bool{}
		for _, w := range c.watched {
			c.watchedKeys[string(w.Key)] = true
		}
	}
	return c.watchedKeys[string(key)]
}

// watch adds a key to the watched keys unless it is already there.
func (c *conn) watch(w command.Watched) {
	if c.isWatched(w.Key) {
		return
	}
	if c.watchedKeys != nil {
		c.watchedKeys[string(w.Key)] = true
	}
	c.watched = append(c.watched, w)
	c.isWatching.Store(true)
}

// usesOnlyItsKeys reports whether a command needs nothing but the keys that it names.
func (c *conn) usesOnlyItsKeys(spec *command.Spec, args [][]byte) bool {
	return spec.FitsTransaction() && !spec.MayAccessUndeclared && !c.isBarrier(spec, args) && namesKeys(spec, args)
}

// isOrdinaryExec reports whether a command is an EXEC that can share a group with other writes, or other reads. One with watched keys
// follows a read of its client anyway. A large one holds memory that the next would count as its own.
func (c *conn) isOrdinaryExec(spec *command.Spec) bool {
	t := c.multi
	if spec != execSpec || t == nil || t.keyed.Len() == 0 || t.isSpecial || t.aborted || t.user != c.user {
		return false
	}
	return len(c.watched) == 0 && c.tracking == nil && c.requests.queue.Reserved() == 0
}

func (c *conn) beginExec() {
	isOrdinary := c.isOrdinaryExec(execSpec)
	c.multi.keyed.Tentative = c.multi.reach != scripts.OnlyKeys
	spec, args := c.multi.keyed.Command(c.watched)
	proto := c.proto
	t := c.endTransaction()
	var track func(*command.Call)
	if slices.ContainsFunc(t.queue, changesTracking) {
		track = func(call *command.Call) { c.trackTransaction(t, call) }
	}
	call := c.submitStep(spec, args, step{spec: execSpec, track: track, isOrdinary: isOrdinary, done: func(r *command.Reply) {
		if elements, ok := command.Elements(r.Buf); ok && len(elements) == t.keyed.Len() {
			c.buildExecReply(t, t.withoutHidden(elements), proto, r)
			return
		}
		for _, kind := range []string{"-OOM ", "-DISKFULL ", "-ERR "} {
			if message := string(r.Buf); strings.HasPrefix(message, kind) {
				r.Reset()
				r.Error("EXECABORT Transaction discarded because of: " + message[1:])
			}
		}
	}, forbidden: func() bool { return c.deniesTransaction(t) }})
	c.group.values += t.values
	c.setNodeScope(call, t.reach)
}

// buildExecReply builds the EXEC reply from the replies to the keyed commands.
func (c *conn) buildExecReply(t *transaction, keyed [][]byte, proto uint8, r *command.Reply) {
	c.filterListings(t, keyed)
	if len(keyed) == len(t.queue) && !t.listsKeys {
		c.countQueued(t, keyed)
		return // r is already the complete reply
	}
	out := command.Reply{Buf: make([]byte, 0, len(r.Buf)+replySlack), Proto: proto}
	c.finishTransaction(t, keyed, &out)
	r.Take(out.Buf)
}

// finishTransaction executes the connection-scoped commands and appends the EXEC reply, merging in the replies to the
// keyed commands.
func (c *conn) finishTransaction(t *transaction, keyed [][]byte, r *command.Reply) {
	c.countQueued(t, keyed)
	r.Array(len(t.queue))
	run := statsBatch{shard: c.shard, took: time.Since(c.readAt)}
	for _, q := range t.queue {
		if q.args == nil {
			r.Buf = append(r.Buf, keyed[0]...)
			keyed = keyed[1:]
			continue
		}
		from := len(r.Buf)
		if q.sent {
			c.countReceivers(q, r)
		} else {
			c.server.handlers[q.spec.ID](c, q.args, r)
			c.chargeQueuedReply(r, from)
		}
		if q.enablesTracking {
			c.useNextTracker()
		}
		run.add(q.spec, r.Buf[from:])
	}
	if c.tracking != nil {
		c.tracking.afterCommand(execSpec)
	}
	run.flush()
	c.awaitLateReplies(r)
}

// countQueued adds the keyed commands to the statistics.
func (c *conn) countQueued(t *transaction, keyed [][]byte) {
	run := statsBatch{shard: c.shard, took: time.Since(c.readAt)}
	for _, q := range t.queue {
		if q.args != nil {
			continue
		}
		if keyed[0][0] == '-' {
			c.server.stats.countError(keyed[0])
		}
		run.add(q.spec, keyed[0])
		keyed = keyed[1:]
	}
	run.flush()
}

// deniesTransaction reports whether the client has lost permission for any queued command, and if so sets c.rejection.
// None of the commands is executed in that case.
func (c *conn) deniesTransaction(t *transaction) bool {
	if c.unrestricted {
		return false
	}
	for _, q := range t.queue {
		if q.args != nil && c.deniesIn(q.database, q.spec, q.args) {
			return true
		}
	}
	return !t.keyed.Each(func(spec *command.Spec, args [][]byte) bool { return !c.deniesTranslated(spec, args) })
}
