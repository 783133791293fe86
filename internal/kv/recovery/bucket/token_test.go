package bucket

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSilenceIsAnOutageOnceATokenHasBeenIssued(t *testing.T) {
	s := &sender{issue: func(context.Context) (token, error) { return token{}, io.ErrUnexpectedEOF }}
	_, err := s.token(t.Context())
	require.ErrorIs(t, err, ErrAccessDenied, "the machine may have no identity")

	s.cached.Store(&token{value: "expired", expiry: time.Now().Add(-time.Second)})
	_, err = s.token(t.Context())
	require.ErrorIs(t, err, ErrTokenService)
}

// silentTransport gets no response.
type silentTransport struct{}

func (silentTransport) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, io.ErrUnexpectedEOF
}

func TestSilenceOfANamedAWSTokenServiceIsAnOutage(t *testing.T) {
	podToken := filepath.Join(t.TempDir(), "token")
	require.NoError(t, os.WriteFile(podToken, []byte("of the pod"), 0o600))
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", podToken)
	t.Setenv("AWS_ROLE_ARN", "arn:aws:iam::1:role/shop")
	_, err := credentialsOf("", silentTransport{}).GetWithContext(nil)
	require.ErrorIs(t, err, ErrTokenService)
	require.NotErrorIs(t, err, ErrAccessDenied)
}
