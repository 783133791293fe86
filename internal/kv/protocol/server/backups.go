package server

import (
	"context"
	"net/http"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
)

// newBackupManager returns the node's backup manager, which is active only while this node is responsible for backups.
func newBackupManager(n *node.Node, o *Options) *manager.Manager {
	return manager.New(manager.Options{
		Host: n.Backups(), OpenRestore: o.Node.OpenRestore, Logger: o.Logger, Version: o.Node.Version,
		OpenBackups: n.Origin().Guard(o.Node.OpenBackups), Hold: n.Origin().Hold,
		IsStandby: n.Role().IsStandby, KnowsRole: n.Role().HasChecked, LogDelay: n.Archiver().Delay,
		Now: n.Time().Now, OwnerProblem: n.Origin().Problem, Users: n,
		CheckPrimary: func(ctx context.Context, location bucket.Bucket) error {
			status := n.Role().Status()
			if status == nil { // the cluster has never had a standby
				return nil
			}
			return standby.CheckNotReplaced(ctx, location, n.Role().Map().ClusterID, status.Timeline)
		},
		FindPrimary: func(ctx context.Context, r cluster.RestoreRequest) (*cluster.FoundBackup, error) {
			return standby.Find(ctx, n.Origin().Access(), r)
		},
		Dial: func(clusterID string, m *cluster.Member) manager.Remote {
			return PeerDialer(n, o.Node).Dial(clusterID, m)
		},
	})
}

// RunBackups runs the backup and standby managers until ctx ends or stop is called.
func (s *Server) RunBackups(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var managers sync.WaitGroup
	managers.Go(func() { s.Backups.Run(ctx) })
	managers.Go(func() { s.Standby.Run(ctx) })
	return func() {
		cancel()
		managers.Wait()
	}
}

// serveBackups registers the backup endpoints for the coordinator, tools and other nodes.
func serveBackups(mux *http.ServeMux, n *node.Node, k *manager.Manager) {
	handler := admin.NewBackupHandler(k)
	mux.Handle("/admin/backups", handler)
	mux.Handle("/admin/backups/", handler)
	peers := admin.NewSnapshotHandler(n.Backups(), manager.LocalAdmin{Manager: k})
	mux.Handle("/peer/backups", peers)
	mux.Handle("/peer/backups/", peers)
	mux.Handle("/peer/cuts/", peers)
}
