package indexes

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/search/wire"
)

// cursorRequest is the name of the peer request RINGKV.CURSOR read. The parts of its outcome are a flag for more rows, and the rows.
const cursorRequest = "RINGKV.CURSOR"

const (
	// MaxCursors limits the open cursors of a node.
	MaxCursors = 10_000
	// The ID of a cursor has a digest of its node above that many random bits, because clients pool their connections. It fits in 53 bits,
	// which every client can represent.
	randomBits, nodeBits = 33, 20
	// maxPageBytes ends a page early.
	maxPageBytes = 16 << 20
)

// ErrNoCursor is the error of Redis for a cursor that has ended or expired.
var ErrNoCursor = errors.New("Cursor not found") //nolint:staticcheck // see above

// cursors holds the results of this node's aggregations until their clients have read them.
type cursors struct {
	config *Config
	peers  *peerCalls

	mu   sync.Mutex
	open map[uint64]*cursor
}

type cursor struct {
	owner     string
	rows      []execute.Row
	count     int
	maxIdle   time.Duration
	expiresAt int64 // monotonic
	account   budget.Account
}

// ownerOf identifies who may use a cursor: its user, on the same index.
func ownerOf(caller *indexapi.Caller, d *schema.Definition) string {
	return fmt.Sprintf("%q %d %q", caller.User, d.Database, d.Name)
}

func digestOf(node cluster.NodeID) uint64 {
	return uint64(crc32.ChecksumIEEE([]byte(node))) % (1 << nodeBits)
}

func sizeOf(rows []execute.Row) (bytes int64) {
	for _, row := range rows {
		bytes += int64(cap(row)) + 24
	}
	return bytes
}

// take removes the next page.
func (c *cursor) take(count int) []execute.Row {
	n := 0
	for bytes := 0; n < min(count, len(c.rows)) && bytes < maxPageBytes; n++ {
		bytes += len(c.rows[n])
	}
	page := append([]execute.Row{}, c.rows[:n]...)
	clear(c.rows[:n])
	c.rows = c.rows[n:]
	return page
}

// keepRest moves the rows after the first page of an answer to a new cursor.
func (cs *cursors) keepRest(caller *indexapi.Caller, a *indexapi.Answer) error {
	c := &cursor{owner: ownerOf(caller, a.Definition), rows: a.Rows, count: a.Request.Cursor.Count, maxIdle: a.Request.Cursor.MaxIdle}
	if a.Rows = c.take(c.count); len(c.rows) == 0 {
		return nil
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if len(cs.open) == MaxCursors {
		return fmt.Errorf("this node has %d open cursors: read them to their end, or free them with FT.CURSOR DEL", MaxCursors)
	}
	// Cursors live for minutes, so they leave half of the budget to the commands.
	b, size := cs.config.Budget, sizeOf(c.rows)
	if c.account.Init(b, budget.Replies); b.Available()-size < b.Capacity()/2 || !c.account.TryReserve(size) {
		return fmt.Errorf("OOM %w; add a LIMIT to the aggregation, or free other cursors", b.Refuse(size))
	}
	for a.Cursor == 0 || cs.open[a.Cursor] != nil {
		var random [8]byte
		_, _ = rand.Read(random[:]) // it never fails
		a.Cursor = digestOf(cs.config.Runtime.ID)<<randomBits | binary.LittleEndian.Uint64(random[:])%(1<<randomBits)
	}
	c.expiresAt, cs.open[a.Cursor] = cs.config.Runtime.Clock.Monotonic()+c.maxIdle.Nanoseconds(), c
	return nil
}

// ownedRead is a use of a cursor by the result of ownerOf.
type ownedRead struct {
	indexapi.CursorRead
	owner string
}

// ReadCursor implements indexapi.Service.
func (s *Service) ReadCursor(caller *indexapi.Caller, name string, use indexapi.CursorRead) (rows []execute.Row, hasMore bool, err error) {
	catalog, err := s.Catalog(caller)
	if err != nil {
		return nil, false, err
	}
	d := catalog.Lookup(name)
	if d == nil {
		return nil, false, indexapi.ErrNoIndex
	}
	if err := caller.Authorize(d); err != nil {
		return nil, false, err
	}
	read := ownedRead{use, ownerOf(caller, d)}
	rows, hasMore, err = s.cursors.readLocal(read)
	for _, m := range s.config.Router.View().Map.Members {
		if err != nil && m.ID != s.config.Runtime.ID && digestOf(m.ID) == read.ID>>randomBits {
			rows, hasMore, err = s.cursors.readFrom(m.ID, read)
		}
	}
	return rows, hasMore, err
}

func (cs *cursors) readLocal(read ownedRead) (rows []execute.Row, hasMore bool, err error) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c := cs.open[read.ID]
	if c == nil || c.owner != read.owner {
		return nil, false, ErrNoCursor
	}
	if read.Count > 0 {
		c.count = read.Count
	}
	if !read.Frees {
		rows, c.expiresAt = c.take(c.count), cs.config.Runtime.Clock.Monotonic()+c.maxIdle.Nanoseconds()
		c.account.Release(sizeOf(rows))
	}
	if hasMore = len(c.rows) > 0 && !read.Frees; !hasMore {
		cs.free(read.ID)
	}
	return rows, hasMore, nil
}

// free needs mu.
func (cs *cursors) free(id uint64) {
	cs.open[id].account.Close()
	delete(cs.open, id)
}

func (cs *cursors) readFrom(node cluster.NodeID, read ownedRead) (rows []execute.Row, hasMore bool, err error) {
	w := wire.Writer{}
	w.Uint64(read.ID)
	w.Int(read.Count)
	w.Bool(read.Frees)
	w.String(read.owner)
	call := peerCall{deadline: cs.config.Runtime.Clock.Monotonic() + cs.config.Runtime.CallTimeout.Nanoseconds()}
	cs.peers.start(node, [][]byte{[]byte(cursorRequest), w.Buf}, &call)
	parts, err := cs.peers.await(&call)
	if errors.Is(err, errRetry) { // a page may have been lost, so the error must not be one that clients retry
		err = fmt.Errorf("%w: its node does not respond, so run the aggregation again", ErrNoCursor)
	}
	if err != nil || len(parts) == 0 {
		return nil, false, err
	}
	for _, row := range parts[1:] {
		rows = append(rows, row)
	}
	return rows, wire.NewReader(parts[0]).Bool(), nil
}

// handle is the peer.Handler of cursorRequest.
func (cs *cursors) handle(from cluster.NodeID, req *transport.ForwardRequest) bool {
	r := wire.NewReader(req.Args[len(req.Args)-1])
	read := ownedRead{indexapi.CursorRead{ID: r.Uint64(), Count: r.Int(), Frees: r.Bool()}, string(r.Bytes())}
	if !r.IsDone() {
		return false
	}
	rows, hasMore, err := cs.readLocal(read)
	flag := wire.Writer{}
	flag.Bool(hasMore)
	parts := [][]byte{flag.Buf}
	for _, row := range rows {
		parts = append(parts, row)
	}
	cs.config.reply(from, req.ID, parts, err)
	return true
}

func (cs *cursors) expire(now int64) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for id, c := range cs.open {
		if now > c.expiresAt {
			cs.free(id)
		}
	}
}

func (cs *cursors) count() int {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return len(cs.open)
}
