package kvnode

import (
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ringkv/ringkv/internal/certificate"
	"github.com/ringkv/ringkv/internal/kv/access"
	"github.com/ringkv/ringkv/internal/kv/backup"
	"github.com/ringkv/ringkv/internal/kv/httpapi"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/resp"
)

// metricsHandler serves the process's Prometheus metrics.
func metricsHandler(n *node.Node, redis *resp.Server, api *httpapi.Metrics, backups *backup.Manager, clients *certificate.Source, peers *peerTLS) http.Handler {
	r := prometheus.NewRegistry()
	r.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		n.Collector(),
		redis.Collector(),
		api,
		backups.Collector(),
	)
	if clients != nil {
		r.MustRegister(certificateExpiry("clients", clients.Expires))
	}
	if peers != nil {
		r.MustRegister(certificateExpiry("peers", func() time.Time { return peers.source.Identity().Expires() }))
	}
	return promhttp.HandlerFor(r, promhttp.HandlerOpts{})
}

// certificateExpiry returns a gauge of the time until a certificate expires.
func certificateExpiry(use string, expires func() time.Time) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "ringkv_certificate_expiry_seconds", Help: "Seconds until the certificate expires, by use. Negative if it has expired.",
		ConstLabels: prometheus.Labels{"use": use},
	}, func() float64 { return time.Until(expires()).Seconds() })
}

// monitoringHandler serves health checks without authentication, and metrics and profiles as the flags configure.
func (f *flags) monitoringHandler(n *node.Node, audit *access.Audit, metrics http.Handler) http.Handler {
	if f.metricsLogin {
		metrics = httpapi.RequirePermission(metrics, n, audit, "INFO")
	}
	health := httpapi.NewHealthHandler(n, metrics)
	if !f.pprof {
		return health
	}
	mux := http.NewServeMux()
	mux.Handle("/", health)
	mux.Handle("/debug/pprof/", httpapi.RequirePermission(profileHandler(), n, audit, "DEBUG"))
	return mux
}
