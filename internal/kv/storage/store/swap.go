package store

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"unsafe"

	"github.com/ringkv/ringkv/internal/kv/storage/mapfile"
)

// Swap lets stores that serve no clients grow beyond the memory that they may use. Nearly all memory of a store is in blocks without
// pointers: arena chunks, index segments and tree nodes. A Swap copies those to mapped files and replaces the store's slices, after
// which the kernel decides what stays in memory. Nothing else in the store knows about this, so every command has its usual result.
//
// Unlike tiering, that also works for keys, but an access can block in a page fault. A replica must therefore never use it.
//
// Blocks move in passes, which run in Store.Relieve and in the long loops of Restore, Distribute, Prune and Absorb. No slice that a
// store has returned may be used across a pass; see Store.SuspendSwap. A pass that fails panics for CatchFailure, and the stores are
// unusable afterwards.
//
// A Swap must be closed. It and all its stores belong to one goroutine, but another may write a Snapshot.
type Swap struct {
	dir     string
	host    SwapHost
	stores  []*Store
	files   []*swapFile // by address
	retired []*mapfile.File

	step        int64 // the next pass is due when this many bytes of blocks have been allocated
	isSuspended bool
}

// SwapHost grants memory and disk space to a Swap.
type SwapHost interface {
	// UseMemory reports the memory of the stores, and returns how many bytes of blocks they may have on the heap.
	UseMemory(bytes int64) (limit int64, err error)
	// AwaitDisk returns when there is space for another file of that size.
	AwaitDisk(bytes int64) error
	// AddDisk reports the size of a file after it was written, and the negative size before it is deleted.
	AddDisk(bytes int64)
}

// swapFile is a file with the results of the last measurement.
type swapFile struct {
	*mapfile.File
	live     int64 // a block counts once for each store that has it
	isPinned bool  // a snapshot may be reading it
	isMoving bool  // the next move takes its blocks
}

const (
	// A pass visits every block, so while no blocks need to move, it is due after a growth by 1/passShare, or by minPassBytes.
	passShare, minPassBytes = 8, 8 << 20
	// Files are rewritten while their dead blocks exceed 1/deadShare of the live ones.
	deadShare = 8
)

// NewSwap returns a Swap that creates its files in dir.
func NewSwap(dir string, host SwapHost) *Swap { return &Swap{dir: dir, host: host} }

// NewStore returns an empty store that uses the Swap, as do those that are split from it. Each must be closed with Store.CloseFiles.
func (w *Swap) NewStore() *Store {
	s := New(0)
	s.LimitGarbage(deadShare)
	w.Add(s)
	return s
}

// Close deletes the files. The stores must not be used afterwards.
func (w *Swap) Close() {
	for _, f := range w.files {
		w.host.AddDisk(-int64(f.Size()))
		f.Close()
	}
	for _, f := range w.retired {
		f.Close()
	}
	*w = Swap{}
}

// SuspendSwap prevents passes until ResumeSwap. A store with a Swap must execute commands between the two, because commands keep slices.
func (s *Store) SuspendSwap() {
	if s.swap != nil {
		s.swap.isSuspended = true
	}
}

// ResumeSwap undoes SuspendSwap.
func (s *Store) ResumeSwap() {
	if s.swap != nil {
		s.swap.isSuspended = false
	}
}

// Add makes the passes include a store, and its copy of a child. The store must not use tiering. w may be nil.
func (w *Swap) Add(s *Store) {
	if w != nil {
		s.swap, w.stores = w, append(w.stores, s)
	}
}

// remove undoes Add. w may be nil.
func (w *Swap) remove(s *Store) {
	if w != nil {
		w.stores = slices.DeleteFunc(w.stores, func(other *Store) bool { return other == s })
	}
}

// tables yields the tables of all stores.
func (w *Swap) tables() iter.Seq[*table] {
	return func(yield func(*table) bool) {
		for _, s := range w.stores {
			for ; s != nil; s = s.Incoming.store {
				if !yield(&s.table) {
					return
				}
			}
		}
	}
}

// relieve runs a pass if one is due. w may be nil.
func (w *Swap) relieve() {
	if w == nil || w.isSuspended {
		return
	}
	allocated := int64(0)
	for tb := range w.tables() {
		allocated += tb.arena.sincePass + tb.index.sincePass + tb.nodes.sincePass
	}
	if allocated < w.step {
		return
	}
	if err := w.Pass(); err != nil {
		panic(readFailure{err})
	}
}

// admit makes room for reading a value of that size, or returns the host's error. Its buffer grows as it arrives, and is then copied.
func (w *Swap) admit(bytes int64) error {
	const copies = 3
	if err := w.Pass(); err != nil {
		return err
	}
	_, memory := w.measure()
	_, err := w.host.UseMemory(memory + copies*bytes)
	return err
}

// Pass moves the blocks out of the heap if they take half of their limit, and frees the disk space of dead blocks. The blocks can grow by
// the other half until the next pass.
func (w *Swap) Pass() error {
	for {
		heap, memory := w.measure()
		limit, err := w.host.UseMemory(memory)
		if err != nil {
			return err
		}
		if err := w.retireUnused(); err != nil {
			return err
		}
		half := max(limit/2, 1)
		w.step = min(half, max(heap/passShare, minPassBytes))
		sparse := w.chooseSparse(half)
		if heap < half && sparse == 0 {
			return nil
		}
		if err := w.move(heap + sparse); err != nil {
			return err
		}
	}
}

// measure updates the files' fields. It returns the size of the blocks on the heap that can move, and all memory of the stores.
func (w *Swap) measure() (heap, memory int64) {
	for _, f := range w.files {
		*f = swapFile{File: f.File}
	}
	for _, s := range w.stores {
		memory += s.MemoryBytes()
	}
	for tb := range w.tables() {
		tb.arena.sincePass = 0
		tb.index.sincePass = 0
		tb.nodes.sincePass = 0
		isPinned := tb.index.snapshots > 0
		tb.replaceBlocks(func(block []byte) []byte {
			size := int64(mapfile.SizeOf(cap(block)))
			f := w.fileOf(block)
			if f != nil {
				f.live, f.isPinned = f.live+size, f.isPinned || isPinned
				memory -= int64(cap(block))
			} else if !isPinned {
				heap += size
			}
			return nil
		})
	}
	return heap, max(memory, heap) // MemoryBytes leaves out the keys that a split has moved away
}

// fileOf returns the file that has a block, or nil if the block is on the heap.
func (w *Swap) fileOf(block []byte) *swapFile {
	address := mapfile.Address(block)
	i, isFirst := w.search(address)
	switch {
	case isFirst:
		return w.files[i]
	case i > 0 && address-w.files[i-1].Start() < uintptr(w.files[i-1].Size()):
		return w.files[i-1]
	}
	return nil
}

func (w *Swap) search(address uintptr) (index int, found bool) {
	return slices.BinarySearchFunc(w.files, address, func(f *swapFile, address uintptr) int { return cmp.Compare(f.Start(), address) })
}

// retireUnused deletes the files without live blocks.
func (w *Swap) retireUnused() (err error) {
	w.files = slices.DeleteFunc(w.files, func(f *swapFile) bool {
		if f.live > 0 {
			return false
		}
		w.host.AddDisk(-int64(f.Size()))
		w.retired, err = append(w.retired, f.File), cmp.Or(err, f.Retire())
		return true
	})
	return err
}

// chooseSparse marks the emptiest files for the next move if too much space is dead, and returns the size of their live blocks. That is
// about batch bytes, because these blocks are briefly stored twice.
func (w *Swap) chooseSparse(batch int64) (bytes int64) {
	var sparse []*swapFile
	var live, dead int64
	for _, f := range w.files {
		live += f.live
		size := int64(f.Size())
		if f.live < size && !f.isPinned {
			sparse, dead = append(sparse, f), dead+size-f.live
		}
	}
	if dead <= live/deadShare+batch {
		return 0
	}
	slices.SortFunc(sparse, func(a, b *swapFile) int {
		return cmp.Compare(float64(a.live)/float64(a.Size()), float64(b.live)/float64(b.Size()))
	})
	for _, f := range sparse {
		if bytes >= batch {
			break
		}
		f.isMoving, bytes = true, bytes+f.live
	}
	return bytes
}

// move writes the blocks on the heap and in the marked files, which have the given size, to a new file.
func (w *Swap) move(size int64) error {
	if err := w.host.AwaitDisk(size); err != nil {
		return err
	}
	to, err := mapfile.Create(w.dir, int(size))
	if err != nil {
		return fmt.Errorf("create a temporary file: %w", err)
	}
	i, _ := w.search(to.Start())
	w.files = slices.Insert(w.files, i, &swapFile{File: to})
	for tb := range w.tables() {
		if tb.index.snapshots > 0 {
			continue
		}
		tb.replaceBlocks(func(block []byte) []byte {
			f := w.fileOf(block)
			if f != nil && !f.isMoving {
				return nil
			}
			return to.Append(block)
		})
	}
	err = to.Finish()
	w.host.AddDisk(size)
	if err != nil {
		return fmt.Errorf("write a temporary file: %w", err)
	}
	return nil
}

// replaceBlocks calls replace for each block, and uses the result in its place unless that is nil.
func (tb *table) replaceBlocks(replace func(block []byte) []byte) {
	for n := range tb.arena.chunks {
		c := &tb.arena.chunks[n]
		if cap(c.data) == 0 {
			continue
		}
		block := replace(c.data)
		if block != nil {
			c.data = block
		}
	}
	for n := range tb.index.segments {
		seg := &tb.index.segments[n]
		if len(seg.slots) == 0 {
			continue
		}
		block := replace(unsafe.Slice((*byte)(unsafe.Pointer(&seg.slots[0])), len(seg.slots)*int(unsafe.Sizeof(entry(0)))))
		if block != nil {
			seg.slots = unsafe.Slice((*entry)(unsafe.Pointer(&block[0])), len(seg.slots))
		}
	}
	for page, bodies := range tb.nodes.bodies {
		for i, body := range bodies {
			if cap(body) == 0 {
				continue
			}
			block := replace(body)
			if block != nil {
				(*treeNodes)(tb).writablePage(uint32(page * pageNodes))[i] = block
			}
		}
	}
}
