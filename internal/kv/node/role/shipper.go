package role

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

const (
	// replyBytes is about how much of the log a node returns at a time.
	replyBytes = 4 << 20
	// retainFor is how long after its last request the log is retained for a standby.
	retainFor = time.Hour
	// removalWait is how long one request to remove a replica waits for the standby, and maxRemovalDelay limits the total delay.
	removalWait, maxRemovalDelay = time.Second, time.Minute
)

// shipper serves the node's log to a standby that reads it directly, and retains the entries that the standby has yet to confirm.
type shipper struct {
	rt       *service.Runtime
	replicas Replicas
	log      *wal.Log

	mu        sync.Mutex
	confirmed map[uint32]uint64 // nil unless a standby reads the log
	askedAt   int64             // monotonic
	expected  bool              // see expect
	removals  map[uint32]removal
}

// removal is a replica whose removal waits until the standby has confirmed an entry.
type removal struct {
	replica, index uint64
	since          int64 // monotonic
}

// ReadLog implements standby.Host.
func (s *shipper) ReadLog(r *standby.LogRequest) (*standby.LogReply, error) {
	s.confirm(r.Confirmed)
	reply := &standby.LogReply{}
	if len(r.After) == 0 {
		return reply, nil
	}
	object, err := backup.NewLogBuilder()
	if err != nil {
		return nil, err
	}
	positions := map[uint32]replica.Checkpoint{} // the published status can lag
	s.replicas.Visit(func(r *replica.Replica) { positions[r.Partition()] = r.Checkpoint() })
	limit := max(replyBytes/len(r.After), standbysteps.BlockBytes)
	for _, partition := range slices.Sorted(maps.Keys(r.After)) {
		if err := s.add(object, reply, partition, r.After[partition], positions[partition], limit); err != nil {
			return nil, fmt.Errorf("partition %d: %w", partition, err)
		}
	}
	content, err := object.Encode()
	reply.Objects = [][]byte{content}
	return reply, err
}

// add adds about limit bytes of a partition's applied entries to an object, or records in the reply why it cannot.
func (s *shipper) add(
	object *backup.LogBuilder, reply *standby.LogReply, partition uint32, after standby.Position, at replica.Checkpoint, limit int,
) error {
	applied := at.Applied
	if applied == 0 { // the replica is absent or empty
		reply.Missing = append(reply.Missing, partition)
		return nil
	}
	log := s.log.Group(partition)
	switch {
	case after.Index+1 < log.FirstIndex():
		reply.Missing = append(reply.Missing, partition)
		return nil
	case after.Term != 0 && hasLost(log, at, backup.EntryID{Index: after.Index, Term: after.Term, Newest: after.Newest}):
		reply.Diverged = append(reply.Diverged, partition)
		return nil
	case after.Index >= applied:
		return nil
	}
	entries, err := log.Entries(after.Index+1, applied+1, uint64(limit))
	if err != nil || len(entries) == 0 {
		reply.Missing = append(reply.Missing, partition) // it was compacted just now
		return nil
	}
	object.Begin(partition, after.Index+1)
	for _, e := range entries {
		if e.Kind == uint8(raftpb.EntryNormal) && len(e.Data) > 0 {
			if err := object.Add(e.Index, e.Data); err != nil {
				return err
			}
		}
	}
	last := entries[len(entries)-1]
	reply.More = reply.More || last.Index < applied
	return object.End(last.Index, last.Term, 0)
}

// hasLost reports whether a replica shows that its partition no longer has an entry that was committed.
func hasLost(log *wal.Group, at replica.Checkpoint, id backup.EntryID) bool {
	if id.Index > at.Applied {
		last := log.LastIndex()
		return at.Term >= id.Term && id.Index > last && last >= at.Applied // such a leader would have it, unless it was removed since
	}
	if term, err := log.Term(id.Index); err != nil || term != id.Term {
		return err == nil
	}
	if id.Index == at.Applied && at.Partition != 0 { // the last entry of an idle partition would be read for every request
		return false
	}
	entries, _ := log.Entries(id.Index, id.Index+1, 1) // none if it was compacted
	return len(entries) > 0 && entries[0].Kind == uint8(raftpb.EntryNormal) && id.IsOlderThan(entries[0].Data)
}

func (s *shipper) confirm(indexes map[uint32]uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.confirmed, s.askedAt = indexes, s.rt.Clock.Monotonic()
	s.log.KeepForStandby(true)
	for _, r := range s.replicas.All() {
		s.log.Group(r.Partition()).MarkReplicated(indexes[r.Partition()])
	}
}

// expect says whether a standby may be about to read the log. Its entries are then retained before its first request, which can take long
// after a restart or a switchover.
func (s *shipper) expect(reader bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if reader != s.expected && len(s.confirmed) == 0 {
		if s.confirmed = nil; reader {
			s.confirmed, s.askedAt = map[uint32]uint64{}, s.rt.Clock.Monotonic()
		}
		s.log.KeepForStandby(reader)
	}
	s.expected = reader
}

// renew extends the retention for a standby that is not reading the log, but will.
func (s *shipper) renew() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.askedAt = s.rt.Clock.Monotonic()
}

// expire ends the retention for a standby that has stopped reading.
func (s *shipper) expire(now int64) {
	s.mu.Lock()
	expired := now-s.askedAt > retainFor.Nanoseconds()
	s.mu.Unlock()
	if expired {
		s.release()
	}
}

// release ends the retention, and with it the delay of removals.
func (s *shipper) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.confirmed != nil {
		s.confirmed = nil
		s.log.KeepForStandby(false)
	}
}

// AwaitRelease returns nil when no standby needs this node's replica of a partition. The replicas that remain may lack its entries.
func (s *shipper) AwaitRelease(ctx context.Context, partition uint32) error {
	ctx, cancel := context.WithTimeout(ctx, removalWait)
	defer cancel()
	for s.delaysRemoval(partition) {
		if s.rt.Sleep(ctx, s.rt.Timing.Tick) != nil {
			return fmt.Errorf("partition %d: the standby is still reading its last log entries: %w", partition, cluster.ErrConflict)
		}
	}
	return nil
}

func (s *shipper) delaysRemoval(partition uint32) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.confirmed == nil {
		return false
	}
	r, now := s.replicas.Get(partition), s.rt.Clock.Monotonic()
	if r == nil || now-s.askedAt > maxRemovalDelay.Nanoseconds() {
		return false
	}
	if s.removals == nil {
		s.removals = map[uint32]removal{}
	}
	if s.removals[partition].replica != r.ID() {
		s.removals[partition] = removal{r.ID(), r.Status().AppliedIndex, now}
	}
	waiting := s.removals[partition]
	return s.confirmed[partition] < waiting.index && now-waiting.since < maxRemovalDelay.Nanoseconds()
}
