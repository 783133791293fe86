package transport

import (
	"cmp"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// A process on a copy of a member's volume has that member's ID, cluster map and certificate. A node tells it from the member like this:
//
//	the process                                                    so it is rejected
//	has another address than the one in its own or this map        until the coordinator has put that address in both maps
//	was started for a drill and this node was not, or vice versa   always
//	dials in while another process responds as the member          until it is the one that responds at the member's address
//
// A process that knows which case applies to it adds a mark to the cluster ID in its handshake. So it is also rejected by a node that has
// just started, and by releases up to 0.4.0.
const (
	markMoved     = "(moved)"
	markDrill     = "(drill)"
	markDuplicate = "(duplicate)"
)

// maxDuplicates bounds the rejected processes that a node remembers.
const maxDuplicates = 256

// Duplicate is a process that keeps claiming to be a peer, and is rejected.
type Duplicate struct {
	Node cluster.NodeID
	// Address is the one that the process advertises or, if that is the peer's, its IP address.
	Address string
}

// duplicates remembers the rejected processes by session.
type duplicates struct {
	mu       sync.Mutex
	sessions map[string]*suspect
}

type suspect struct {
	Duplicate
	first, last time.Time
	rival       string // the session that responded as the member at the first rejection
}

// ownMark returns the mark of this process, or "", and the address under which it presents itself.
func (t *Transport) ownMark() (mark, address string) {
	hasMoved := false
	if t.config.Address != nil {
		address, hasMoved = t.config.Address()
	}
	switch {
	case hasMoved:
		return markMoved, address
	case t.config.Drill:
		return markDrill, address
	case t.isDuplicate.Load():
		return markDuplicate, address
	}
	return "", address
}

// checkDialer is like checkHandshake, but also rejects a process that is not the member it claims to be.
func (t *Transport) checkDialer(r *http.Request) (dialerInfo, *refusal) {
	c, refused := t.checkHandshake(r.Header)
	if refused != nil {
		return c, refused
	}
	return c, t.checkDuplicate(r, c)
}

func (t *Transport) checkDuplicate(r *http.Request, c dialerInfo) *refusal {
	_, mark, _ := strings.Cut(r.Header.Get(headerCluster), " ")
	own, _ := t.ownMark()
	if own == markMoved {
		return refuse(http.StatusServiceUnavailable, "this node has a new address, and waits for the coordinator to confirm it")
	}
	listed, responding := t.peer(c.node).presence()
	claimed := r.Header.Get(headerAddress)
	address := claimed
	if claimed == "" || claimed == listed {
		address, _, _ = net.SplitHostPort(r.RemoteAddr)
	}
	d := Duplicate{c.node, address[:min(len(address), 256)]}
	switch {
	case mark == markMoved || listed != "" && claimed != "" && claimed != listed:
		t.duplicates.note(c.session, d, "")
		return refuse(http.StatusLocked, "the cluster map does not list node %s at %.256q: its volume was copied, or the coordinator "+
			"has not confirmed its move yet", c.node.Short(), claimed)
	case (mark == markDrill) != t.config.Drill:
		t.duplicates.note(c.session, d, "")
		return refuse(http.StatusLocked, "only one of the two nodes was started with --drill")
	case responding != c.session && (responding != "" || mark == markDuplicate):
		refused := refuse(http.StatusLocked, "another process runs as node %s: it has just been restarted, or its volume was copied",
			c.node.Short())
		refused.isDuplicate = t.duplicates.note(c.session, d, responding) > t.proofDelay()
		return refused
	}
	t.duplicates.forget(c.session)
	return nil
}

// proofDelay is longer than the connection to a dead process stays open.
func (t *Transport) proofDelay() time.Duration { return 2 * t.config.Timing.IdleTimeout }

// presence returns the peer's address in the cluster map and the session that responds there. Either may be "", and p may be nil.
func (p *peer) presence() (address, session string) {
	if p == nil {
		return "", ""
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.out != nil {
		session = p.out.session
	}
	return p.address, session
}

// note records a rejection, and returns for how long rival, unless it is "", has been the cause.
func (d *duplicates) note(session string, who Duplicate, rival string) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(d.sessions, func(_ string, s *suspect) bool { return now.Sub(s.last) > time.Minute })
	s := d.sessions[session]
	if s == nil {
		if len(d.sessions) >= maxDuplicates {
			return 0
		}
		if s = (&suspect{Duplicate: who, first: now, rival: rival}); d.sessions == nil {
			d.sessions = map[string]*suspect{}
		}
		d.sessions[session] = s
	}
	if s.last = now; rival == "" || rival != s.rival {
		return 0
	}
	return now.Sub(s.first)
}

func (d *duplicates) forget(session string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.sessions, session)
}

// lasting returns the processes that have been rejected for longer than a restart explains, and are still dialing.
func (d *duplicates) lasting(delay time.Duration) (all []Duplicate) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range d.sessions {
		if s.last.Sub(s.first) > delay && time.Since(s.last) < 2*delay {
			all = append(all, s.Duplicate)
		}
	}
	slices.SortFunc(all, func(a, b Duplicate) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Address, b.Address))
	})
	return slices.Compact(all)
}
