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
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/resp"
	"github.com/ringkv/ringkv/internal/kv/rpc"
)

// metricsHandler serves the process's Prometheus metrics.
func metricsHandler(n *node.Node, redis *resp.Server, api *rpc.Metrics, keeper *backup.Keeper, clients *certificate.Source, peers *peerTLS) http.Handler {
	r := prometheus.NewRegistry()
	r.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		n.Collector(),
		redis.Collector(),
		api,
		keeper.Collector(),
	)
	if clients != nil {
		r.MustRegister(expiry("clients", clients.Expires))
	}
	if peers != nil {
		r.MustRegister(expiry("peers", func() time.Time { return peers.source.Identity().Expires() }))
	}
	return promhttp.HandlerFor(r, promhttp.HandlerOpts{})
}

// certificateExpiry returns a gauge of the time until a certificate expires.
func expiry(use string, ends func() time.Time) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "ringkv_certificate_expiry_seconds", Help: "Seconds until the certificate expires, by use. Negative if it has expired.",
		ConstLabels: prometheus.Labels{"use": use},
	}, func() float64 { return time.Until(ends()).Seconds() })
}

// monitoringHandler serves health checks without authentication, and metrics and profiles as the flags configure.
func (f *flags) watched(n *node.Node, audit *access.Audit, metrics http.Handler) http.Handler {
	if f.metricsLogin {
		metrics = rpc.NeedRight(metrics, n, audit, "INFO")
	}
	health := rpc.NewHealthHandler(n, metrics)
	if !f.pprof {
		return health
	}
	mux := http.NewServeMux()
	mux.Handle("/", health)
	mux.Handle("/debug/pprof/", rpc.NeedRight(profileHandler(), n, audit, "DEBUG"))
	return mux
}
