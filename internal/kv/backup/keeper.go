package backup

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// Host is the node that a keeper is on.
type Host interface {
	Member
	ID() cluster.NodeID
	// Cluster returns the newest map, nil before there is one, and the node that keeps the backups,
	// "" while there is none.
	Cluster() (m *cluster.Map, keeper cluster.NodeID)
	// HasRoom tells whether there is memory for so many bytes more.
	HasRoom(bytes uint64) bool
	// Pace returns a function that long work calls between small pieces, so that it yields to what
	// clients wait for.
	Pace() (rest func())
}

// Remote is another node. Its BackupAdmin answers only if that node keeps the backups.
type Remote interface {
	Member
	cluster.BackupAdmin
	Close()
}

// Options make a Keeper.
type Options struct {
	Host Host
	// Dial returns another node of the cluster. It does not connect yet.
	Dial func(clusterID string, m *cluster.Member) Remote
	// OpenBackups and OpenRestore open places, each with its own credentials.
	OpenBackups, OpenRestore func(cluster.BackupPlace) (bucket.Bucket, error)
	Logger                   *slog.Logger
	Version                  string // of this build
}

// Keeper looks after the backups of a cluster. Every node has one, and the one at the leader of
// partition 0 is in office: it makes backups when they are due or asked for, has them read back,
// and deletes old ones. The others pass on what they are asked.
//
// All that has to outlive a keeper is in the place. If it ends in the middle of a backup, its
// successor begins that backup again. Two that are in office for a moment do no harm: each writes
// its states into a folder of its own, and the manifest can be created only once.
type Keeper struct {
	o        Options
	cutter   Cutter
	wake     chan struct{} // there is something to do
	counts   counts
	searches searches

	mu      sync.Mutex
	remotes map[cluster.NodeID]dialed // guarded by mu
	office  *office                   // nil: another node is in office; guarded by mu
}

type dialed struct {
	address string
	Remote
}

// NewKeeper returns a keeper that answers. It looks after backups while Run runs.
func NewKeeper(o Options) *Keeper {
	k := &Keeper{o: o, wake: make(chan struct{}, 1), remotes: map[cluster.NodeID]dialed{}}
	k.cutter.Cluster = k.members
	k.cutter.Splits = func() []ring.Split {
		m, _ := k.o.Host.Cluster()
		if m == nil {
			return nil
		}
		return m.Splits
	}
	return k
}

// lookForWork is how often a keeper looks whether something is due.
const lookForWork = time.Second

// Run works until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	ticker := time.NewTicker(lookForWork)
	defer ticker.Stop()
	for {
		if o := k.inOffice(); o != nil {
			o.work(ctx)
		}
		select {
		case <-ctx.Done():
			if o := k.leave(); o != nil {
				o.tasks.Wait()
			}
			return
		case <-ticker.C:
		case <-k.wake:
		}
	}
}

// wakeUp has the keeper look for work at once.
func (k *Keeper) wakeUp() {
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

// backsUp reports whether a cluster is expected to have backups. m may be nil.
func backsUp(m *cluster.Map) bool {
	return m != nil && m.Settings.Backups.Place.URL != "" && (m.Restore == nil || m.Restore.Finished)
}

// inOffice returns the office if this node is to keep the backups and there is a place for them.
func (k *Keeper) inOffice() *office {
	m, keeper := k.o.Host.Cluster()
	if !backsUp(m) || keeper != k.o.Host.ID() {
		k.leave()
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if o := k.office; o != nil {
		if o.settings.Place == m.Settings.Backups.Place {
			o.setSettings(m.Settings.Backups)
			return o
		}
		o.end()
	}
	k.office = newOffice(k, m)
	return k.office
}

// leave gives up the office, and the backup under way: the next keeper begins it again.
func (k *Keeper) leave() *office {
	k.mu.Lock()
	defer k.mu.Unlock()
	o := k.office
	if k.office = nil; o != nil {
		o.end()
	}
	return o
}

// members returns the nodes of the cluster, for a cut.
func (k *Keeper) members() (partitions int, nodes []Peer) {
	m, _ := k.o.Host.Cluster()
	if m == nil {
		return 0, nil
	}
	for i := range m.Members {
		member := &m.Members[i]
		switch {
		case member.ID == k.o.Host.ID():
			nodes = append(nodes, Peer{Member: k.o.Host, Name: member.Name})
		case member.State != cluster.MemberLost:
			nodes = append(nodes, Peer{Member: k.remote(m, member), Name: member.Name})
		}
	}
	return m.Partitions, nodes
}

// remote returns another node. Connections are kept as long as its address stays.
func (k *Keeper) remote(m *cluster.Map, member *cluster.Member) Remote {
	k.mu.Lock()
	defer k.mu.Unlock()
	for id, d := range k.remotes {
		if m.Member(id) == nil || id == member.ID && d.address != member.PeerAddress {
			d.Close()
			delete(k.remotes, id)
		}
	}
	if _, known := k.remotes[member.ID]; !known {
		k.remotes[member.ID] = dialed{address: member.PeerAddress, Remote: k.o.Dial(m.ClusterID, member)}
	}
	return k.remotes[member.ID].Remote
}

// Cut freezes the state of the whole cluster at one moment, for whoever wants to read it. Every node
// can do that. It must be closed.
func (k *Keeper) Cut(ctx context.Context) (*Cut, error) { return k.cutter.Make(ctx) }
