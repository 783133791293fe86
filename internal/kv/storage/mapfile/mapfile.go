// Package mapfile provides memory that is backed by a temporary file instead of the heap, so that the kernel can page it out.
//
// The garbage collector does not manage that memory. Using it after Retire, or when the disk cannot read it, ends the process with a
// fault. It never yields other data.
package mapfile

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	alignment = 8
	// syncBytes is the number of bytes between syncs, so that a sync of the log never has to wait for many of them.
	syncBytes   = 8 << 20
	bufferBytes = 256 << 10
)

// File is a mapped file without a name. It is filled once with Append and Finish, and can then be read and modified as memory. It must
// be closed. It is not safe for concurrent use.
//
// Filling it with write calls allocates its blocks, so a full disk causes an error instead of a fault.
type File struct {
	memory          []byte
	file            *os.File // nil after Finish
	out             *bufio.Writer
	written, synced int
	syncErr         error
}

// SizeOf returns the space that Append takes for a block of that length.
func SizeOf(length int) int { return (length + alignment - 1) &^ (alignment - 1) }

// Create creates a file of the given size in dir.
func Create(dir string, size int) (*File, error) {
	file, err := os.CreateTemp(dir, "swap-*")
	if err != nil {
		return nil, err
	}
	if err := errors.Join(os.Remove(file.Name()), file.Truncate(int64(size))); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	memory, err := unix.Mmap(int(file.Fd()), 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("map %s: %w", file.Name(), err), file.Close())
	}
	_ = unix.Madvise(memory, unix.MADV_RANDOM) // only a hint: reading ahead would displace the few pages that a full node can cache
	return &File{memory: memory, file: file, out: bufio.NewWriterSize(file, bufferBytes)}, nil
}

// Append adds a copy of a block, which has the same length and capacity and is aligned to 8 bytes. The copy may be used only after Finish
// has succeeded.
func (f *File) Append(block []byte) []byte {
	var padding [alignment]byte
	start, size := f.written, SizeOf(cap(block))
	_, _ = f.out.Write(block[:cap(block)]) // errors are sticky, and returned by Flush
	_, _ = f.out.Write(padding[:size-cap(block)])
	f.written += size
	if f.written-f.synced >= syncBytes && f.syncErr == nil {
		f.synced, f.syncErr = f.written, f.file.Sync()
	}
	return f.memory[start : start+len(block) : start+cap(block)]
}

// Finish completes the file.
func (f *File) Finish() error {
	err := errors.Join(f.syncErr, f.out.Flush(), f.file.Sync(), f.file.Close()) // the mapping keeps the file alive
	f.file, f.out = nil, nil
	return err
}

// Size returns the size of the file in bytes.
func (f *File) Size() int { return len(f.memory) }

// Start returns the address of the file's first byte.
func (f *File) Start() uintptr { return Address(f.memory) }

// Address returns the address of a block.
func Address(block []byte) uintptr { return uintptr(unsafe.Pointer(unsafe.SliceData(block))) }

// Retire deletes the file, but keeps its addresses from being reused until Close.
func (f *File) Retire() error {
	start, size := unsafe.Pointer(unsafe.SliceData(f.memory)), uintptr(len(f.memory))
	_, err := unix.MmapPtr(-1, 0, start, size, unix.PROT_NONE, unix.MAP_FIXED|unix.MAP_PRIVATE|unix.MAP_ANON)
	return os.NewSyscallError("mmap", err)
}

// Close deletes the file. It must be called once, after Finish.
func (f *File) Close() {
	_ = unix.Munmap(f.memory) // fails only for memory that is not a mapping
}
