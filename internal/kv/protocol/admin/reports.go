package admin

import (
	"context"
	"net/http"
	"net/url"

	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
)

// A node that serves the console collects data from the other nodes with GET /peer/console on the peer port. The query
// and the response are defined by internal/console.

// NewReportHandler returns a handler that serves the result of report to other nodes.
func NewReportHandler[R any](host manager.Host, report func(ctx context.Context, query url.Values) (R, error)) http.Handler {
	return requireRecipient(host, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := report(r.Context(), r.URL.Query())
		writeAdminResponse(w, body, err)
	}))
}

// Report fetches the peer's console report.
func (p Peer) Report(ctx context.Context, query url.Values, into any) error {
	return p.do(ctx, http.MethodGet, "console?"+query.Encode(), nil, into)
}
