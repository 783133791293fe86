package standby

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
	"github.com/ringkv/ringkv/internal/tasks"
)

// seedIdleTimeout is how long a primary keeps a snapshot that no new standby reads.
const seedIdleTimeout = 2 * time.Minute

// seeds holds the snapshot that this node has taken for a new standby without a bucket. It outlives the session that took it, so that an
// election does not interrupt the standby's creation. It is safe for concurrent use.
type seeds struct {
	mu   sync.Mutex
	held *heldSeed // only one, because it pins memory
}

type heldSeed struct {
	set      *manager.SnapshotSet
	manifest *backup.Manifest
	usedAt   atomic.Pointer[time.Time]
}

func (h *heldSeed) touch() { h.usedAt.Store(new(time.Now())) }

func errSeedGone() error {
	return refusef("the primary no longer has the snapshot from which this standby starts: %s", recreate)
}

// hold keeps a snapshot, unless there is one already.
func (s *seeds) hold(set *manager.SnapshotSet, manifest *backup.Manifest) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held != nil {
		return false
	}
	s.held = &heldSeed{set: set, manifest: manifest}
	s.held.touch()
	return true
}

// find returns the snapshot with the given name, or with "" the current one.
func (s *seeds) find(name string) (*heldSeed, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held == nil || name != "" && name != s.held.set.Name {
		return nil, errSeedGone()
	}
	s.held.touch()
	return s.held, nil
}

// manifest serves callHeldSnapshot.
func (s *seeds) manifest(_ context.Context, r *seedRequest) (*backup.Manifest, error) {
	held, err := s.find(r.Name)
	if err != nil {
		return nil, err
	}
	return held.manifest, nil
}

// open serves callHeldPartition.
func (s *seeds) open(ctx context.Context, body []byte) (io.ReadCloser, error) {
	var r seedRequest
	if err := decode(body, &r); err != nil {
		return nil, err
	}
	held, err := s.find(r.Name)
	if err != nil {
		return nil, err
	}
	snapshot, err := held.set.Open(ctx, int(r.Partition))
	if errors.Is(err, cluster.ErrNotFound) || (manager.IsRetryable(err) && ctx.Err() == nil) {
		// That node has dropped its part, or has stopped.
		s.releaseIf(func(h *heldSeed) bool { return h == held })
		return nil, errSeedGone()
	}
	if err != nil {
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{backup.WithProgress(snapshot, func(int) error { held.touch(); return nil }), snapshot}, nil
}

// release serves callReleaseSnapshot.
func (s *seeds) release(_ context.Context, r *seedRequest) (struct{}, error) {
	s.releaseIf(func(h *heldSeed) bool { return h.set.Name == r.Name })
	return struct{}{}, nil
}

func (s *seeds) releaseIf(done func(*heldSeed) bool) {
	s.mu.Lock()
	held := s.held
	if held == nil || !done(held) {
		s.mu.Unlock()
		return
	}
	s.held = nil
	s.mu.Unlock()
	held.set.Close()
}

// expire frees a snapshot when it is idle, and when ctx ends.
func (s *seeds) expire(ctx context.Context) {
	for ended := false; !ended; {
		ended = tasks.Sleep(ctx, seedIdleTimeout/4) != nil
		s.releaseIf(func(h *heldSeed) bool { return ended || time.Since(*h.usedAt.Load()) > seedIdleTimeout })
	}
}
