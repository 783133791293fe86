package backupcmd

import (
	"crypto/tls"
	"crypto/x509"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
)

// primaryFlags name the HTTP port of the cluster that has taken over.
type primaryFlags struct{ address, authority string }

func (f *primaryFlags) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.address, "primary", "",
		"the new primary's HTTP port, as https://HOST:PORT, http://HOST:PORT or HOST:PORT; it must accept the same login as this cluster")
	flags.StringVar(&f.authority, "primary-ca", "", "file with the CA certificate for an https:// --primary (default: the system's)")
}

// endpoint returns nil without --primary.
func (f *primaryFlags) endpoint() (*apiclient.Endpoint, error) {
	if f.address == "" && f.authority == "" {
		return nil, nil
	}
	address := f.address
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	u, err := url.Parse(address)
	if err != nil || (cluster.Follow{Address: address}).CheckAddress() != nil {
		return nil, cmdline.Invalidf("--primary must have the form https://HOST:PORT, http://HOST:PORT or HOST:PORT")
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if f.authority != "" {
		certificates, err := os.ReadFile(f.authority)
		if err != nil {
			return nil, cmdline.Invalidf("--primary-ca: %w", err)
		}
		if config.RootCAs = x509.NewCertPool(); u.Scheme != "https" || !config.RootCAs.AppendCertsFromPEM(certificates) {
			return nil, cmdline.Invalidf("--primary-ca must be a file with a PEM certificate, and requires an https:// --primary")
		}
	}
	if u.Scheme != "https" {
		config = nil
	}
	return &apiclient.Endpoint{Address: u.Host + strings.TrimSuffix(u.EscapedPath(), "/"), TLS: config}, nil
}
