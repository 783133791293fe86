package cmdline

import (
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// LocationFormsHelp describes what a Location accepts.
const LocationFormsHelp = "s3://BUCKET/PREFIX (add ?endpoint=https://HOST for stores other than AWS, " +
	"and region=NAME if it is not detected), gs://BUCKET/PREFIX, azblob://CONTAINER/PREFIX (with the storage account's endpoint) " +
	"or a directory such as file:///var/backups"

// Location is a flag value for a backup location.
type Location struct{ cluster.BackupLocation }

// Set implements pflag.Value. Text that is not a URL is a local directory.
func (v *Location) Set(text string) error {
	if text == "" {
		return errors.New("expected " + LocationFormsHelp)
	}
	if scheme, rest, ok := strings.Cut(text, ":"); ok && (bucket.IsService(scheme) || scheme == "file") && !strings.HasPrefix(rest, "//") {
		return fmt.Errorf("a URL needs two slashes after %q", scheme+":")
	}
	if !strings.Contains(text, "://") {
		dirName, err := filepath.Abs(text)
		v.BackupLocation = cluster.BackupLocation{URL: (&url.URL{Scheme: "file", Path: dirName}).String()}
		return err
	}
	u, err := url.Parse(text)
	switch {
	case err != nil, u.Fragment != "", u.Scheme != "file" && (!bucket.IsService(u.Scheme) || u.Host == ""):
		return errors.New("expected " + LocationFormsHelp)
	case u.User != nil:
		return errors.New("credentials in a URL are visible to other users: remove them from the URL")
	case u.Scheme == "file" && (u.Host != "" || u.Path == ""):
		return fmt.Errorf("a file URL needs three slashes: file:///%s", strings.TrimPrefix(u.Host+u.Path, "/"))
	}
	parts, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return errors.New("expected " + LocationFormsHelp)
	}
	v.BackupLocation = cluster.BackupLocation{Endpoint: parts.Get("endpoint"), Region: parts.Get("region"), KMSKey: parts.Get("kmsKey")}
	for name := range parts {
		if u.Scheme == "file" || !slices.Contains([]string{"endpoint", "region", "kmsKey"}, name) {
			return fmt.Errorf("unknown parameter %s=: expected %s", name, LocationFormsHelp)
		}
	}
	u.RawQuery = ""
	v.URL = u.String()
	return nil
}

// String implements pflag.Value.
func (v *Location) String() string {
	parts := url.Values{}
	for name, value := range map[string]string{"endpoint": v.Endpoint, "region": v.Region, "kmsKey": v.KMSKey} {
		if value != "" {
			parts.Set(name, value)
		}
	}
	if len(parts) == 0 {
		return v.URL
	}
	return v.URL + "?" + parts.Encode()
}

// Type implements pflag.Value.
func (v *Location) Type() string { return "URL" }

// CredentialsHelp is the help of the flags that name an object store's credentials.
const CredentialsHelp = "directory with the object store's credentials: the files accessKeyID and secretAccessKey, key.json or " +
	"AZURE_STORAGE_KEY, and ca.crt if needed (default: the vendor's credential chain)"

// OldUsersHelp is the help of the flags that restore revoked users.
const OldUsersHelp = "restore the users and passwords of the restore point, including any that were revoked later " +
	"(default: the latest ones)"
