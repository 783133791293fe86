package bucket

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

// credentialsOf returns the credentials in a directory, or those from the environment if it is "". transport reaches the token
// services.
func credentialsOf(dirName string, transport http.RoundTripper) *credentials.Credentials {
	environment := &wrappingProvider{Provider: defaultProvider(transport)}
	if dirName != "" {
		return credentials.New(secretDir{dirName, credentials.New(environment)})
	}
	return credentials.New(environment)
}

// secretDir provides the credentials in a secret.
type secretDir struct {
	name string
	// environment is used if the directory has only a CA certificate.
	environment *credentials.Credentials
}

// Accepted file names, as readSecret normalizes them.
var (
	accessKeyFileNames = []string{"accesskeyid", "accesskey", "rootuser"}
	secretKeyFileNames = []string{"secretaccesskey", "secretkey", "accesssecretkey", "rootpassword"}
	tokenFileNames     = []string{"sessiontoken"}
)

func (d secretDir) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	files, err := readSecret(d.name, "aws")
	if err != nil {
		return credentials.Value{}, err
	}
	if files.hasOnly(caName) {
		return d.environment.GetWithContext(c)
	}
	v := credentials.Value{
		AccessKeyID:     files.first(accessKeyFileNames...),
		SecretAccessKey: files.first(secretKeyFileNames...),
		SessionToken:    files.first(tokenFileNames...),
		SignerType:      credentials.SignatureV4,
	}
	if v.AccessKeyID == "" || v.SecretAccessKey == "" {
		return v, fmt.Errorf("%w: %s (the Secret, if it is mounted there) needs the keys accessKeyID and secretAccessKey, "+
			"or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
			ErrAccessDenied, d.name)
	}
	return v, nil
}

// Retrieve implements credentials.Provider.
func (d secretDir) Retrieve() (credentials.Value, error) { return d.RetrieveWithCredContext(nil) }

// IsExpired implements credentials.Provider.
func (d secretDir) IsExpired() bool { return true }

// defaultProvider selects a credential source in the same order as the AWS tools.
func defaultProvider(transport http.RoundTripper) credentials.Provider {
	var identity credentials.Provider = &credentials.IAM{Client: &http.Client{Transport: tokenTransport{transport}, Timeout: 5 * time.Second}}
	switch {
	case os.Getenv("AWS_ACCESS_KEY_ID") != "":
		return &credentials.EnvAWS{}
	case hasTokenService():
		return identity
	case hasAWSFile("AWS_SHARED_CREDENTIALS_FILE", "credentials"):
		return &credentials.FileAWSCredentials{} // without a file name, it reads the configuration too
	case strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true"):
		identity = noCredentials{}
	}
	if hasAWSFile("AWS_CONFIG_FILE", "config") {
		return &profileOr{otherwise: identity}
	}
	return identity
}

// tokenTransport turns a temporary failure into an ErrTokenService. The library's errors do not have the status.
type tokenTransport struct{ base http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t tokenTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.base.RoundTrip(r)
	if err != nil && hasTokenService() && !retry.IsMisconfigured(err) { // a metadata service, by contrast, may not exist
		return nil, fmt.Errorf("%w: %w", ErrTokenService, err)
	}
	if err != nil || !retry.IsTemporaryStatus(response.StatusCode) {
		return response, err
	}
	_ = response.Body.Close() // only the status matters
	return nil, fmt.Errorf("%w: %s", ErrTokenService, response.Status)
}

// hasTokenService reports whether the environment names a service that issues credentials to the pod.
func hasTokenService() bool {
	has := func(name string) bool { return os.Getenv(name) != "" }
	return has("AWS_WEB_IDENTITY_TOKEN_FILE") || has("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") || has("AWS_CONTAINER_CREDENTIALS_FULL_URI")
}

// hasAWSFile reports whether the file in an environment variable exists or, if that is not set, the named one in ~/.aws.
func hasAWSFile(variable, name string) bool {
	file := os.Getenv(variable)
	if home, err := os.UserHomeDir(); file == "" && err == nil {
		file = filepath.Join(home, ".aws", name)
	}
	_, err := os.Stat(file)
	return err == nil
}

// profileOr provides the credentials of the profile in the AWS configuration. That often sets only a region, so it has a fallback.
type profileOr struct {
	profile   credentials.FileAWSCredentials
	otherwise credentials.Provider
	fellBack  bool
}

// RetrieveWithCredContext implements credentials.Provider.
func (p *profileOr) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	v, profileErr := p.profile.RetrieveWithCredContext(c)
	if p.fellBack = profileErr != nil || v.AccessKeyID == ""; !p.fellBack {
		return v, nil
	}
	v, err := p.otherwise.RetrieveWithCredContext(c)
	if err != nil && profileErr != nil {
		err = fmt.Errorf("AWS profile: %w; %w", profileErr, err)
	}
	return v, err
}

// Retrieve implements credentials.Provider.
func (p *profileOr) Retrieve() (credentials.Value, error) { return p.RetrieveWithCredContext(nil) }

// IsExpired implements credentials.Provider.
func (p *profileOr) IsExpired() bool {
	if p.fellBack {
		return p.otherwise.IsExpired()
	}
	return p.profile.IsExpired()
}

// wrappingProvider wraps a provider's errors in ErrAccessDenied, with an explanation, unless the token service is unavailable.
type wrappingProvider struct{ credentials.Provider }

func (p *wrappingProvider) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	v, err := p.Provider.RetrieveWithCredContext(c)
	if err != nil && !errors.Is(err, ErrTokenService) {
		err = fmt.Errorf("%w: no credentials were found in the environment or through the identity of this pod or machine: %w",
			ErrAccessDenied, err)
	}
	return v, err
}

// noCredentials is a provider that always fails.
type noCredentials struct{}

var errMetadataDisabled = errors.New("AWS_EC2_METADATA_DISABLED is set")

func (noCredentials) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return credentials.Value{}, errMetadataDisabled
}
func (noCredentials) Retrieve() (credentials.Value, error) {
	return credentials.Value{}, errMetadataDisabled
}
func (noCredentials) IsExpired() bool { return true }
