package server_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/test/nodetest"
)

// slowSyncs is a disk that takes a while to sync once it is overloaded.
type slowSyncs struct {
	vfs.FS
	overloaded *atomic.Bool
}

func (fs slowSyncs) Create(name string) (vfs.File, error) { return fs.wrap(fs.FS.Create(name)) }

func (fs slowSyncs) OpenReadWrite(name string) (vfs.File, error) {
	return fs.wrap(fs.FS.OpenReadWrite(name))
}

func (fs slowSyncs) wrap(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return slowSyncFile{f, fs.overloaded}, nil
}

type slowSyncFile struct {
	vfs.File
	overloaded *atomic.Bool
}

func (f slowSyncFile) SyncData() error {
	if f.overloaded.Load() {
		time.Sleep(100 * time.Millisecond)
	}
	return f.File.SyncData()
}

// The writes fill sixteen log entries, which take several syncs each, so the last ones wait for longer than the command timeout.
func TestOverloadDelaysWritesInsteadOfFailingThem(t *testing.T) {
	t.Parallel()
	var overloaded atomic.Bool
	n := nodetest.Start(t, nodetest.Options{Partitions: 1, Configure: func(n *nodetest.Node) {
		n.Options.FS, n.Options.CallTimeout = slowSyncs{n.Options.FS, &overloaded}, node.DefaultCallTimeout
	}})[0]
	value := strings.Repeat("v", 64<<10)
	var clients sync.WaitGroup
	overloaded.Store(true)
	for i := range 16 * 16 {
		c := dial(t, n)
		clients.Go(func() { assert.Equal(t, "OK", c.do("SET", fmt.Sprint("k", i%16), value)) })
	}
	clients.Wait()
	overloaded.Store(false)
}
