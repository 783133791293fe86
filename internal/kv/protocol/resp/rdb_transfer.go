package resp

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

// A client such as redis-cli --rdb downloads all keys as an RDB file:
//
//	REPLCONF capa eof        the client accepts an end marker, as the length is not known in advance
//	REPLCONF rdb-only 1
//	SYNC                     $EOF:mark, the file, the mark; then the connection is closed
//
// redis-cli --cluster backup understands the end marker without saying so. It sends only CLUSTER NODES and later SYNC to each node,
// and expects that node's keys. It gets the slots that it was shown, so that no key is missing if a leader changes in between.
//
// A goroutine produces the file in chunks. It owns the current chunk while conn.inFlight is nonzero. Otherwise the
// connection owns the chunk and sends it.

const (
	// rdbChunkBytes is the approximate size of a chunk.
	rdbChunkBytes = 256 << 10
	// eofMarkLength is the length of the end marker.
	eofMarkLength = 40
)

// RDBFilter selects the keys of an RDB file, which always has the function libraries. The zero value selects all keys.
type RDBFilter struct {
	NoKeys bool
	// Slots, if not nil, selects the slots that this node serves in that topology.
	Slots *topology.Topology
}

// Has reports whether a stored key is selected.
func (f RDBFilter) Has(key []byte) bool {
	return !f.NoKeys && (f.Slots == nil || f.Slots.Serves(ring.ClientSlot(key)))
}

// rdbTransfer is an RDB file being sent to a client.
type rdbTransfer struct {
	conn     *conn
	consumed chan struct{} // signaled when all output so far has been sent
	ctx      context.Context
	stop     context.CancelFunc
	mark     string
	filter   RDBFilter

	chunk []byte // nil once handed to the socket
	done  bool   // no more chunks follow

	buf []byte // the next chunk; owned by the goroutine
}

// replConf holds what a client has done to prepare for SYNC.
type replConf struct {
	supportsEOFMark bool
	replica         bool // the client wants to replicate continuously
	functionsOnly   bool
	shown           *topology.Topology // the last one that the client has asked for, or nil
}

// REPLCONF option value [option value ...]
func replConfig(c *conn, args [][]byte, r *command.Reply) {
	for i := 1; i+1 < len(args); i += 2 {
		switch {
		case is(args[i], "CAPA"):
			c.replConf.supportsEOFMark = c.replConf.supportsEOFMark || is(args[i+1], "EOF")
		case is(args[i], "RDB-FILTER-ONLY") && is(args[i+1], "FUNCTIONS"):
			c.replConf.functionsOnly = true
		case !is(args[i], "RDB-ONLY"):
			c.replConf.replica = true
			r.Error("ERR " + msgNoReplication)
			return
		}
	}
	r.OK()
}

var syncSpec = catalog.Commands.Lookup([]byte("sync"))

// SYNC
func syncRDB(c *conn, _ [][]byte, r *command.Reply) {
	s := c.server
	if !c.user.MayReadAll(syncSpec) {
		denied := &access.Denied{User: c.user.Name(), Reason: access.ReasonKey, AllKeys: true, Command: syncSpec.FullName}
		s.audit.Denied(denied, c.auditSource())
		r.Error("NOPERM No permissions to read all keys, which 'sync' requires")
		return
	}
	filter := RDBFilter{NoKeys: c.replConf.functionsOnly}
	if !c.replConf.supportsEOFMark {
		filter.Slots = c.replConf.shown
	}
	switch {
	case s.options.WriteRDB == nil || c.replConf.replica:
		r.Error("ERR " + msgNoReplication)
		return
	case !c.replConf.supportsEOFMark && filter.Slots == nil:
		r.Error("ERR SYNC requires a client that sends REPLCONF capa eof, such as redis-cli --rdb")
		return
	case !s.sendingRDB.CompareAndSwap(false, true):
		r.Error("ERR this node is already sending an RDB file to another client: try again later, or use another node")
		return
	}
	mark := make([]byte, eofMarkLength/2)
	rand.Read(mark) // never fails (crypto/rand, Go 1.24 and later)
	f := &rdbTransfer{conn: c, consumed: make(chan struct{}, 1), mark: hex.EncodeToString(mark), filter: filter}
	f.ctx, f.stop = context.WithCancel(context.Background())
	c.rdbTransfer, c.closing = f, true
	go f.run()
}

// continueRDBTransfer sends the current chunk and requests the next one.
func (c *conn) continueRDBTransfer() need {
	f := c.rdbTransfer
	for c.inFlight.Load() == 0 {
		switch {
		case f.done || c.server.draining.Load():
			return needClose
		case f.chunk != nil:
			c.unsent, f.chunk = f.chunk, nil
			if n := c.send(); n != needNothing {
				return n
			}
		default:
			c.inFlight.Store(1)
			f.consumed <- struct{}{}
		}
	}
	return needCalls
}

// run produces the file. It starts once the replies to the client's earlier commands have been sent.
func (t *rdbTransfer) run() {
	s := t.conn.server
	release := sync.OnceFunc(func() { s.sendingRDB.Store(false) })
	defer release()
	defer t.stop()
	if t.wait() != nil {
		return
	}
	err := s.options.WriteRDB(t.ctx, t, t.filter)
	if err == nil {
		_, err = t.Write([]byte(t.mark))
	}
	if err == nil {
		err = t.sendChunk()
	}
	if err != nil && t.ctx.Err() == nil {
		s.options.Logger.Warn("RDB transfer to a client did not complete", "client", t.conn.id, "address", t.conn.remote, "error", err)
		if cap(t.buf) == 0 { // nothing has been sent yet, so an error reply is still possible
			r := command.Reply{Proto: 2}
			r.Error("ERR failed to create the RDB file: " + err.Error())
			t.buf = r.Buf
			_ = t.sendChunk() // fails only if the client has disconnected
		}
	}
	if t.ctx.Err() == nil {
		t.done = true
		release() // a client that has the whole file may request another immediately
		t.conn.finishInFlight()
	}
}

// Write implements io.Writer.
func (t *rdbTransfer) Write(b []byte) (int, error) {
	if cap(t.buf) == 0 {
		t.buf = append(make([]byte, 0, 2*rdbChunkBytes), "$EOF:"+t.mark+"\r\n"...)
	}
	if t.buf = append(t.buf, b...); len(t.buf) < rdbChunkBytes {
		return len(b), nil
	}
	return len(b), t.sendChunk()
}

// sendChunk hands the buffered data to the connection and waits until it is sent.
func (t *rdbTransfer) sendChunk() error {
	t.chunk = t.buf
	t.conn.finishInFlight()
	err := t.wait()
	t.buf = t.buf[:0]
	return err
}

func (t *rdbTransfer) wait() error {
	select {
	case <-t.consumed:
		return nil
	case <-t.ctx.Done():
		return t.ctx.Err()
	}
}
