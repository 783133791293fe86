package localcluster

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
)

// newCoordinator creates a coordinator that keeps its record and its log in the cluster directory.
func (c *Cluster) newCoordinator() (planner, io.Closer, error) {
	log, err := os.OpenFile(filepath.Join(c.options.Dir, "coordinator.log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, nil, fmt.Errorf("open the coordinator's log: %w", err)
	}
	return coordinator.New(coordinator.Config{
		Store:  &recordStore{coordinator.NewFileStore(filepath.Join(c.options.Dir, recordFile)), c.beforeSave, &c.requiresTLS},
		Dial:   func(s coordinator.MemberSlot) cluster.Admin { return c.client(s.PeerAddress) },
		Logger: slog.New(slog.NewTextHandler(log, nil)),
	}), log, nil
}

// beforeSave stores what must exist once the record does.
func (c *Cluster) beforeSave() error {
	if err := c.secureNewCluster(); err != nil {
		return fmt.Errorf("create the cluster's password: %w", err)
	}
	return c.persistState()
}

// recordStore persists the coordinator's record.
type recordStore struct {
	*coordinator.FileStore
	beforeSave  func() error // called before each save
	requiresTLS *atomic.Bool // updated from the record on each load
}

// Load implements coordinator.Store.
func (s *recordStore) Load(ctx context.Context) (*coordinator.Record, error) {
	r, err := s.FileStore.Load(ctx)
	if err == nil {
		s.requiresTLS.Store(r.Map != nil && r.Map.Settings.RequirePeerTLS)
	}
	return r, err
}

// Save implements coordinator.Store.
func (s *recordStore) Save(ctx context.Context, r *coordinator.Record) error {
	if err := s.beforeSave(); err != nil {
		return err
	}
	return s.FileStore.Save(ctx, r)
}

// client returns the shared admin client for a peer address.
func (c *Cluster) client(address string) *admin.Client {
	c.clientsMu.Lock()
	defer c.clientsMu.Unlock()
	client := c.clients[address]
	if client == nil {
		client = c.newClient(address)
		c.clients[address] = client
	}
	return client
}
