package resp

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// fakeBackend is a backend with one store and no log.
type fakeBackend struct {
	storeMu  sync.RWMutex
	store    *store.Store
	now      func() int64
	contexts chan *command.Context // not a sync.Pool, because tests count allocations
	before   func(*command.Call)   // called for each call; may be nil
	layout   ring.Layout
}

func newFakeBackend() *fakeBackend {
	f := &fakeBackend{
		store:    store.New(7),
		now:      func() int64 { return time.Now().UnixMilli() },
		contexts: make(chan *command.Context, 16),
	}
	for range cap(f.contexts) {
		f.contexts <- &command.Context{Store: f.store, Partitions: 1}
	}
	return f
}

func (f *fakeBackend) Submit(calls []*command.Call) {
	for _, c := range calls {
		if catalog.Commands.Executable(c.Args) != c.Spec {
			panic(fmt.Sprintf("another node could not parse %q", c.Args[0]))
		}
		if f.before != nil {
			f.before(c)
		}
		f.run(c)
	}
}

func (f *fakeBackend) run(c *command.Call) {
	ctx := <-f.contexts
	ctx.Now, ctx.Databases = f.now(), f.layout
	if c.Spec.IsWrite() {
		f.storeMu.Lock()
		c.Run(ctx)
		f.storeMu.Unlock()
	} else {
		f.storeMu.RLock()
		c.Run(ctx)
		f.storeMu.RUnlock()
	}
	f.contexts <- ctx
	c.Finish()
}

func (f *fakeBackend) Info() []InfoSection {
	return []InfoSection{
		{"Memory", []InfoField{{"used_memory", "1"}}},
		{"Stats", []InfoField{{"expired_keys", "0"}}},
	}
}

func (f *fakeBackend) Format() int { return formats.Latest }

func (f *fakeBackend) Layout() ring.Layout { return f.layout }

func (f *fakeBackend) AckedReplicas() (held, synced int) { return 3, 2 }

func (f *fakeBackend) Settings() []Setting {
	return []Setting{{"maxmemory", "0"}, {"databases", "1"}}
}

func (*fakeBackend) StoredMayCountReceivers([][]byte) bool { return false }

func (f *fakeBackend) IsReadOnlyFunction(function string) bool {
	f.storeMu.RLock()
	defer f.storeMu.RUnlock()
	return scripts.IsReadOnlyFunction(f.store, function)
}

func (f *fakeBackend) Setting(name string) string {
	f.storeMu.RLock()
	defer f.storeMu.RUnlock()
	return string(f.store.Metadata(store.Settings, name))
}

func (f *fakeBackend) PeekSetting(name string) string {
	if !f.storeMu.TryRLock() {
		return ""
	}
	defer f.storeMu.RUnlock()
	return string(f.store.Metadata(store.Settings, name))
}

// hideSockets makes startServer wrap its connections so that, like TLS connections, they bypass the event loops.
var hideSockets bool

type hidingListener struct{ net.Listener }

func (l hidingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return struct{ net.Conn }{c}, err
}

// startServer serves the backend on a loopback port until the test ends.
func startServer(t testing.TB, b Backend, o Options) (*Server, string) {
	t.Helper()
	o.Backend = b
	s := New(o)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	if hideSockets {
		l = hidingListener{l}
	}
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		require.NoError(t, s.Shutdown(ctx))
		require.NoError(t, <-served)
	})
	return s, l.Addr().String()
}
