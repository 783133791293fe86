package apiclient

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/escape"
)

// Endpoint is an HTTP port.
type Endpoint struct {
	url    string
	client *http.Client
}

// NewEndpoint returns the port with an http:// or https:// URL. config applies to the latter.
func NewEndpoint(url string, config *tls.Config) *Endpoint {
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: config}, CheckRedirect: noRedirectClient.CheckRedirect}
	return &Endpoint{url: strings.TrimSuffix(url, "/"), client: client}
}

// identifyTimeout ends the wait for a port that does not speak HTTP.
const identifyTimeout = 5 * time.Second

// CheckPrimary returns an error unless the endpoint belongs to the new primary, which is the cluster with the given ID.
func (c *Client) CheckPrimary(ctx context.Context, id string) error {
	if _, _, err := c.node(ctx); err != nil { // it may ask for a password, which takes longer than the timeout
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	const advice = "check that it is the HTTP port of the new primary"
	response, _, err := c.try(ctx, http.MethodGet, "/v1/cluster", nil, "")
	switch refusal, refused := errors.AsType[*Error](err); {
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
