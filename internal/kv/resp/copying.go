package resp

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/access"
	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/command"
)

// A client such as redis-cli --rdb downloads all keys as an RDB file:
//
//	REPLCONF capa eof        the client accepts an end marker, as the length is not known in advance
//	REPLCONF rdb-only 1
//	SYNC                     $EOF:mark, the file, the mark; then the connection is closed
//
// A goroutine produces the file in chunks. It owns the current chunk while conn.inFlight is nonzero. Otherwise the
// connection owns the chunk and sends it.

const (
	// rdbChunkBytes is the approximate size of a chunk.
	pieceOfCopy = 256 << 10
	// eofMarkLength is the length of the end marker.
	markDigits = 40
)

// rdbTransfer is an RDB file being sent to a client.
type copying struct {
	conn  *conn
	taken chan struct{} // signaled when all output so far has been sent
	ctx   context.Context
	stop  context.CancelFunc
	mark  string

	piece []byte // nil once handed to the socket
	over  bool   // no more chunks follow

	room []byte // the next chunk; owned by the goroutine
}

// replConf holds the options that a client has set with REPLCONF.
type replConf struct {
	knowsMark bool
	replica   bool // the client wants to replicate continuously
}

// REPLCONF option value [option value ...]
func replConfig(c *conn, args [][]byte, r *command.Reply) {
	for i := 1; i+1 < len(args); i += 2 {
		switch {
		case is(args[i], "CAPA"):
			c.replConf.knowsMark = c.replConf.knowsMark || is(args[i+1], "EOF")
		case !is(args[i], "RDB-ONLY"):
			c.replConf.replica = true
			r.Error("ERR " + whySync)
			return
		}
	}
	r.OK()
}

var syncSpec = catalog.Commands.Lookup([]byte("sync"))

// SYNC
func sendFile(c *conn, _ [][]byte, r *command.Reply) {
	s := c.server
	if !c.user.MayReadAll(syncSpec) {
		denied := &access.Denied{User: c.user.Name(), Reason: access.ReasonKey, AllKeys: true, Command: syncSpec.FullName}
		s.audit.Denied(denied, c.from())
		r.Error("NOPERM No permissions to read all keys, which 'sync' requires")
		return
	}
	switch {
	case s.options.WriteFile == nil || c.replConf.replica:
		r.Error("ERR " + whySync)
		return
	case !c.replConf.knowsMark:
		r.Error("ERR SYNC requires a client that sends REPLCONF capa eof, such as redis-cli --rdb")
		return
	case !s.copies.CompareAndSwap(false, true):
		r.Error("ERR this node is already sending an RDB file to another client: try again later, or use another node")
		return
	}
	mark := make([]byte, markDigits/2)
	rand.Read(mark) // never fails (crypto/rand, Go 1.24 and later)
	f := &copying{conn: c, taken: make(chan struct{}, 1), mark: hex.EncodeToString(mark)}
	f.ctx, f.stop = context.WithCancel(context.Background())
	c.copying, c.closing = f, true
	go f.run()
}

// continueRDBTransfer sends the current chunk and requests the next one.
func (c *conn) copyOn() need {
	f := c.copying
	for c.open.Load() == 0 {
		switch {
		case f.over || c.server.draining.Load():
			return needEnd
		case f.piece != nil:
			c.rest, f.piece = f.piece, nil
			if n := c.send(); n != nothing {
				return n
			}
		default:
			c.open.Store(1)
			f.taken <- struct{}{}
		}
	}
	return needCalls
}

// run produces the file. It starts once the replies to the client's earlier commands have been sent.
func (f *copying) run() {
	s := f.conn.server
	next := sync.OnceFunc(func() { s.copies.Store(false) })
	defer next()
	defer f.stop()
	if f.wait() != nil {
		return
	}
	err := s.options.WriteFile(f.ctx, f)
	if err == nil {
		_, err = f.Write([]byte(f.mark))
	}
	if err == nil {
		err = f.hand()
	}
	if err != nil && f.ctx.Err() == nil {
		s.options.Logger.Warn("RDB transfer to a client did not complete", "client", f.conn.id, "address", f.conn.remote, "error", err)
		if cap(f.room) == 0 { // nothing has been sent yet, so an error reply is still possible
			r := command.Reply{Proto: 2}
			r.Error("ERR failed to create the RDB file: " + err.Error())
			f.room = r.Buf
			_ = f.hand() // fails only if the client has disconnected
		}
	}
	if f.ctx.Err() == nil {
		f.over = true
		next() // a client that has the whole file may request another immediately
		f.conn.ended()
	}
}

// Write implements io.Writer.
func (f *copying) Write(b []byte) (int, error) {
	if cap(f.room) == 0 {
		f.room = append(make([]byte, 0, 2*pieceOfCopy), "$EOF:"+f.mark+"\r\n"...)
	}
	if f.room = append(f.room, b...); len(f.room) < pieceOfCopy {
		return len(b), nil
	}
	return len(b), f.hand()
}

// sendChunk hands the buffered data to the connection and waits until it is sent.
func (f *copying) hand() error {
	f.piece = f.room
	f.conn.ended()
	err := f.wait()
	f.room = f.room[:0]
	return err
}

func (f *copying) wait() error {
	select {
	case <-f.taken:
		return nil
	case <-f.ctx.Done():
		return f.ctx.Err()
	}
}
