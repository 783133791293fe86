package router

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// maxScanned is the approximate limit on the key bytes that one SCAN collects.
const maxScanned = 8 << 20

var scanSpec = catalog.Commands.Lookup([]byte("scan"))

// scan is a SCAN of a multi-partition database, with one call per partition. If a partition is exhausted before COUNT
// keys are found, the scan continues with the next. One SCAN thus returns all of a small database, as applications
// written for a single Redis expect.
type scan struct {
	router   *Router
	call     *command.Call // the client's
	deadline stall.Deadline
	wanted   int64
	found    int64
	keys     []byte // RESP-encoded
}

// wrapScan returns the call to route in place of a client's SCAN.
func (r *Router) wrapScan(c *command.Call, deadline int64) *command.Call {
	s := &scan{router: r, call: c, deadline: r.stalls.Deadline(stall.AnyPartition, deadline), wanted: 10}
	for i := 2; i+1 < len(c.Args); i += 2 {
		if command.Is(c.Args[i], "COUNT") {
			s.wanted, _ = strconv.ParseInt(string(c.Args[i+1]), 10, 64)
		}
	}
	return s.part(c.Args)
}

func (s *scan) part(args [][]byte) *command.Call {
	part := s.call.NewPart(args)
	part.Client = s.call.Client
	part.OnComplete = s.onReply
	return part
}

// onReply handles the reply from one partition.
func (s *scan) onReply(part *command.Call) {
	cursor, found, keys, ok := parseScanReply(part.Out.Buf)
	if !ok && s.keys == nil { // an error
		s.call.Complete(part.Out.Buf)
		return
	}
	if !ok { // return the keys so far; the next SCAN retries this partition
		s.finish(part.Args[1])
		return
	}
	s.found += found
	s.keys = append(s.keys, keys...)
	location, _ := command.ParseCursor(cursor)
	if location == 0 || location&(store.CursorEnd-1) != 0 || s.found >= s.wanted || len(s.keys) >= maxScanned {
		s.finish(cursor)
		return
	}
	args := append([][]byte{part.Args[0], append([]byte(nil), cursor...)}, part.Args[2:]...)
	for _, p := range s.router.view.Load().Keys.Route(nil, s.part(args)) {
		s.router.Route(&replica.Request{Call: p.Call, Partition: p.Partition, Deadline: s.deadline.At()})
	}
}

func (s *scan) finish(cursor []byte) {
	r := command.Reply{Proto: s.call.Out.Proto}
	r.Array(2)
	r.Bulk(cursor)
	r.Array(int(s.found))
	s.call.Complete(append(r.Buf, s.keys...))
}

// parseScanReply parses a SCAN reply. ok is false for an error reply.
func parseScanReply(reply []byte) (cursor []byte, found int64, keys []byte, ok bool) {
	parts, ok := command.Elements(reply)
	if !ok || len(parts) != 2 {
		return nil, 0, nil, false
	}
	cursor, ok = command.Text(parts[0])
	if !ok {
		return nil, 0, nil, false
	}
	n, keys, ok := command.ReplyHeader(parts[1], '*')
	return cursor, int64(n), keys, ok
}
