package target

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// Local is a cluster that kvctl local or kvctl coordinate runs from a directory on this machine.
type Local struct {
	dir    string
	poller StatusPoller

	mu               sync.Mutex
	identityLoadedAt time.Time                  // when the certificate was last read; guarded by mu
	addresses        map[string]map[Port]string // by node, as of the last observation; guarded by mu
}

var _ Target = (*Local)(nil)

// NewLocal returns the cluster in dir. It does no I/O, so the cluster may be started or restarted later.
func NewLocal(dir string) *Local { return &Local{dir: dir} }

func (l *Local) String() string { return "the cluster in " + l.dir }

// Close implements Target.
func (l *Local) Close() error {
	l.poller.Close()
	return nil
}

func (l *Local) connect() (*localcluster.Client, error) {
	c, err := localcluster.Connect(l.dir)
	return c, asUnreachable(err)
}

// asUnreachable makes localcluster.ErrNotRunning also match ErrUnreachable.
func asUnreachable(err error) error {
	if errors.Is(err, localcluster.ErrNotRunning) {
		return Unreachable(err)
	}
	return err
}

// Observe implements Target.
func (l *Local) Observe(ctx context.Context) (*Observation, error) {
	return ObserveStable(ctx, l.observeOnce, IsTransientlyUnready)
}

func (l *Local) observeOnce(ctx context.Context) (*Observation, error) {
	client, err := l.connect()
	if err != nil {
		return nil, err
	}
	s, err := client.Status(ctx)
	if err != nil {
		return nil, asUnreachable(err)
	}
	o := &Observation{
		Name: l.String(), At: time.Now(),
		Desired: DesiredState{
			ReplicationFactor: s.ReplicationFactor, Partitions: s.Partitions, VirtualNodes: s.VirtualNodes, HoldFormat: s.HoldFormat,
			Goal: s.Goal,
		},
		Available: s.Available, Settled: s.Settled, Notes: s.Notes, Merges: s.Merges,
		Progress: Progress{MovesDone: s.MovesDone, MovesTotal: s.MovesTotal, BytesDone: s.BytesDone, BytesTotal: s.BytesTotal,
			ETA: time.Duration(s.ETASeconds) * time.Second},
	}
	for _, line := range s.Blocked {
		o.Blocked = append(o.Blocked, health.FromLine(line))
	}
	for _, n := range s.Nodes {
		if !n.Leaving {
			o.Desired.Nodes++
		}
		node := Node{
			Name: n.Name, Zone: n.Zone, Leaving: n.Leaving, PID: n.PID, Restarts: n.Restarts, LastExit: n.LastExit,
			Addresses: map[Port]string{RESP: n.RESP, Peer: n.Peer, Metrics: n.Metrics, HTTP: n.HTTP, ClusterRESP: n.Cluster},
		}
		if n.Up {
			node.NotReady = n.NotReady
		}
		o.Nodes = append(o.Nodes, node)
	}
	l.cacheAddresses(o.Nodes)
	if err := l.refreshIdentity(client); err != nil {
		return nil, fmt.Errorf("the certificate of %s: %w", l, err)
	}
	l.poller.Poll(ctx, o.Nodes, func(_ context.Context, node string) (string, error) { return l.cachedAddress(node, Peer) })
	o.Record, o.RecordErr = coordinator.NewFileStore(filepath.Join(l.dir, "coordinator.json")).Load(ctx)
	if o.RecordErr != nil {
		o.Record = nil
	}
	o.MarkAbandoned()
	return o, nil
}

// identityMaxAge is how long the certificate is cached. It is reloaded to pick up renewals.
const identityMaxAge = time.Minute

// refreshIdentity loads the coordinator's certificate into the poller.
func (l *Local) refreshIdentity(client *localcluster.Client) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.identityLoadedAt) < identityMaxAge {
		return nil
	}
	i, name, err := client.Identity()
	if err != nil {
		return err
	}
	l.poller.SetIdentity(i, name)
	l.identityLoadedAt = time.Now()
	return nil
}

func (l *Local) cacheAddresses(nodes []Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.addresses = make(map[string]map[Port]string)
	for _, n := range nodes {
		l.addresses[n.Name] = n.Addresses
	}
}

func (l *Local) cachedAddress(node string, port Port) (string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	addresses, ok := l.addresses[node]
	switch {
	case !ok:
		return "", fmt.Errorf("node %s not found", node)
	case addresses[port] == "":
		return "", fmt.Errorf("node %s does not report the address of its %s port", node, port)
	}
	return addresses[port], nil
}

// Address implements Target.
func (l *Local) Address(ctx context.Context, node string, port Port) (string, error) {
	l.mu.Lock()
	observed := l.addresses != nil
	l.mu.Unlock()
	if !observed {
		if _, err := l.Observe(ctx); err != nil {
			return "", err
		}
	}
	return l.cachedAddress(node, port)
}

// Backups implements Target.
func (l *Local) Backups() cluster.BackupAdmin { return NodeBackups(l) }

// AddNode implements Target.
func (l *Local) AddNode(ctx context.Context, n NewNode) error {
	return l.withClient(func(c *localcluster.Client) error {
		return c.AddNode(ctx, localcluster.NewNode{Name: n.Name, Zone: n.Zone, Port: n.Port, Address: n.Address})
	})
}

// RemoveNode implements Target.
func (l *Local) RemoveNode(ctx context.Context, name string) error {
	return l.withClient(func(c *localcluster.Client) error { return c.RemoveNode(ctx, name) })
}

// SetReplicationFactor implements Target.
func (l *Local) SetReplicationFactor(ctx context.Context, n int) error {
	return l.withClient(func(c *localcluster.Client) error { return c.SetReplicationFactor(ctx, n) })
}

// SetGoal implements Target.
func (l *Local) SetGoal(ctx context.Context, goal coordinator.Goal) error {
	return l.withClient(func(c *localcluster.Client) error { return c.SetGoal(ctx, goal) })
}

// SetDatabases implements Target.
func (l *Local) SetDatabases(ctx context.Context, layout ring.Layout) error {
	return l.withClient(func(c *localcluster.Client) error { return c.SetDatabases(ctx, layout) })
}

// SetKeyGroups implements Target.
func (l *Local) SetKeyGroups(ctx context.Context, rules []string) error {
	return l.withClient(func(c *localcluster.Client) error { return c.SetKeyGroups(ctx, rules) })
}

// SetFollowAddress implements Follower.
func (l *Local) SetFollowAddress(ctx context.Context, address string) error {
	return l.withClient(func(c *localcluster.Client) error { return c.SetFollowAddress(ctx, address) })
}

// SetHoldFormat implements Target.
func (l *Local) SetHoldFormat(ctx context.Context, hold bool) error {
	return l.withClient(func(c *localcluster.Client) error { return c.SetHoldFormat(ctx, hold) })
}

// Rebalance implements Target.
func (l *Local) Rebalance(ctx context.Context) error {
	return l.withClient(func(c *localcluster.Client) error { return c.Rebalance(ctx) })
}

func (l *Local) withClient(request func(*localcluster.Client) error) error {
	c, err := l.connect()
	if err != nil {
		return err
	}
	return asUnreachable(request(c))
}

// NextName implements Target. For example, n4 follows n1, n2 and n3.
func (l *Local) NextName(o *Observation) string {
	highest := 0
	for _, n := range o.Nodes {
		if digits, ok := strings.CutPrefix(n.Name, "n"); ok {
			if i, err := strconv.Atoi(digits); err == nil {
				highest = max(highest, i)
			}
		}
	}
	return "n" + strconv.Itoa(highest+1)
}
