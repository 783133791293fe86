package console

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// Report is a node's response to the node that serves the console. Nodes of different versions exchange it, so fields
// may be added but never renamed.
type Report struct {
	Status   *cluster.NodeStatus `json:"status,omitempty"`
	NotReady string              `json:"notReady,omitempty"`
	Slots    []Slot              `json:"slots,omitempty"`
	Commands []CommandTimes      `json:"commands,omitempty"`
	Slow     []SlowCommand       `json:"slow,omitempty"`
	Heat     []HeatColumn        `json:"heat,omitempty"`
	HotKeys  []cluster.HotKey    `json:"hotKeys,omitempty"`
	Logins   []Login             `json:"logins,omitempty"`
	Copied   *TransferStats      `json:"copied,omitempty"`
}

// SlowCommand is an entry of a node's slow log.
type SlowCommand struct {
	At      int64    `json:"at"` // Unix seconds
	Micros  int64    `json:"micros"`
	Words   []string `json:"words"`
	Address string   `json:"address"`
	Node    string   `json:"node,omitempty"` // set by the requesting node
}

// The parts of a Report that can be requested.
const (
	partState    = "state" // includes the Slots after "since"
	partCommands = "commands"
	partSlow     = "slow"
	partHeat     = "heat" // the Heat after "since"
	partHotKeys  = "hot-keys"
	partLogins   = "logins"
	partCopied   = "copied"
)

// Report returns the part of this node's report that query selects.
func (c *Console) Report(ctx context.Context, query url.Values) (*Report, error) {
	r := &Report{}
	since, _ := strconv.ParseInt(query.Get("since"), 10, 64) // absent means everything
	switch query.Get("part") {
	case partState:
		status, err := c.options.Node.Status(ctx)
		if err != nil {
			return nil, err
		}
		r.Status, r.Slots = status, c.history.since(since)
		if ready, reason := c.options.Node.Ready(); !ready {
			r.NotReady = reason
		}
	case partCommands:
		r.Commands = c.history.commands()
	case partSlow:
		r.Slow = c.options.Slow()
	case partHeat:
		r.Heat = c.heatLog.after(since)
	case partHotKeys:
		keys, err := c.options.Node.HotKeys(ctx)
		if err != nil {
			return nil, err
		}
		r.HotKeys = keys
	case partLogins:
		r.Logins = c.options.Logins()
	case partCopied:
		r.Copied = new(c.options.TransferStats())
	}
	return r, nil
}

// reportTimeout is how long a healthy node may take to respond. It is short enough for a failed node to show within
// three seconds.
const reportTimeout = 1500 * time.Millisecond

// collector polls all nodes and shares the result among all viewers.
type collector struct {
	console *Console

	mu     sync.Mutex
	peers  map[cluster.NodeID]*peerConn // guarded by mu
	latest *snapshot                    // guarded by mu
}

type peerConn struct {
	Peer
	address string
	slots   []Slot
}

// snapshot is the result of one poll.
type snapshot struct {
	at          time.Time
	observation *target.Observation
	slots       map[string][]Slot // by node
	prev        *snapshot         // the previous snapshot, for rates; its own prev is nil
}

func newCollector(c *Console) *collector {
	return &collector{console: c, peers: map[cluster.NodeID]*peerConn{}}
}

// current returns a snapshot that is no older than pollInterval.
func (col *collector) current(ctx context.Context) *snapshot {
	col.mu.Lock()
	defer col.mu.Unlock()
	if col.latest != nil && time.Since(col.latest.at) < pollInterval*9/10 {
		return col.latest
	}
	next := col.collect(context.WithoutCancel(ctx)) // other viewers share the result
	if next.prev = col.latest; next.prev != nil {
		next.prev.prev = nil
	}
	col.latest = next
	return next
}

// members returns the cluster map and its members. Before there is a map, it returns nil and only this node.
func (col *collector) members() (*cluster.Map, []cluster.Member) {
	m, _ := col.console.options.Node.Cluster()
	if m == nil {
		return nil, []cluster.Member{{ID: col.console.options.Node.ID(), State: cluster.MemberActive}}
	}
	members := slices.DeleteFunc(slices.Clone(m.Members), func(m cluster.Member) bool { return m.State == cluster.MemberLost })
	slices.SortFunc(members, func(a, b cluster.Member) int { return byName(a.Name, b.Name) })
	return m, members
}

// byName sorts n2 before n10.
func byName(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) }

// queryAll queries the nodes in parallel and calls handle for each response, concurrently.
func (col *collector) queryAll(
	ctx context.Context, nodes []*peerConn, query func(*peerConn) url.Values, handle func(i int, r *Report, err error),
) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	var all sync.WaitGroup
	for i, node := range nodes {
		all.Go(func() {
			if node.Peer == nil {
				r, err := col.console.Report(ctx, query(node))
				handle(i, r, err)
				return
			}
			r := &Report{}
			err := node.Report(ctx, query(node), r)
			if errors.Is(err, context.DeadlineExceeded) {
				err = errors.New("the request timed out")
			}
			handle(i, r, target.UnwrapURLError(err))
		})
	}
	all.Wait()
}

// dial returns connections to the members and closes those to former members. col.mu must be held.
func (col *collector) dial(m *cluster.Map, members []cluster.Member) []*peerConn {
	nodes := make([]*peerConn, len(members))
	next := make(map[cluster.NodeID]*peerConn, len(members))
	for i := range members {
		nodes[i] = col.peer(m, &members[i])
		next[members[i].ID] = nodes[i]
	}
	for id, gone := range col.peers {
		if next[id] == nil && gone.Peer != nil {
			gone.Close()
		}
	}
	col.peers = next
	return nodes
}

// peer returns the connection to a member. Its Peer is nil for the local node. col.mu must be held.
func (col *collector) peer(m *cluster.Map, member *cluster.Member) *peerConn {
	known := col.peers[member.ID]
	if known != nil && known.address == member.PeerAddress {
		return known
	}
	if known != nil && known.Peer != nil {
		known.Close()
	}
	next := &peerConn{address: member.PeerAddress}
	if member.ID != col.console.options.Node.ID() {
		next.Peer = col.console.options.Dial(m.ClusterID, member)
	}
	return next
}

// collect polls the nodes and returns a new snapshot. col.mu must be held.
func (col *collector) collect(ctx context.Context) *snapshot {
	m, members := col.members()
	s := &snapshot{at: time.Now(), slots: map[string][]Slot{}}
	o := &target.Observation{
		Name: col.console.options.Object, Namespace: col.console.options.Namespace, Object: col.console.options.Object, At: s.at,
		Desired: target.DesiredState{Nodes: len(members)}, Nodes: make([]target.Node, len(members)),
	}
	if m != nil {
		o.Desired.ReplicationFactor, o.Desired.Partitions, o.Desired.VirtualNodes = m.ReplicationFactor, m.Partitions, m.VirtualNodes
		o.Record = &coordinator.Record{ClusterID: m.ClusterID, Initialized: true, Map: m}
	}
	for i := range members {
		o.Nodes[i] = target.Node{
			Name: members[i].Name, Zone: members[i].Zone, Leaving: members[i].State == cluster.MemberLeaving, PolledAt: s.at, PodUID: "unknown",
			Addresses: map[target.Port]string{
				target.RESP: members[i].RESPAddress, target.HTTP: members[i].HTTPAddress, target.Peer: members[i].PeerAddress,
			},
		}
	}
	query := func(d *peerConn) url.Values {
		since := int64(0)
		if n := len(d.slots); n > 0 {
			since = d.slots[n-1].At
		}
		return url.Values{"part": {partState}, "since": {strconv.FormatInt(since, 10)}}
	}
	nodes := col.dial(m, members)
	col.queryAll(ctx, nodes, query, func(i int, r *Report, err error) {
		n := &o.Nodes[i]
		if err != nil || r == nil || r.Status == nil {
			n.Err = cmp.Or(err, errNoStatus)
			return
		}
		n.Status, n.NotReady = r.Status, r.NotReady
		n.Name = cmp.Or(n.Name, r.Status.Name)
		d := nodes[i]
		d.slots = append(d.slots, r.Slots...)
		d.slots = slices.Clip(d.slots[max(0, len(d.slots)-maxSlots):])
	})
	for i := range members {
		s.slots[o.Nodes[i].Name] = nodes[i].slots
	}
	o.Available = !slices.ContainsFunc(o.Partitions(), func(p target.Partition) bool { return p.Leader == nil })
	o.Settled = o.Available && o.DegradedReason("") == ""
	s.observation = o
	return s
}

var errNoStatus = errors.New("the node returned no status")
