package bucket

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"cloud.google.com/go/compute/metadata"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"
)

const (
	gcsScope = "https://www.googleapis.com/auth/devstorage.read_write"
	// metadataTimeout is how long it takes to conclude that there is no metadata server.
	metadataTimeout = 10 * time.Second
)

// gcsCredentials selects the credentials for Google Cloud Storage.
type gcsCredentials struct {
	client    *http.Client
	dir       string // Options.Credentials
	anonymous bool   // the endpoint has no TLS, so it is an emulator and must not get a token

	mu      sync.Mutex
	key     string  // guarded by mu
	current *sender // uses key; guarded by mu
}

// sender returns the sender for the current credentials.
func (c *gcsCredentials) sender() (*sender, error) {
	if c.anonymous {
		return &sender{client: c.client}, nil
	}
	key, err := serviceAccountKey(c.dir)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current == nil || key != c.key {
		c.key, c.current = key, &sender{client: c.client, issue: func(ctx context.Context) (token, error) { return c.issue(ctx, key) }}
	}
	return c.current, nil
}

// serviceAccountKey returns the JSON key in a directory, whatever its file is called, or "" if the default credentials apply.
func serviceAccountKey(dir string) (string, error) {
	if dir == "" {
		return "", nil
	}
	files, err := readSecret(dir, "")
	if err != nil || files.hasOnly(caName) {
		return "", err
	}
	cause := ""
	for _, name := range slices.Sorted(maps.Keys(files)) {
		var key struct{ Type google.CredentialsType }
		err := json.Unmarshal([]byte(files[name]), &key)
		if err == nil && key.Type == google.ServiceAccount {
			return files[name], nil
		}
		if err != nil && strings.HasSuffix(name, "json") {
			cause = fmt.Sprintf(", but its JSON file is invalid (%v)", err)
		}
	}
	return "", fmt.Errorf("%w: %s (the Secret, if it is mounted there) needs the JSON key of a Google service account, such as key.json%s",
		ErrAccessDenied, dir, cause)
}

// issue requests a token with a key or, if that is "", with the Application Default Credentials.
func (c *gcsCredentials) issue(ctx context.Context, key string) (token, error) {
	ctx = context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Transport: boundTransport{ctx, c.client.Transport}})
	var found *google.Credentials
	var err error
	switch {
	case key != "":
		found, err = google.CredentialsFromJSONWithType(ctx, []byte(key), google.ServiceAccount, gcsScope)
	case hasGoogleFile():
		found, err = google.FindDefaultCredentials(ctx, gcsScope)
	default:
		return metadataToken(ctx)
	}
	if err != nil {
		return token{}, err
	}
	t, err := found.TokenSource.Token()
	if err != nil {
		return token{}, err
	}
	return token{t.AccessToken, t.Expiry}, nil
}

// hasGoogleFile reports whether the Application Default Credentials are in a file.
func hasGoogleFile() bool {
	home, _ := os.UserHomeDir()
	_, err := os.Stat(filepath.Join(home, ".config", "gcloud", "application_default_credentials.json"))
	return err == nil || os.Getenv("GOOGLE_APPLICATION_CREDENTIALS") != ""
}

// metadataToken requests the token of the pod or machine. Package google would look for the metadata server only once per process, but
// on GKE it may not answer in the first seconds of a pod.
func metadataToken(ctx context.Context) (token, error) {
	ctx, cancel := context.WithTimeout(ctx, metadataTimeout)
	defer cancel()
	text, err := metadata.GetWithContext(ctx, "instance/service-accounts/default/token")
	if err != nil {
		return token{}, fmt.Errorf("no credentials were found in the environment or through the identity of this pod or machine: %w", err)
	}
	var t oauth2.Token
	if json.Unmarshal([]byte(text), &t) != nil || t.AccessToken == "" {
		return token{}, errors.New("the metadata server has sent no token")
	}
	return token{t.AccessToken, time.Now().Add(time.Duration(t.ExpiresIn) * time.Second)}, nil
}

// boundTransport makes all requests in one context. Package google sends some without any.
type boundTransport struct {
	ctx  context.Context
	base http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t boundTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	return t.base.RoundTrip(r.WithContext(t.ctx))
}
