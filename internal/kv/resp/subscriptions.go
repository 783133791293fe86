package resp

import (
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/access"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/notify"
)

// subscriptionKind distinguishes channel, pattern and shard channel subscriptions.
type listening uint8

const (
	toChannel listening = iota
	toPattern
	toShard // SSUBSCRIBE
	listenings
)

// The first element of a subscribe confirmation, an unsubscribe confirmation and a message, by kind.
var (
	begunWords   = [listenings]string{"subscribe", "psubscribe", "ssubscribe"}
	endedWords   = [listenings]string{"unsubscribe", "punsubscribe", "sunsubscribe"}
	messageWords = [listenings]string{"message", "pmessage", "smessage"}
)

const (
	// subscriptionBytes is the approximate memory of a subscription, excluding its name.
	subscriptionBytes = 256
	// maxSubscriptionBytes bounds the memory of all subscriptions on a node. It allows about a million.
	maxSubscriptionBytes = 256 << 20
	// maxPatternSteps bounds the work of matching one name against one pattern.
	maxPatternSteps = 1 << 17
)

// subscriptions holds the subscriptions of this node's clients. A publisher holds the read lock until the message is
// queued for all subscribers, so no client receives a message after its subscription has ended.
type subscriptions struct {
	mu     sync.RWMutex
	topics [listenings]map[string]*topic // guarded by mu
	bytes  int64                         // guarded by mu

	delivered atomic.Uint64 // messages delivered, counted once per client
}

// topic is a channel or pattern with at least one subscriber.
type topic struct {
	name    []byte
	clients []*conn
}

// clientSubscriptions holds one client's subscriptions.
type subscribed struct {
	// positions maps each topic name to the client's index in topic.clients. It is guarded by subscriptions.mu.
	places [listenings]map[string]int
	// counts holds the number of subscriptions of each kind. Any goroutine may read it.
	counts [listenings]atomic.Int32
}

func (s *subscribed) isSubscribed() bool {
	return s.counts[toChannel].Load()|s.counts[toPattern].Load()|s.counts[toShard].Load() != 0
}

// reportedCount returns the subscription count to include in a confirmation.
func (s *subscribed) told(how listening) int64 {
	if how == toShard {
		return int64(s.counts[toShard].Load())
	}
	return int64(s.counts[toChannel].Load() + s.counts[toPattern].Load())
}

// subscribe subscribes a client to names and calls confirm for each. It does nothing and returns false if that would
// exceed maxSubscriptionBytes.
func (s *subscriptions) begin(c *conn, how listening, names [][]byte, tell func(name []byte)) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	bytes := s.bytes
	for _, name := range names {
		bytes += subscriptionBytes + int64(len(name))
	}
	if bytes > maxSubscriptionBytes {
		return false
	}
	for _, name := range names {
		if _, there := c.places[how][string(name)]; !there {
			s.add(c, how, string(name))
		}
		tell(name)
	}
	return true
}

func (s *subscriptions) add(c *conn, how listening, name string) {
	t := s.topics[how][name]
	if t == nil {
		if s.topics[how] == nil {
			s.topics[how] = map[string]*topic{}
		}
		t = &topic{name: []byte(name)}
		s.topics[how][name] = t
	}
	if c.places[how] == nil {
		c.places[how] = map[string]int{}
	}
	c.places[how][name] = len(t.clients)
	t.clients = append(t.clients, c)
	c.counts[how].Add(1)
	s.bytes += subscriptionBytes + int64(len(name))
}

// unsubscribe unsubscribes a client from names and calls confirm for each. If names is nil, it removes all
// subscriptions of the kind, and calls confirm(nil) if there are none.
func (s *subscriptions) end(c *conn, how listening, names [][]byte, tell func(name []byte)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if names == nil {
		for name := range c.places[how] {
			names = append(names, []byte(name))
		}
		if names == nil {
			tell(nil)
		}
	}
	for _, name := range names {
		s.remove(c, how, string(name))
		tell(name)
	}
}

// unsubscribeAll removes all of a client's subscriptions without confirmations.
func (s *subscriptions) endAll(c *conn) {
	if !c.isSubscribed() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for how := range listenings {
		for name := range c.places[how] {
			s.remove(c, how, name)
		}
	}
}

func (s *subscriptions) remove(c *conn, how listening, name string) {
	at, there := c.places[how][name]
	if !there {
		return
	}
	t := s.topics[how][name]
	last := len(t.clients) - 1
	t.clients[at] = t.clients[last]
	t.clients[at].places[how][name] = at
	t.clients[last] = nil
	if t.clients = t.clients[:last]; last == 0 {
		delete(s.topics[how], name)
	}
	delete(c.places[how], name)
	c.counts[how].Add(-1)
	s.bytes -= subscriptionBytes + int64(len(name))
}

// Deliver implements node.Subscribers.
func (s *subscriptions) Deliver(m command.Message) (clients int) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	how := toChannel
	if m.Sharded {
		how = toShard
	}
	if t := s.topics[how][string(m.Channel)]; t != nil {
		clients = t.give(m, pushOf([]byte(messageWords[how]), m.Channel, m.Text))
	}
	if !m.Sharded {
		for _, t := range s.topics[toPattern] {
			if command.GlobMatchWithin(t.name, m.Channel, maxPatternSteps) {
				clients += t.give(m, pushOf([]byte(messageWords[toPattern]), t.name, m.Channel, m.Text))
			}
		}
	}
	s.delivered.Add(uint64(clients))
	return clients
}

func (t *topic) give(m command.Message, push []byte) (clients int) {
	key, namesKey := notify.KeyOf(m)
	shared := t.clients[0].server.newMessage(push) // a topic always has at least one client
	defer shared.release()
	for _, c := range t.clients {
		if !namesKey || c.mayKnow(key) {
			c.pushShared(shared)
			clients++
		}
	}
	return clients
}

// encodePush encodes parts as a RESP3 push of bulk strings.
func pushOf(parts ...[]byte) []byte {
	size := 8
	for _, p := range parts {
		size += 16 + len(p)
	}
	r := command.Reply{Buf: append(make([]byte, 0, size), '>'), Proto: 3}
	r.Buf = append(strconv.AppendInt(r.Buf, int64(len(parts)), 10), "\r\n"...)
	for _, p := range parts {
		r.Bulk(p)
	}
	return r.Buf
}

// names returns the topics of a kind that match pattern, or all of them if pattern is nil.
func (s *subscriptions) names(how listening, pattern []byte) (names [][]byte) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, t := range s.topics[how] {
		if pattern == nil || command.GlobMatchWithin(pattern, t.name, maxPatternSteps) {
			names = append(names, t.name)
		}
	}
	return names
}

// subscriberCount returns the number of clients subscribed to a topic.
func (s *subscriptions) clientsOf(how listening, name []byte) int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if t := s.topics[how][string(name)]; t != nil {
		return len(t.clients)
	}
	return 0
}

func (s *subscriptions) number(how listening) int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.topics[how])
}

// mayKeep reports whether user is permitted all of the client's subscriptions.
func (s *subscriptions) mayKeep(c *conn, user *access.User) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return !slices.ContainsFunc([]listening{toChannel, toPattern, toShard}, func(how listening) bool {
		for name := range c.places[how] {
			if !user.MayHear([]byte(name), how == toPattern) {
				return true
			}
		}
		return false
	})
}
