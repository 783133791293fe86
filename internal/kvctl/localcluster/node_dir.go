package localcluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"syscall"
	"time"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

const singleServerLockTimeout = 2 * time.Second

// These are in the data directory of a kvnode.
const (
	nodeIdentityFile      = "node.json"
	singleServerRecordDir = "coordinator"
)

// checkNotNodeDir returns an error if dir holds the data of a kvnode and no cluster. A cluster started there would be a new, empty one.
func checkNotNodeDir(dir string) error {
	if !exists(filepath.Join(dir, nodeIdentityFile)) || exists(filepath.Join(dir, stateFile)) {
		return nil
	}
	return fmt.Errorf("%s is the data directory of one node: for a single server, run the kvctl coordinate command that kvnode prints "+
		"at startup and use --dir %s; otherwise, use the directory of the cluster's coordinator", dir, filepath.Join(dir, singleServerRecordDir))
}

// isRecordOfSingleServer reports whether dir is where a single server keeps its cluster record.
func isRecordOfSingleServer(dir string) bool {
	full, err := filepath.Abs(dir)
	return err == nil && filepath.Base(full) == singleServerRecordDir && exists(filepath.Join(filepath.Dir(full), nodeIdentityFile))
}

// lockDir locks a cluster directory. A single server holds the lock of its record for a moment after it starts, so lockDir waits for that.
func lockDir(dir string) (lock io.Closer, err error) {
	for range (retry.Schedule{Delay: 50 * time.Millisecond, Timeout: singleServerLockTimeout}).Attempts(context.Background()) {
		lock, err = vfs.OS{}.Lock(filepath.Join(dir, lockFile))
		if !errors.Is(err, syscall.EWOULDBLOCK) || !isRecordOfSingleServer(dir) {
			break
		}
	}
	return lock, err
}

// startCommand describes the command that runs a cluster in dir.
func startCommand(dir string) string {
	switch desired, _ := loadState(dir); { // that command reports an unreadable state
	case desired == nil && isRecordOfSingleServer(dir):
		return "the kvctl coordinate command that kvnode prints at startup"
	case desired != nil && desired.External:
		return "kvctl coordinate --dir " + dir + " --seeds NAME=HOST:PORT[,...]"
	}
	return "kvctl local --dir " + dir
}
