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
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/tasks"
)

// Log replay reports progress after firstProgressDelay, and then every progressInterval.
const (
	firstProgressDelay = 2 * time.Second
	progressInterval   = 10 * time.Second
)

// errStoppedEarly means that the process was asked to stop during log replay.
var errStoppedEarly = errors.New("stopped while replaying the log")

// retryWhileLocked calls open, retrying for up to lockTimeout while another process holds the volume's lock.
func retryWhileLocked[T any](ctx context.Context, lockTimeout time.Duration, open func() (T, error)) (T, error) {
	ctx, end := context.WithTimeout(ctx, lockTimeout)
	defer end()
	for {
		opened, err := open()
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			return opened, err
		}
		if tasks.Sleep(ctx, 50*time.Millisecond) != nil {
			return opened, err
		}
	}
}

// openNode opens the node and replays its log, which can take minutes. If ctx ends first, it returns and abandons the
// replay to process exit, which is safe because the node tolerates a crash at any point.
func openNode(ctx context.Context, o node.Options, lockTimeout time.Duration, logger *slog.Logger) (*node.Node, error) {
	type outcome struct {
		n   *node.Node
		err error
	}
	opened := make(chan outcome, 1)
	go func() {
		n, err := retryWhileLocked(ctx, lockTimeout, func() (*node.Node, error) { return node.Open(o) })
		opened <- outcome{n, err}
	}()
	total := bytesToRead(o.Dir)
	for progress := time.After(firstProgressDelay); ; progress = time.After(progressInterval) {
		select {
		case x := <-opened:
			if errors.Is(x.err, fs.ErrPermission) {
				return nil, fmt.Errorf("%w: set --dir to a directory that user %d can write to", x.err, os.Getuid())
			}
			return x.n, x.err
		case <-progress:
			logger.Info("replaying the log", "read", humanBytes(bytesRead()), "ofAbout", humanBytes(total))
		case <-ctx.Done():
			return nil, errStoppedEarly
		}
	}
}

// humanBytes formats a size like the _human fields of INFO.
func humanBytes(n uint64) string {
	if n < 1024 {
		return strconv.FormatUint(n, 10) + "B"
	}
	f, units := float64(n)/1024, "KMGTPE"
	for f >= 1024 {
		f, units = f/1024, units[1:]
	}
	return strconv.FormatFloat(f, 'f', 2, 64) + units[:1]
}

// bytesToRead returns the total size of the files under dir. Snapshots count twice, because they are verified before they are loaded.
func bytesToRead(dir string) (size uint64) {
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			if info, err := entry.Info(); err == nil {
				if size += uint64(info.Size()); filepath.Ext(info.Name()) == ".snap" {
					size += uint64(info.Size())
				}
			}
		}
		return nil // skip files that are unreadable or were just deleted
	})
	return size
}

// bytesRead returns the total bytes that the process has read, or 0 if the OS does not report it.
func bytesRead() (n uint64) {
	if b, err := os.ReadFile("/proc/self/io"); err == nil {
		_, _ = fmt.Sscanf(string(b), "rchar: %d", &n)
	}
	return n
}

// monitoringPort serves health checks and metrics. Until the node is open, it responds that the node is starting.
type monitoringPort struct{ serving atomic.Pointer[http.Handler] }

func (p *monitoringPort) serve(h http.Handler) { p.serving.Store(&h) }

// ServeHTTP implements http.Handler.
func (p *monitoringPort) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if h := p.serving.Load(); h != nil {
		(*h).ServeHTTP(w, r)
		return
	}
	http.Error(w, "starting: replaying the log", http.StatusServiceUnavailable)
}
