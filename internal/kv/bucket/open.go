package bucket

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"strings"
)

// Options say where a bucket is and who asks for it.
type Options struct {
	// URL is s3://BUCKET, s3://BUCKET/FOLDER or file:///FOLDER.
	URL string
	// Endpoint is the https:// address of an S3-compatible store; empty: that of AWS.
	Endpoint string
	// Region is asked for if it is empty.
	Region string
	// KMSKey is the key that the store encrypts with; empty: as the bucket says.
	KMSKey string
	// Credentials is a folder with a file for each key, as a mounted Secret has them, and with
	// ca.crt if the endpoint has a certificate of a private authority. Changes are taken up at
	// once. Empty: what the environment, the pod's identity or the machine has.
	Credentials string
}

// Open returns the bucket of a URL. It only looks at the options: whether the place is there, and
// lets us in, is told by the first call.
func Open(o Options) (Bucket, error) {
	u, err := url.Parse(o.URL)
	if err != nil {
		if e := (*url.Error)(nil); errors.As(err, &e) {
			err = e.Err // without the URL, which may have a password
		}
		return nil, fmt.Errorf("the backup URL is invalid (%w): %s", err, howToWrite)
	}
	switch {
	case u.User != nil:
		return nil, errors.New("the backup URL contains a password: remove it, and supply the credentials in a directory or a Secret")
	case u.Scheme == "" && strings.HasPrefix(o.URL, "/"):
		return nil, fmt.Errorf("use file://%s for a directory", o.URL)
	case u.Scheme != "s3" && u.Scheme != "file":
		return nil, fmt.Errorf("unsupported backup location %q: %s", o.URL, howToWrite)
	case u.RawQuery != "" || u.Fragment != "":
		return nil, fmt.Errorf("%q has a query or fragment: remove everything from the ? or #, and set the endpoint and region with "+
			"their own options", o.URL)
	}
	folder := strings.TrimSuffix(u.Path, "/")
	if folder != "" && path.Clean(folder) != folder {
		return nil, fmt.Errorf("the path of %q must not contain double slashes or dot segments", o.URL)
	}
	if u.Scheme == "file" {
		return openFolder(u.Host, folder, o)
	}
	return openS3(u.Host, strings.TrimPrefix(folder, "/"), o, newTransport())
}

const howToWrite = "use s3://BUCKET/PREFIX (with an endpoint, unless the store is AWS S3) or file:///DIRECTORY"

// checkName refuses names that not every kind of bucket can keep.
func checkName(name string) error {
	if name == "" || len(name) > 1000 || path.Clean("/"+name) != "/"+name || strings.ContainsRune(name, 0) {
		return fmt.Errorf("invalid object name %q", name)
	}
	return nil
}
