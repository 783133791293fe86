package store

import (
	"maps"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/storage/valuefile"
)

// Tiering keeps the cold values of a store, and the cold leaves of its trees, in files. A stub takes their place in memory:
//
//	stub.go             how stubs are encoded, and how they are read
//	loads.go            how a command runs without waiting for the disk
//	readers.go          how concurrent reads do that
//	fetch_limits.go     how much memory those commands may hold
//	hung_disk.go        how commands stop waiting for a disk that hangs
//	attempt.go          how a log entry that needed cold values is undone
//	transfer.go         how values move between memory and files
//	spill_edited.go     how an entry changes more cold data than fits in memory
//	hot_keys.go         how followers learn which values are read
//	pack_nodes.go       how the places of freed leaves are released
//	snapshot_local.go   snapshots that refer to the files
//	snapshot_filled.go  snapshots that contain all values
//
// Where a value is stored is not replicated state. It changes no reply, revision or hash.
type Tiering struct {
	keys     *table
	staging  *Staging  // its trees have no records that PackNodes could update
	incoming *Incoming // a copy of a child is spilled together with its parent
	tier     *tier     // nil unless UseVolume was called
	hand     Cursor    // see CollectUnused
	isFrozen bool      // see Store.Freeze

	loads  *Loads // of the running attempt, or nil
	edited *edits // of the running attempt at writes, or nil
}

// child returns the Tiering of the store's copy of a child, or nil.
func (ti *Tiering) child() *Tiering {
	if c := ti.incoming.store; c != nil {
		return &c.Tiering
	}
	return nil
}

// Volume is the part of tiering that the stores of a node share. Its fields must not change once a store uses it.
type Volume struct {
	Files *valuefile.Dir
	// MinBytes is the length from which a value may be spilled.
	MinBytes int
	// MayRecall reserves memory for values that have become hot, and reports whether there was enough. If it is nil, values return only
	// when they change.
	MayRecall func(bytes int64) bool
	// MaySpill, if set, reports whether a command may write that many bytes to the files itself.
	MaySpill func(bytes int64) bool
	// MayDetach, if set, reports whether the volume has space for Snapshot.Detach.
	MayDetach func() bool
	// Awaiter, if set, lets commands stop waiting for the files.
	Awaiter Awaiter
	// ObserveFetch, if set, is called with the duration of each Loads.Fetch.
	ObserveFetch func(time.Duration)

	// Reads counts the values that commands have read from files. BlockingReads counts those read while a store was locked.
	Reads, BlockingReads atomic.Uint64

	loadLimit int64 // see Loads
	fetches   *fetchLimits
	seen      []atomic.Uint32 // fingerprints of recently read values
}

const (
	// defaultMinBytes is the length below which a stub would save too little.
	defaultMinBytes = 64
	// One command may hold 1/loadShare of the memory limit in cold values, and all other reads together half as much.
	loadShare, minLoadLimit = 16, 8 << 20
	// Reads are remembered for about as many values as fit into the memory that keys leave.
	bytesPerSeen, minSeen, maxSeen = 4 << 10, 1 << 10, 1 << 22
)

// NewVolume returns the Volume of a node with the given memory limit.
func NewVolume(files *valuefile.Dir, memoryLimit int64) *Volume {
	limit := max(memoryLimit/loadShare, minLoadLimit)
	return &Volume{
		Files: files, MinBytes: defaultMinBytes, loadLimit: limit, fetches: newFetchLimits(limit / 2),
		seen: make([]atomic.Uint32, min(max(memoryLimit/bytesPerSeen, minSeen), maxSeen)),
	}
}

// isRepeated records a read of a value, and reports whether it was also read a short time ago.
func (v *Volume) isRepeated(ref valuefile.Ref) bool {
	mixed := (uint64(ref.File)<<32 | uint64(ref.Offset)) * 0x9E3779B97F4A7C15
	return v.seen[mixed>>32*uint64(len(v.seen))>>32].Swap(ref.CRC^ref.Offset) == ref.CRC^ref.Offset
}

// Files keeps value files from being deleted until it is closed.
type Files = valuefile.Holder

// tier accounts for the value files of one store. The copy of a child and snapshots share it. The store's lock guards it.
type tier struct {
	*Volume
	// files names every file that a stub may refer to. A file is dropped only after a snapshot has found no stub for it.
	files *Files
	uses  map[uint32]fileUse
	clock uint64 // counts the changes of uses
	// census counts the snapshots that have made uses exact, and hasSpilled is set if values were written since the last one.
	census     uint64
	hasSpilled bool

	writer  *valuefile.Writer // belongs to the goroutine that runs transfers
	failure atomic.Pointer[error]
	givesUp func() bool // see GiveUpWhen; may be nil

	relief func(*Store) // see SetRelief
	grown  int
}

// fileUse describes the stubs that refer to a file.
type fileUse struct {
	bytes   int64  // an upper bound, because deleted stubs are not subtracted
	end     uint32 // the file has been found to be at least this long
	addedAt uint64 // tier.clock
}

// UseVolume lets an empty store keep values in files. The store must then be closed with Store.CloseFiles.
func (ti *Tiering) UseVolume(v *Volume) {
	ti.setTier(&tier{Volume: v, files: v.Files.NewHolder(), uses: map[uint32]fileUse{}, writer: v.Files.NewWriter()})
}

func (ti *Tiering) setTier(t *tier) {
	if ti.tier = t; t != nil {
		ti.keys.index.trackUses()
	}
}

// clone returns the state for the other half of a split, which refers to the same files. t may be nil.
func (t *tier) clone() *tier {
	if t == nil {
		return nil
	}
	c := &tier{
		Volume: t.Volume, files: t.files.Clone(nil), uses: maps.Clone(t.uses), clock: t.clock, writer: t.Files.NewWriter(), relief: t.relief,
	}
	c.failure.Store(t.failure.Load())
	return c
}

// CloseFiles releases the store's files. Its cold values cannot be read afterwards, except through open snapshots. It needs no lock.
func (s *Store) CloseFiles() {
	s.blocks.close()
	s.swap.remove(s)
	if s.Tiering.tier != nil {
		s.Tiering.tier.files.Close()
		s.Tiering.tier.writer.Close()
	}
}

// HoldFiles returns a holder of all files that the store may refer to, or nil without a volume. The caller must hold the read lock.
func (ti *Tiering) HoldFiles() *Files {
	if ti.tier == nil {
		return nil
	}
	return ti.tier.files.Clone(nil)
}

// name records a new stub. It fails if the file is missing or too short.
func (t *tier) name(ref valuefile.Ref) error {
	u := t.uses[ref.File]
	if end := uint64(ref.Offset) + uint64(ref.Length); end > uint64(u.end) {
		if err := t.files.Add(ref); err != nil {
			return err
		}
		u.end = uint32(t.Files.Size(ref.File))
	}
	t.clock++
	u.bytes, u.addedAt = u.bytes+int64(ref.Length), t.clock
	t.uses[ref.File] = u
	return nil
}

// fail records that a value could not be read, and returns err.
func (t *tier) fail(err error) error {
	t.failure.CompareAndSwap(nil, &err)
	return err
}

// Failure returns the first error in reading a cold value, or nil. After one, the store has lost data. It needs no lock.
func (ti *Tiering) Failure() error {
	if ti.tier != nil {
		if err := ti.tier.failure.Load(); err != nil {
			return *err
		}
	}
	return nil
}

// HasCold reports whether any value or leaf is in a file. The caller must hold the read lock.
func (ti *Tiering) HasCold() bool {
	return ti.tier != nil && (ti.keys.arena.coldKeys > 0 || ti.keys.nodes.cold > 0 || ti.child() != nil && ti.child().HasCold())
}

// HasColdLeaves reports whether any leaf is in a file. The caller must hold the read lock.
func (ti *Tiering) HasColdLeaves() bool { return ti.keys.nodes.cold > 0 }

// ColdBytes returns the size of the data that is in files, which Bytes excludes. The caller must hold the read lock.
func (ti *Tiering) ColdBytes() int64 {
	// Bytes includes the references that replace the values.
	bytes := max(ti.keys.arena.coldBytes-int64(ti.keys.arena.coldKeys)*valuefile.RefBytes, 0) + ti.keys.nodes.cold
	if ti.keys.splitLeftovers.remain() {
		return min(bytes, ti.keys.splitLeftovers.ownCold)
	}
	return bytes
}

// TierUsage describes what a store keeps in files.
type TierUsage struct {
	// ColdKeys is the number of keys whose value is in a file. ColdBytes is the size of those values and of the cold leaves.
	ColdKeys  int
	ColdBytes int64
	// KeyBytes is the memory of the index and of the stubs, which spilling cannot free.
	KeyBytes int64
	// Census counts the snapshots that have made FileUse exact. HasSpilled is set if values have left memory since the last one.
	Census     uint64
	HasSpilled bool
}

// Usage returns what the store keeps in files. The caller must hold the read lock.
func (ti *Tiering) Usage() (u TierUsage) {
	if ti.tier == nil {
		return u
	}
	if c := ti.child(); c != nil {
		u = c.Usage()
	}
	u.ColdKeys += ti.keys.arena.coldKeys
	u.ColdBytes += ti.ColdBytes() + int64(ti.keys.arena.coldKeys)*valuefile.RefBytes
	u.KeyBytes += ti.keys.index.bytes() + ti.keys.arena.stubBytes + ti.keys.nodes.bytes() - ti.keys.nodes.allocated
	u.Census, u.HasSpilled = ti.tier.census, ti.tier.hasSpilled
	return u
}

// FileUse returns, for each file, an upper bound on the size of the store's values in it. The caller must hold the read lock.
func (ti *Tiering) FileUse() map[uint32]int64 {
	bytes := map[uint32]int64{}
	if ti.tier != nil {
		for number, u := range ti.tier.uses {
			bytes[number] = u.bytes
		}
	}
	return bytes
}

// reliefBytes is the growth after which a store that is being filled calls its relief function.
const reliefBytes = 512 << 10

// SetRelief sets a function that may spill values while a store is filled from a snapshot. It gets the store that is growing, which
// may be a temporary one. It must be reset to nil before other goroutines use the store.
func (ti *Tiering) SetRelief(relief func(*Store)) {
	if ti.tier != nil {
		ti.tier.relief = relief
	}
}

// Relieve records that the store has grown by about that many bytes, and calls the function from SetRelief or runs a pass of the
// store's Swap if that is due.
func (s *Store) Relieve(bytes int) {
	s.swap.relieve()
	if t := s.Tiering.tier; t != nil && t.relief != nil && s.undo == nil {
		if t.grown += bytes; t.grown >= reliefBytes {
			t.grown = 0
			t.relief(s)
		}
	}
}

// Freeze returns a read-only copy of the store that needs no lock, so that Hash can read cold values without delaying writes. The
// caller must hold the write lock, also for release.
func (s *Store) Freeze() (frozen *Store, release func()) {
	pin := s.Snapshot()
	return s.frozenCopy(), pin.Release
}

func (s *Store) frozenCopy() *Store {
	c := *s
	c.table, c.requests = s.table.clone(), s.requests.freeze()
	c.Staging.values, c.Tiering.isFrozen = s.Staging.values.freeze(), true
	c.connect()
	if s.Incoming.store != nil {
		c.Incoming.store = s.Incoming.store.frozenCopy()
	}
	return &c
}
