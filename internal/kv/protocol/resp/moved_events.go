package resp

import (
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

// movedEvents keeps keyspace notifications flowing to cluster clients after a leader change. It is safe for concurrent use.
//
// A cluster client subscribes on the masters that it knows, and expects each event once, from the key's master. Few clients subscribe
// again when a slot moves. A subscription therefore claims the slots that its node served when it began, or all slots if there were
// none, as after a restart. If the client has no equal subscription on a slot's leader, the claiming node with the lowest ID delivers
// the slot's events. Only its address shows that connections to several nodes belong to one client.
//
// The nodes compare their claims all the time, and decide by the node that an event comes from. So they need not learn of a leader change
// first, and miss no event during one.
type movedEvents struct {
	mu           sync.RWMutex
	claims       map[claimKey]*claim // guarded by mu, as are their fields
	self         cluster.NodeID      // guarded by mu; set by refresh
	isRefreshing atomic.Bool
}

// claimKey identifies a client's subscription on all nodes.
type claimKey struct{ host, topic string }

type claim struct {
	connections int
	slots       slotSet
	delivers    slotSet          // the slots that no node with a lower ID claims
	absentFrom  []cluster.NodeID // the nodes that are known not to have the subscription
}

const claimsPerQuery = 1024

func claimKeyOf(c *conn, topic string) claimKey {
	if c.port.audience == command.ListenerExternal { // each node may see another address of the client
		return claimKey{topic: topic}
	}
	host, _, _ := net.SplitHostPort(c.remote)
	return claimKey{host, topic}
}

// needsClaim reports whether a subscription is a cluster client's, and may match keyspace notifications.
func needsClaim(c *conn, kind subscriptionKind, topic string) bool {
	const prefix = "__key"
	if !c.port.cluster || kind == kindShard {
		return false
	}
	wildcard := strings.IndexAny(topic, `*?[\`)
	return strings.HasPrefix(topic, prefix) || kind == kindPattern && wildcard >= 0 && strings.HasPrefix(prefix, topic[:wildcard])
}

func (e *movedEvents) add(key claimKey, t *topology.Topology) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.claims == nil {
		e.claims = map[claimKey]*claim{}
	}
	if e.claims[key] == nil {
		e.claims[key] = new(claim)
	}
	c, slots := e.claims[key], slotSet(slotsOf(t, t.Self))
	if len(slots) == 0 {
		slots = slotSet{{Last: ring.Slots - 1}}
	}
	c.connections, c.slots = c.connections+1, append(c.slots.without(slots), slots...)
}

func (e *movedEvents) remove(key claimKey) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.claims[key].connections--; e.claims[key].connections == 0 {
		delete(e.claims, key)
	}
}

// delivers reports whether a subscription gets another node's event for a key of database 0.
func (e *movedEvents) delivers(c *conn, from cluster.NodeID, topic, key []byte) bool {
	e.mu.RLock()
	defer e.mu.RUnlock()
	claim := e.claims[claimKeyOf(c, string(topic))]
	return claim != nil && slices.Contains(claim.absentFrom, from) &&
		claim.delivers.has(ring.Slot(c.server.options.Backend.Layout().Convert(key)))
}

// refreshMovedEvents updates in the background which events of other nodes this one delivers.
func (s *Server) refreshMovedEvents() {
	e := &s.subscriptions.moved
	if s.options.Cluster == nil || s.options.PubSub == nil || e.isRefreshing.Swap(true) {
		return
	}
	s.running.Go(func() {
		defer e.isRefreshing.Store(false)
		e.refresh(s.options.Cluster, s.options.PubSub)
	})
}

func (e *movedEvents) refresh(view Cluster, peers PubSub) {
	for keys := range slices.Chunk(e.claimKeys(view.Topology()), claimsPerQuery) {
		query := [][]byte{[]byte(claimsQuery)}
		for _, key := range keys {
			query = append(query, []byte(key.host), []byte(key.topic))
		}
		answers := map[cluster.NodeID][][]byte{}
		for _, answer := range peers.QuerySubscribers(query) {
			if elements, _ := command.Elements(answer); len(elements) == 1+len(keys) {
				answers[cluster.NodeID(command.BulkText(elements[0]))] = elements[1:]
			}
		}
		e.update(view.Topology(), keys, answers)
	}
}

// claimKeys returns the subscriptions that have claims.
func (e *movedEvents) claimKeys(t *topology.Topology) []claimKey {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.self = t.Nodes[t.Self].ID
	return slices.Collect(maps.Keys(e.claims))
}

func (e *movedEvents) update(t *topology.Topology, keys []claimKey, answers map[cluster.NodeID][][]byte) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for i, key := range keys {
		c := e.claims[key]
		if c == nil {
			continue
		}
		slots, absentFrom := c.slots, []cluster.NodeID(nil)
		for n := range t.Nodes {
			id := t.Nodes[n].ID
			isAbsent := slices.Contains(c.absentFrom, id) // unless the node has answered
			if answers[id] != nil {
				theirs := decodeSlotSet(command.BulkText(answers[id][i]))
				isAbsent = len(theirs) == 0
				if id < e.self {
					slots = slots.without(theirs)
				}
			}
			if isAbsent {
				absentFrom = append(absentFrom, id)
			}
		}
		c.delivers, c.absentFrom = slots, absentFrom
	}
}

// answer returns the answer to a claimsQuery.
func (e *movedEvents) answer(args [][]byte) []byte {
	e.mu.RLock()
	defer e.mu.RUnlock()
	r := command.Reply{Proto: 2}
	r.Array(1 + len(args)/2)
	r.BulkString(string(e.self))
	for ; len(args) >= 2; args = args[2:] {
		var slots slotSet
		if c := e.claims[claimKey{string(args[0]), string(args[1])}]; c != nil {
			slots = c.slots
		}
		r.BulkString(string(slots.encode()))
	}
	return r.Buf
}
