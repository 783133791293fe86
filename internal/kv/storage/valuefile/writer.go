package valuefile

import (
	"errors"
	"fmt"
	"io"
	"path"
)

// blockBytes is the alignment of appends. A write that is torn by a power loss then shares no block with synced values.
const blockBytes = 4 << 10

// Writer appends to a series of files. Only Close may be called concurrently with other methods.
type Writer struct {
	dir     *Dir
	holder  *Holder
	current *file
}

// NewWriter returns a Writer that has no file yet.
func (d *Dir) NewWriter() *Writer { return &Writer{dir: d, holder: d.NewHolder()} }

// Append writes data to stable storage, and returns its position. The file exists at least until the next call of Append, Seal or
// Close. After an error, nothing more is written to that file.
func (w *Writer) Append(data []byte) (number, offset uint32, err error) {
	if w.current != nil && w.current.size.Load() >= w.dir.opts.FileBytes {
		w.Seal()
	}
	if offset, err = w.append(data); err != nil {
		w.Seal()
		return 0, 0, fmt.Errorf("write a value file: %w", err)
	}
	return w.current.number, offset, nil
}

func (w *Writer) append(data []byte) (offset uint32, err error) {
	d := w.dir
	if w.current == nil {
		if w.current, err = d.create(w.holder); err != nil {
			return 0, err
		}
		if err := errors.Join(d.opts.FS.SyncDir(d.opts.Dir), d.opts.FS.SyncDir(path.Dir(d.opts.Dir))); err != nil {
			return 0, err
		}
	}
	size := w.current.size.Load()
	at := (size + blockBytes - 1) &^ (blockBytes - 1)
	n, err := w.current.WriteAt(data, at)
	if n > 0 {
		d.grow(w.current, at+int64(n)-size)
	}
	if err != nil {
		return 0, err
	}
	return uint32(at), w.current.SyncData()
}

// Current returns the number of the file that the next Append may extend, or 0.
func (w *Writer) Current() uint32 {
	if w.current == nil {
		return 0
	}
	return w.current.number
}

// Seal makes the next Append start a new file.
func (w *Writer) Seal() {
	if w.current != nil {
		w.holder.Drop(w.current.number)
		w.current = nil
	}
}

// Close releases the current file.
func (w *Writer) Close() { w.holder.Close() }

// Scratch is a temporary file that is written once and then read. It is not durable.
type Scratch struct {
	dir  *Dir
	file *file
}

// scratchSyncBytes is the number of bytes between syncs of a Scratch, so that a sync of the log never has to wait for all of it.
const scratchSyncBytes = 4 << 20

// NewScratch creates a temporary file that exists until h is closed.
func (d *Dir) NewScratch(h *Holder) (*Scratch, error) {
	f, err := d.create(h)
	return &Scratch{dir: d, file: f}, err
}

// Write implements io.Writer.
func (s *Scratch) Write(data []byte) (int, error) {
	size := s.file.size.Load()
	n, err := s.file.WriteAt(data, size)
	if s.dir.grow(s.file, int64(n)); err == nil && (size+int64(n))/scratchSyncBytes > size/scratchSyncBytes {
		err = s.file.SyncData()
	}
	return n, err
}

// Reader returns a reader of everything that has been written.
func (s *Scratch) Reader() io.Reader { return io.NewSectionReader(s.file, 0, s.file.size.Load()) }
