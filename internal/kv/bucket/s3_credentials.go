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
)

// credentialsOf returns the credentials in a directory, or those from the environment if it is "".
func credentialsOf(dirName string) *credentials.Credentials {
	if dirName != "" {
		return credentials.New(secretDir(dirName))
	}
	return credentials.New(&wrappingProvider{Provider: defaultProvider()})
}

// secretDir is a directory with one file per key, as in a mounted Secret. It is read on every request, which takes
// microseconds and makes rotated keys take effect immediately.
type secretDir string

// Accepted file names, normalized to lower case without '-', '_', '.' or a leading "aws".
var (
	accessKeyFileNames = []string{"accesskeyid", "accesskey", "rootuser"}
	secretKeyFileNames = []string{"secretaccesskey", "secretkey", "accesssecretkey", "rootpassword"}
	tokenFileNames     = []string{"sessiontoken"}
)

func (d secretDir) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	files, err := d.read()
	if err != nil {
		return credentials.Value{}, fmt.Errorf("%w: %w", ErrAccessDenied, err)
	}
	v := credentials.Value{
		AccessKeyID:     first(files, accessKeyFileNames),
		SecretAccessKey: first(files, secretKeyFileNames),
		SessionToken:    first(files, tokenFileNames),
		SignerType:      credentials.SignatureV4,
	}
	if v.AccessKeyID == "" || v.SecretAccessKey == "" {
		return v, fmt.Errorf("%w: %s (the Secret, if it is mounted there) needs the keys accessKeyID and secretAccessKey, "+
			"or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
			ErrAccessDenied, string(d))
	}
	return v, nil
}

// Retrieve implements credentials.Provider.
func (d secretDir) Retrieve() (credentials.Value, error) { return d.RetrieveWithCredContext(nil) }

// IsExpired implements credentials.Provider.
func (d secretDir) IsExpired() bool { return true }

func (d secretDir) read() (map[string]string, error) {
	dir := string(d)
	// The kubelet updates all files atomically by swapping this symlink. Resolve it once to read a consistent set.
	if data, err := filepath.EvalSymlinks(filepath.Join(dir, "..data")); err == nil {
		dir = data
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	files := map[string]string{}
	for _, e := range entries {
		name := strings.TrimPrefix(strings.ToLower(strings.NewReplacer("-", "", "_", "", ".", "").Replace(e.Name())), "aws")
		content, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			continue // a directory, or deleted concurrently
		}
		files[name] = strings.TrimSpace(string(content))
	}
	return files, nil
}

func first(files map[string]string, names []string) string {
	for _, name := range names {
		if files[name] != "" {
			return files[name]
		}
	}
	return ""
}

// defaultProvider selects a credential source in the same order as the AWS tools.
func defaultProvider() credentials.Provider {
	has := func(name string) bool { return os.Getenv(name) != "" }
	switch file := awsFile(); {
	case has("AWS_ACCESS_KEY_ID"):
		return &credentials.EnvAWS{}
	case has("AWS_WEB_IDENTITY_TOKEN_FILE") || has("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") || has("AWS_CONTAINER_CREDENTIALS_FULL_URI"):
	case file != "":
		return &credentials.FileAWSCredentials{Filename: file}
	case strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true"):
		return noCredentials{}
	}
	return &credentials.IAM{Client: &http.Client{Timeout: 5 * time.Second}}
}

func awsFile() string {
	file := os.Getenv("AWS_SHARED_CREDENTIALS_FILE")
	if home, err := os.UserHomeDir(); file == "" && err == nil {
		file = filepath.Join(home, ".aws", "credentials")
	}
	if _, err := os.Stat(file); err != nil {
		return ""
	}
	return file
}

// wrappingProvider wraps a provider's errors in ErrAccessDenied, with an explanation.
type wrappingProvider struct{ credentials.Provider }

func (p *wrappingProvider) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	v, err := p.Provider.RetrieveWithCredContext(c)
	if err != nil {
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
