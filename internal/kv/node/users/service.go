package users

import (
	"bytes"
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

// Storage keeps the encoded user list on the node's volume.
type Storage interface {
	// Load returns the saved list. Without one, the error is os.ErrNotExist.
	Load() ([]byte, error)
	// Save replaces the saved list atomically and durably.
	Save(encoded []byte) error
}

// Router executes commands anywhere in the cluster.
type Router interface {
	Submit(calls []*command.Call)
	// Map returns the current cluster map, or nil before the node has joined a cluster.
	Map() *cluster.Map
	// CheckClusterID returns an error unless the node belongs to the cluster with the given ID.
	CheckClusterID(id string) error
}

// Config holds what a Service depends on.
type Config struct {
	Runtime  *service.Runtime
	Mux      *peer.Mux
	Router   Router
	Replicas service.Replicas
	Storage  Storage
	// RequireLogin rejects all clients until there is a user list.
	RequireLogin bool
	// HasChangedPrimary reports whether the users may have been set up in another cluster; see access.Users.ApplyAfterPromotion.
	HasChangedPrimary func() bool
	// ExtraPassword may be nil; see access.Users.WithExtraPassword.
	ExtraPassword func() string
}

// Service holds the node's copy of the user list and keeps it current. It is safe for concurrent use.
type Service struct {
	service.Base
	rt       *service.Runtime
	mux      *peer.Mux
	router   Router
	replicas service.Replicas
	storage  Storage
	initial  *access.Users // in effect before the first change

	hasChangedPrimary func() bool
	extraPassword     func() string

	applied       atomic.Pointer[access.Users]
	lastConfirmed atomic.Int64 // monotonic time of the last update from partition 0's leader

	unsaved atomic.Pointer[[]byte] // the applied list, until it is on the volume
	saving  service.DiskJob

	// applyMu is held while a user list is applied, so that listeners see changes in order.
	applyMu   sync.Mutex
	listeners []func(*access.Users) // guarded by applyMu

	mu      sync.Mutex
	peers   map[cluster.NodeID]*peerState // connected peers only; guarded by mu
	updates []update                      // received, and to be processed by Tick; guarded by mu

	// The following fields are owned by Tick.

	// encoded is the encoded form of the applied list, or nil. It is passed on verbatim, because it may have fields
	// that this version does not know.
	encoded    []byte
	unreadable []byte // the last document that this version could not decode
	restored   int64  // monotonic time of the last writeBack attempt
}

// New returns a Service with the user list that is saved on the volume, and registers its request with the Mux.
func New(c Config) *Service {
	s := &Service{
		rt: c.Runtime, mux: c.Mux, router: c.Router, replicas: c.Replicas, storage: c.Storage, initial: access.Open(),
		peers: map[cluster.NodeID]*peerState{}, hasChangedPrimary: c.HasChangedPrimary, extraPassword: c.ExtraPassword,
	}
	if c.RequireLogin {
		s.initial = access.Closed()
	}
	s.load()
	c.Mux.Handle(updateRequest, s.handleUpdate)
	return s
}

// Users returns the user list that is in effect.
func (s *Service) Users() *access.Users { return s.applied.Load() }

// Age returns the time since this node last confirmed that its user list is current.
func (s *Service) Age() time.Duration {
	return time.Duration(s.rt.Clock.Monotonic() - s.lastConfirmed.Load())
}

// OnChange registers a function to be called with each new user list.
func (s *Service) OnChange(f func(*access.Users)) {
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	s.listeners = append(s.listeners, f)
}

// apply installs a user list, unless it is older than the current one.
func (s *Service) apply(next *access.Users) {
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	if next.Revision() < s.Users().Revision() {
		return
	}
	next = next.WithExtraPassword(s.extraPassword)
	s.applied.Store(next)
	for _, f := range s.listeners {
		f(next)
	}
	if next.Revision() > 0 {
		s.rt.Logger.Info("user list applied", "revision", next.Revision(), "mode", next.Mode())
	}
}

// load applies the user list saved on the volume. If it is unreadable, logins are rejected until a peer sends the
// list.
func (s *Service) load() {
	s.applied.Store(s.initial.WithExtraPassword(s.extraPassword))
	encoded, err := s.storage.Load()
	if errors.Is(err, os.ErrNotExist) {
		return
	}
	var found *access.Users
	if err == nil {
		found, err = access.Decode(encoded)
	}
	if err != nil {
		s.rt.Logger.Error("cannot read the user list on the volume: rejecting logins until a peer sends it", "error", err)
		s.applied.Store(access.Closed())
		return
	}
	s.applied.Store(found.WithExtraPassword(s.extraPassword))
	s.encoded = encoded
}

// Expect rejects logins if the map says that the cluster has users and this node has not received them yet.
func (s *Service) Expect(m *cluster.Map) {
	if m.HasUsers && s.Users() == access.Open() {
		s.apply(access.Closed())
	}
}

// IsWaiting reports whether logins are rejected because the user list has not arrived.
func (s *Service) IsWaiting() bool { return s.Users() == access.Closed() }

// Tick implements service.Service. It applies and saves the newest user list. If this node leads partition 0, it also
// sends the list to its peers.
func (s *Service) Tick(now int64) {
	updates := s.takeUpdates()
	for _, q := range updates {
		if len(q.encoded) > 0 {
			s.applyDocument(q.encoded)
		}
		s.lastConfirmed.Store(now)
	}
	revision := s.applyStored()
	s.save()
	for _, q := range updates {
		s.ack(q)
	}
	if r := s.replicas.Get(operations.UsersPartition); r != nil {
		if _, leading := r.Leadership(); leading {
			s.writeBack(revision, now)
			s.broadcast(now)
		}
	}
}

// applyDocument applies a user list from partition 0, unless it is older than the current one. Two lists with the
// same revision differ only if one was lost along with the majority that stored it; the leader's list then wins.
func (s *Service) applyDocument(encoded []byte) {
	if len(s.unreadable) > 0 && bytes.Equal(encoded, s.unreadable) {
		return
	}
	next, err := access.DecodeAfter(s.Users(), encoded)
	if err != nil {
		s.unreadable = encoded
		s.rt.Logger.Error("this version cannot read the user list that a peer sent, so the previous list stays in effect: upgrade kvnode to "+
			"at least the version of the other nodes", "error", err)
		return
	}
	if have := s.Users().Revision(); next.Revision() > have || next.Revision() == have && !bytes.Equal(encoded, s.encoded) {
		s.apply(next)
		s.encoded = encoded
		s.unsaved.Store(&encoded)
	}
}

// applyStored applies the user list in the local replica of partition 0, and returns its revision.
func (s *Service) applyStored() uint64 {
	r := s.replicas.Get(operations.UsersPartition)
	if r == nil {
		return 0
	}
	revision, encoded := r.State().Users()
	if revision > s.Users().Revision() {
		s.applyDocument(encoded)
	}
	return revision
}

// saveTimeout is how long the confirmation of a user list waits for the volume.
const saveTimeout = 500 * time.Millisecond

// save writes the user list to the volume. If that fails or hangs, it is retried later and the list stays applied: a sick
// disk must not preserve a revoked user's access.
func (s *Service) save() {
	encoded := s.unsaved.Load()
	if encoded == nil {
		return
	}
	s.saving.Run(s.rt, saveTimeout, func() {
		if err := s.storage.Save(*encoded); err != nil {
			s.rt.Logger.Warn("applied the user list, but failed to write it to the volume; will retry", "error", err)
			return
		}
		s.unsaved.CompareAndSwap(encoded, nil)
	})
}

// writeBack writes the applied user list back to partition 0 if that has an older one, as happens when the partition
// is rebuilt from a stale replica after losing its majority.
func (s *Service) writeBack(stored uint64, now int64) {
	have := s.Users()
	if stored >= have.Revision() || now-s.restored < replyTimeout.Nanoseconds() {
		return
	}
	s.restored = now
	s.rt.Logger.Warn("partition 0 has lost the latest user list; restoring it", "revision", have.Revision(), "stored", stored)
	spec, args := operations.SetUsers(stored, have.Revision(), s.encoded)
	s.router.Submit([]*command.Call{command.NewCall(spec, args, 2)})
}
