package httpapi

import (
	"fmt"
	"net/http"
)

// Health provides a node's liveness and readiness, for kubelet probes.
type Health interface {
	// Healthy reports whether the process is working. If not, it is restarted.
	Healthy() bool
	// Ready reports whether the node can serve requests and, if not, why.
	Ready() (ok bool, reason string)
}

// NewHealthHandler serves /healthz, /readyz, /writable and, if metrics is not nil, /metrics.
func NewHealthHandler(h Health, metrics http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		if !h.Healthy() {
			http.Error(w, "the event loops are not running", http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	})
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		if ok, reason := h.Ready(); !ok {
			http.Error(w, reason, http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	})
	if primary, ok := h.(interface{ Writable() (bool, string) }); ok {
		mux.HandleFunc("GET /writable", func(w http.ResponseWriter, _ *http.Request) {
			if ok, reason := primary.Writable(); !ok {
				http.Error(w, reason, http.StatusServiceUnavailable)
				return
			}
			fmt.Fprintln(w, "ok")
		})
	}
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, "/healthz  liveness\n/readyz   readiness\n/writable ready, and in the primary cluster\n/metrics  Prometheus metrics")
	})
	if metrics != nil {
		mux.Handle("GET /metrics", metrics)
	}
	return mux
}

// WithWritable adds /writable to a client port, where load balancers can reach it. They have no credentials, so it gives no reason.
func WithWritable(next http.Handler, writable func() (ok bool, reason string)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/writable" || r.Method != http.MethodGet && r.Method != http.MethodHead {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Cache-Control", "no-store")
		if ok, _ := writable(); !ok {
			http.Error(w, "this node does not accept writes", http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	})
}
