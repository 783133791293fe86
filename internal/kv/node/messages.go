package node

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/transport"
)

// What a client publishes goes from its node to all others, by requests that are for the node itself
// and for no partition:
//
//	RINGKV.MESSAGES kinds channel text [channel text ...]
//
// There is a byte for each message in kinds: s if it is for SSUBSCRIBE, else m. The reply has for each
// how many clients got it there, as a uvarint. So no node has to know who wants what elsewhere, and
// nothing has to be put right when a link was broken.
//
// Few requests are under way to a node at a time, and each takes all messages that have come up
// meanwhile: one that is published alone leaves at once, and thousands cost little more than their
// bytes. Messages are not kept: a node that is not linked does not get them. Builds that do not know
// them answer that they did not execute it, and are left in peace until they are linked anew.
const messagesRequest = "RINGKV.MESSAGES"

const (
	// requestsAtOnce is how many requests with messages may be under way to one node.
	requestsAtOnce = 4
	// messagesAtOnce and messageBytes are what one of them takes, and at least one message.
	messagesAtOnce = 4096
	messageBytes   = 1 << 20
	// waitingBytes is how much may wait for one node, this one included. What is more is dropped.
	waitingBytes = 64 << 20
	// messagePatience is how long a client waits for a node that does not say how many got its message.
	messagePatience = time.Second
)

// Subscribers are the clients of this node that want messages. Any goroutine may call it.
type Subscribers interface {
	// Deliver gives a message to all who want it, and returns how often. It keeps nothing of it.
	Deliver(m command.Message) (clients int)
	// About answers a question of PUBSUB, whose arguments it gets, about these clients.
	About(question [][]byte) (reply []byte)
}

// messages is what a node does with them.
type messages struct {
	subscribers atomic.Pointer[Subscribers] // nil: nobody has clients here
	arrived     arrived
	questions   questions

	mu sync.RWMutex
	to map[cluster.NodeID]*outgoing // guarded by mu

	sent, received, dropped atomic.Uint64
}

// outgoing are the messages for one other node.
type outgoing struct {
	mu      sync.Mutex
	waiting []*letter // not sent yet
	bytes   int       // of those
	bundles []bundle  // under way, the oldest first
	deaf    bool      // its build knows no messages
	// late: it has not answered for long, so nobody waits for it until it does.
	late bool
}

// bundle is a request under way.
type bundle struct {
	id      uint64
	sent    int64 // monotonic
	letters []*letter
}

// letter is a message on its way to one other node.
type letter struct {
	command.Message
	count   *count   // nil: nobody waits for it
	awaited []*count // see afterDelivery
}

func (l *letter) size() int { return len(l.Channel) + len(l.Text) }

// counted says how many clients got the message there.
func (l *letter) counted(clients int) {
	if l.count != nil {
		l.count.add(clients)
		l.count = nil
	}
	for _, c := range l.awaited {
		c.add(0)
	}
	l.awaited = nil
}

// count adds up how many clients got a message, until all nodes have said so.
type count struct {
	clients atomic.Int64
	open    atomic.Int32
	done    func(clients int)
}

func (c *count) add(clients int) {
	c.clients.Add(int64(clients))
	if c.open.Add(-1) == 0 {
		c.done(int(c.clients.Load()))
	}
}

// Publish sends a message to the clients of all other nodes. Then done, if it is not nil, is called once,
// at the latest after about messagePatience, with how many got it: on any goroutine, so it must not block.
// Publish returns false, and done is not called, if there is no node to wait for.
func (n *Node) Publish(m command.Message, done func(clients int)) bool {
	var c *count
	if done != nil {
		c = &count{done: done}
		c.open.Store(1)
	}
	kept, asked := false, false
	for _, id := range *n.users.peers.Load() {
		if !n.transport.Linked(id) {
			continue
		}
		o := n.outgoing(id)
		o.mu.Lock()
		if o.deaf || o.bytes+len(m.Text) > waitingBytes && len(o.waiting) > 0 {
			o.mu.Unlock()
			n.messages.dropped.Add(1)
			continue
		}
		l := &letter{Message: m}
		if c != nil && !o.late {
			c.open.Add(1)
			l.count, asked = c, true
		}
		o.waiting = append(o.waiting, l)
		o.bytes += l.size()
		n.sendMessages(id, o)
		if len(o.waiting) > 0 { // it outlives the caller's memory
			if !kept {
				m.Channel, m.Text, kept = bytes.Clone(m.Channel), bytes.Clone(m.Text), true
			}
			l.Message = m
		}
		o.mu.Unlock()
	}
	if asked {
		c.add(0)
	}
	return asked
}

// PublishAll sends messages to the clients of all nodes, this one included. Nobody may change their texts.
func (n *Node) PublishAll(messages []command.Message) {
	for _, m := range messages {
		n.Publish(m, nil)
	}
	if n.messages.subscribers.Load() != nil && !n.messages.arrived.post(arrival{messages: slices.Clone(messages)}) {
		n.messages.dropped.Add(uint64(len(messages)))
	}
}

func (n *Node) outgoing(to cluster.NodeID) *outgoing {
	s := &n.messages
	s.mu.RLock()
	o := s.to[to]
	s.mu.RUnlock()
	if o != nil {
		return o
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if o = s.to[to]; o == nil {
		if s.to == nil {
			s.to = map[cluster.NodeID]*outgoing{}
		}
		o = new(outgoing)
		s.to[to] = o
	}
	return o
}

// sendMessages sends what waits for a node, as far as it may. The caller holds o.mu.
func (n *Node) sendMessages(to cluster.NodeID, o *outgoing) {
	for len(o.waiting) > 0 && len(o.bundles) < requestsAtOnce {
		letters := o.next()
		id := n.forwards.number()
		err := n.transport.SendForward(to, &transport.ForwardRequest{
			ID: id, Proto: 2, TimeoutMs: uint32(messagePatience.Milliseconds()), Args: messageArgs(letters),
		})
		if errors.Is(err, transport.ErrQueueFull) {
			return // keepHouse tries again
		}
		o.waiting = o.waiting[len(letters):]
		for _, l := range letters {
			o.bytes -= l.size()
		}
		if len(o.waiting) == 0 {
			o.waiting = nil
		}
		if err != nil {
			n.giveUp(letters)
			continue
		}
		n.messages.sent.Add(uint64(len(letters)))
		o.bundles = append(o.bundles, bundle{id: id, sent: n.clock.Monotonic(), letters: letters})
	}
}

// next returns the messages that the next request takes.
func (o *outgoing) next() []*letter {
	size := 0
	for i, l := range o.waiting {
		if size += l.size(); i > 0 && (size > messageBytes || i == messagesAtOnce) {
			return o.waiting[:i:i]
		}
	}
	return o.waiting
}

func messageArgs(letters []*letter) [][]byte {
	kinds := make([]byte, len(letters))
	args := make([][]byte, 2, 2+2*len(letters))
	for i, l := range letters {
		if kinds[i] = 'm'; l.Sharded {
			kinds[i] = 's'
		}
		args = append(args, l.Channel, l.Text)
	}
	args[0], args[1] = []byte(messagesRequest), kinds
	return args
}

// giveUp notes that messages reach nobody.
func (n *Node) giveUp(letters []*letter) {
	n.messages.dropped.Add(uint64(len(letters)))
	for _, l := range letters {
		l.counted(0)
	}
}

// heardOfMessages takes the reply to what sendMessages sent, and tells whether it is one.
func (n *Node) heardOfMessages(from cluster.NodeID, reply *transport.ForwardReply) bool {
	o := n.outgoing(from)
	o.mu.Lock()
	defer o.mu.Unlock()
	i := slices.IndexFunc(o.bundles, func(b bundle) bool { return b.id == reply.ID })
	if i < 0 {
		return n.messages.questions.answered(reply)
	}
	letters := o.bundles[i].letters
	o.bundles = slices.Delete(o.bundles, i, i+1)
	o.late = false
	if reply.Status != transport.ForwardOK {
		o.deaf = reply.Status == transport.ForwardNotExecuted
		n.giveUp(letters)
	} else {
		counts := reply.Reply
		for _, l := range letters {
			clients, size := binary.Uvarint(counts)
			counts = counts[max(size, 0):]
			l.counted(int(clients))
		}
	}
	n.sendMessages(from, o)
	return true
}

// lostMessages gives up what is under way to a node that cannot be reached.
func (n *Node) lostMessages(to cluster.NodeID) {
	o := n.outgoing(to)
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, b := range o.bundles {
		n.giveUp(b.letters)
	}
	n.giveUp(o.waiting)
	o.waiting, o.bundles, o.bytes, o.deaf, o.late = nil, nil, 0, false, false
}

// lookAfterMessages sends what found no room, and has nobody wait for nodes that do not answer.
func (n *Node) lookAfterMessages(now int64) {
	for _, id := range *n.users.peers.Load() {
		o := n.outgoing(id)
		o.mu.Lock()
		n.sendMessages(id, o)
		if len(o.bundles) > 0 && now-o.bundles[0].sent > messagePatience.Nanoseconds() {
			o.late = true
			for _, b := range o.bundles {
				countNone(b.letters)
			}
			countNone(o.waiting)
		}
		o.mu.Unlock()
	}
}

func countNone(letters []*letter) {
	for _, l := range letters {
		l.counted(0)
	}
}
