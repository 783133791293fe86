package kvnode

import (
	"errors"
	"fmt"

	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/kv/protocol/sentinel"
)

// sentinelFlags configures the service for Sentinel clients.
type sentinelFlags struct {
	masters []string
	port    int
	portSet func() bool // whether the port is enabled
	tls     bool
}

func (f *sentinelFlags) register(s *pflag.FlagSet) {
	s.StringSliceVar(&f.masters, "sentinel-masters", []string{sentinel.DefaultName},
		"master names that SENTINEL MASTERS lists, for clients such as redis-py; the other SENTINEL commands accept any name")
	s.IntVar(&f.port, "sentinel-port", 0,
		"extra port, usually 26379, that tells Sentinel clients the nodes' addresses without a login and serves no data (default: off)")
	f.portSet = func() bool { return s.Changed("sentinel-port") }
	s.BoolVar(&f.tls, "sentinel-tls", false, "use TLS on --sentinel-port, and send its clients to the TLS ports")
}

func (f *sentinelFlags) validate(hasCertificate bool) error {
	for _, name := range f.masters {
		if err := sentinel.CheckName(name); err != nil {
			return fmt.Errorf("--sentinel-masters contains %q: %w", name, err)
		}
	}
	if f.tls && (!hasCertificate || !f.portSet()) {
		return errors.New("--sentinel-tls requires --sentinel-port, --tls-cert-file and --tls-key-file")
	}
	return nil
}
