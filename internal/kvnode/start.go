package kvnode

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ringkv/ringkv/internal/kv/node"
)

// Reading the log is told of when it takes longer than firstTold, and then now and then.
const (
	firstTold = 2 * time.Second
	nextTold  = 10 * time.Second
)

// errStoppedEarly: the process was to stop before the node had read its log.
var errStoppedEarly = errors.New("stopped while replaying the log")

// whenFree opens what is on the node's volume. For that long it tries again while another process has it.
func whenFree[T any](ctx context.Context, patience time.Duration, open func() (T, error)) (T, error) {
	ctx, end := context.WithTimeout(ctx, patience)
	defer end()
	for {
		opened, err := open()
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			return opened, err
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return opened, err
		}
	}
}

// openNode reads the log, which takes minutes if there is much. If ctx ends meanwhile it
// returns, and leaves the rest to the end of the process: the node stands every crash.
func openNode(ctx context.Context, o node.Options, patience time.Duration, logger *slog.Logger) (*node.Node, error) {
	type outcome struct {
		n   *node.Node
		err error
	}
	opened := make(chan outcome, 1)
	go func() {
		n, err := whenFree(ctx, patience, func() (*node.Node, error) { return node.Open(o) })
		opened <- outcome{n, err}
	}()
	total := sizeBelow(o.Dir)
	for tell := time.After(firstTold); ; tell = time.After(nextTold) {
		select {
		case x := <-opened:
			if errors.Is(x.err, fs.ErrPermission) {
				return nil, fmt.Errorf("%w: set --dir to a directory that user %d can write to", x.err, os.Getuid())
			}
			return x.n, x.err
		case <-tell:
			logger.Info("replaying the log", "read", human(bytesRead()), "ofAbout", human(total))
		case <-ctx.Done():
			return nil, errStoppedEarly
		}
	}
}

// sizeBelow returns the bytes of all files in a folder and below.
func sizeBelow(dir string) (size uint64) {
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			if info, err := entry.Info(); err == nil {
				size += uint64(info.Size())
			}
		}
		return nil // what cannot be read, or has just gone, is not counted
	})
	return size
}

// bytesRead returns how much the process has read in its life; 0 where the system does not
// tell.
func bytesRead() (n uint64) {
	if b, err := os.ReadFile("/proc/self/io"); err == nil {
		_, _ = fmt.Sscanf(string(b), "rchar: %d", &n)
	}
	return n
}

// watchPort serves health and metrics. Until there is a node it says that the node is
// starting.
type watchPort struct{ serving atomic.Pointer[http.Handler] }

func (p *watchPort) serve(h http.Handler) { p.serving.Store(&h) }

// ServeHTTP implements http.Handler.
func (p *watchPort) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if h := p.serving.Load(); h != nil {
		(*h).ServeHTTP(w, r)
		return
	}
	http.Error(w, "starting: replaying the log", http.StatusServiceUnavailable)
}
