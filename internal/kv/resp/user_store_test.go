package resp

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/access"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// fakeUserStore stores users in memory.
type fakeUserStore struct {
	users     atomic.Pointer[access.Users]
	mu        sync.Mutex
	listeners []func(*access.Users)
}

// newUserStore returns a store with the given users, each specified as "name rule ...".
func newUserStore(t testing.TB, rules ...string) *fakeUserStore {
	k := &fakeUserStore{}
	k.users.Store(access.Open())
	for _, line := range rules {
		k.set(t, line)
	}
	return k
}

func (k *fakeUserStore) set(t testing.TB, line string) {
	words := strings.Fields(line)
	_, err := k.ChangeUsers(context.Background(), cluster.ChangeUsers{Set: []cluster.SetUser{{Name: words[0], Rules: words[1:]}}})
	require.NoError(t, err, line)
}

func (k *fakeUserStore) Users() *access.Users { return k.users.Load() }

func (k *fakeUserStore) OnUsers(f func(*access.Users)) { k.listeners = append(k.listeners, f) }

// ChangeUsers encodes and decodes the new users before publishing them, as a cluster does.
func (k *fakeUserStore) ChangeUsers(_ context.Context, c cluster.ChangeUsers) (*cluster.UsersStatus, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	next, err := k.Users().Apply(c)
	if err != nil {
		return nil, err
	}
	if next != k.Users() {
		if next, err = access.Decode(next.Encode()); err != nil {
			return nil, err
		}
		k.users.Store(next)
		for _, f := range k.listeners {
			f(next)
		}
	}
	return next.Status(), nil
}
