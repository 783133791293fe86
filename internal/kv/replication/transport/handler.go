package transport

import (
	"context"
	"errors"
	"io"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Errors returned by the send methods; compare with errors.Is.
var (
	// ErrNotConnected means that the connection to or from the peer is down. Nothing was sent.
	ErrNotConnected = errors.New("not connected to the peer")
	// ErrQueueFull means that the peer's send queue is full. Nothing was sent.
	ErrQueueFull = errors.New("the peer's send queue is full")
	// ErrTooLarge means that the request exceeds MaxRecordBytes. Nothing was sent, and a retry cannot succeed.
	ErrTooLarge = errors.New("too large to send to a peer")
	// ErrBusy means that the sender or receiver is at its limit of concurrent snapshots. Retry later with a new
	// snapshot.
	ErrBusy = errors.New("too many snapshot transfers in progress")
	// ErrClosed means that the transport was closed.
	ErrClosed = errors.New("the transport is closed")
)

// Handler receives data from peers. A Transport calls it on its own goroutines: serially and in arrival order for each
// connection, and concurrently for different peers. Except for Snapshot, methods must return quickly because they block
// the stream. They may call any Transport method except Close. No calls are made after Close returns.
type Handler interface {
	// Raft receives the messages of one frame, in order. The handler owns them and everything that they reference;
	// entry data aliases the frame.
	Raft(from cluster.NodeID, msgs []Message)
	// Forward receives a request, to be answered with SendForwardReply. The handler owns req.
	Forward(from cluster.NodeID, req *ForwardRequest)
	// ForwardReply receives the reply to a request, possibly one that was already abandoned. The handler owns reply.
	ForwardReply(from cluster.NodeID, reply *ForwardReply)
	// Leaderships receives leader announcements.
	Leaderships(from cluster.NodeID, updates []cluster.Leadership)
	// Connected is called whenever a connection to a peer is established.
	Connected(to cluster.NodeID)
	// Unreachable is called once when the connection to a peer breaks, or when the connection from it breaks while
	// requests may be in flight. Requests accepted by SendForward earlier that have no reply have an unknown outcome.
	// It is not called for connections ended by Close.
	Unreachable(to cluster.NodeID)
	// Snapshot receives a snapshot stream. body returns only verified bytes, and io.EOF only once the whole stream is
	// verified; the data must not be used before then. The text of a returned error is sent to the sender. ctx is
	// canceled when the sender disconnects or the Transport is closing; Close waits for this call.
	Snapshot(ctx context.Context, from cluster.NodeID, header SnapshotHeader, body io.Reader) error
}

// Message is a Raft message between replicas of one partition.
type Message struct {
	Partition uint32
	Raft      *raftpb.Message
	// SentAt is the monotonic clock of the sender in nanoseconds, on
	// MsgHeartbeat; otherwise 0.
	SentAt int64
	// Echo is the heartbeat's SentAt in a MsgHeartbeatResp, the leader's lease duration in nanoseconds in a
	// MsgHeartbeat, and 0 otherwise.
	Echo int64
}

// ForwardRequest is a command forwarded to the leader of its partition.
type ForwardRequest struct {
	ID        uint64 // chosen by the sender, repeated in the reply
	Partition uint32
	Write     bool
	ReadAny   bool
	NoTouch   bool // see command.Call
	// LayoutChanges is command.LayoutState.Changes.
	LayoutChanges uint32
	First         bool        // the sender has no earlier write to the partition in flight
	Revisions     bool        // include revisions in the reply; requires batch format 4
	Ordered       bool        // a write that must not overtake the sender's earlier ones; requires batch format 5
	Proto         uint8       // RESP version of the reply
	Extent        ring.Extent // of the partition, as known to the sender
	TimeoutMs     uint32      // how long the sender will wait
	// ReplyLimit, if not 0, is the largest reply that the sender has memory for, and allows ForwardDeferred. It
	// requires batch format 5.
	ReplyLimit uint32
	// Term is the term of the leader that a write is addressed to, which caches the reply. 0 means any term, and is
	// what versions without batch format 4 send. RetryOf, if not 0, is the ID of the first attempt, made at most AgeMs
	// milliseconds ago.
	Term, RetryOf, AgeMs uint64
	Args                 [][]byte // command name and arguments; never empty when received
}

// ForwardStatus is the outcome of a forwarded command.
type ForwardStatus uint8

// The statuses.
const (
	ForwardOK          ForwardStatus = 1 // executed; Reply is set
	ForwardNotLeader   ForwardStatus = 2 // reserved: no node sends it
	ForwardNotExecuted ForwardStatus = 3 // not executed
	ForwardUnknown     ForwardStatus = 4 // may have been executed, or may be later
	ForwardDeferred    ForwardStatus = 5 // not enough memory; Reply is the decimal size of the real reply
)

// ForwardReply is the response to a ForwardRequest.
type ForwardReply struct {
	ID     uint64
	Status ForwardStatus
	Hint   cluster.NodeID // reserved for the leader's ID with ForwardNotLeader
	Reply  []byte         // RESP
	// Before, Seen and After are the partition's revisions before the command, at its first read and after it. They are
	// 0 unless requested.
	Before, Seen, After uint64
	// ReadSet is the encoded set of keys that the command's scripts read, or empty. It requires batch format 5.
	ReadSet []byte
	// Denials is the encoded list of commands that its scripts were denied, or empty. It requires batch format 6.
	Denials []byte
	// Immutable is the sender's promise never to change Reply, so a long one is queued without a copy.
	Immutable bool
	// OnRelease, if set, must be called when Reply has left the send queue. A transport that queues the
	// reply takes on that duty and sets the field to nil.
	OnRelease func()
}

// SnapshotHeader describes a snapshot stream.
type SnapshotHeader struct {
	Partition uint32 `json:"partition"`
	From      uint64 `json:"from"`     // replica ID of the sender
	To        uint64 `json:"to"`       // replica ID of the receiver
	RaftTerm  uint64 `json:"raftTerm"` // the sender's term
	Term      uint64 `json:"term"`     // of the entry at Index
	Index     uint64 `json:"index"`    // the last entry that the snapshot covers
	// Size is the size in bytes if known in advance, and 0 otherwise. It is only a hint; the stream's trailer has the
	// size that is verified.
	Size int64  `json:"size,omitempty"`
	Meta []byte `json:"meta,omitempty"` // opaque to the transport
	// History holds the partition's recent changes, and is also opaque. Releases before 0.4.0 reject a header above 1 MiB.
	History []byte `json:"history,omitempty"`
	// Cold is set if the sender keeps most of the data on its volume. A receiver may ignore it.
	Cold bool `json:"cold,omitempty"`
}
