package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
)

// primaryFlags name the HTTP port of the cluster that has taken over.
type primaryFlags struct{ address, authority string }

func (f *primaryFlags) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.address, "primary", "",
		"the new primary's HTTP port, as https://HOST:PORT, http://HOST:PORT or HOST:PORT; it must accept the same login as this cluster")
	flags.StringVar(&f.authority, "primary-ca", "", "file with the CA certificate for an https:// --primary (default: the system's)")
}

// endpoint returns nil without --primary.
func (f *primaryFlags) endpoint() (*apiEndpoint, error) {
	if f.address == "" && f.authority == "" {
		return nil, nil
	}
	address := f.address
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	u, err := url.Parse(address)
	if err != nil || (cluster.Follow{Address: address}).CheckAddress() != nil {
		return nil, usageError{errors.New("--primary must have the form https://HOST:PORT, http://HOST:PORT or HOST:PORT")}
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if f.authority != "" {
		certificates, err := os.ReadFile(f.authority)
		if err != nil {
			return nil, usageError{fmt.Errorf("--primary-ca: %w", err)}
		}
		if config.RootCAs = x509.NewCertPool(); u.Scheme != "https" || !config.RootCAs.AppendCertsFromPEM(certificates) {
			return nil, usageError{errors.New("--primary-ca must be a file with a PEM certificate, and requires an https:// --primary")}
		}
	}
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: config}, CheckRedirect: noRedirectClient.CheckRedirect}
	return &apiEndpoint{url: strings.TrimSuffix(address, "/"), client: client}, nil
}

// identifyTimeout ends the wait for a port that does not speak HTTP.
const identifyTimeout = 5 * time.Second

// checkCluster returns an error unless the client reaches the cluster with the given ID.
func (a *apiClient) checkCluster(ctx context.Context, id string) error {
	if _, _, err := a.node(ctx); err != nil { // it may ask for a password, which takes longer than the timeout
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	const advice = "check that it is the HTTP port of the new primary"
	response, _, err := a.try(ctx, http.MethodGet, "/v1/cluster", nil, "")
	switch refusal, refused := errors.AsType[*apiError](err); {
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("%w: pass its CA certificate with --primary-ca", err)
	case refused && (refusal.Status == http.StatusUnauthorized || refusal.Status == http.StatusForbidden):
		return fmt.Errorf("%w: use --user and --password-file for a login that both clusters accept", err)
	case err != nil:
		return fmt.Errorf("%w: %s", err, advice)
	}
	defer response.Body.Close()
	var found struct{ ClusterID string }
	if json.NewDecoder(response.Body).Decode(&found) != nil || found.ClusterID == "" {
		return errors.New("the response is not from a ringkv node: " + advice)
	}
	if found.ClusterID != id {
		return fmt.Errorf("that is cluster %s, but the new primary is cluster %s", escape.Quoted(found.ClusterID), id)
	}
	return nil
}
