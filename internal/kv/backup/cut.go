package backup

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	mrand "math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// PartitionSnapshot describes the snapshot of one partition that a node holds for a snapshot set.
type Frozen struct {
	Number uint32 `json:"number"` // partition number
	Partition
}

// Member is the interface through which a Snapshotter drives a node. Snapshot sets are identified by a unique name.
type Member interface {
	// LedPartitions returns the partitions that the node leads.
	Led(ctx context.Context) ([]uint32, error)
	// PauseAndSnapshot pauses writes to the partitions that the node leads, waits for in-flight writes, and snapshots
	// the partitions. Writes resume on ResumeWrites, or after MaxWritePause.
	HoldCut(ctx context.Context, cut string) ([]Frozen, error)
	// ResumeWrites resumes writes and returns how long they were paused. An error means that the snapshots may not be
	// consistent with each other.
	GoOn(ctx context.Context, cut string) (time.Duration, error)
	// UploadSnapshots starts uploading the node's snapshots to a backup location.
	UploadCut(ctx context.Context, u Upload) error
	// UploadStatus returns the progress of the upload. It also serves as a keep-alive: a node releases snapshots that
	// have not been accessed for SnapshotIdleTimeout.
	LookAtCut(ctx context.Context, cut string) (*Uploaded, error)
	// OpenSnapshot returns a partition's snapshot in the store's format. Each can be opened only once.
	OpenCut(ctx context.Context, cut string, partition uint32) (io.ReadCloser, error)
	// ReleaseSnapshots frees the remaining snapshots of a set. An unknown set is not an error.
	ReleaseCut(ctx context.Context, cut string) error
}

const (
	// MaxWritePause is how long writes stay paused if ResumeWrites is never called.
	HoldTime = 250 * time.Millisecond
	// SnapshotIdleTimeout is how long a node keeps snapshots that are not accessed.
	CutPatience = 30 * time.Second

	cutTries     = 40 // elections take a second or two
	cutPause     = 250 * time.Millisecond
	memberAnswer = 2 * time.Second
	keepCut      = CutPatience / 6
)

// Peer is a Member with its display name.
type Peer struct {
	Member
	Name string
}

// Snapshotter takes consistent snapshots of all partitions of a cluster.
type Cutter struct {
	// Cluster returns the number of partitions and the nodes that may lead some.
	Cluster func() (partitions int, nodes []Peer)
	// Splits returns the splits in the cluster map. A nil function means that there are none.
	Splits func() []ring.Split
	// Sequential makes calls to nodes one at a time, for simulations.
	Sequential bool
}

// SnapshotSet is a consistent snapshot of all partitions, held in the memory of their leaders. It must be closed.
type Cut struct {
	Name  string
	Taken cluster.Millis
	// PauseDuration is the longest time for which any node paused writes.
	Stood time.Duration
	// Partitions is indexed by partition number. Size and CRC are unset until Upload. The last len(Splits) partitions
	// were created by Splits.
	Partitions []Partition
	Splits     []ring.Split

	holders []holder
	stop    context.CancelFunc // stops keepAlive
}

// snapshotOwner is a node and the partitions whose snapshots it holds.
type holder struct {
	Peer
	partitions []uint32
}

var errNoCluster = fmt.Errorf("this node is not part of a cluster yet: %w", cluster.ErrWrongCluster)

// Take takes a snapshot set and keeps it alive until it is closed. It retries for several seconds while a partition has
// no leader.
func (c *Cutter) Make(ctx context.Context) (*Cut, error) {
	for try := 1; ; try++ {
		cut, err := c.Try(ctx)
		switch {
		case err == nil:
			ctx, cancel := context.WithCancel(context.Background())
			cut.stop = cancel
			go cut.keep(ctx)
			return cut, nil
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case errors.Is(err, errNoCluster):
			return nil, err
		case try >= cutTries:
			return nil, fmt.Errorf("could not pause writes in all partitions at the same time after %d attempts: %s", try, oneLine(err))
		}
		select {
		case <-time.After(cutPause/2 + mrand.N(cutPause)):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// TryTake makes one attempt to take a snapshot set, which requires the leaders of all partitions to take part. It sends
// no keep-alives, so the nodes release the snapshots unless they are accessed.
func (c *Cutter) Try(ctx context.Context) (*Cut, error) {
	partitions, nodes := c.Cluster()
	if partitions == 0 {
		return nil, errNoCluster
	}
	leaders, err := c.leaders(ctx, partitions, nodes)
	if err != nil {
		return nil, err
	}
	cut := &Cut{Name: newName(), holders: leaders}
	if c.Splits != nil {
		cut.Splits = slices.Clone(c.Splits())
	}
	cut.Partitions = make([]Partition, partitions+len(cut.Splits))
	frozen, err := c.hold(ctx, cut)
	if err == nil {
		err = cut.take(frozen)
	}
	if err == nil {
		cut.Taken = cluster.MillisOf(time.Now())
		err = c.goOn(ctx, cut)
	}
	if err != nil {
		c.release(cut)
		return nil, err
	}
	return cut, nil
}

// newName returns 16 random hexadecimal digits.
func newName() string {
	b := make([]byte, 8)
	rand.Read(b) // never fails
	return hex.EncodeToString(b)
}

// leaders returns the nodes that lead partitions. Checking this first avoids pausing writes when some partition cannot
// take part, and establishes the connections before the pause.
func (c *Cutter) leaders(ctx context.Context, partitions int, nodes []Peer) ([]holder, error) {
	ctx, cancel := context.WithTimeout(ctx, memberAnswer)
	defer cancel()
	led := make([][]uint32, len(nodes))
	errs := c.each(len(nodes), func(i int) (err error) { led[i], err = nodes[i].Led(ctx); return err })
	var leaders []holder
	for i, n := range nodes {
		if len(led[i]) > 0 {
			leaders = append(leaders, holder{Peer: n})
		}
	}
	if err := covered(partitions, led); err != nil {
		return nil, errors.Join(append([]error{err}, named(nodes, errs)...)...)
	}
	return leaders, nil
}

// checkOneLeaderEach returns an error unless every partition appears in exactly one of the lists.
func covered(partitions int, lists [][]uint32) error {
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
func named(nodes []Peer, errs []error) (out []error) {
	for i, err := range errs {
		if err != nil {
			out = append(out, fmt.Errorf("node %s: %w", nodes[i].Name, err))
		}
	}
	return out
}

// pauseAndSnapshot calls PauseAndSnapshot on all leaders.
func (c *Cutter) hold(ctx context.Context, cut *Cut) ([][]Frozen, error) {
	ctx, cancel := context.WithTimeout(ctx, HoldTime)
	defer cancel()
	frozen := make([][]Frozen, len(cut.holders))
	errs := c.each(len(cut.holders), func(i int) (err error) {
		frozen[i], err = cut.holders[i].HoldCut(ctx, cut.Name)
		return err
	})
	return frozen, errors.Join(named(cut.peers(), errs)...)
}

// record stores the snapshots that the nodes reported and checks that they cover every partition once.
func (cut *Cut) take(frozen [][]Frozen) error {
	lists := make([][]uint32, len(frozen))
	for i, list := range frozen {
		for _, f := range list {
			lists[i] = append(lists[i], f.Number)
			if int(f.Number) < len(cut.Partitions) {
				cut.Partitions[f.Number] = f.Partition
			}
		}
		cut.holders[i].partitions = lists[i]
	}
	if err := cut.settle(); err != nil {
		return err
	}
	return covered(len(cut.Partitions), lists)
}

// resolveSplits marks the splits that the parent partitions have applied, and drops trailing splits that are still
// pending, since their children have no data yet.
func (cut *Cut) settle() error {
	first, times, last := len(cut.Partitions)-len(cut.Splits), map[uint32]int{}, 0
	for i := range cut.Splits {
		s := &cut.Splits[i]
		times[s.Parent]++
		if s.Done = cut.Partitions[s.Parent].Splits >= times[s.Parent]; s.Done {
			last = i + 1
		}
	}
	for p := range cut.Partitions {
		if cut.Partitions[p].Splits > times[uint32(p)] {
			return fmt.Errorf("partition %d was just split", p)
		}
	}
	cut.Splits, cut.Partitions = cut.Splits[:last], cut.Partitions[:first+last]
	return nil
}

// resumeWrites resumes writes on all nodes. It must be called only after all of them have taken their snapshots.
func (c *Cutter) goOn(ctx context.Context, cut *Cut) error {
	ctx, cancel := context.WithTimeout(ctx, memberAnswer)
	defer cancel()
	stood := make([]time.Duration, len(cut.holders))
	errs := c.each(len(cut.holders), func(i int) (err error) {
		stood[i], err = cut.holders[i].GoOn(ctx, cut.Name)
		return err
	})
	cut.Stood = slices.Max(stood)
	return errors.Join(named(cut.peers(), errs)...)
}

// release tells the nodes to free their snapshots, even if the caller's context is canceled. Nodes that miss the call
// free them after SnapshotIdleTimeout.
func (c *Cutter) release(cut *Cut) {
	ctx, cancel := context.WithTimeout(context.Background(), memberAnswer)
	defer cancel()
	c.each(len(cut.holders), func(i int) error { return cut.holders[i].ReleaseCut(ctx, cut.Name) })
}

// fanOut calls fn for 0 to n-1, concurrently unless c.Sequential is set, and returns the results.
func (c *Cutter) each(n int, fn func(i int) error) []error {
	errs := make([]error, n)
	var calls sync.WaitGroup
	for i := range n {
		if c.Sequential {
			errs[i] = fn(i)
			continue
		}
		calls.Go(func() { errs[i] = fn(i) })
	}
	calls.Wait()
	return errs
}

func (cut *Cut) peers() []Peer {
	peers := make([]Peer, len(cut.holders))
	for i, h := range cut.holders {
		peers[i] = h.Peer
	}
	return peers
}

// keepAlive polls the nodes so that they do not release their snapshots.
func (cut *Cut) keep(ctx context.Context) {
	ticker := time.NewTicker(keepCut)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		for _, h := range cut.holders {
			go func() {
				ctx, cancel := context.WithTimeout(ctx, keepCut)
				defer cancel()
				_, _ = h.LookAtCut(ctx, cut.Name) // errors surface when the set is used
			}()
		}
	}
}

// Open returns a partition's snapshot in the format of package store. Each partition can be opened once; closing the
// reader frees the snapshot's memory.
func (cut *Cut) Open(ctx context.Context, partition int) (io.ReadCloser, error) {
	for _, h := range cut.holders {
		if slices.Contains(h.partitions, uint32(partition)) {
			return h.OpenCut(ctx, cut.Name, uint32(partition))
		}
	}
	return nil, fmt.Errorf("the snapshot has %d partitions, so there is no partition %d", len(cut.Partitions), partition)
}

// Close releases the snapshots that the nodes still hold.
func (cut *Cut) Close() {
	if cut.stop != nil {
		cut.stop()
	}
	new(Cutter).release(cut)
}

// oneLine formats the result of errors.Join on a single line.
func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }
