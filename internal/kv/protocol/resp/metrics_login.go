package resp

import "github.com/prometheus/client_golang/prometheus"

var (
	descLogins = prometheus.NewDesc("ringkv_logins_total",
		"Successful and failed logins of Redis and HTTP clients. Unknown usernames, and users beyond the first 100, count as other.",
		[]string{"user", "result"}, nil)
	descPlaintextLogins = prometheus.NewDesc("ringkv_logins_without_tls_total",
		"Logins of Redis and HTTP clients that sent their password unencrypted.", nil, nil)
	descDenied = prometheus.NewDesc("ringkv_denied_total",
		"Denied requests, by reason: not logged in (login), wrong credentials (auth), or no permission for a command (command), key "+
			"(key) or channel (channel).",
		[]string{"reason"}, nil)
	descWithoutLogin = prometheus.NewDesc("ringkv_clients_without_login",
		"Redis clients that sent commands without logging in, and are connected or were within the last minute.", nil, nil)
)

func (s *Server) collectLogins(out chan<- prometheus.Metric) {
	logins, denied := s.audit.Counts()
	for l, n := range logins {
		out <- prometheus.MustNewConstMetric(descLogins, prometheus.CounterValue, float64(n), l.User, l.Result)
	}
	out <- prometheus.MustNewConstMetric(descPlaintextLogins, prometheus.CounterValue, float64(s.audit.PlaintextLogins()))
	for reason, n := range denied {
		out <- prometheus.MustNewConstMetric(descDenied, prometheus.CounterValue, float64(n), string(reason))
	}
	out <- prometheus.MustNewConstMetric(descWithoutLogin, prometheus.GaugeValue, float64(s.anonymousClients()))
}
