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

// Frozen is the state of a partition that a node keeps for a cut.
type Frozen struct {
	Number uint32 `json:"number"` // of the partition
	Partition
}

// Member is a node, as who makes a cut asks it. Every cut has a name of its own.
type Member interface {
	// Led returns the partitions that the node leads.
	Led(ctx context.Context) ([]uint32, error)
	// HoldCut stops all writes to the partitions that the node leads, and freezes their states
	// when what was under way is done. Writes go on with GoOn, or by themselves soon.
	HoldCut(ctx context.Context, cut string) ([]Frozen, error)
	// GoOn lets writes go on, and returns for how long they stood. An error means that the
	// states may not be of one moment.
	GoOn(ctx context.Context, cut string) (time.Duration, error)
	// UploadCut begins to put all frozen states into a place.
	UploadCut(ctx context.Context, u Upload) error
	// LookAtCut tells how far that is. A node gives up what nobody has asked for in CutPatience.
	LookAtCut(ctx context.Context, cut string) (*Uploaded, error)
	// OpenCut returns the frozen state of a partition, as the store writes it, once.
	OpenCut(ctx context.Context, cut string, partition uint32) (io.ReadCloser, error)
	// ReleaseCut gives up what is left of a cut. One that is not known is no error.
	ReleaseCut(ctx context.Context, cut string) error
}

const (
	// HoldTime is the longest time for which writes stand still when nobody lets them go on.
	HoldTime = 250 * time.Millisecond
	// CutPatience is for how long a node keeps frozen states that nobody asks for.
	CutPatience = 30 * time.Second

	cutTries     = 40 // elections take a second or two
	cutPause     = 250 * time.Millisecond
	memberAnswer = 2 * time.Second
	keepCut      = CutPatience / 6
)

// Peer is a member with what people call it.
type Peer struct {
	Member
	Name string
}

// Cutter makes cuts of a cluster.
type Cutter struct {
	// Cluster returns the number of partitions and the nodes that may lead some.
	Cluster func() (partitions int, nodes []Peer)
	// Splits returns those of the cluster's map; nil: there are none.
	Splits func() []ring.Split
	// Sequential asks one node after the other, for simulations.
	Sequential bool
}

// Cut is the state of all partitions at one moment, frozen in the memory of the nodes. It must be
// closed.
type Cut struct {
	Name  string
	Taken cluster.Millis
	// Stood is the longest time for which a node took no writes.
	Stood time.Duration
	// Partitions are by number, without size and checksum, and Splits made the last of them.
	Partitions []Partition
	Splits     []ring.Split

	holders []holder
	stop    context.CancelFunc // of keep
}

// holder is a node with the partitions of a cut that it has.
type holder struct {
	Peer
	partitions []uint32
}

var errNoCluster = fmt.Errorf("this node is not part of a cluster yet: %w", cluster.ErrWrongCluster)

// Make makes a cut. While a partition has no leader it tries again, for some seconds.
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

// Try makes a cut if all partitions have leaders that go along. The nodes forget it soon unless
// somebody looks at it.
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

// leaders asks who leads what, so that writes stop only when all partitions can take part. The
// connections are there then, too.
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

// covered returns an error unless every partition is in one of the lists, and in one only.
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

// named returns the errors that there are, with the names of the nodes.
func named(nodes []Peer, errs []error) (out []error) {
	for i, err := range errs {
		if err != nil {
			out = append(out, fmt.Errorf("node %s: %w", nodes[i].Name, err))
		}
	}
	return out
}

// hold has all leaders hold and freeze.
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

// take notes what the nodes have frozen.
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

// settle notes which splits have happened, as the parents know, and leaves out those at the end that have not: there
// is nothing yet to keep.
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

// goOn lets all nodes go on. It is called when all have frozen.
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

// release has the nodes give up a cut, whatever has ended the one that asked for it. Those that do
// not hear it forget it by themselves.
func (c *Cutter) release(cut *Cut) {
	ctx, cancel := context.WithTimeout(context.Background(), memberAnswer)
	defer cancel()
	c.each(len(cut.holders), func(i int) error { return cut.holders[i].ReleaseCut(ctx, cut.Name) })
}

// each calls fn for 0 to n-1, at once if it may, and returns what they return.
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

// keep has the nodes keep the cut.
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
				_, _ = h.LookAtCut(ctx, cut.Name) // whoever needs the cut sees what is wrong with it
			}()
		}
	}
}

// Open returns the state of a partition as a store writes it (see package store). A partition can
// be opened once; closing it frees the memory that its state took.
func (cut *Cut) Open(ctx context.Context, partition int) (io.ReadCloser, error) {
	for _, h := range cut.holders {
		if slices.Contains(h.partitions, uint32(partition)) {
			return h.OpenCut(ctx, cut.Name, uint32(partition))
		}
	}
	return nil, fmt.Errorf("the snapshot has %d partitions, so there is no partition %d", len(cut.Partitions), partition)
}

// Close has the nodes free what they have not yet.
func (cut *Cut) Close() {
	if cut.stop != nil {
		cut.stop()
	}
	new(Cutter).release(cut)
}

// oneLine joins what errors.Join has made into a sentence for people.
func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }
