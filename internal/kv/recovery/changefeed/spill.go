package changefeed

import (
	"cmp"
	"errors"
	"io"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/valuefile"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

const (
	defaultSpillBytes = 64 << 20
	// spillsPerFile keeps the number of open files low.
	spillsPerFile = 4
	// reserveShare is the part of the file system that spilling leaves free, up to maxReserve bytes.
	reserveShare, maxReserve = 10, 1 << 30
)

// spiller keeps the values of a replay in temporary files, as tiering does on a node. No client waits for it, so it works in whole
// passes and leaves caching to the operating system. Each pass is due after a growth in proportion to its cost.
type spiller struct {
	volume  *store.Volume
	stores  []*store.Store
	step    int64
	onError func(error) // may be nil

	spillAt  int64 // memory of the stores
	cleanAt  int64 // size of the files
	transfer store.Transfer
}

func newSpiller(o *Options) (*spiller, error) {
	step := cmp.Or(o.SpillBytes, defaultSpillBytes)
	files, _, err := valuefile.Open(valuefile.Options{FS: vfs.Temporary{}, FileBytes: spillsPerFile * step})
	if err != nil {
		return nil, err
	}
	return &spiller{volume: store.NewVolume(files, step), step: step, onError: o.OnSpillError, spillAt: step}, nil
}

// load returns a new store, which spills while fill runs.
func (s *spiller) load(fill func(*store.Store) error) (*store.Store, error) {
	st := store.New(0)
	st.Tiering.UseVolume(s.volume)
	st.Tiering.SetRelief(func(growing *store.Store) { s.spill(append(slices.Clip(s.stores), growing)) })
	defer st.Tiering.SetRelief(nil)
	return st, fill(st)
}

func (s *spiller) add(st *store.Store) { s.stores = append(s.stores, st) }

func (s *spiller) remove(st *store.Store) {
	s.stores = slices.DeleteFunc(s.stores, func(other *store.Store) bool { return other == st })
	st.CloseFiles()
}

func (s *spiller) close() { s.volume.Files.Close() }

// run does the passes that are due after a log entry.
func (s *spiller) run() {
	files := s.volume.Files
	if !s.spill(s.stores) || files.Bytes() <= s.cleanAt {
		return
	}
	for _, st := range s.stores {
		s.report(s.clean(st))
	}
	s.cleanAt = files.Bytes() + files.Bytes()/2
}

// spill moves all values to the files if that is due, and reports whether it was. Those that cannot be written stay in memory.
func (s *spiller) spill(stores []*store.Store) (wasDue bool) {
	if memoryOf(stores) < s.spillAt {
		return false
	}
	var err error
	for _, st := range stores {
		for complete := false; !complete && err == nil; {
			complete = st.Tiering.CollectUnused(&s.transfer, true)
			err = s.write(st)
		}
	}
	s.report(err)
	left := memoryOf(stores)
	s.spillAt = left + max(s.step, left/4)
	return true
}

// clean copies a store's values out of the files of which it uses less than three quarters, and deletes those.
func (s *spiller) clean(st *store.Store) error {
	if err := s.deleteUnusedFiles(st); err != nil {
		return err
	}
	sparse := map[uint32]bool{}
	for file, live := range st.Tiering.FileUse() {
		sparse[file] = live < s.volume.Files.Size(file)/4*3
	}
	var cursor store.Cursor
	for complete := false; !complete; {
		complete = st.Tiering.CollectCold(&s.transfer, &cursor, func(file uint32) bool { return sparse[file] })
		if err := s.transfer.Read(); err != nil {
			return err
		}
		if err := s.write(st); err != nil {
			return err
		}
	}
	return s.deleteUnusedFiles(st)
}

// deleteUnusedFiles takes a snapshot, which is how a store finds out what it uses of each file.
func (s *spiller) deleteUnusedFiles(st *store.Store) error {
	snapshot := st.Snapshot()
	held, err := snapshot.WriteLocal(io.Discard)
	held.Close()
	snapshot.Release()
	st.Tiering.SealFile(true)
	return cmp.Or(err, s.volume.Files.Sweep())
}

// write completes the transfer.
func (s *spiller) write(st *store.Store) error {
	defer s.transfer.Reset()
	if u, err := (vfs.Temporary{}).Usage(""); err == nil && u.Free < min(u.Total/reserveShare, maxReserve) {
		return errNoSpace
	}
	if err := s.transfer.Write(); err != nil {
		return err
	}
	st.Tiering.Install(&s.transfer)
	return nil
}

var errNoSpace = errors.New("the temporary directory is almost full")

// report passes on the first error. If it means that a value is lost, the replay fails at the store's next entry.
func (s *spiller) report(err error) {
	if err != nil && s.onError != nil {
		s.onError(err)
		s.onError = nil
	}
}

func memoryOf(stores []*store.Store) (bytes int64) {
	for _, st := range stores {
		bytes += st.MemoryBytes()
	}
	return bytes
}
