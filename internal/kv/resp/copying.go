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

// A client such as redis-cli --rdb gets all keys in one file:
//
//	REPLCONF capa eof        it knows that a mark is the end, since nobody knows the length before
//	REPLCONF rdb-only 1
//	SYNC                     $EOF:mark, the file, the mark; then the connection ends
//
// A goroutine makes the file, piece by piece. A piece belongs to the goroutine as long as the connection
// has something open, and else to the connection, which has the client take it.

const (
	// pieceOfCopy is about how long a piece is.
	pieceOfCopy = 256 << 10
	// markDigits is how long the mark is.
	markDigits = 40
)

// copying is a file on its way to a client.
type copying struct {
	conn  *conn
	taken chan struct{} // holds a token when the client has all that there was
	ctx   context.Context
	stop  context.CancelFunc
	mark  string

	piece []byte // nil: the client has it
	over  bool   // that was all

	room []byte // for the next piece; the goroutine's own
}

// replConf is what a client has said about itself.
type replConf struct {
	knowsMark bool
	replica   bool // it wants to follow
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

// copyOn has the client take what there is of a file, and more of it made.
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

// run makes the file. It begins when the client has the replies to what it sent before.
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
		if cap(f.room) == 0 { // it has nothing yet, so it can be told
			r := command.Reply{Proto: 2}
			r.Error("ERR failed to create the RDB file: " + err.Error())
			f.room = r.Buf
			_ = f.hand() // the client has left otherwise
		}
	}
	if f.ctx.Err() == nil {
		f.over = true
		next() // who has the whole file may ask for another at once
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

// hand gives the client what there is, and returns when it has taken that.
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
