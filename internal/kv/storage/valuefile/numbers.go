package valuefile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// numbersPerReservation is how many files can be created for each write of the reservation.
const numbersPerReservation = 256

// numbers allocates file numbers, and never repeats one. The directory cannot tell which have been used: if its newest file were missing,
// a new file would get that name, and putting the missing one back would overwrite it. So a file beside the directory records the
// highest number that may have been used, and its checksum, each in 4 bytes, little endian.
type numbers struct {
	fs   vfs.FS
	file string

	mu             sync.Mutex
	last, reserved uint32 // guarded by mu
}

// load reads the reservation. If that is missing or damaged, only the existing files count.
func (n *numbers) load() error {
	f, err := n.fs.Open(n.file)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer f.Close()
	var b [8]byte
	if _, err := f.ReadAt(b[:], 0); err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("read %s: %w", n.file, err)
	}
	if binary.LittleEndian.Uint32(b[4:]) == Checksum(b[:4]) {
		n.skipTo(binary.LittleEndian.Uint32(b[:]))
	}
	return nil
}

// skipTo records that a number has been used.
func (n *numbers) skipTo(used uint32) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.last = max(n.last, used)
}

func (n *numbers) next() (uint32, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.last >= n.reserved {
		b := binary.LittleEndian.AppendUint32(nil, n.last+numbersPerReservation)
		if err := vfs.ReplaceFile(n.fs, n.file, binary.LittleEndian.AppendUint32(b, Checksum(b))); err != nil {
			return 0, err
		}
		n.reserved = n.last + numbersPerReservation
	}
	n.last++
	return n.last, nil
}
