package kvnode

import (
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ringkv/ringkv/internal/certificate"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kv/protocol/resp"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
)

// metricsHandler serves the process's Prometheus metrics.
func metricsHandler(
	n *node.Node, redis *resp.Server, api *httpapi.Metrics, backups *manager.Manager, clients *certificate.Source, peers *peerTLS,
) http.Handler {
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
		r.MustRegister(certificateMetrics("clients", func() expiring { return clients })...)
	}
	if peers != nil {
		r.MustRegister(certificateMetrics("peers", func() expiring { return peers.source.Identity() })...)
	}
	return promhttp.HandlerFor(r, promhttp.HandlerOpts{})
}

// expiring is a certificate with its chain.
type expiring interface {
	Expires() time.Time
	RenewBy() time.Time
}

// certificateMetrics returns gauges of the time until the current certificate expires, and until its renewal is overdue.
func certificateMetrics(use string, current func() expiring) []prometheus.Collector {
	labels := prometheus.Labels{"use": use}
	return []prometheus.Collector{
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "ringkv_certificate_expiry_seconds", ConstLabels: labels,
			Help: "Seconds until the certificate or a CA in its chain expires, by use. Negative if it has expired.",
		}, func() float64 { return time.Until(current().Expires()).Seconds() }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "ringkv_certificate_renewal_seconds", ConstLabels: labels,
			Help: "Seconds until the renewal of the certificate is overdue, by use. Negative in the last tenth of its lifetime, at most 30 days.",
		}, func() float64 { return time.Until(current().RenewBy()).Seconds() }),
	}
}

// monitoringHandler serves health checks without authentication, and metrics and profiles as the flags configure.
func (f *flags) monitoringHandler(n *node.Node, audit *access.Audit, metrics http.Handler) http.Handler {
	restrict := func(h http.Handler, permission string) http.Handler {
		return httpapi.GuardProtectedMode(httpapi.RequirePermission(h, n, audit, permission), f.protected, n)
	}
	if f.metricsLogin {
		metrics = restrict(metrics, "INFO")
	}
	health := httpapi.NewHealthHandler(n, metrics)
	if !f.pprof {
		return health
	}
	mux := http.NewServeMux()
	mux.Handle("/", health)
	mux.Handle("/debug/pprof/", restrict(profileHandler(), "DEBUG"))
	return mux
}
