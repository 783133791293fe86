package command

import (
	"sync/atomic"
	"time"
)

// Call is one command on its way: from the server, through the node, to its reply.
// It can be used again after Reset. Who completes a call must not touch it
// afterwards.
type Call struct {
	Spec *Spec
	// Args holds the name and the arguments. They may alias the connection's
	// read buffer until the call is complete, so who keeps them longer copies.
	Args [][]byte
	// ReadAny lets any replica answer a read, possibly behind.
	ReadAny bool
	// Cluster is for calls of cluster clients: all keys must be in one slot, and
	// who does not lead it answers where the leader is; a call without keys
	// concerns what the node leads.
	Cluster bool
	// Audience says where such a client is told that it is.
	Audience Audience
	// Client is who waits for the reply; nil: somebody who does not leave before it.
	Client *Client
	// Witness, if set, hears of the execution. Then no replica answers a read that may be behind.
	Witness Witness
	// Trail, if set, hears where the call goes: to the node that leads a partition, or "" while
	// there is none. It must not block, and may be called after the client has given up.
	Trail func(partition uint32, leader string)
	// Deadline is when waiting for a leader must end; zero: the node's own.
	Deadline time.Time
	// Out takes the reply; Out.Proto is the client's protocol version. Until
	// the call is complete it belongs to who executes it.
	Out Reply
	// Brief has a read that would take long end at once, without a reply, and make TakesLong true:
	// for who must not keep others waiting. It is executed again where nobody waits.
	Brief, TakesLong bool
	// Locked: a read was not executed, since a transaction over several partitions has one of its keys.
	Locked bool
	// InFlightSince is no later than the time of any write that the leader has proposed but not applied; 0 if there is none.
	// A read of a key that has expired since then is Locked, too. FirstTried is when that first happened to the call. Both are
	// in milliseconds since the Unix epoch.
	InFlightSince, FirstTried int64
	// Splits is how often the partition had been split as far as who routed the call knew, and Astray that a read
	// was not executed, since that is not so any more; see split.go.
	Splits int
	Astray bool
	// Ordered: the call is part of a pipeline. Such a write must not overtake earlier writes of its client to the same
	// partition, and such a read reports in ReadAt which state it saw.
	Ordered bool
	ReadAt  Position
	// OnComplete, if set, is called by Complete or Finish instead of waking a
	// waiter. It must not block.
	OnComplete func(*Call)

	allowance Allowance // see Charge
	state     atomic.Uint32
	wake      chan struct{}
}

// Position is a state of a partition.
type Position struct {
	Known     bool // false for a call that failed, or that was not executed by one partition
	Partition uint32
	Revision  uint64
}

// Client is whoever sends calls: a connection, or a request over HTTP. One that gives up
// may send the same again, so of its calls only those are executed that can be at once, as
// if they had been executed when they came. What would have to wait for a leader is given
// up. The zero value is ready, and any goroutine may use it.
type Client struct {
	// Inquirer is set before the client submits its first script, if it is a Redis client.
	Inquirer Inquirer

	left    atomic.Bool
	hurried atomic.Bool
	block   atomic.Pointer[func()] // nil: it is not blocked
}

// Leave notes that nobody waits for replies any more.
func (c *Client) Leave() {
	c.left.Store(true)
	c.Hurry()
}

// Hurry has the client's calls wait for others no longer, neither now nor later.
func (c *Client) Hurry() {
	c.hurried.Store(true)
	c.Unblock()
}

// HasLeft tells whether Leave was called; not of nil.
func (c *Client) HasLeft() bool { return c != nil && c.left.Load() }

// Block notes that a call of the client waits for others until it is complete, or until end has
// been called: then it is complete soon. With nil it waits no more.
func (c *Client) Block(end func()) {
	switch {
	case c == nil:
	case end == nil:
		c.block.Store(nil)
	default:
		c.block.Store(&end)
		if c.hurried.Load() {
			end()
		}
	}
}

// Unblock ends such a wait as if its time was over, and tells whether there was one.
func (c *Client) Unblock() bool {
	end := c.block.Load()
	if end != nil {
		(*end)()
	}
	return end != nil
}

// IsBlocked tells whether a call of the client waits for others.
func (c *Client) IsBlocked() bool { return c.block.Load() != nil }

// Audience is by which port clients of Redis Cluster came in. They are told the
// addresses of that port on all nodes.
type Audience uint8

// The audiences.
const (
	Inside    Audience = iota // the cluster port
	InsideTLS                 // the cluster port with TLS
	Outside                   // the port for clients that cannot reach the others
	Audiences = iota          // their number
)

const (
	pending uint32 = iota
	awaited        // somebody waits on the channel
	complete
)

// NewCall returns a call without a reply.
func NewCall(spec *Spec, args [][]byte, proto uint8) *Call {
	c := &Call{wake: make(chan struct{}, 1)}
	c.Reset(spec, args, proto)
	return c
}

// Reset makes the call a new one and keeps its buffers. The earlier call must be
// complete, and its reply used up.
func (c *Call) Reset(spec *Spec, args [][]byte, proto uint8) {
	c.Spec, c.Args = spec, args
	c.Brief, c.TakesLong, c.Locked, c.Splits, c.Astray = false, false, false, 0, false
	c.ReadAny, c.Cluster, c.Audience, c.Client, c.Deadline, c.OnComplete = false, false, Inside, nil, time.Time{}, nil
	c.Witness, c.Trail = nil, nil
	c.Ordered, c.ReadAt, c.FirstTried = false, Position{}, 0
	c.Out = Reply{Buf: c.Out.Buf[:0], Proto: proto}
	if c.wake == nil {
		c.wake = make(chan struct{}, 1)
	}
	select {
	case <-c.wake: // left by a Done that nobody received from
	default:
	}
	c.state.Store(pending)
}

// Repeat prepares a complete call to be submitted again. Its reply is dropped.
func (c *Call) Repeat() {
	c.Brief, c.TakesLong, c.Locked, c.Splits, c.Astray = false, false, false, 0, false
	c.Out, c.ReadAt, c.FirstTried = Reply{Proto: c.Out.Proto}, Position{}, 0
	c.state.Store(pending)
}

// Finish completes the call with what is in Out. It must be called exactly once,
// on any goroutine.
func (c *Call) Finish() {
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

// IsComplete tells whether the reply is there.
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
