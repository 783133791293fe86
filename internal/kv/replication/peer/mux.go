package peer

import (
	"bytes"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// Transport sends requests and replies to other nodes without blocking.
type Transport interface {
	SendForward(to cluster.NodeID, req *transport.ForwardRequest) error
	SendForwardReply(to cluster.NodeID, reply *transport.ForwardReply)
	Linked(to cluster.NodeID) bool
}

// Handler serves a named request. It runs on the goroutine of the peer's connection and must not block. It returns
// false if the request is invalid, and the Mux then replies that it was not executed.
type Handler func(from cluster.NodeID, req *transport.ForwardRequest) (valid bool)

// Notice identifies a kind of report that a node sends to its peers without being asked. The values are part of the
// wire protocol.
type Notice uint64

// The notices. Their bodies are:
//
//	CapacityReport  see capacity/report.go
//	StallReport     a duration in milliseconds, and for a pause the partitions, each after a space; see package stall
//	PrimaryChoice   the ID of the node that Sentinel clients should use
//	WatchOpen       empty: the sender has served a watch within the last second
//	HotKeys         see tiering/hints.go
//	KeyUses         see package usehints
//	LogActivity     empty: the sender's log has grown
//	LogUploaded     see backups/archive_uploads.go
//	LogDelayed      see backups/archive_delays.go
//	OriginClaim     see origin/notices.go
//	DiskReport      one byte, the cluster.DiskCondition of the sender's disk or CPU time, whichever is worse
const (
	CapacityReport Notice = 0
	StallReport    Notice = 0x5354414c4c5f4d53 // "STALL_MS"
	PrimaryChoice  Notice = 0x5052494d41525921 // "PRIMARY!"
	WatchOpen      Notice = 0x5741544348494e47 // "WATCHING"
	HotKeys        Notice = 0x484f545f4b455953 // "HOT_KEYS"
	KeyUses        Notice = 0x4b45595f55534553 // "KEY_USES"
	LogActivity    Notice = 0x4c4f475f47524557 // "LOG_GREW"
	LogUploaded    Notice = 0x4c4f475f53454e54 // "LOG_SENT"
	LogDelayed     Notice = 0x4c4f475f4c415445 // "LOG_LATE"
	OriginClaim    Notice = 0x4f524947494e414c // "ORIGINAL"
	DiskReport     Notice = 0x4449534b5f4c4147 // "DISK_LAG"
)

// namePrefix starts the name of every request that is not a command. It spares forwarded commands a map lookup.
const namePrefix = "RINGKV."

// Mux is a node's endpoint for calls to and from its peers. Handlers must be registered before the transport delivers
// anything. All other methods are safe for concurrent use.
type Mux struct {
	transport Transport
	commands  func(from cluster.NodeID, req *transport.ForwardRequest)
	handlers  map[string]Handler
	notices   map[Notice]func(from cluster.NodeID, body []byte)

	peers  atomic.Pointer[[]cluster.NodeID]
	lastID atomic.Uint64
	sent   atomic.Uint64
	calls  table
}

// NewMux returns a Mux whose request IDs follow seed, which must be random.
func NewMux(t Transport, seed uint64) *Mux {
	m := &Mux{
		transport: t, handlers: map[string]Handler{}, notices: map[Notice]func(cluster.NodeID, []byte){},
		calls: table{active: map[uint64]Call{}, blocked: map[uint64]Call{}},
	}
	m.lastID.Store(seed)
	m.SetPeers(nil)
	return m
}

// Handle registers the handler for a request name, which must start with "RINGKV.".
func (m *Mux) Handle(name string, h Handler) {
	if !strings.HasPrefix(name, namePrefix) || m.handlers[name] != nil {
		panic("peer: invalid or duplicate request name " + name)
	}
	m.handlers[name] = h
}

// HandleCommands registers the handler for all requests without a registered name.
func (m *Mux) HandleCommands(h func(from cluster.NodeID, req *transport.ForwardRequest)) {
	m.commands = h
}

// HandleNotice registers the handler for a notice.
func (m *Mux) HandleNotice(n Notice, h func(from cluster.NodeID, body []byte)) { m.notices[n] = h }

// SetPeers sets the result of Peers.
func (m *Mux) SetPeers(sorted []cluster.NodeID) { m.peers.Store(&sorted) }

// Peers returns the nodes that this one keeps connections to, sorted. The slice must not be modified.
func (m *Mux) Peers() []cluster.NodeID { return *m.peers.Load() }

// Linked reports whether a peer is connected.
func (m *Mux) Linked(id cluster.NodeID) bool { return m.transport.Linked(id) }

// NextID returns a number that is unique in the cluster, for a request or anything else that peers must tell apart.
func (m *Mux) NextID() uint64 { return m.lastID.Add(1) }

// NewRequest returns a request with a new ID. args starts with the request's name.
func (m *Mux) NewRequest(timeout time.Duration, args [][]byte) *transport.ForwardRequest {
	return &transport.ForwardRequest{ID: m.NextID(), Proto: 2, TimeoutMs: uint32(timeout.Milliseconds()), Args: args}
}

// Send sends a request whose reply is of no interest.
func (m *Mux) Send(to cluster.NodeID, req *transport.ForwardRequest) error {
	err := m.transport.SendForward(to, req)
	if err == nil {
		m.sent.Add(1)
	}
	return err
}

// Sent returns the number of requests sent.
func (m *Mux) Sent() uint64 { return m.sent.Load() }

// Notify sends a notice to a peer.
func (m *Mux) Notify(to cluster.NodeID, n Notice, body []byte) { m.Reply(to, uint64(n), body) }

// Reply sends the successful reply to a peer's request.
func (m *Mux) Reply(to cluster.NodeID, id uint64, body []byte) {
	m.SendReply(to, &transport.ForwardReply{ID: id, Status: transport.ForwardOK, Reply: body})
}

// SendReply sends a final reply with any status.
func (m *Mux) SendReply(to cluster.NodeID, reply *transport.ForwardReply) {
	m.transport.SendForwardReply(to, reply)
}

// DispatchRequest passes a request from the transport to its handler.
func (m *Mux) DispatchRequest(from cluster.NodeID, req *transport.ForwardRequest) {
	var h Handler
	if len(req.Args) > 0 && bytes.HasPrefix(req.Args[0], []byte(namePrefix)) {
		h = m.handlers[string(req.Args[0])]
	}
	if h == nil {
		m.commands(from, req)
	} else if !h(from, req) {
		m.SendReply(from, &transport.ForwardReply{ID: req.ID, Status: transport.ForwardNotExecuted})
	}
}

// DispatchReply passes a reply frame from the transport to the caller or handler that it is meant for. It ignores
// replies to calls that have ended.
func (m *Mux) DispatchReply(from cluster.NodeID, reply *transport.ForwardReply) {
	if c, ok := m.calls.take(reply.ID); ok {
		c.Caller.OnReply(c, reply)
	} else if h := m.notices[Notice(reply.ID)]; h != nil {
		h(from, reply.Reply)
	} else {
		m.dispatchInterim(reply)
	}
}
