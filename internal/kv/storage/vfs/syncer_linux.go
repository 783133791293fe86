package vfs

import (
	"os"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// syncer syncs a file without blocking a thread. Linux AIO performs the sync, and an eventfd signals completion to Go's
// network poller. A thread blocked in fdatasync would hold its Go processor (P) until sysmon retakes it, which is a
// long stall for a process that has only one.
type syncer struct {
	context uintptr // from io_setup; holds one operation at a time
	event   int     // the eventfd
	poll    syscall.RawConn
	step    func(uintptr) bool // s.onEvent, bound once so that a sync does not allocate

	request   iocb
	requests  [1]*iocb
	submitted bool
	err       error
}

// iocb and ioEvent mirror the structures in linux/aio_abi.h. Only the fields that a sync needs are named.
type iocb struct {
	_         [2]uint64
	operation uint16
	_         uint16
	file      uint32
	_         [4]uint64
	flags     uint32
	eventFile uint32
}

type ioEvent struct {
	_      [2]uint64
	result int64
	_      int64
}

const (
	aioFdatasync   = 3 // IOCB_CMD_FDSYNC
	aioFlagEventfd = 1 // IOCB_FLAG_RESFD
)

// syncers is the pool of idle syncers. It grows to the peak number of concurrent syncs.
var syncers struct {
	sync.Mutex
	idle    []*syncer
	refused bool // AIO is unavailable: an old kernel, a sandbox, or the system limit was reached
}

func acquireSyncer() *syncer {
	syncers.Lock()
	defer syncers.Unlock()
	if n := len(syncers.idle); n > 0 {
		s := syncers.idle[n-1]
		syncers.idle = syncers.idle[:n-1]
		return s
	}
	if syncers.refused {
		return nil
	}
	s, err := newSyncer()
	syncers.refused = err != nil
	return s
}

func (s *syncer) release() {
	syncers.Lock()
	defer syncers.Unlock()
	syncers.idle = append(syncers.idle, s)
}

func newSyncer() (*syncer, error) {
	s := &syncer{}
	s.requests[0], s.step = &s.request, s.onEvent
	if _, _, errno := unix.Syscall(unix.SYS_IO_SETUP, 1, uintptr(unsafe.Pointer(&s.context)), 0); errno != 0 {
		return nil, errno
	}
	var err error
	if s.event, err = unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC); err == nil {
		f := os.NewFile(uintptr(s.event), "eventfd")
		if err = f.SetReadDeadline(time.Time{}); err == nil { // fails if the poller rejected the file; a sync would then hang
			s.poll, err = f.SyscallConn()
		}
	}
	if err != nil {
		_, _, _ = unix.Syscall(unix.SYS_IO_DESTROY, s.context, 0, 0) // nothing was submitted
		return nil, err
	}
	return s, nil
}

// sync makes a file's data durable. submitted is false if the kernel rejected the request.
func (s *syncer) sync(fd uintptr) (submitted bool, err error) {
	s.request = iocb{operation: aioFdatasync, file: uint32(fd), flags: aioFlagEventfd, eventFile: uint32(s.event)}
	s.submitted, s.err = false, nil
	if err := s.poll.Read(s.step); err != nil {
		return s.submitted, err
	}
	return s.submitted, s.err
}

// onEvent is called before the poller waits and after each wakeup. The poller sees every signal of an eventfd, so its
// counter need not be read.
func (s *syncer) onEvent(uintptr) (done bool) {
	if !s.submitted {
		_, _, errno := unix.Syscall(unix.SYS_IO_SUBMIT, s.context, 1, uintptr(unsafe.Pointer(&s.requests)))
		s.submitted = errno == 0
		return !s.submitted
	}
	var event ioEvent
	var n uintptr
	s.err = retry(func() error {
		var now unix.Timespec
		var errno unix.Errno
		n, _, errno = unix.Syscall6(unix.SYS_IO_GETEVENTS, s.context, 0, 1, uintptr(unsafe.Pointer(&event)), uintptr(unsafe.Pointer(&now)), 0)
		if errno != 0 {
			return errno
		}
		return nil
	})
	if n > 0 && event.result < 0 {
		s.err = unix.Errno(-event.result)
	}
	return n > 0 || s.err != nil
}

// asyncFdatasync makes a file's data durable without blocking a thread. submitted is false if the system does not
// support that.
func asyncFdatasync(fd uintptr) (submitted bool, err error) {
	s := acquireSyncer()
	if s == nil {
		return false, nil
	}
	defer s.release()
	return s.sync(fd)
}
