//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"golang.org/x/sys/unix"
)

// bareCommand makes this program a process of the minimal server, which has the same durability as ringkv. The server
// reads commands from its connections, writes each batch to a file, syncs it, sends it to two followers, and replies
// when one of them has synced it too. It has no index, state or elections, so its throughput is an upper bound for the
// machine. It uses one thread: with a second one for the file, it reached only two thirds of the throughput on two
// CPUs.
//
// The remaining arguments are the address, the directory and, for the leader, the addresses of the followers.
const bareCommand = "bare"

// bareServer is a running minimal server. Clients connect to the leader.
type bareServer struct {
	processes []*process
	address   string
}

// startBare starts one process per replica and waits until they accept connections.
func (r *run) startBare(ctx context.Context, replicas int) (*bareServer, error) {
	dir, err := r.emptyDir("bare")
	if err != nil {
		return nil, err
	}
	s := &bareServer{}
	var others []string
	for i := range replicas {
		if s.address, err = freeAddress(); err != nil {
			break
		}
		args := []string{bareCommand, s.address, filepath.Join(dir, strconv.Itoa(i))}
		if i == replicas-1 {
			args = append(args, others...)
		}
		others = append(others, s.address)
		var p *process
		if p, err = startSelf(ctx, args[2], s.address, args...); err != nil {
			break
		}
		s.processes = append(s.processes, p)
	}
	if err != nil {
		s.stop()
		return nil, fmt.Errorf("the minimal server did not start, see %s: %w", dir, err)
	}
	return s, nil
}

func reachable(ctx context.Context, address string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	return conn.Close()
}

func (s *bareServer) addresses() []string { return []string{s.address} }

func (s *bareServer) pids() (pids []int, err error) {
	for _, p := range s.processes {
		pids = append(pids, p.pid())
	}
	return pids, nil
}

func (s *bareServer) stop() {
	for _, p := range s.processes {
		p.kill() // the data is disposable
	}
}

// serveBare runs one process. It returns only on an error.
func serveBare(address, dir string, others []string) error {
	l := &bareLoop{conns: map[int32]*bareConn{}}
	if err := l.log.open(dir, others); err != nil {
		return err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	if l.epoll, err = unix.EpollCreate1(0); err != nil {
		return err
	}
	failed := make(chan error, 2)
	go func() { failed <- l.run() }()
	go func() { failed <- l.accept(listener) }()
	return <-failed
}

// bareLoop is the event loop of one minimal server process.
type bareLoop struct {
	epoll int
	log   bareLog
	mu    sync.Mutex
	conns map[int32]*bareConn // by socket; guarded by mu
}

// bareConn is a connection from a client or the leader. Its socket is detached from Go's poller.
type bareConn struct {
	socket  int
	in, out []byte
}

func (l *bareLoop) watch(socket int32) error {
	return unix.EpollCtl(l.epoll, unix.EPOLL_CTL_ADD, int(socket), &unix.EpollEvent{Events: unix.EPOLLIN, Fd: socket})
}

func (l *bareLoop) accept(listener net.Listener) error {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		socket, err := detachSocket(conn)
		if err != nil {
			return err
		}
		l.mu.Lock()
		l.conns[int32(socket)] = &bareConn{socket: socket, in: make([]byte, 0, 64<<10)}
		l.mu.Unlock()
		if err := l.watch(int32(socket)); err != nil {
			return err
		}
	}
}

// detachSocket detaches a connection from Go's poller and returns its blocking socket.
func detachSocket(conn net.Conn) (int, error) {
	defer conn.Close()
	file, err := conn.(*net.TCPConn).File()
	if err != nil {
		return -1, err
	}
	defer file.Close()
	return unix.Dup(int(file.Fd()))
}

// run is the event loop.
func (l *bareLoop) run() error {
	events := make([]unix.EpollEvent, 256)
	var batch []byte
	var waiting []*bareConn // connections waiting for the batch to commit
	for {
		n, err := unix.EpollWait(l.epoll, events, -1)
		if err != nil && !errors.Is(err, unix.EINTR) {
			return err
		}
		batch, waiting = batch[:0], waiting[:0]
		for _, e := range events[:max(n, 0)] {
			l.mu.Lock()
			c := l.conns[e.Fd]
			l.mu.Unlock()
			before := len(batch)
			if batch, err = c.read(batch); err != nil {
				l.mu.Lock()
				delete(l.conns, e.Fd)
				l.mu.Unlock()
				unix.Close(c.socket)
				continue
			}
			if len(batch) > before {
				waiting = append(waiting, c)
			} else {
				c.flush()
			}
		}
		if len(batch) > 0 {
			if err := l.log.commit(batch); err != nil {
				return err
			}
		}
		for _, c := range waiting {
			c.flush()
		}
	}
}

// flush sends the pending replies. It does not block, because clients are waiting to read them.
func (c *bareConn) flush() {
	if len(c.out) > 0 {
		_, _ = unix.Write(c.socket, c.out) // the next read detects a closed connection
		c.out = c.out[:0]
	}
}

// batchMarker starts a batch from the leader. The length (4 bytes) and the content follow.
const batchMarker = '.'

var bareValue = append(append([]byte("$"+strconv.Itoa(valueBytes)+"\r\n"), make([]byte, valueBytes)...), "\r\n"...)

// read appends a connection's writes to the batch, and queues their replies.
func (c *bareConn) read(batch []byte) ([]byte, error) {
	n, err := unix.Read(c.socket, c.in[len(c.in):cap(c.in)])
	if err != nil {
		return batch, err
	}
	if n == 0 {
		return batch, io.EOF
	}
	c.in = c.in[:len(c.in)+n]
	rest := c.in
	for len(rest) > 0 {
		size, isWrite := commandSize(rest)
		if size > len(rest) {
			if need := size + 1; need > cap(c.in) {
				c.in = append(make([]byte, 0, 2*need), rest...)
				return batch, nil
			}
			break
		}
		switch {
		case rest[0] == batchMarker:
			c.out = append(c.out, batchMarker)
		case isWrite:
			c.out = append(c.out, "+OK\r\n"...)
		default:
			c.out = append(c.out, bareValue...)
		}
		if isWrite {
			batch = append(batch, rest[:size]...)
		}
		rest = rest[size:]
	}
	c.in = c.in[:copy(c.in, rest)]
	return batch, nil
}

// commandSize returns the length of the first command in b, or more than len(b) if it is incomplete, and whether it
// must be logged. All commands except GET must be.
func commandSize(b []byte) (size int, isWrite bool) {
	if b[0] == batchMarker {
		if len(b) < 5 {
			return 5, true
		}
		return 5 + int(binary.LittleEndian.Uint32(b[1:])), true
	}
	number := func() int {
		end := bytes.IndexByte(b[min(size, len(b)):], '\n')
		if end < 0 {
			size = len(b) + 1
			return 0
		}
		n, _ := strconv.Atoi(string(b[size+1 : size+end-1])) // input comes from the benchmark's own client
		size += end + 1
		return n
	}
	for i := range number() {
		length := number()
		if size > len(b) {
			break
		}
		if i == 0 {
			isWrite = b[min(size, len(b)-1)] != 'G'
		}
		size += length + 2
	}
	return size, isWrite
}

// bareLog is the log of one process.
type bareLog struct {
	file      *os.File
	offset    int64
	followers []net.Conn
	batchSeq  int // sequence number of the current batch
	ackedSeq  int // the latest batch that a follower has synced; guarded by mu
	mu        sync.Mutex
	ackCond   *sync.Cond // signaled when ackedSeq advances; uses mu
}

// bareLogBytes is the size at which the file wraps around, so that no sync has to allocate blocks.
const bareLogBytes = 64 << 20

func (l *bareLog) open(dir string, others []string) (err error) {
	l.ackCond = sync.NewCond(&l.mu)
	if l.file, err = os.Create(filepath.Join(dir, "log")); err != nil {
		return err
	}
	for zeros := make([]byte, 1<<20); l.offset < bareLogBytes; l.offset += int64(len(zeros)) {
		if _, err := l.file.WriteAt(zeros, l.offset); err != nil {
			return err
		}
	}
	for _, other := range others {
		conn, err := net.Dial("tcp", other)
		if err != nil {
			return err
		}
		l.followers = append(l.followers, conn)
		go l.readAcks(conn)
	}
	return l.file.Sync()
}

// readAcks reads a follower's acknowledgments: one byte per batch.
func (l *bareLog) readAcks(conn net.Conn) {
	b := make([]byte, 1<<10)
	for acked := 0; ; {
		n, err := conn.Read(b)
		if err != nil {
			return
		}
		acked += n
		l.mu.Lock()
		l.ackedSeq = max(l.ackedSeq, acked)
		l.mu.Unlock()
		l.ackCond.Signal()
	}
}

// commit returns when a batch is on disk locally and on one follower, if there are any.
func (l *bareLog) commit(batch []byte) error {
	l.batchSeq++
	if len(l.followers) > 0 {
		message := append(binary.LittleEndian.AppendUint32([]byte{batchMarker}, uint32(len(batch))), batch...)
		for _, other := range l.followers {
			if _, err := other.Write(message); err != nil {
				return err
			}
		}
	}
	if l.offset+int64(len(batch)) > bareLogBytes {
		l.offset = 0
	}
	if _, err := l.file.WriteAt(batch, l.offset); err != nil {
		return err
	}
	l.offset += int64(len(batch))
	if err := unix.Fdatasync(int(l.file.Fd())); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.followers) > 0 && l.ackedSeq < l.batchSeq {
		l.ackCond.Wait()
	}
	return nil
}
