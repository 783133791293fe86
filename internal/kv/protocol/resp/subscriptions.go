package resp

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/notify"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// subscriptionKind distinguishes channel, pattern and shard channel subscriptions.
type subscriptionKind uint8

const (
	kindChannel subscriptionKind = iota
	kindPattern
	kindShard // SSUBSCRIBE
	numSubscriptionKinds
)

// The first element of a subscribe confirmation, an unsubscribe confirmation and a message, by kind.
var (
	subscribeWords   = [numSubscriptionKinds]string{"subscribe", "psubscribe", "ssubscribe"}
	unsubscribeWords = [numSubscriptionKinds]string{"unsubscribe", "punsubscribe", "sunsubscribe"}
	messageWords     = [numSubscriptionKinds]string{"message", "pmessage", "smessage"}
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
	limit int64 // replaces maxSubscriptionBytes if not 0

	mu     sync.RWMutex
	topics [numSubscriptionKinds]map[string]*topic // guarded by mu
	bytes  int64                                   // guarded by mu

	// since is when the oldest subscription began, or an earlier time. It is nil if there is none.
	since atomic.Pointer[time.Time]

	moved     movedEvents
	delivered atomic.Uint64 // messages delivered, counted once per client
}

// topic is a channel or pattern with at least one subscriber.
type topic struct {
	name    []byte
	clients []*conn
}

// clientSubscriptions holds one client's subscriptions.
type clientSubscriptions struct {
	// positions maps each topic name to the client's index in topic.clients. It is guarded by subscriptions.mu.
	positions [numSubscriptionKinds]map[string]int
	// counts holds the number of subscriptions of each kind. Any goroutine may read it.
	counts [numSubscriptionKinds]atomic.Int32
}

func (s *clientSubscriptions) isSubscribed() bool {
	return s.counts[kindChannel].Load()|s.counts[kindPattern].Load()|s.counts[kindShard].Load() != 0
}

// reportedCount returns the subscription count to include in a confirmation.
func (s *clientSubscriptions) reportedCount(kind subscriptionKind) int64 {
	if kind == kindShard {
		return int64(s.counts[kindShard].Load())
	}
	return int64(s.counts[kindChannel].Load() + s.counts[kindPattern].Load())
}

// subscribe subscribes a client to names and calls confirm for each. It does nothing and returns false if that would
// exceed the limit, or half of the memory budget.
func (s *subscriptions) subscribe(c *conn, kind subscriptionKind, names [][]byte, confirm func(name []byte)) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	var more int64
	for _, name := range names {
		more += subscriptionSize(len(name))
	}
	b := c.server.options.Budget
	if s.bytes+more > cmp.Or(s.limit, maxSubscriptionBytes) || b.UsedFor(budget.Watches)+more > b.Capacity()/2 {
		b.CountRefusal()
		return false
	}
	for _, name := range names {
		if _, exists := c.positions[kind][string(name)]; !exists {
			s.add(c, kind, string(name))
		}
		confirm(name)
	}
	return true
}

func (s *subscriptions) add(c *conn, kind subscriptionKind, name string) {
	t := s.topics[kind][name]
	if t == nil {
		if s.topics[kind] == nil {
			s.topics[kind] = map[string]*topic{}
		}
		t = &topic{name: []byte(name)}
		s.topics[kind][name] = t
	}
	if c.positions[kind] == nil {
		c.positions[kind] = map[string]int{}
	}
	c.positions[kind][name] = len(t.clients)
	t.clients = append(t.clients, c)
	if needsClaim(c, kind, name) {
		s.moved.add(claimKeyOf(c, name), c.server.options.Cluster.Topology())
	}
	c.counts[kind].Add(1)
	s.charge(c, subscriptionSize(len(name)))
}

// unsubscribe unsubscribes a client from names and calls confirm for each. If names is nil, it removes all
// subscriptions of the kind, and calls confirm(nil) if there are none.
func (s *subscriptions) unsubscribe(c *conn, kind subscriptionKind, names [][]byte, confirm func(name []byte)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if names == nil {
		for name := range c.positions[kind] {
			names = append(names, []byte(name))
		}
		if names == nil {
			confirm(nil)
		}
	}
	for _, name := range names {
		s.remove(c, kind, string(name))
		confirm(name)
	}
}

// unsubscribeAll removes all of a client's subscriptions without confirmations.
func (s *subscriptions) unsubscribeAll(c *conn) {
	if !c.isSubscribed() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for kind := range numSubscriptionKinds {
		for name := range c.positions[kind] {
			s.remove(c, kind, name)
		}
	}
}

func (s *subscriptions) remove(c *conn, kind subscriptionKind, name string) {
	at, exists := c.positions[kind][name]
	if !exists {
		return
	}
	t := s.topics[kind][name]
	last := len(t.clients) - 1
	t.clients[at] = t.clients[last]
	t.clients[at].positions[kind][name] = at
	t.clients[last] = nil
	if t.clients = t.clients[:last]; last == 0 {
		delete(s.topics[kind], name)
	}
	delete(c.positions[kind], name)
	if needsClaim(c, kind, name) {
		s.moved.remove(claimKeyOf(c, name))
	}
	c.counts[kind].Add(-1)
	s.charge(c, -subscriptionSize(len(name)))
}

// subscriptionSize returns the memory of a subscription. Its name is stored twice.
func subscriptionSize(nameLength int) int64 { return subscriptionBytes + 2*int64(nameLength) }

func (s *subscriptions) charge(c *conn, bytes int64) {
	if s.bytes == 0 {
		s.since.Store(new(time.Now()))
	}
	s.bytes += bytes
	if s.bytes == 0 {
		s.since.Store(nil)
	}
	c.server.options.Budget.Add(budget.Watches, bytes)
}

// Deliver implements command.Subscribers.
func (s *subscriptions) Deliver(m command.Message) (clients int) { return s.DeliverFrom("", m) }

// DeliverFrom is Deliver for a message that another node has published.
func (s *subscriptions) DeliverFrom(from cluster.NodeID, m command.Message) (clients int) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	kind := kindChannel
	if m.Sharded {
		kind = kindShard
	}
	if t := s.topics[kind][string(m.Channel)]; t != nil {
		clients = t.deliver(from, m, encodePush([]byte(messageWords[kind]), m.Channel, m.Text))
	}
	if !m.Sharded {
		for _, t := range s.topics[kindPattern] {
			if command.GlobMatchWithin(t.name, m.Channel, maxPatternSteps) {
				clients += t.deliver(from, m, encodePush([]byte(messageWords[kindPattern]), t.name, m.Channel, m.Text))
			}
		}
	}
	s.delivered.Add(uint64(clients))
	return clients
}

// deliverIf sends a message to the subscribers that match. Unless toPatterns is set, a pattern must begin like the channel.
func (s *subscriptions) deliverIf(channel, text []byte, toPatterns bool, match func(*conn) bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	send := func(t *topic, parts ...[]byte) {
		for _, c := range t.clients {
			if match(c) {
				c.push(encodePush(parts...))
			}
		}
	}
	if t := s.topics[kindChannel][string(channel)]; t != nil {
		send(t, []byte(messageWords[kindChannel]), channel, text)
	}
	for _, t := range s.topics[kindPattern] {
		if (toPatterns || bytes.HasPrefix(t.name, channel[:1])) && command.GlobMatchWithin(t.name, channel, maxPatternSteps) {
			send(t, []byte(messageWords[kindPattern]), t.name, channel, text)
		}
	}
}

func (t *topic) deliver(from cluster.NodeID, m command.Message, push []byte) (clients int) {
	database, key, namesKey := notify.KeyOf(m)
	shared := t.clients[0].server.newMessage(push) // a topic always has at least one client
	defer shared.release()
	for _, c := range t.clients {
		// A cluster client subscribes on every node, so it would get the notification from each.
		if m.IsNotification && m.IsRemote && c.port.cluster && (database != 0 || !c.server.subscriptions.moved.delivers(c, from, t.name, key)) {
			continue
		}
		if !namesKey || c.maySeeKey(database, key) {
			c.pushShared(shared)
			clients++
		}
	}
	return clients
}

// encodePush encodes parts as a RESP3 push of bulk strings.
func encodePush(parts ...[]byte) []byte {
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
func (s *subscriptions) names(kind subscriptionKind, pattern []byte) (names [][]byte) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, t := range s.topics[kind] {
		if pattern == nil || command.GlobMatchWithin(pattern, t.name, maxPatternSteps) {
			names = append(names, t.name)
		}
	}
	return names
}

// subscriberCount returns the number of clients subscribed to a topic.
func (s *subscriptions) subscriberCount(kind subscriptionKind, name []byte) int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if t := s.topics[kind][string(name)]; t != nil {
		return len(t.clients)
	}
	return 0
}

func (s *subscriptions) topicCount(kind subscriptionKind) int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.topics[kind])
}

// mayKeep reports whether user is permitted all of the client's subscriptions.
func (s *subscriptions) mayKeep(c *conn, user *access.User) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return !slices.ContainsFunc([]subscriptionKind{kindChannel, kindPattern, kindShard}, func(kind subscriptionKind) bool {
		for name := range c.positions[kind] {
			if !user.MayUseChannel([]byte(name), kind == kindPattern) {
				return true
			}
		}
		return false
	})
}
