package bucket_test

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket/buckettest"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry/retrytest"
)

// cloud is a store with TLS, and the services that issue its tokens. The tokens are "1", "2" and so on.
type cloud struct {
	url, credentials string
	store            http.HandlerFunc // by default, it accepts every deletion
	firstToken       retrytest.Fault  // may be nil
	tokens           atomic.Int32
	tokenFailure     atomic.Int32                 // if not 0, the status of every request for a token
	last             atomic.Pointer[http.Request] // to the store
}

// newCloud also points the environment at the cloud, so that no library looks for a real identity.
func newCloud(t *testing.T) *cloud {
	c := &cloud{credentials: t.TempDir(), store: func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusAccepted) }}
	server, metadata := httptest.NewTLSServer(c), httptest.NewServer(c)
	t.Cleanup(server.Close)
	t.Cleanup(metadata.Close)
	c.url = server.URL
	c.write(t, "ca.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	podToken := filepath.Join(t.TempDir(), "token")
	require.NoError(t, os.WriteFile(podToken, []byte("of the pod"), 0o600))
	for name, value := range map[string]string{
		"HOME": t.TempDir(), "GOOGLE_APPLICATION_CREDENTIALS": "", "GCE_METADATA_HOST": metadata.Listener.Addr().String(),
		"AZURE_STORAGE_ACCOUNT": "", "AZURE_STORAGE_KEY": "", "AZURE_STORAGE_SAS_TOKEN": "", "AZURE_STORAGE_CONNECTION_STRING": "",
		"AZURE_TOKEN_CREDENTIALS": "WorkloadIdentityCredential", "AZURE_AUTHORITY_HOST": c.url, "AZURE_REGIONAL_AUTHORITY_NAME": "",
		"AZURE_TENANT_ID": "tenant", "AZURE_CLIENT_ID": "client", "AZURE_FEDERATED_TOKEN_FILE": podToken,
	} {
		t.Setenv(name, value)
	}
	return c
}

func (c *cloud) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case strings.HasSuffix(r.URL.Path, "/openid-configuration"):
		_, _ = fmt.Fprintf(w, `{"issuer":"%s/v2.0","token_endpoint":"%[1]s/token","authorization_endpoint":"%[1]s/auth"}`, c.url+"/tenant")
	case strings.HasSuffix(r.URL.Path, "/token") && c.tokenFailure.Load() != 0:
		http.Error(w, `{"error":"no"}`, int(c.tokenFailure.Load()))
	case strings.HasSuffix(r.URL.Path, "/token"):
		number := c.tokens.Add(1)
		issue := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = fmt.Fprintf(w, `{"access_token":"%d","token_type":"Bearer","expires_in":3600}`, number)
		})
		if number == 1 && c.firstToken != nil {
			c.firstToken(w, r, issue)
		} else {
			issue(w, r)
		}
	default:
		c.last.Store(r)
		c.store(w, r)
	}
}

func (c *cloud) write(t *testing.T, name, content string) {
	require.NoError(t, os.WriteFile(filepath.Join(c.credentials, name), []byte(content), 0o600))
}

func (c *cloud) open(t *testing.T, scheme string) bucket.Bucket {
	b, err := bucket.Open(bucket.Options{URL: scheme + "://backups", Endpoint: c.url, Credentials: c.credentials, KMSKey: "shop"})
	require.NoError(t, err)
	return b
}

// authorization makes a request, and returns the header that the store has received.
func (c *cloud) authorization(t *testing.T, b bucket.Bucket) string {
	require.NoError(t, b.Delete(t.Context(), "a"))
	return c.last.Load().Header.Get("Authorization")
}

func (c *cloud) answer(status int, body string) {
	c.store = func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) }
}

func (c *cloud) googleKey(t *testing.T) string {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	return fmt.Sprintf(`{"type":"service_account","client_email":"shop@example.com","token_uri":"%s/token","private_key":%q}`,
		c.url, pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}))
}

func forEachIdentity(t *testing.T, test func(*testing.T, *cloud, bucket.Bucket)) {
	t.Run("GKE", func(t *testing.T) { c := newCloud(t); test(t, c, c.open(t, "gs")) })
	t.Run("AKS", func(t *testing.T) { c := newCloud(t); test(t, c, c.open(t, "azblob")) })
	t.Run("GOOGLE_APPLICATION_CREDENTIALS", func(t *testing.T) {
		c, file := newCloud(t), filepath.Join(t.TempDir(), "key.json")
		require.NoError(t, os.WriteFile(file, []byte(c.googleKey(t)), 0o600))
		t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", file)
		test(t, c, c.open(t, "gs"))
	})
}

func TestTokenIsKeptUntilTheStoreRejectsIt(t *testing.T) {
	forEachIdentity(t, func(t *testing.T, c *cloud, b bucket.Bucket) {
		first := c.authorization(t, b)
		require.Regexp(t, `^Bearer \d$`, first)
		require.Equal(t, first, c.authorization(t, b))
		accept := c.store
		c.store = func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Authorization") == first {
				w.WriteHeader(http.StatusUnauthorized)
			} else {
				accept(w, r)
			}
		}
		require.NotEqual(t, first, c.authorization(t, b))
	})
}

func TestTokenIsReplacedBeforeItExpires(t *testing.T) {
	forEachIdentity(t, func(t *testing.T, c *cloud, b bucket.Bucket) {
		c.firstToken = func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
			_, _ = io.WriteString(w, `{"access_token":"old","token_type":"Bearer","expires_in":60}`)
		}
		require.Equal(t, "Bearer old", c.authorization(t, b))
		require.Equal(t, "Bearer 2", c.authorization(t, b))
	})
}

func TestRequestForATokenIsRepeated(t *testing.T) {
	for _, fault := range []retrytest.Fault{retrytest.Hang, retrytest.Throttle} {
		forEachIdentity(t, func(t *testing.T, c *cloud, b bucket.Bucket) {
			c.firstToken = fault
			require.Equal(t, "Bearer 2", c.authorization(t, b))
		})
	}
}

func TestTokenIsUsedUntilItExpiresIfThereIsNoNewOne(t *testing.T) {
	forEachIdentity(t, func(t *testing.T, c *cloud, b bucket.Bucket) {
		c.firstToken = func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
			_, _ = io.WriteString(w, `{"access_token":"old","token_type":"Bearer","expires_in":100}`)
		}
		require.Equal(t, "Bearer old", c.authorization(t, b))
		c.tokenFailure.Store(http.StatusRequestTimeout)
		require.Equal(t, "Bearer old", c.authorization(t, b))
	})
}

func TestOnlyARefusalOfATokenDeniesAccess(t *testing.T) {
	forEachIdentity(t, func(t *testing.T, c *cloud, b bucket.Bucket) {
		c.tokenFailure.Store(http.StatusRequestTimeout) // unlike 503, Google's library does not retry it by itself
		err := b.Delete(t.Context(), "a")
		require.ErrorIs(t, err, bucket.ErrTokenService)
		require.NotErrorIs(t, err, bucket.ErrAccessDenied)
		c.tokenFailure.Store(http.StatusForbidden)
		require.ErrorIs(t, b.Delete(t.Context(), "a"), bucket.ErrAccessDenied)
	})
}

func TestTokenIsNotSentWithoutTLS(t *testing.T) {
	c := newCloud(t)
	c.url = "http://" + os.Getenv("GCE_METADATA_HOST")
	require.Empty(t, c.authorization(t, c.open(t, "gs")))
	require.ErrorContains(t, c.open(t, "azblob").Delete(t.Context(), "a"), "needs an account key")
	require.Zero(t, c.tokens.Load())
}

func TestSecretOfAnotherVendorIsNotIgnored(t *testing.T) {
	c := newCloud(t)
	buckettest.WriteCredentials(t, c.credentials, "hush")
	for scheme, words := range map[string]string{"gs": "key.json", "azblob": "AZURE_STORAGE_KEY"} {
		err := c.open(t, scheme).Delete(t.Context(), "a")
		require.ErrorIs(t, err, bucket.ErrAccessDenied)
		require.ErrorContains(t, err, words)
	}
}
