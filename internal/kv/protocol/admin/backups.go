package admin

import (
	"context"
	"net/http"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// NewBackupHandler serves a cluster.BackupAdmin under /admin/backups.
func NewBackupHandler(b cluster.BackupAdmin) http.Handler {
	mux := http.NewServeMux()
	routeBackups(mux, "/admin/backups", b)
	return mux
}

func routeBackups(mux *http.ServeMux, path string, b cluster.BackupAdmin) {
	mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
		s, err := b.BackupsStatus(r.Context())
		writeAdminResponse(w, s, err)
	})
	mux.HandleFunc("POST "+path+"/start", queryHandler(b.StartBackup))
	mux.HandleFunc("POST "+path+"/verify", queryHandler(b.VerifyBackup))
	mux.HandleFunc("POST "+path+"/delete", commandHandler(b.DeleteBackup))
	mux.HandleFunc("POST "+path+"/find", queryHandler(b.FindBackup))
	if lister, ok := b.(cluster.BackupLister); ok {
		mux.HandleFunc("POST "+path+"/location", queryHandler(lister.ListLocation))
	}
	if inspector, ok := b.(cluster.ArchiveInspector); ok {
		mux.HandleFunc("GET "+path+"/ends", func(w http.ResponseWriter, r *http.Request) {
			ends, err := inspector.ArchiveEnds(r.Context())
			writeAdminResponse(w, ends, err)
		})
	}
}

var _ cluster.BackupAdmin = (*Client)(nil)

// BackupsStatus implements cluster.BackupAdmin.
func (c *Client) BackupsStatus(ctx context.Context) (*cluster.BackupsStatus, error) {
	return fetchJSON[cluster.BackupsStatus](ctx, c, http.MethodGet, "backups", nil)
}

// StartBackup implements cluster.BackupAdmin.
func (c *Client) StartBackup(ctx context.Context, r cluster.StartBackup) (*cluster.BackupProgress, error) {
	return fetchJSON[cluster.BackupProgress](ctx, c, http.MethodPost, "backups/start", r)
}

// VerifyBackup implements cluster.BackupAdmin.
func (c *Client) VerifyBackup(ctx context.Context, r cluster.NamedBackup) (*cluster.BackupProgress, error) {
	return fetchJSON[cluster.BackupProgress](ctx, c, http.MethodPost, "backups/verify", r)
}

// DeleteBackup implements cluster.BackupAdmin.
func (c *Client) DeleteBackup(ctx context.Context, r cluster.NamedBackup) error {
	return c.do(ctx, http.MethodPost, "backups/delete", r, nil)
}

// FindBackup implements cluster.BackupAdmin.
func (c *Client) FindBackup(ctx context.Context, r cluster.RestoreRequest) (*cluster.FoundBackup, error) {
	return fetchJSON[cluster.FoundBackup](ctx, c, http.MethodPost, "backups/find", r)
}

// ListLocation implements cluster.BackupLister.
func (c *Client) ListLocation(ctx context.Context, r cluster.ListLocation) (*cluster.LocationListing, error) {
	return fetchJSON[cluster.LocationListing](ctx, c, http.MethodPost, "backups/location", r)
}

// ArchiveEnds implements cluster.ArchiveInspector.
func (c *Client) ArchiveEnds(ctx context.Context) (ends []cluster.ArchiveEnd, err error) {
	err = c.do(ctx, http.MethodGet, "backups/ends", nil, &ends)
	return ends, err
}
