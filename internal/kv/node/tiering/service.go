// Package tiering keeps a node within its memory limit by moving cold values to its volume.
//
// Package store decides which values are cold, and package valuefile manages their files. This service does all the work that writes or
// deletes files, in small steps on one background goroutine:
//
//   - The spiller moves values to files while the node uses too much memory.
//   - The cleaner frees the space of values that have been deleted or replaced.
//   - The hinter keeps the values that are read on a leader in the memory of its followers.
//   - With tiering switched off, the recaller brings values back as memory allows.
//
// Replicas and the router fetch the values that commands need.
//
// # Bounds
//
// At most 64 reads fetch at a time. They share a thirty-second of the memory limit, which one read at a time may overdraw. A command reads
// under its partition's lock once it needs more than a sixteenth of the limit (at least 8 MiB) in cold values, or more than 64 dependent
// reads. Values that are being read take up to a tenth of the limit (at least 12 MiB) beyond it.
//
// A connection whose reads miss submits only about 32 of them at once, and keeps only small buffers for their replies.
//
// The values that the cleaner copies count against its own reserve, so they cause no refusal. That is a sixteenth of Config.Limit, and at
// most about 130 MiB. If the cleaner frees nothing for cleaningPause, a cache evicts among the values in memory.
//
// A copied collection counts in full toward the limit of the files, because a new replica needs that space. In a script or a
// cross-partition transaction, a COPY that exceeds the limit succeeds, and later writes are refused. If a replica is quarantined at
// startup, its node keeps all files that existed then until the replica is repaired.
//
// # Snapshots with values
//
// A snapshot for another node or for a backup is first saved with its stubs to a temporary file, so that it pins no memory while the values
// are read. A move skips this step if the file would exceed 1 GiB. A merge takes it even if no value is cold, because the parent's incoming
// store may need the memory. Stubs are listed in the order in which they were spilled, which makes the reads mostly sequential. If most of
// the data is cold, a receiver with tiering writes all values to its own files as they arrive. Otherwise it spills only when its memory is
// full.
package tiering

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/valuefile"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// Config holds what the service needs from its node.
type Config struct {
	Runtime  *service.Runtime
	Replicas service.Replicas
	Ledger   *capacity.Ledger
	FS       vfs.FS
	Dir      string // for the value files
	// Enabled makes the node spill values. Existing files are served either way.
	Enabled bool
	// Limit bounds the size of the value files. With 0, only the volume does.
	Limit int64
	// FileBytes is the size of a value file.
	FileBytes int64
	// MinBytes, unless it is 0, replaces store.Volume.MinBytes.
	MinBytes int
	// Space returns how much of the volume is left for snapshots and for further values, or false if that is unknown.
	Space func() (bytes int64, known bool)
	// Spare returns the space that neither the log nor the next snapshots need at the moment. It may be negative.
	Spare func() int64
	// WakeLater has a replica flushed after a short delay.
	WakeLater func(*replica.Replica)
	// SendHint has a peer call ReceiveHint. It is not called before the first tick.
	SendHint func(to cluster.NodeID, body []byte)
}

// parallelReads is the number of reads that one fetch has in flight.
const parallelReads = 16

// Service moves the values of a node between memory and files. It implements replica.Tiering.
type Service struct {
	service.Base
	config  Config
	files   *valuefile.Dir
	volume  *store.Volume
	metrics metrics

	limit     atomic.Int64 // the current bound on the size of the files
	isFull    atomic.Bool  // see spiller.stop
	recalled  atomic.Int64 // since the last tick
	isStarted atomic.Bool  // all replicas have been recovered
	measuring service.DiskJob
	isWorking atomic.Bool

	// mu is held during each step. It guards the fields below.
	mu sync.Mutex
	// found names the files that existed at startup. A quarantined replica may need any of them if it is repaired by hand.
	found    *valuefile.Holder
	transfer store.Transfer
	spiller  spiller
	cleaner  cleaner
	recaller recaller
	hinter   hinter
	closed   bool
}

var _ replica.Tiering = (*Service)(nil)

// Open opens the value files. It returns nil if tiering is disabled and no file exists.
func Open(c Config) (*Service, error) {
	if c.Limit > 0 {
		c.FileBytes = min(c.FileBytes, max(c.Limit/minFiles, 1))
	}
	o := valuefile.Options{FS: c.FS, Dir: c.Dir, FileBytes: c.FileBytes, Parallel: parallelReads}
	if c.Runtime.IsSimulated() {
		o.Parallel = 1
	}
	files, found, err := valuefile.Open(o)
	if err != nil || !c.Enabled && files.Len() == 0 {
		return nil, err
	}
	s := &Service{config: c, files: files, found: found, volume: store.NewVolume(files, c.Ledger.Usage().Limit)}
	s.metrics.readSeconds = newReadSeconds()
	s.spiller.Service, s.cleaner.Service, s.recaller.Service, s.hinter.Service = s, s, s, s
	s.volume.MayRecall, s.volume.MaySpill, s.volume.MayDetach = s.mayRecall, s.maySpill, s.mayDetach
	s.volume.Awaiter = c.Runtime
	s.volume.MinBytes = cmp.Or(c.MinBytes, s.volume.MinBytes)
	s.volume.ObserveFetch = func(d time.Duration) { s.metrics.readSeconds.Observe(d.Seconds()) }
	if c.Enabled {
		c.Ledger.EnableTiering()
	}
	s.updateLimit()
	return s, nil
}

const (
	// reservedFiles is the number of files beyond the limit that the cleaner may write, so that it works on a full volume.
	reservedFiles = 2
	// Config.Limit has space for at least minFiles files, and includes the reserved ones. Each may be too long by a batch of the spiller.
	minFiles, batchBytes = 32, 5 << 18
)

// Space returns the size of the value files, and the free space that the cleaner needs. Its copies beyond the files' limit come
// out of that reserve, and so not out of the space for snapshots.
func (s *Service) Space() (size, reserve int64) {
	size, reserve = s.files.Bytes(), reservedFiles*s.config.FileBytes
	return size, reserve - min(max(size-s.limit.Load(), 0), s.cleaner.copied.Load(), reserve)
}

// updateLimit sets the limit so that the volume keeps space for two snapshots of a full memory. Memory therefore runs out first, where
// eviction can make room, and deletes always find space in the log. The spiller's last batch may end beyond the limit.
func (s *Service) updateLimit() {
	limit := int64(math.MaxInt64 / 2)
	size, reserve := s.files.Bytes(), reservedFiles*s.config.FileBytes
	if space, known := s.config.Space(); known {
		limit = max(size+space-2*s.config.Ledger.Usage().Limit-reserve-batchBytes, 0)
	}
	if s.config.Limit > 0 {
		limit = min(limit, max(s.config.Limit-reserve-reservedFiles*batchBytes, s.config.Limit/2))
	}
	if s.limit.Store(limit); s.config.Enabled {
		s.config.Ledger.SetValueLimit(limit)
	}
}

// mayRecall implements store.Volume.MayRecall. The ledger learns of recalled values only with the next tick of their replica.
func (s *Service) mayRecall(bytes int64) bool {
	m := s.config.Ledger.Spill()
	limit := m.Urgent
	if !s.config.Enabled || s.isFull.Load() {
		limit = m.Target
	}
	if m.Limit > 0 && m.Used+s.recalled.Load()+bytes > limit {
		return false
	}
	s.recalled.Add(bytes)
	return true
}

// maySpill implements store.Volume.MaySpill.
func (s *Service) maySpill(bytes int64) bool {
	may := s.config.Enabled && s.files.Bytes()+bytes <= s.limit.Load()
	if may {
		s.metrics.spilled.Add(uint64(bytes))
	}
	return may
}

func (s *Service) mayDetach() bool {
	return s.config.Ledger.Usage().Live < s.config.Spare()/2
}

// measureTimeout is how long Tick waits for the size of the volume.
const measureTimeout = 100 * time.Millisecond

// Tick implements service.Service.
func (s *Service) Tick(int64) {
	s.isStarted.Store(true)
	s.recalled.Store(0)
	s.measuring.Run(s.config.Runtime, measureTimeout, s.updateLimit)
	s.start()
}

// Poke starts spilling if the node needs that. It does not block.
func (s *Service) Poke() {
	if s.config.Ledger.NeedsSpill() {
		s.start()
	}
}

func (s *Service) start() {
	if s.isWorking.Load() || !s.isWorking.CompareAndSwap(false, true) {
		return
	}
	s.config.Runtime.Background(func() {
		defer s.isWorking.Store(false)
		for !s.config.Runtime.IsStopping() && s.step() {
		}
	})
}

// step does a little of each kind of work, and reports whether more can be done immediately.
func (s *Service) step() (more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false
	}
	defer s.transfer.Reset()
	if s.config.Enabled {
		more = s.spiller.step()
	} else {
		more = s.recaller.step()
	}
	if !s.isStarted.Load() {
		return more
	}
	if s.found != nil && !slices.ContainsFunc(s.config.Replicas.All(), isQuarantined) {
		s.found.Close()
		s.found = nil
	}
	if s.files.NeedsSweep() {
		if err := s.files.Sweep(); err != nil {
			s.config.Runtime.Logger.Warn("failed to delete an unused value file; it will be deleted at the next start", "error", err)
		}
	}
	if s.config.Enabled {
		more = s.hinter.step() || more
	}
	return s.cleaner.step() || more
}

func isQuarantined(r *replica.Replica) bool { return r.Status().State == cluster.ReplicaQuarantined }

// install completes the current transfer, and reports the replica's new size.
func (s *Service) install(t target) {
	t.state.Update(func(st *store.Store) {
		if st.Tiering.Install(&s.transfer); t.replica.State() == t.state {
			u := t.state.Derived.AddTo(st.Usage())
			s.config.Ledger.Resize(capacity.Replica{Partition: t.replica.Partition(), Data: u.Data, Cold: u.Cold, Live: u.Live}, u.Garbage)
		}
	})
}

// Attach implements replica.Tiering.
func (s *Service) Attach(st *store.Store) { st.Tiering.UseVolume(s.volume) }

// MayApply implements replica.Tiering.
func (s *Service) MayApply(r *replica.Replica) bool {
	if !s.config.Ledger.IsSpillBehind() {
		return true
	}
	s.start()
	s.config.WakeLater(r)
	return false
}

// IsInUse implements replica.Tiering.
func (s *Service) IsInUse() bool { return s.files.Bytes() > 0 || s.config.Ledger.NeedsSpill() }

// CountPause implements replica.Tiering.
func (s *Service) CountPause(d time.Duration) { s.metrics.paused.Add(int64(d)) }

// ErrDisabled is returned by SpillAll on a node without tiering.
var ErrDisabled = errors.New("tiering is off: start kvnode with --tiering")

// SpillAll moves every value that can be cold to a file, for tests. s may be nil.
func (s *Service) SpillAll() error {
	if s == nil || !s.config.Enabled {
		return ErrDisabled
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.targets() {
		for passes := 0; passes < 2; { // the hand may be in the middle of the first
			if s.closed || s.config.Runtime.IsStopping() {
				return service.ErrStopping
			}
			complete, err := s.spiller.spill(t, true)
			if err != nil {
				return err
			}
			if complete {
				passes++
			}
		}
	}
	return nil
}

// Close implements service.Service.
func (s *Service) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.files.Close()
}
