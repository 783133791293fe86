package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
)

const azureScope = "https://storage.azure.com/.default"

var (
	// azureAccountFileNames are the accepted files for the name of the account, as readSecret normalizes them.
	azureAccountFileNames = []string{"account", "accountname"}
	azureAccountName      = regexp.MustCompile(`^[a-z0-9]{3,24}$`)
	// noRetries leaves repeating a request to package retry.
	noRetries = policy.RetryOptions{MaxRetries: -1}
)

// azureLogin is how to log in to a storage account. Without a secret, the identity of the pod, machine or user applies.
type azureLogin struct {
	account, endpoint string
	key, signature    string
}

// readAzureLogin returns the login in a directory or, if that is "" or has no secret, in the variables of the Azure CLI.
func readAzureLogin(dir string) (azureLogin, error) {
	l := azureLogin{
		account: os.Getenv("AZURE_STORAGE_ACCOUNT"), key: os.Getenv("AZURE_STORAGE_KEY"), signature: os.Getenv("AZURE_STORAGE_SAS_TOKEN"),
	}
	connection := os.Getenv("AZURE_STORAGE_CONNECTION_STRING")
	if dir == "" {
		return l.with(connection)
	}
	files, err := readSecret(dir, "azurestorage")
	if err != nil {
		return l, err
	}
	l.account = cmp.Or(files.first(azureAccountFileNames...), l.account)
	if files.hasOnly(append([]string{caName}, azureAccountFileNames...)...) {
		return l.with(connection)
	}
	l.key, l.signature = files.first("key", "accountkey", "accesskey", "accountaccesskey"), files.first("sastoken", "accountsastoken")
	if connection = files["connectionstring"]; connection+l.key+l.signature == "" {
		return l, fmt.Errorf("%w: %s (the Secret, if it is mounted there) needs the key AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or "+
			"AZURE_STORAGE_CONNECTION_STRING", ErrAccessDenied, dir)
	}
	return l.with(connection)
}

// with returns the login in a connection string, or l if that is "". The library's parser would let it override the location's endpoint.
func (l azureLogin) with(connection string) (azureLogin, error) {
	if connection == "" {
		return l, nil
	}
	fields := map[string]string{}
	for field := range strings.SplitSeq(connection, ";") {
		name, value, _ := strings.Cut(strings.TrimSpace(field), "=")
		fields[strings.ToLower(name)] = value
	}
	l = azureLogin{fields["accountname"], fields["blobendpoint"], fields["accountkey"], fields["sharedaccesssignature"]}
	if suffix := fields["endpointsuffix"]; l.endpoint == "" && l.account != "" && suffix != "" {
		l.endpoint = "https://" + l.account + ".blob." + suffix
	}
	if l.key+l.signature == "" {
		return l, fmt.Errorf("%w: the connection string needs AccountKey or SharedAccessSignature", ErrAccessDenied)
	}
	return l, nil
}

// azureCredentials selects the credentials for a container.
type azureCredentials struct {
	http          *http.Client
	dir, endpoint string // of Options
	container     string

	mu      sync.Mutex
	login   azureLogin        // guarded by mu
	current *container.Client // uses login; guarded by mu
}

// client returns the client for the current credentials.
func (c *azureCredentials) client() (*container.Client, error) {
	login, err := readAzureLogin(c.dir)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current == nil || login != c.login {
		client, err := c.connect(login)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrAccessDenied, err)
		}
		c.login, c.current = login, client
	}
	return c.current, nil
}

func (c *azureCredentials) connect(l azureLogin) (*container.Client, error) {
	endpoint := cmp.Or(c.endpoint, l.endpoint)
	if endpoint == "" && azureAccountName.MatchString(l.account) {
		endpoint = "https://" + l.account + ".blob.core.windows.net"
	}
	parts := azureEndpoint.FindStringSubmatch(endpoint)
	if parts == nil {
		return nil, errors.New("the storage account is unknown: " + azureUsage)
	}
	address, transport := strings.TrimSuffix(endpoint, "/")+"/"+c.container, &sender{client: c.http}
	options := &container.ClientOptions{ClientOptions: policy.ClientOptions{Transport: transport, Retry: noRetries}}
	switch {
	case l.key != "":
		subdomain, _, _ := strings.Cut(parts[1], ".")
		key, err := container.NewSharedKeyCredential(cmp.Or(l.account, parts[2], strings.TrimSuffix(subdomain, "-secondary")), l.key)
		if err != nil {
			return nil, err
		}
		return container.NewClientWithSharedKeyCredential(address, key, options)
	case l.signature != "":
		query, err := url.ParseQuery(l.signature[strings.IndexByte(l.signature, '?')+1:]) // the portal also offers it in a URL
		if err != nil || !query.Has("sig") {
			return nil, errors.New("the SAS token is invalid: it must be a query string that includes sig=")
		}
		address += "?" + query.Encode()
	case strings.HasPrefix(endpoint, "https:"):
		transport.issue = c.issue
	default:
		return nil, errors.New("an http:// endpoint needs an account key or a SAS token")
	}
	return container.NewClientWithNoCredential(address, options)
}

// issue requests a token for a service principal, a workload identity, a managed identity or the user of the Azure CLI.
func (c *azureCredentials) issue(ctx context.Context) (token, error) {
	identity, err := azidentity.NewDefaultAzureCredential(&azidentity.DefaultAzureCredentialOptions{
		ClientOptions:            policy.ClientOptions{Transport: c.http, Retry: noRetries},
		DisableInstanceDiscovery: true, // AZURE_AUTHORITY_HOST is trusted, and the public cloud may be out of reach
	})
	if err != nil {
		return token{}, err
	}
	t, err := identity.GetToken(ctx, policy.TokenRequestOptions{Scopes: []string{azureScope}})
	return token{t.Token, t.ExpiresOn}, err
}
