package kvnode

import (
	"context"
	"log/slog"
	"net/http"

	"github.com/ringkv/ringkv/internal/kv/backup"
	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/rpc"
)

// locationOpener returns a function that opens backup locations using the credentials in a directory.
func placesWith(credentials string) func(cluster.BackupPlace) (bucket.Bucket, error) {
	return func(p cluster.BackupPlace) (bucket.Bucket, error) { return backup.OpenPlace(p, credentials) }
}

// newBackupManager returns the node's backup manager, which is active only while this node is responsible for backups.
func newKeeper(n *node.Node, o *node.Options, logger *slog.Logger) *backup.Keeper {
	return backup.NewKeeper(backup.Options{
		Host: n, OpenBackups: o.OpenBackups, OpenRestore: o.OpenRestore, Logger: logger, Version: o.Version,
		Dial: func(clusterID string, m *cluster.Member) backup.Remote {
			return rpc.NewPeer(clusterID, m, o.DialTLS, func() bool { return !n.RequiresPeerTLS() })
		},
	})
}

// startBackupManager runs the backup manager until ctx ends or stop is called.
func keepBackups(ctx context.Context, k *backup.Keeper) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		k.Run(ctx)
	}()
	return func() {
		cancel()
		<-ended
	}
}

// serveBackups registers the backup endpoints for the coordinator, tools and other nodes.
func serveBackups(mux *http.ServeMux, n *node.Node, k *backup.Keeper) {
	admin := rpc.NewBackupHandler(k)
	mux.Handle("/admin/backups", admin)
	mux.Handle("/admin/backups/", admin)
	peers := rpc.NewCutHandler(n, backup.InOffice{Keeper: k})
	mux.Handle("/peer/backups", peers)
	mux.Handle("/peer/backups/", peers)
	mux.Handle("/peer/cuts/", peers)
}
