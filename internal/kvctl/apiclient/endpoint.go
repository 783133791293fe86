package apiclient

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/nodehttp"
)

// Endpoint is an HTTP port.
type Endpoint struct {
	url       string
	transport http.RoundTripper
}

// NewEndpoint returns the port with an http:// or https:// URL. config applies to the latter.
func NewEndpoint(url string, config *tls.Config) *Endpoint {
	return &Endpoint{url: strings.TrimSuffix(url, "/"), transport: &http.Transport{TLSClientConfig: config}}
}

// identifyTimeout ends the wait for a port that does not speak HTTP.
const identifyTimeout = 5 * time.Second

// CheckPrimary returns an error unless the endpoint belongs to the new primary, which is the cluster with the given ID.
func (c *Client) CheckPrimary(ctx context.Context, id string) error {
	node, err := c.node(ctx) // it may ask for a password, which takes longer than the timeout
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	const advice = "check that it is the HTTP port of the new primary"
	var found struct{ ClusterID string }
	err = node.Call(ctx, http.MethodGet, "/v1/cluster", nil, &found)
	switch refusal, refused := errors.AsType[*Error](err); {
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("%w: pass its CA certificate with --primary-ca", err)
	case refused && (refusal.Status == http.StatusUnauthorized || refusal.Status == http.StatusForbidden):
		return fmt.Errorf("%w: use --user and --password-file for a login that both clusters accept", err)
	case err != nil:
		return fmt.Errorf("%w: %s", err, advice)
	case found.ClusterID == "":
		return fmt.Errorf("%w: %s", nodehttp.ErrNotANode, advice)
	case found.ClusterID != id:
		return fmt.Errorf("that is cluster %s, but the new primary is cluster %s", escape.Quoted(found.ClusterID), id)
	}
	return nil
}
