package admin

import (
	"context"
	"net/http"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// ServeOrigin registers POST /admin/origin.
func ServeOrigin(mux *http.ServeMux, o cluster.OriginAdmin) {
	mux.HandleFunc("POST /admin/origin", queryHandler(o.Declare))
}

var _ cluster.OriginAdmin = (*Client)(nil)

// Declare implements cluster.OriginAdmin.
func (c *Client) Declare(ctx context.Context, d cluster.Declaration) (*cluster.OriginStatus, error) {
	return fetchJSON[cluster.OriginStatus](ctx, c, http.MethodPost, "origin", d)
}
