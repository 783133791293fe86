package resp

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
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

func (s *fakeUserStore) set(t testing.TB, line string) {
	words := strings.Fields(line)
	_, err := s.ChangeUsers(context.Background(), cluster.ChangeUsers{Set: []cluster.SetUser{{Name: words[0], Rules: words[1:]}}})
	require.NoError(t, err, line)
}

func (s *fakeUserStore) Users() *access.Users { return s.users.Load() }

func (s *fakeUserStore) OnUsers(f func(*access.Users)) { s.listeners = append(s.listeners, f) }

// ChangeUsers encodes and decodes the new users before publishing them, as a cluster does.
func (s *fakeUserStore) ChangeUsers(_ context.Context, c cluster.ChangeUsers) (*cluster.UsersStatus, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next, err := s.Users().Apply(c)
	if err != nil {
		return nil, err
	}
	if next != s.Users() {
		if next, err = access.Decode(next.Encode()); err != nil {
			return nil, err
		}
		s.users.Store(next)
		for _, f := range s.listeners {
			f(next)
		}
	}
	return next.Status(), nil
}
