package bucket

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"
)

// Options specifies a bucket's location and credentials.
type Options struct {
	// URL is s3://BUCKET, gs://BUCKET or azblob://CONTAINER, each with an optional /PREFIX, or file:///DIRECTORY.
	URL string
	// Endpoint is the https:// address of the store. The default is the one that the vendor's tools would use.
	Endpoint string
	// Region applies only to S3. It is detected automatically if it is empty.
	Region string
	// KMSKey is the key for server-side encryption, or on Azure an encryption scope. If it is empty, the bucket's default applies.
	KMSKey string
	// Credentials is a directory with one file per key, as in a mounted Secret, plus ca.crt if the endpoint uses a
	// private CA. Changes take effect immediately. If it is empty or has only ca.crt, credentials come from the environment or the
	// identity of the pod or machine.
	Credentials string
}

// Open returns the bucket that o describes. It only validates the options; a missing bucket or denied access is
// reported by the first operation.
func Open(o Options) (Bucket, error) {
	u, err := url.Parse(o.URL)
	if err != nil {
		if e := (*url.Error)(nil); errors.As(err, &e) {
			err = e.Err // drop the URL, which may contain a password
		}
		return nil, fmt.Errorf("the backup URL is invalid (%w): %s", err, urlUsage)
	}
	switch {
	case u.User != nil:
		return nil, errors.New("the backup URL contains a password: remove it, and supply the credentials in a directory or a Secret")
	case u.Scheme == "" && strings.HasPrefix(o.URL, "/"):
		return nil, fmt.Errorf("use file://%s for a directory", o.URL)
	case !IsService(u.Scheme) && u.Scheme != "file":
		return nil, fmt.Errorf("unsupported backup location %q: %s", o.URL, urlUsage)
	case u.RawQuery != "" || u.Fragment != "":
		return nil, fmt.Errorf("%q has a query or fragment: remove everything from the ? or #, and set the endpoint and region with "+
			"their own options", o.URL)
	}
	dirName := strings.TrimSuffix(u.Path, "/")
	if dirName != "" && path.Clean(dirName) != dirName {
		return nil, fmt.Errorf("the path of %q must not contain double slashes or dot segments", o.URL)
	}
	if u.Scheme == "file" {
		return openDir(u.Host, dirName, o)
	}
	if u.Scheme != "s3" && o.Region != "" {
		return nil, fmt.Errorf("a %s:// location takes no region: remove it", u.Scheme)
	}
	return services[u.Scheme](u.Host, strings.TrimPrefix(dirName, "/"), o, newTransport())
}

// services has the object stores by their URL scheme.
var services = map[string]func(bucket, dirName string, o Options, transport *http.Transport) (Bucket, error){
	"s3": openS3, "gs": openGCS, "azblob": openAzure,
}

// IsService reports whether a URL scheme names a supported object store.
func IsService(scheme string) bool { return services[scheme] != nil }

const urlUsage = "use s3://BUCKET/PREFIX (with an endpoint, unless the store is AWS S3), gs://BUCKET/PREFIX, azblob://CONTAINER/PREFIX " +
	"or file:///DIRECTORY"

func parseEndpoint(endpoint string) (host string, secure bool, err error) {
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" || u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" ||
		u.Scheme != "https" && u.Scheme != "http" {
		return "", false, errors.New("the backup endpoint is not a valid address of an object store: use https://HOST or https://HOST:PORT")
	}
	return u.Host, u.Scheme == "https", nil
}

// checkName rejects names that some Bucket implementation cannot store.
func checkName(name string) error {
	if name == "" || len(name) > 1000 || path.Clean("/"+name) != "/"+name || strings.ContainsRune(name, 0) {
		return fmt.Errorf("invalid object name %q", name)
	}
	return nil
}
