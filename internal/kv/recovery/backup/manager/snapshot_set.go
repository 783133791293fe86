package manager

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/tasks"
)

// PartitionSnapshot describes the snapshot of one partition that a node holds for a snapshot set.
type PartitionSnapshot struct {
	Number uint32 `json:"number"` // partition number
	// Tiered is set if the node keeps cold values on its volume.
	Tiered bool `json:"tiered,omitempty"`
	backup.Partition
}

// Member is the interface through which a Snapshotter drives a node. Snapshot sets are identified by a unique name.
type Member interface {
	// LedPartitions returns the partitions that the node leads.
	LedPartitions(ctx context.Context) ([]uint32, error)
	// PauseAndSnapshot pauses writes to the partitions that the node leads, waits for in-flight writes, and snapshots
	// the partitions. Writes resume on ResumeWrites, or after MaxWritePause. While the node evicts keys to make room
	// for the snapshots, the error is a *cluster.BackupProblem with the reason BackupInsufficientCapacity.
	PauseAndSnapshot(ctx context.Context, setName string) ([]PartitionSnapshot, error)
	// ResumeWrites resumes writes and returns how long they were paused. An error means that the snapshots may not be
	// consistent with each other.
	ResumeWrites(ctx context.Context, setName string) (time.Duration, error)
	// UploadSnapshots starts uploading the node's snapshots to a backup location.
	UploadSnapshots(ctx context.Context, u backup.UploadRequest) error
	// UploadStatus returns the progress of the upload. It also serves as a keep-alive: a node releases snapshots that
	// have not been accessed for SnapshotIdleTimeout.
	UploadStatus(ctx context.Context, setName string) (*UploadProgress, error)
	// OpenSnapshot returns a partition's snapshot in the store's format. Each can be opened only once.
	OpenSnapshot(ctx context.Context, setName string, partition uint32) (io.ReadCloser, error)
	// ReleaseSnapshots frees the remaining snapshots of a set. An unknown set is not an error.
	ReleaseSnapshots(ctx context.Context, setName string) error
}

const (
	// MaxWritePause is how long writes stay paused if ResumeWrites is never called.
	MaxWritePause = 250 * time.Millisecond
	// SnapshotIdleTimeout is how long a node keeps snapshots that are not accessed.
	SnapshotIdleTimeout = 30 * time.Second

	maxSnapshotAttempts = 40 // elections take a second or two
	snapshotRetryDelay  = 250 * time.Millisecond
	memberTimeout       = 2 * time.Second
	keepAliveInterval   = SnapshotIdleTimeout / 6
)

// Peer is a Member with its display name.
type Peer struct {
	Member
	Name string
}

// Snapshotter takes consistent snapshots of all partitions of a cluster.
type Snapshotter struct {
	// Cluster returns the number of partitions and the nodes that may lead some.
	Cluster func() (partitions int, nodes []Peer)
	// History returns the splits and merges in the cluster map. A nil function means none.
	History func() ring.History
	// Now dates the snapshot sets. A nil function means time.Now.
	Now func() time.Time
	// Sequential makes calls to nodes one at a time, for simulations.
	Sequential bool
	// Purpose says what the snapshot sets are for.
	Purpose Purpose
}

// SnapshotSet is a consistent snapshot of all partitions, held in the memory of their leaders. It must be closed.
type SnapshotSet struct {
	Name  string
	Taken cluster.Millis
	// PauseDuration is the longest time for which any node paused writes.
	PauseDuration time.Duration
	// Partitions is indexed by partition number. Size and CRC are unset until Upload. The last len(Splits) partitions
	// were created by Splits.
	Partitions []backup.Partition
	ring.History

	isTiered bool // see PartitionSnapshot.Tiered
	owners   []snapshotOwner
	stop     context.CancelFunc // stops keepAlive
}

// snapshotOwner is a node and the partitions whose snapshots it holds.
type snapshotOwner struct {
	Peer
	partitions []uint32
}

var errNoCluster = fmt.Errorf("this node is not part of a cluster yet: %w", cluster.ErrWrongCluster)

// Take takes a snapshot set and keeps it alive until it is closed. It retries for several seconds while a partition has
// no leader, and while a node makes room for its snapshots.
func (s *Snapshotter) Take(ctx context.Context) (*SnapshotSet, error) {
	for try := 1; ; try++ {
		set, err := s.TryTake(ctx)
		switch problem := (*cluster.BackupProblem)(nil); {
		case err == nil:
			ctx, cancel := context.WithCancel(context.Background())
			set.stop = cancel
			go set.keepAlive(ctx)
			return set, nil
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case errors.Is(err, errNoCluster):
			return nil, err
		case errors.As(err, &problem) && problem.Reason == cluster.BackupInsufficientCapacity:
			try-- // a node is evicting keys, and limits the time for that itself
		case try >= maxSnapshotAttempts:
			return nil, fmt.Errorf("could not pause writes in all partitions at the same time after %d attempts: %s", try, oneLine(err))
		}
		var jitter [1]byte
		rand.Read(jitter[:]) // never fails, and a simulation can seed it
		if err := tasks.Sleep(ctx, snapshotRetryDelay/2+snapshotRetryDelay/256*time.Duration(jitter[0])); err != nil {
			return nil, err
		}
	}
}

// TryTake makes one attempt to take a snapshot set, which requires the leaders of all partitions to take part. It sends
// no keep-alives, so the nodes release the snapshots unless they are accessed.
func (s *Snapshotter) TryTake(ctx context.Context) (*SnapshotSet, error) {
	partitions, nodes := s.Cluster()
	if partitions == 0 {
		return nil, errNoCluster
	}
	leaders, err := s.leaders(ctx, partitions, nodes)
	if err != nil {
		return nil, err
	}
	set := &SnapshotSet{Name: string(s.Purpose) + newName(), owners: leaders}
	set.History = s.history()
	set.Partitions = make([]backup.Partition, partitions+len(set.Splits))
	snapshots, err := s.pauseAndSnapshot(ctx, set)
	if err == nil {
		err = set.record(snapshots)
	}
	if err == nil {
		set.Taken = cluster.MillisOf(s.now())
		err = s.resumeWrites(ctx, set)
	}
	if err != nil {
		s.release(set)
		return nil, err
	}
	return set, nil
}

func (s *Snapshotter) history() ring.History {
	if s.History == nil {
		return ring.History{}
	}
	h := s.History()
	return h.Clone()
}

// newName returns 16 random hexadecimal digits.
func newName() string {
	b := make([]byte, 8)
	rand.Read(b) // never fails
	return hex.EncodeToString(b)
}

// leaders returns the nodes that lead partitions. Checking this first avoids pausing writes when some partition cannot
// take part, and establishes the connections before the pause.
func (s *Snapshotter) leaders(ctx context.Context, partitions int, nodes []Peer) ([]snapshotOwner, error) {
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	led := make([][]uint32, len(nodes))
	errs := s.fanOut(len(nodes), func(i int) (err error) { led[i], err = nodes[i].LedPartitions(ctx); return err })
	var leaders []snapshotOwner
	for i, n := range nodes {
		if len(led[i]) > 0 {
			leaders = append(leaders, snapshotOwner{Peer: n})
		}
	}
	for _, merge := range s.history().InitialMerges { // it may have a leader or none
		for i := range led {
			led[i] = slices.DeleteFunc(slices.Clone(led[i]), func(p uint32) bool { return p == merge.Child })
		}
		led = append(led, []uint32{merge.Child})
	}
	if err := checkOneLeaderEach(partitions, led); err != nil {
		return nil, errors.Join(append([]error{err}, withNodeNames(nodes, errs)...)...)
	}
	return leaders, nil
}

// checkOneLeaderEach returns an error unless every partition appears in exactly one of the lists.
func checkOneLeaderEach(partitions int, lists [][]uint32) error {
	times := make([]int, partitions)
	for _, list := range lists {
		for _, p := range list {
			if int(p) < partitions {
				times[p]++
			}
		}
	}
	missing := 0
	for _, n := range times {
		if n != 1 {
			missing++
		}
	}
	if missing > 0 {
		first := slices.IndexFunc(times, func(n int) bool { return n != 1 })
		return fmt.Errorf("%d of %d partitions have no agreed leader, including partition %d", missing, partitions, first)
	}
	return nil
}

// withNodeNames returns the non-nil errors, each prefixed with the name of its node.
func withNodeNames(nodes []Peer, errs []error) (out []error) {
	for i, err := range errs {
		if err != nil {
			out = append(out, fmt.Errorf("node %s: %w", nodes[i].Name, err))
		}
	}
	return out
}

// pauseAndSnapshot calls PauseAndSnapshot on all leaders.
func (s *Snapshotter) pauseAndSnapshot(ctx context.Context, set *SnapshotSet) ([][]PartitionSnapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, MaxWritePause)
	defer cancel()
	snapshots := make([][]PartitionSnapshot, len(set.owners))
	errs := s.fanOut(len(set.owners), func(i int) (err error) {
		snapshots[i], err = set.owners[i].PauseAndSnapshot(ctx, set.Name)
		return err
	})
	return snapshots, errors.Join(withNodeNames(set.peers(), errs)...)
}

// record stores the snapshots that the nodes reported and checks that they cover every partition once.
func (set *SnapshotSet) record(snapshots [][]PartitionSnapshot) error {
	lists := make([][]uint32, len(snapshots))
	for i, list := range snapshots {
		for _, f := range list {
			lists[i], set.isTiered = append(lists[i], f.Number), set.isTiered || f.Tiered
			if int(f.Number) < len(set.Partitions) {
				set.Partitions[f.Number] = f.Partition
			}
		}
		set.owners[i].partitions = lists[i]
	}
	set.resolveHistory()
	slots := set.SlotMap()
	var merged []uint32 // they must have no snapshot
	for p := range uint32(len(set.Partitions)) {
		if slots.IsMerged(p) {
			merged = append(merged, p)
		}
	}
	return cmp.Or(checkOneLeaderEach(len(set.Partitions), append(lists, merged)), set.checkHistory())
}

func (set *SnapshotSet) initial() int { return len(set.Partitions) - len(set.Splits) }

// SlotMap returns the slots of the partitions.
func (set *SnapshotSet) SlotMap() *ring.SlotMap { return ring.NewSlotMap(set.initial(), set.History) }

// Existing returns the numbers of the partitions that have a snapshot, which are all but the merged ones.
func (set *SnapshotSet) Existing() (partitions []int) {
	slotMap := set.SlotMap()
	for p := range set.Partitions {
		if !slotMap.IsMerged(uint32(p)) {
			partitions = append(partitions, p)
		}
	}
	return partitions
}

// resolveHistory marks the splits and merges that the partitions have applied, which the map may not know yet. It drops trailing splits
// that are still pending, since their children have no data.
func (set *SnapshotSet) resolveHistory() {
	initial, slots, last := set.initial(), set.SlotMap(), 0
	for _, merge := range set.Merges(initial) {
		if !merge.Done && set.Partitions[merge.Into].Merge == merge.Number {
			merge.Done = true
			set.SetMerge(initial, merge)
		}
	}
	for i := range set.Splits {
		s, at := &set.Splits[i], slots.First(uint32(initial+i))
		parent := slots.RangeAt(s.Parent, set.Partitions[s.Parent].Extent)
		if !s.Done && (s.Merged || slots.Exists(uint32(initial+i)) || slots.Ranges[s.Parent].CanCut(at) && parent.End <= at) {
			s.Done = true
			slots = set.SlotMap() // the child may have split as well
		}
		if s.Done {
			last = i + 1
		}
	}
	set.Splits, set.Partitions = set.Splits[:last], set.Partitions[:initial+last]
}

// checkHistory returns an error if a partition has applied a split or merge that the history lacks.
func (set *SnapshotSet) checkHistory() error {
	slots, lastMerge := set.SlotMap(), map[uint32]uint64{}
	for _, merge := range set.Merges(set.initial()) {
		if merge.Done {
			lastMerge[merge.Into] = merge.Number
		}
	}
	for _, p := range slots.InOrder() {
		if set.Partitions[p].Merge > lastMerge[p] {
			return fmt.Errorf("partition %d has just absorbed another", p)
		}
		if set.Partitions[p].Extent != slots.Extents[p] {
			return fmt.Errorf("partition %d was just split", p)
		}
	}
	return nil
}

// resumeWrites resumes writes on all nodes. It must be called only after all of them have taken their snapshots.
func (s *Snapshotter) resumeWrites(ctx context.Context, set *SnapshotSet) error {
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	pauses := make([]time.Duration, len(set.owners))
	errs := s.fanOut(len(set.owners), func(i int) (err error) {
		pauses[i], err = set.owners[i].ResumeWrites(ctx, set.Name)
		return err
	})
	set.PauseDuration = slices.Max(pauses)
	return errors.Join(withNodeNames(set.peers(), errs)...)
}

// release tells the nodes to free their snapshots, even if the caller's context is canceled. Nodes that miss the call
// free them after SnapshotIdleTimeout.
func (s *Snapshotter) release(set *SnapshotSet) {
	ctx, cancel := context.WithTimeout(context.Background(), memberTimeout)
	defer cancel()
	s.fanOut(len(set.owners), func(i int) error { return set.owners[i].ReleaseSnapshots(ctx, set.Name) })
}

// fanOut calls fn for 0 to n-1, concurrently unless s.Sequential is set, and returns the results.
func (s *Snapshotter) fanOut(n int, fn func(i int) error) []error {
	errs := make([]error, n)
	var calls sync.WaitGroup
	for i := range n {
		if s.Sequential {
			errs[i] = fn(i)
			continue
		}
		calls.Go(func() { errs[i] = fn(i) })
	}
	calls.Wait()
	return errs
}

func (set *SnapshotSet) peers() []Peer {
	peers := make([]Peer, len(set.owners))
	for i, h := range set.owners {
		peers[i] = h.Peer
	}
	return peers
}

// keepAlive polls the nodes so that they do not release their snapshots.
func (set *SnapshotSet) keepAlive(ctx context.Context) {
	ticker := time.NewTicker(keepAliveInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		for _, h := range set.owners {
			go func() {
				ctx, cancel := context.WithTimeout(ctx, keepAliveInterval)
				defer cancel()
				_, _ = h.UploadStatus(ctx, set.Name) // errors surface when the set is used
			}()
		}
	}
}

// Open returns a partition's snapshot in the format of package store. Each partition can be opened once; closing the
// reader frees the snapshot's memory.
func (set *SnapshotSet) Open(ctx context.Context, partition int) (io.ReadCloser, error) {
	for _, h := range set.owners {
		if slices.Contains(h.partitions, uint32(partition)) {
			return h.OpenSnapshot(ctx, set.Name, uint32(partition))
		}
	}
	return nil, fmt.Errorf("the snapshot has %d partitions, so there is no partition %d", len(set.Partitions), partition)
}

// Close releases the snapshots that the nodes still hold.
func (set *SnapshotSet) Close() {
	if set.stop != nil {
		set.stop()
	}
	new(Snapshotter).release(set)
}

// oneLine formats the result of errors.Join on a single line.
func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

func (s *Snapshotter) now() time.Time {
	if s.Now == nil {
		return time.Now()
	}
	return s.Now()
}

// Manifest describes the set as a backup of the cluster with the map m would.
func (set *SnapshotSet) Manifest(m *cluster.Map) *backup.Manifest {
	return &backup.Manifest{
		Format: backup.FormatFor(set.History, set.Partitions), Name: set.Name, ClusterID: m.ClusterID, Lineage: m.Lineage(), Attempt: set.Name,
		Taken:       set.Taken,
		BatchFormat: m.Format(), Databases: set.Partitions[0].LayoutChange.Or(m.Databases), Partitions: set.Partitions, History: set.History,
	}
}
