package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/escape"
)

// apiEndpoint is an HTTP port.
type apiEndpoint struct {
	url    string
	client *http.Client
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
