package admin

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
)

// StandbyServer is a node's endpoint for the replication to a standby cluster.
type StandbyServer interface {
	cluster.StandbyAdmin
	// Call serves a call from another node. The body is JSON.
	Call(ctx context.Context, name string, body []byte) (io.ReadCloser, error)
}

// ServeStandby registers /admin/standby for tools, and /peer/standby/NAME for the other nodes. Read-only actions use GET, so that a
// viewer may request them.
func ServeStandby(mux *http.ServeMux, host manager.Host, s StandbyServer) {
	mux.HandleFunc("POST /admin/standby", queryHandler(s.Standby))
	mux.HandleFunc("GET /admin/standby", func(w http.ResponseWriter, r *http.Request) {
		request := cluster.StandbyRequest{ClusterID: r.URL.Query().Get("clusterID"), Action: cluster.StandbyAction(r.URL.Query().Get("action"))}
		if !request.Action.IsReadOnly() {
			writeAdminResponse(w, nil, fmt.Errorf("action %.32q is unknown or needs a POST: %w", request.Action, cluster.ErrInvalid))
			return
		}
		result, err := s.Standby(r.Context(), request)
		writeAdminResponse(w, result, err)
	})
	mux.Handle("POST /peer/standby/{name}", requireRecipient(host, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := ServeCall(w, r, r.PathValue("name"), s.Call); err != nil {
			writeAdminResponse(w, nil, err)
		}
	})))
}

// ServeCall passes the body of a request to call, and streams the reply. If it returns an error, it has written nothing.
func ServeCall(
	w http.ResponseWriter, r *http.Request, name string, call func(context.Context, string, []byte) (io.ReadCloser, error),
) error {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxAdminRequestBytes))
	if err != nil {
		return fmt.Errorf("read the request: %w: %w", err, cluster.ErrInvalid)
	}
	reply, err := call(r.Context(), name, body)
	if err != nil {
		return err
	}
	defer reply.Close()
	w.Header().Set("Content-Type", "application/octet-stream")
	if _, err := io.Copy(w, reply); err != nil {
		panic(http.ErrAbortHandler) // so that the reader detects the truncation
	}
	return nil
}

var _ cluster.StandbyAdmin = (*Client)(nil)

// Standby implements cluster.StandbyAdmin.
func (c *Client) Standby(ctx context.Context, r cluster.StandbyRequest) (*cluster.StandbyResult, error) {
	if r.Action.IsReadOnly() {
		query := url.Values{"clusterID": {r.ClusterID}, "action": {string(r.Action)}}
		return fetchJSON[cluster.StandbyResult](ctx, c, http.MethodGet, "standby?"+query.Encode(), nil)
	}
	return fetchJSON[cluster.StandbyResult](ctx, c, http.MethodPost, "standby", r)
}

// Call is the counterpart of StandbyServer.Call.
func (p Peer) Call(ctx context.Context, name string, body []byte) (io.ReadCloser, error) {
	return p.caller.Open(ctx, http.MethodPost, "standby/"+name, body)
}
