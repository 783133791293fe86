package apiclient

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/nodehttp"
)

// Endpoint is an HTTP port.
type Endpoint struct {
	// Address is its URL without the scheme.
	Address string
	// TLS is nil for plaintext.
	TLS *tls.Config
}

// identifyTimeout ends the wait for a port that does not speak HTTP.
const identifyTimeout = 5 * time.Second

// CheckPrimary returns an error unless the endpoint belongs to the new primary, which is the cluster with the given ID.
func (c *Client) CheckPrimary(ctx context.Context, id string) error {
	if _, err := c.Login(ctx); err != nil { // it may ask for a password, which takes longer than the timeout
		return err
	}
	const advice = "check that it is the HTTP port of the new primary"
	found, err := c.clusterID(ctx)
	switch {
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("%w: pass its CA certificate with --primary-ca", err)
	case errors.Is(err, client.ErrUnauthenticated) || errors.Is(err, client.ErrPermissionDenied):
		return fmt.Errorf("%w: use --user and --password-file for a login that both clusters accept", err)
	case err != nil:
		return fmt.Errorf("%w: %s", err, advice)
	case found != id:
		return fmt.Errorf("that is cluster %s, but the new primary is cluster %s", escape.Quoted(found), id)
	}
	return nil
}

// clusterID asks once, because a wrong address is more likely than a node that is down.
func (c *Client) clusterID(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	once, err := c.connect(func(_ context.Context, failure error) error { return failure })
	if err != nil {
		return "", err
	}
	defer once.Close()
	response, err := once.Request(ctx, http.MethodGet, "/v1/cluster", nil)
	if err != nil {
		return "", detailsOf(err)
	}
	defer response.Close()
	var found struct{ ClusterID string }
	if json.NewDecoder(io.LimitReader(response, nodehttp.MaxReplyBytes)).Decode(&found) != nil || found.ClusterID == "" {
		return "", nodehttp.ErrNotANode
	}
	return found.ClusterID, nil
}
