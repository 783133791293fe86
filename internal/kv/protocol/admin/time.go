package admin

import (
	"context"
	"net/http"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// ServeTime registers /admin/reset-time.
func ServeTime(mux *http.ServeMux, a cluster.TimeAdmin) {
	mux.HandleFunc("POST /admin/reset-time", commandHandler(a.ResetTime))
}

var _ cluster.TimeAdmin = (*Client)(nil)

// ResetTime implements cluster.TimeAdmin.
func (c *Client) ResetTime(ctx context.Context, r cluster.ResetTime) error {
	return c.do(ctx, http.MethodPost, "reset-time", r, nil)
}
