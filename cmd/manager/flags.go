package main

import (
	"fmt"
	"log/slog"
	"os"

	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/version"
)

// flags are the settings of the operator.
type flags struct {
	defaultImage            string
	namespaces              []string
	concurrency             int
	manageSecrets           bool
	leaderElect             bool
	leaderElectionNamespace string
	metricsAddress          string
	metricsSecure           bool
	healthAddress           string
	logFormat, logLevel     string
}

func (f *flags) register(set *pflag.FlagSet) {
	set.StringVar(&f.defaultImage, "default-image", version.Image, "default image for new KVClusters that do not set spec.image")
	set.StringSliceVar(&f.namespaces, "namespaces", nil, "namespaces to watch for KVClusters; all namespaces if empty")
	set.IntVar(&f.concurrency, "concurrency", 8, "number of KVClusters to reconcile concurrently")
	set.BoolVar(&f.manageSecrets, "manage-secrets", true, "create missing Secrets for certificates and passwords")
	set.BoolVar(&f.leaderElect, "leader-elect", false, "enable leader election; required when more than one manager runs")
	set.StringVar(&f.leaderElectionNamespace, "leader-election-namespace", "",
		"namespace of the leader election lease; the pod's namespace if empty")
	set.StringVar(&f.metricsAddress, "metrics-address", ":8080", "listen address of /metrics; 0 disables it")
	set.BoolVar(&f.metricsSecure, "metrics-secure", false,
		"serve /metrics over TLS, and only to clients that Kubernetes RBAC allows to get that path")
	set.StringVar(&f.healthAddress, "health-address", ":8081", "listen address of /healthz and /readyz")
	set.StringVar(&f.logFormat, "log-format", "json", "log format: json or text")
	set.StringVar(&f.logLevel, "log-level", "info", "log level: debug, info, warn or error")
}

func (f *flags) logHandler() (slog.Handler, error) {
	var level slog.Level
	if err := level.UnmarshalText([]byte(f.logLevel)); err != nil {
		return nil, fmt.Errorf("--log-level %q: use debug, info, warn or error", f.logLevel)
	}
	options := &slog.HandlerOptions{Level: level}
	switch f.logFormat {
	case "json":
		return slog.NewJSONHandler(os.Stderr, options), nil
	case "text":
		return slog.NewTextHandler(os.Stderr, options), nil
	}
	return nil, fmt.Errorf("--log-format %q: use json or text", f.logFormat)
}
