package kvnode

import (
	"context"
	"log/slog"
	"net/http"

	"github.com/ringkv/ringkv/internal/kv/admin"
	"github.com/ringkv/ringkv/internal/kv/backup"
	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node"
)

// locationOpener returns a function that opens backup locations using the credentials in a directory.
func locationOpener(credentials string) func(cluster.BackupDestination) (bucket.Bucket, error) {
	return func(p cluster.BackupDestination) (bucket.Bucket, error) { return backup.OpenLocation(p, credentials) }
}

// newBackupManager returns the node's backup manager, which is active only while this node is responsible for backups.
func newBackupManager(n *node.Node, o *node.Options, logger *slog.Logger) *backup.Manager {
	return backup.NewManager(backup.Options{
		Host: n, OpenBackups: o.OpenBackups, OpenRestore: o.OpenRestore, Logger: logger, Version: o.Version,
		Dial: func(clusterID string, m *cluster.Member) backup.Remote {
			return admin.NewPeer(clusterID, m, o.DialTLS, func() bool { return !n.RequiresPeerTLS() })
		},
	})
}

// startBackupManager runs the backup manager until ctx ends or stop is called.
func startBackupManager(ctx context.Context, k *backup.Manager) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		k.Run(ctx)
	}()
	return func() {
		cancel()
		<-done
	}
}

// serveBackups registers the backup endpoints for the coordinator, tools and other nodes.
func serveBackups(mux *http.ServeMux, n *node.Node, k *backup.Manager) {
	handler := admin.NewBackupHandler(k)
	mux.Handle("/admin/backups", handler)
	mux.Handle("/admin/backups/", handler)
	peers := admin.NewSnapshotHandler(n, backup.LocalAdmin{Manager: k})
	mux.Handle("/peer/backups", peers)
	mux.Handle("/peer/backups/", peers)
	mux.Handle("/peer/cuts/", peers)
}
