package backups

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"
)

// A replica that installs a snapshot lacks the entries before it, so a leader archives those before it sends one. Every replica then
// has all entries that the archive lacks, and it does not matter which of them restart, lead or are removed afterwards.

// An unavailable bucket must not stop repairs and moves, so it delays snapshots only this long in total. A quorum may need the voter.
const maxLearnerDelay, maxVoterDelay = time.Minute, 5 * time.Second

// sendRequests tracks the partitions whose snapshots wait for the archive.
type sendRequests struct {
	mu            sync.Mutex
	asked, served uint64            // serial numbers of requests
	open          map[uint32]uint64 // the last request for each partition
	since         int64             // monotonic time since which there are open requests and none was served
}

func (r *sendRequests) add(partition uint32, now int64) (serial uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.open) == 0 {
		r.open, r.since = map[uint32]uint64{}, now
	}
	r.asked++
	r.open[partition] = r.asked
	return r.asked
}

// pending returns the partitions with open requests, and the serial number of the last request.
func (r *sendRequests) pending() (partitions []uint32, serial uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.open)), r.asked
}

// serve closes the requests up to a serial number.
func (r *sendRequests) serve(serial uint64, now int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.served, r.since = serial, now
	maps.DeleteFunc(r.open, func(_ uint32, open uint64) bool { return open <= serial })
}

func (r *sendRequests) delays(serial uint64, now int64, limit time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.served < serial && now-r.since < limit.Nanoseconds()
}

// AwaitArchived returns when the entries that the local replica of a partition has applied are archived, so that its snapshot can be
// sent to a voter or a learner. It gives up if that takes too long, or ctx ends.
func (a *Archiver) AwaitArchived(ctx context.Context, partition uint32, forLearner bool) {
	if !a.isEnabled() || a.isDrill() {
		return
	}
	limit := maxVoterDelay
	if forLearner {
		limit = maxLearnerDelay
	}
	for serial := a.sending.add(partition, a.rt.Clock.Monotonic()); a.sending.delays(serial, a.rt.Clock.Monotonic(), limit); {
		if a.awaitUrgentRound(ctx) != nil {
			return
		}
	}
}

// shipBeforeSending archives the entries of the partitions whose snapshots wait.
func (a *Archiver) shipBeforeSending(ctx context.Context, clusterID string) error {
	partitions, serial := a.sending.pending()
	if len(partitions) == 0 {
		return nil
	}
	positions, _ := a.replicaPositions()
	var behind []shipTarget
	for _, p := range partitions {
		if s := positions[p]; s.Applied > a.shipped[p].Last {
			behind = append(behind, shipTarget{s, 0})
		}
	}
	if err := a.ship(ctx, clusterID, behind); err != nil {
		return err
	}
	a.sending.serve(serial, a.rt.Clock.Monotonic())
	return nil
}
