package bucket_test

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/x509roots/fallback/bundle"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket/buckettest"
)

// serveTLS serves on loopback with a new certificate for some host names, and returns the address and the certificate.
func serveTLS(t *testing.T, handler http.Handler, names ...string) (address string, certificate []byte) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: names, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	require.NoError(t, err)
	server := httptest.NewUnstartedServer(handler)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.Listener.Addr().String(), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

func trust(t *testing.T, s *buckettest.Server, certificate []byte) {
	require.NoError(t, os.WriteFile(filepath.Join(s.Options.Credentials, "ca.crt"), certificate, 0o600))
}

// virtualHosted serves a store that has the bucket's name in the host name. It checks no signatures, which cover the path.
func virtualHosted(s *buckettest.Server) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.Host, "backups.") {
			r.URL.Path = "/backups" + r.URL.Path
		}
		s.ServeUnsigned(w, r)
	})
}

func TestLargeObjectsOnGoogleCloudStorage(t *testing.T) {
	s := buckettest.New(t)
	address, certificate := serveTLS(t, virtualHosted(s), "storage.googleapis.com", "*.storage.googleapis.com")
	trust(t, s, certificate)
	s.Options.Endpoint = "https://storage.googleapis.com"
	b, err := bucket.OpenVia(s.Options, address, false)
	require.NoError(t, err)
	for _, size := range []int{4<<20 - 1, 4 << 20, 16 << 20, 16<<20 + 1} {
		want := bytes.Repeat([]byte("0123456"), size/7+1)[:size]
		require.NoError(t, b.Put(t.Context(), "state", bytes.NewReader(want)), size)
		require.True(t, bytes.Equal(want, content(t, b, "state")), size)
	}
}

func TestStoreWithoutPathStyleAddresses(t *testing.T) {
	for _, test := range []struct{ code, message, region string }{
		{"PathStyleDomainForbidden", "The bucket must be addressed using COS virtual-styled domain.", ""},
		{"InvalidPathAccess", "Forbidden path to access server.", "cn-beijing"},
		{"InvalidRequest", "Virtual host domain is required while accessing a specific bucket.", ""},
	} {
		s := buckettest.New(t)
		var refused atomic.Int64
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Host == "backups.store.test" {
				virtualHosted(s).ServeHTTP(w, r)
				return
			}
			refused.Add(1)
			w.WriteHeader(http.StatusForbidden)
			_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", test.code, test.message)
		}))
		t.Cleanup(server.Close)
		s.Options.Endpoint, s.Options.Region = "http://store.test", test.region
		b, err := bucket.OpenVia(s.Options, server.Listener.Addr().String(), false)
		require.NoError(t, err)
		require.NoError(t, b.Create(t.Context(), "dir/a", nil), test.code)
		require.Empty(t, content(t, b, "dir/a"))
		dirs, err := b.ListDirs(t.Context(), "")
		require.NoError(t, err)
		require.Equal(t, []string{"dir"}, dirs)
		require.EqualValues(t, 1, refused.Load())
	}
}

func TestStoreWithoutConditionalWritesIsNoticed(t *testing.T) {
	for _, treatment := range []string{"honored", "ignored", "refused"} {
		s := buckettest.New(t)
		s.Intercept = func(w http.ResponseWriter, r *http.Request) bool {
			switch {
			case r.Header.Get("If-None-Match") == "" || treatment == "honored":
				return false
			case treatment == "refused":
				w.WriteHeader(http.StatusNotImplemented)
				_, _ = io.WriteString(w, "<Error><Code>NotImplemented</Code></Error>")
			default:
				r.Header.Del("If-None-Match")
				s.ServeUnsigned(w, r)
			}
			return true
		}
		for range 2 { // the object exists the second time
			ignores, err := bucket.IgnoresConditions(t.Context(), s.Open(t), "probe")
			require.NoError(t, err, treatment)
			require.Equal(t, treatment != "honored", ignores, treatment)
		}
	}
}

func TestPrivateCAWithAndWithoutProxy(t *testing.T) {
	for _, proxied := range []bool{false, true} {
		s := buckettest.New(t)
		store, certificate := serveTLS(t, s, "store.test")
		address := store
		if proxied {
			address = serveProxy(t, store)
		}
		s.Options.Endpoint = "https://store.test"
		b, err := bucket.OpenVia(s.Options, address, proxied)
		require.NoError(t, err)
		require.ErrorAs(t, b.Create(t.Context(), "a", nil), new(*tls.CertificateVerificationError))
		trust(t, s, certificate)
		require.NoError(t, b.Create(t.Context(), "a", nil), "proxied: %v", proxied)
	}
}

// serveProxy returns the address of a proxy that tunnels every connection to one address.
func serveProxy(t *testing.T, to string) string {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		out, err := net.Dial("tcp", to)
		if err != nil {
			return
		}
		defer out.Close()
		in, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer in.Close()
		_, _ = io.WriteString(in, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { _, _ = io.Copy(out, in) }()
		_, _ = io.Copy(in, out)
	}))
	t.Cleanup(proxy.Close)
	return proxy.Listener.Addr().String()
}

func TestBucketRegionIsDetected(t *testing.T) {
	t.Setenv("AWS_REGION", "us-west-2")
	s := buckettest.New(t)
	var refused atomic.Int64
	address, certificate := serveTLS(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.Header.Get("Authorization"), "/eu-west-1/") {
			virtualHosted(s).ServeHTTP(w, r)
			return
		}
		refused.Add(1)
		w.Header().Set("X-Amz-Bucket-Region", "eu-west-1")
		w.WriteHeader(http.StatusMovedPermanently)
		_, _ = io.WriteString(w, "<Error><Code>PermanentRedirect</Code><Message>use another endpoint</Message></Error>")
	}), "*.s3.dualstack.us-west-2.amazonaws.com", "*.s3.dualstack.eu-west-1.amazonaws.com")
	trust(t, s, certificate)
	s.Options.Endpoint = ""
	b, err := bucket.OpenVia(s.Options, address, false)
	require.NoError(t, err)
	require.NoError(t, b.Create(t.Context(), "a", []byte("1")))
	require.Equal(t, "1", string(content(t, b, "a")))
	require.EqualValues(t, 1, refused.Load())

	s.Options.Region = "us-west-2"
	b, err = bucket.OpenVia(s.Options, address, false)
	require.NoError(t, err)
	err = b.Create(t.Context(), "a", nil)
	require.ErrorIs(t, err, bucket.ErrWrongRegion, "detection must not override a configured region")
	require.ErrorContains(t, err, "eu-west-1")
}

func TestErrorsIncludeServerMessage(t *testing.T) {
	for _, test := range []struct {
		code, message string
		want          error
	}{
		{"AccessDenied", "not authorized to perform: kms:GenerateDataKey", bucket.ErrKMS},
		{"KMS.DisabledException", "the key is disabled", bucket.ErrKMS},
		{"AuthorizationHeaderMalformed", "the region is wrong; expecting eu-west-1", bucket.ErrWrongRegion},
		{"AccessDenied", "explicit deny in a bucket policy", bucket.ErrAccessDenied},
		{"QuotaExceeded", "the limit is 5 GB", bucket.ErrFull},
	} {
		s := buckettest.New(t)
		s.Intercept = func(w http.ResponseWriter, _ *http.Request) bool {
			w.WriteHeader(http.StatusForbidden)
			_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", test.code, test.message)
			return true
		}
		s.Options.Region = "us-east-1"
		err := s.Open(t).Put(t.Context(), "a", strings.NewReader("x"))
		require.ErrorIs(t, err, test.want)
		require.ErrorContains(t, err, test.message)
	}
}

// The test runs itself again without the system's certificate files, as in the image.
func TestPublicRootsAreTrustedWithoutCertificateFiles(t *testing.T) {
	const marker = "RINGKV_TEST_NO_CERTIFICATE_FILES"
	if os.Getenv(marker) == "" {
		empty := t.TempDir()
		again := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		again.Env = append(os.Environ(), marker+"=1", "SSL_CERT_FILE="+filepath.Join(empty, "none"), "SSL_CERT_DIR="+empty)
		output, err := again.CombinedOutput()
		require.NoError(t, err, "%s", output)
		return
	}
	var trusted []string
	for root := range bundle.Roots() { // importing the list installs nothing
		certificate, err := x509.ParseCertificate(root.Certificate)
		require.NoError(t, err)
		if _, err := certificate.Verify(x509.VerifyOptions{CurrentTime: certificate.NotBefore}); err == nil {
			trusted = append(trusted, certificate.Subject.CommonName)
		}
	}
	require.Subset(t, trusted, []string{"Amazon Root CA 1", "GTS Root R1", "ISRG Root X1"})
}
