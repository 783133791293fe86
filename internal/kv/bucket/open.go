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
		return nil, fmt.Errorf("the URL of the backups cannot be read (%w): %s", err, howToWrite)
	}
	switch {
	case u.User != nil:
		return nil, errors.New("the URL of the backups has a password: take it out, and give a folder or a Secret with the keys")
	case u.Scheme == "" && strings.HasPrefix(o.URL, "/"):
		return nil, fmt.Errorf("write file://%s for a folder", o.URL)
	case u.Scheme != "s3" && u.Scheme != "file":
		return nil, fmt.Errorf("backups cannot go to %q: %s", o.URL, howToWrite)
	case u.RawQuery != "" || u.Fragment != "":
		return nil, fmt.Errorf("%q has more than a place: write it up to the ? or #; endpoint and region are options of their own", o.URL)
	}
	folder := strings.TrimSuffix(u.Path, "/")
	if folder != "" && path.Clean(folder) != folder {
		return nil, fmt.Errorf("write the folder of %q without double slashes and dots", o.URL)
	}
	if u.Scheme == "file" {
		return openFolder(u.Host, folder, o)
	}
	return openS3(u.Host, strings.TrimPrefix(folder, "/"), o, newTransport())
}

const howToWrite = "write s3://BUCKET/FOLDER, with the address of the store as endpoint unless it is AWS, or file:///FOLDER"

// checkName refuses names that not every kind of bucket can keep.
func checkName(name string) error {
	if name == "" || len(name) > 1000 || path.Clean("/"+name) != "/"+name || strings.ContainsRune(name, 0) {
		return fmt.Errorf("an object cannot be called %q", name)
	}
	return nil
}
