package command

import (
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/buffers"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Call is one invocation of a command. It travels from the server through the node and carries the reply back. A Call
// can be reused after Reset. The goroutine that completes a call must not access it afterwards.
type Call struct {
	Spec *Spec
	// Args holds the command name and arguments. They may alias the connection's read buffer and must be copied if they
	// are retained after the call completes.
	Args [][]byte
	// ReadAny allows any replica to serve a read, which may then be stale.
	ReadAny bool
	// NoTouch keeps a read from counting as a use of its keys, for eviction.
	NoTouch bool
	// OnStandby allows a cluster that is not the primary to serve a read.
	OnStandby bool
	// Cluster marks a call from a Redis Cluster client. All keys must be in one slot, a node that does not lead the
	// slot replies with a redirect, and a call without keys applies to the partitions that the node leads.
	Cluster bool
	// NodeScope is set for a cluster client's call that may need more than one slot.
	NodeScope *NodeScope
	// Listener selects the addresses used in redirects to a cluster client.
	Listener Listener
	// Client is the client waiting for the reply, or nil if the caller never disconnects early.
	Client *Client
	// Observer, if set, is notified when the call is executed. It also rules out stale reads.
	Observer Observer
	// OnRoute, if set, is called with the partition and leader that the call is routed to; leader is "" while there is
	// none. It must not block, and may be called after the client has given up.
	OnRoute func(partition uint32, leader string)
	// Deadline bounds the wait for a leader. Zero selects the node's default.
	Deadline time.Time
	// Out receives the reply; Out.Proto is the client's protocol version. The executor owns Out until the call is
	// complete.
	Out Reply
	// Inline marks a read that runs on a goroutine shared with other clients. If the read would be slow, it returns
	// immediately without a reply and sets NeedsOffload, and the caller runs it again on a goroutine that may block.
	Inline, NeedsOffload bool
	// Loads holds the cold values of a read between its attempts; see Missed.
	Loads *store.Loads
	// WasCold reports that a read has waited for cold values on this node.
	WasCold bool
	// Locked reports that a read was not executed because a cross-partition transaction has locked one of its keys.
	Locked bool
	// InFlightSince is a lower bound on the timestamps of the writes that the leader has proposed but not applied, or 0
	// without such writes. A read of a key that has expired since then is also reported as Locked. FirstTried is when
	// that first happened to the call. Both are in milliseconds since the Unix epoch.
	InFlightSince, FirstTried int64
	// Micros is the time of the scripts of a read, in Unix microseconds; see Context.Micros.
	Micros int64
	// Extent is the partition's extent, as known to the router. WrongPartition reports that a read was not executed
	// because it is out of date; see split.go.
	Extent         ring.Extent
	WrongPartition bool
	// Merges is the partition's merge count as known to the router. It reveals a split and a merge that leave Extent unchanged.
	Merges int
	// Ordered marks a call that is part of a pipeline. An ordered write must not overtake its client's earlier writes
	// to the same partition, and an ordered read reports the state it saw in ReadAt.
	Ordered bool
	ReadAt  Position
	// Sequential marks a call of a pipeline that must take effect after the earlier ones, in whichever partitions. Rerouted reports
	// that a split made the router send it again, so later reads may have overtaken it.
	Sequential, Rerouted bool
	// Atomic makes a command with Spec.IsAtomicOnRequest run as a transaction if its keys span partitions.
	Atomic bool
	// AvoidsLocks makes a call run in a workspace, where it waits only for the locks on the keys that it uses.
	AvoidsLocks bool
	// Admitted marks a write whose client has been blocked. It was accepted then, so it is served even if memory has run out since.
	// It also marks a transaction whose scripts have been told that the node is full.
	Admitted bool
	// Layout lets the call survive a change of the database layout.
	Layout LayoutState
	// OnComplete, if set, is called by Complete or Finish instead of waking a
	// waiter. It must not block.
	OnComplete func(*Call)

	beforeFinish func(*Call)  // see BeforeFinish
	allowance    Allowance    // see Charge
	loan         buffers.Loan // see FreeReply
	state        atomic.Uint32
	wake         chan struct{}
}

// NeedsCapacity reports whether the call is refused if memory or disk space has run out.
func (c *Call) NeedsCapacity() bool { return c.Spec.Flags&DenyOOM != 0 && !c.Admitted }

// IsAbandoned reports whether the call is a write that must no longer start or wait; see Client.AbandonQueued.
func (c *Call) IsAbandoned() bool { return c.isAbandonedAs(abandonedQueued) }

// MustNotCommit reports whether the call is a write that must not take effect, even if its transaction is ready; see Client.Abandon.
func (c *Call) MustNotCommit() bool { return c.isAbandonedAs(abandonedAll) }

func (c *Call) isAbandonedAs(level uint32) bool {
	return c.Client != nil && c.Client.abandoned.Load() >= level && c.Spec.IsWrite()
}

// PipelineOrderSetting is the cluster setting that selects whether Call.Sequential and Call.Atomic are honored, and the others are its
// values.
const (
	PipelineOrderSetting = "pipeline-order"
	OrderByConnection    = "connection" // the default
	OrderByPartition     = "partition"
)

// Position identifies a revision of a partition's state.
type Position struct {
	Known     bool // false if the call failed or was not executed by a single partition
	Partition uint32
	Revision  uint64
}

// Client is the source of calls: a connection or an HTTP request. A client that disconnects may resend its commands, so
// its outstanding calls do not wait for a leader, and none of its writes runs once it is abandoned. The zero value is ready to use, and a
// Client is safe for concurrent use.
type Client struct {
	// ServerQuery and CountReceivers are set for a Redis client before it submits its first script.
	ServerQuery    ServerQueryFunc
	CountReceivers func(channel []byte, sharded bool) int64 // may block

	disconnected     atomic.Bool
	abandoned        atomic.Uint32
	onAbandoned      atomic.Pointer[func()]
	blockingDisabled atomic.Bool
	unblock          atomic.Pointer[func()] // nil unless the client is blocked, or about to be
	preparing        atomic.Bool            // see PrepareToBlock
}

// Disconnect records that the client no longer waits for replies.
func (c *Client) Disconnect() {
	c.disconnected.Store(true)
	c.DisableBlocking()
}

// Values of Client.abandoned, each of which includes the previous.
const (
	notAbandoned uint32 = iota
	abandonedQueued
	abandonedAll
)

// Abandon keeps the client's writes from running, unless they have been proposed. They fail with ErrAbandoned or another error that says
// that they were not executed. It does nothing for a nil client.
func (c *Client) Abandon() {
	if c != nil && c.abandoned.Swap(abandonedAll) == notAbandoned {
		c.notifyAbandoned()
	}
}

// AbandonQueued is like Abandon, but lets a transaction commit that is at work. It may have taken long without waiting for others.
func (c *Client) AbandonQueued() {
	if c.abandoned.CompareAndSwap(notAbandoned, abandonedQueued) {
		c.notifyAbandoned()
	}
}

func (c *Client) notifyAbandoned() {
	if notify := c.onAbandoned.Load(); notify != nil {
		(*notify)()
	}
}

// Readmit undoes Abandon and AbandonQueued. All calls of the client must be complete.
func (c *Client) Readmit() {
	if c.abandoned.Load() != notAbandoned {
		c.abandoned.Store(notAbandoned)
	}
}

// OnAbandoned sets the function that Abandon calls, which must not block. It does nothing for a nil client.
func (c *Client) OnAbandoned(notify *func()) {
	if c != nil && c.onAbandoned.Load() != notify {
		c.onAbandoned.Store(notify)
	}
}

// DisableBlocking unblocks the client and makes its future blocking calls time out immediately.
func (c *Client) DisableBlocking() {
	c.blockingDisabled.Store(true)
	c.Unblock()
}

// IsDisconnected reports whether Disconnect was called. It returns false for a nil client.
func (c *Client) IsDisconnected() bool { return c != nil && c.disconnected.Load() }

// Block marks the client as blocked in a call. Calling end must make that call complete promptly. Block(nil) clears the
// mark.
func (c *Client) Block(end func()) {
	if end != nil {
		c.ConfirmBlocked()
	}
	c.setUnblock(end)
}

// PrepareToBlock is like Block for a call that has not yet taken its place in all wait queues. The call can be ended, but the client
// does not count as blocked until ConfirmBlocked.
func (c *Client) PrepareToBlock(end func()) {
	if c != nil && c.unblock.Load() == nil {
		c.preparing.Store(true)
	}
	c.setUnblock(end)
}

// ConfirmBlocked completes PrepareToBlock.
func (c *Client) ConfirmBlocked() {
	if c != nil {
		c.preparing.Store(false)
	}
}

func (c *Client) setUnblock(end func()) {
	switch {
	case c == nil:
	case end == nil:
		c.unblock.Store(nil)
	default:
		c.unblock.Store(&end)
		if c.blockingDisabled.Load() {
			end()
		}
	}
}

// Unblock ends the client's blocking call as if it had timed out, and reports whether there was one.
func (c *Client) Unblock() bool {
	end := c.unblock.Load()
	if end != nil {
		(*end)()
	}
	return end != nil
}

// IsBlocked reports whether the client is blocked in a call.
func (c *Client) IsBlocked() bool { return c.unblock.Load() != nil && !c.preparing.Load() }

// Listener identifies the port through which a Redis Cluster client connected. The client is given the address of the
// same port on every node.
type Listener uint8

// The listeners.
const (
	ListenerInternal    Listener = iota // the cluster port
	ListenerInternalTLS                 // the cluster port with TLS
	ListenerExternal                    // the port for clients that cannot reach the internal ones
	NumListeners        = iota          // the number of listeners
)

const (
	pending uint32 = iota
	awaited        // a goroutine is waiting on the wake channel
	complete
)

// NewCall returns a pending call.
func NewCall(spec *Spec, args [][]byte, proto uint8) *Call {
	c := &Call{wake: make(chan struct{}, 1)}
	c.Reset(spec, args, proto)
	return c
}

// Reset prepares the call for reuse and keeps its buffers. The previous call must be complete and its reply consumed.
func (c *Call) Reset(spec *Spec, args [][]byte, proto uint8) {
	c.Spec, c.Args = spec, args
	c.Inline, c.NeedsOffload, c.Locked, c.Extent, c.Merges, c.WrongPartition = false, false, false, 0, 0, false
	c.NodeScope, c.AvoidsLocks = nil, false
	c.ReadAny, c.Cluster, c.Listener, c.Client, c.Deadline, c.OnComplete = false, false, ListenerInternal, nil, time.Time{}, nil
	c.Observer, c.OnRoute, c.NoTouch, c.OnStandby, c.Layout = nil, nil, false, false, LayoutState{}
	c.Sequential, c.Rerouted, c.Atomic = false, false, false
	c.Ordered, c.ReadAt, c.FirstTried, c.Loads, c.WasCold = false, Position{}, 0, nil, false
	c.Admitted, c.Micros = false, 0
	c.Out = Reply{Buf: c.Out.Buf[:0], Proto: proto}
	c.loan.Forget()
	if c.wake == nil {
		c.wake = make(chan struct{}, 1)
	}
	select {
	case <-c.wake: // left over from a Done channel that was never received from
	default:
	}
	c.state.Store(pending)
}

// Repeat prepares a complete call to be submitted again. Its reply is dropped.
func (c *Call) Repeat() {
	c.Inline, c.NeedsOffload, c.Locked, c.Extent, c.Merges, c.WrongPartition = false, false, false, 0, 0, false
	c.Out, c.ReadAt, c.FirstTried, c.Rerouted, c.Loads = Reply{Proto: c.Out.Proto}, Position{}, 0, false, nil
	c.state.Store(pending)
}

// BeforeFinish makes Finish call f once the reply is final, before the call's owner learns of it. f must not block. Only the
// call's current executor may call BeforeFinish.
func (c *Call) BeforeFinish(f func(*Call)) {
	if earlier := c.beforeFinish; earlier != nil {
		c.beforeFinish = func(c *Call) {
			f(c)
			earlier(c)
		}
		return
	}
	c.beforeFinish = f
}

// Finish completes the call with the reply in Out. It must be called exactly once, from any goroutine.
func (c *Call) Finish() {
	if f := c.Layout.OnRejected; f != nil && IsLayoutError(c.Out.Buf) && f(c) {
		return
	}
	if f := c.beforeFinish; f != nil {
		c.beforeFinish = nil
		f(c)
	}
	if f := c.OnComplete; f != nil {
		c.state.Store(complete)
		f(c)
		return
	}
	wake := c.wake // c may be reset as soon as it is complete
	switch c.state.Swap(complete) {
	case awaited:
		wake <- struct{}{}
	case complete:
		panic("command: a call was completed twice")
	}
}

// Complete completes the call with a copy of an encoded reply.
func (c *Call) Complete(reply []byte) {
	c.Out.Buf = append(c.Out.Buf[:0], reply...)
	c.Finish()
}

// Fail completes the call with an error reply.
func (c *Call) Fail(message string) {
	c.Out.Reset()
	c.Out.Error(message)
	c.Finish()
}

// IsComplete reports whether the call has completed.
func (c *Call) IsComplete() bool { return c.state.Load() == complete }

// Wait waits for the reply and returns it; it is valid until Reset. Only one
// goroutine may wait.
func (c *Call) Wait() []byte {
	if c.state.CompareAndSwap(pending, awaited) || c.state.Load() == awaited {
		<-c.wake
	}
	return c.Out.Buf
}

// Done returns a channel that becomes readable when the call is complete. Only one
// goroutine may wait, by Wait or by Done.
func (c *Call) Done() <-chan struct{} {
	if c.state.CompareAndSwap(pending, awaited) || c.state.Load() == awaited {
		return c.wake
	}
	return closed
}

var closed = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// NewPart returns a call for a part of c.
func (c *Call) NewPart(args [][]byte) *Call {
	p := NewCall(c.Spec, args, c.Out.Proto)
	p.ReadAny, p.NoTouch, p.Deadline, p.Observer, p.Ordered = c.ReadAny, c.NoTouch, c.Deadline, c.Observer, c.Ordered
	p.Layout.Changes, p.OnStandby, p.NodeScope = c.Layout.Changes, c.OnStandby, c.NodeScope
	p.ChargeTo(c.Allowance())
	return p
}
