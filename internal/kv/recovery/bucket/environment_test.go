package bucket_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket/buckettest"
)

// clearEnvironment removes all AWS settings and disables the metadata service. It returns an empty ~/.aws.
func clearEnvironment(t *testing.T) (awsDir string) {
	for _, setting := range os.Environ() {
		if name, _, _ := strings.Cut(setting, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("HOME", t.TempDir())
	awsDir = filepath.Join(os.Getenv("HOME"), ".aws")
	require.NoError(t, os.Mkdir(awsDir, 0o700))
	return awsDir
}

// createVia creates an object, with all connections going to one address.
func createVia(t *testing.T, o bucket.Options, address string) error {
	b, err := bucket.OpenVia(o, address, false)
	require.NoError(t, err)
	return b.Create(t.Context(), "a", nil)
}

func TestPrivateCAWithKeysInTheEnvironment(t *testing.T) {
	dir := clearEnvironment(t)
	t.Setenv("AWS_ACCESS_KEY_ID", buckettest.AccessKeyID)
	t.Setenv("AWS_SECRET_ACCESS_KEY", buckettest.SecretAccessKey)
	address, certificate := serveTLS(t, buckettest.New(t), "store.test")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "ca.crt"), certificate, 0o600))
	require.NoError(t, createVia(t, bucket.Options{Endpoint: "https://store.test", Credentials: dir}, address))

	t.Setenv("AWS_CA_BUNDLE", filepath.Join(dir, "ca.crt"))
	require.NoError(t, createVia(t, bucket.Options{Endpoint: "https://store.test"}, address))

	require.NoError(t, os.WriteFile(filepath.Join(dir, "misspelled"), nil, 0o600))
	require.ErrorContains(t, createVia(t, bucket.Options{Endpoint: "https://store.test", Credentials: dir}, address), "needs the keys")
}

func TestWebIdentityBehindAPrivateCA(t *testing.T) {
	dir, store := clearEnvironment(t), buckettest.New(t)
	podToken := filepath.Join(t.TempDir(), "token")
	require.NoError(t, os.WriteFile(podToken, []byte("of the pod"), 0o600))
	t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", podToken)
	t.Setenv("AWS_ROLE_ARN", "arn:aws:iam::1:role/shop")
	var isUp atomic.Bool
	address, certificate := serveTLS(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Host == "store.test":
			store.ServeHTTP(w, r)
		case !isUp.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			_, _ = fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
				<AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>%s</SecretAccessKey>
				<Expiration>2100-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleWithWebIdentityResult>
				</AssumeRoleWithWebIdentityResponse>`, buckettest.AccessKeyID, buckettest.SecretAccessKey)
		}
	}), "store.test", "sts.amazonaws.com")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "ca.crt"), certificate, 0o600))
	options := bucket.Options{Endpoint: "https://store.test", Credentials: dir}

	err := createVia(t, options, address)
	require.ErrorIs(t, err, bucket.ErrTokenService)
	require.NotErrorIs(t, err, bucket.ErrAccessDenied)
	isUp.Store(true)
	require.NoError(t, createVia(t, options, address))
}

func TestCredentialsFromTheAWSConfiguration(t *testing.T) {
	dir, s := clearEnvironment(t), buckettest.New(t)
	create := func() error {
		return createVia(t, bucket.Options{Endpoint: s.Options.Endpoint}, strings.TrimPrefix(s.Options.Endpoint, "http://"))
	}
	config := fmt.Sprintf("[default]\nregion = us-east-1\n[profile shop]\naws_access_key_id = %s\naws_secret_access_key = %s\n",
		buckettest.AccessKeyID, buckettest.SecretAccessKey)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "config"), []byte(config), 0o600))
	require.ErrorContains(t, create(), "AWS_EC2_METADATA_DISABLED", "a profile without keys leaves the identity of the machine")
	t.Setenv("AWS_PROFILE", "shop")
	require.NoError(t, create())
	require.NoError(t, os.WriteFile(filepath.Join(dir, "credentials"), []byte("[other]\n"), 0o600))
	require.NoError(t, create())
}

func TestRequestsGoToTheConfiguredEndpoint(t *testing.T) {
	for _, test := range []struct{ endpoint, environment, want string }{
		{"", "https://store.test", "store.test"},
		{"https://s3.eu-west-1.amazonaws.com", "https://store.test", "backups.s3.eu-west-1.amazonaws.com"},
		{"https://s3.dualstack.eu-west-1.amazonaws.com", "", "backups.s3.dualstack.eu-west-1.amazonaws.com"},
	} {
		clearEnvironment(t)
		t.Setenv("AWS_ENDPOINT_URL", test.environment)
		s := buckettest.New(t)
		address, certificate := serveTLS(t, virtualHosted(s), test.want) // any other name fails verification
		trust(t, s, certificate)
		s.Options.Endpoint, s.Options.Region = test.endpoint, "eu-west-1"
		require.NoError(t, createVia(t, s.Options, address), test.want)
	}
}
