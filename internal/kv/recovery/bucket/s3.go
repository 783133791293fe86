package bucket

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

const (
	// Objects smaller than this are uploaded in a single request.
	maxSinglePutSize = 4 << 20
	// pageSize is the number of objects that S3 lists in one response.
	pageSize = 1000
)

// s3 is a Bucket backed by an S3-compatible bucket, or by a prefix within one.
type s3 struct {
	regional    regionalClient
	bucket      string
	prefix      string // empty, or ends with a slash
	displayName string // returned by String
	encryption  encrypt.ServerSide
	policies    s3Policies
}

func openS3(bucket, dirName string, o Options, transport *http.Transport) (Bucket, error) {
	if err := s3utils.CheckValidBucketNameStrict(bucket); err != nil {
		return nil, fmt.Errorf("%q has no valid bucket name (%w): use s3://BUCKET/PREFIX", o.URL, err)
	}
	s := &s3{bucket: bucket, displayName: strings.TrimSuffix("s3://"+bucket+"/"+dirName, "/")}
	if dirName != "" {
		s.prefix = dirName + "/"
	}
	host, secure := "s3.amazonaws.com", true
	variable := ""
	if o.Endpoint == "" {
		o.Endpoint, variable = endpointFromEnvironment()
	}
	if o.Endpoint != "" {
		var err error
		if host, secure, err = parseEndpoint(o.Endpoint); err != nil && variable != "" {
			return nil, fmt.Errorf("%s: %w", variable, err)
		} else if err != nil {
			return nil, err
		}
		s.displayName += " at " + strings.TrimSuffix(o.Endpoint, "/")
	}
	if o.KMSKey != "" {
		if !secure {
			return nil, errors.New("a KMS key needs an https:// endpoint")
		}
		sse, err := encrypt.NewSSEKMS(o.KMSKey, nil)
		if err != nil {
			return nil, fmt.Errorf("KMS key: %w", err)
		}
		s.encryption = sse
	}
	region := o.Region
	if region == "" && o.Endpoint == "" {
		region = os.Getenv("AWS_REGION")
		s.regional.guessed.Store(region != "")
	}
	creds, roundTripper := credentialsOf(o.Credentials), withCustomCA(transport, o.Credentials)
	s.policies = newS3Policies((&http.Client{Transport: roundTripper}).CloseIdleConnections)
	s.regional.connect = func(region string) (*minio.Core, error) {
		c, err := minio.NewCore(host, &minio.Options{
			Creds: creds, Secure: secure, Region: region, Transport: roundTripper, MaxRetries: 1, // counts the first attempt
		})
		if err == nil && o.Endpoint != "" && !strings.Contains(host, ".dualstack.") {
			c.SetS3EnableDualstack(false) // the dual-stack name would bypass an IPv4 VPC endpoint
		}
		return c, err
	}
	client, err := s.regional.connect(region)
	if err != nil {
		return nil, fmt.Errorf("backup endpoint: %w", err)
	}
	s.regional.current.Store(client)
	return s, nil
}

// endpointFromEnvironment returns the endpoint that the AWS tools would use instead of Amazon's, if any, and the variable that sets it.
func endpointFromEnvironment() (endpoint, variable string) {
	if strings.EqualFold(os.Getenv("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"), "true") {
		return "", ""
	}
	for _, name := range []string{"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"} {
		if value := os.Getenv(name); value != "" {
			return value, name
		}
	}
	return "", ""
}

func parseEndpoint(endpoint string) (host string, secure bool, err error) {
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" || u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" ||
		u.Scheme != "https" && u.Scheme != "http" {
		return "", false, errors.New("the backup endpoint is not a valid address of an S3-compatible store: use https://HOST or " +
			"https://HOST:PORT")
	}
	return u.Host, u.Scheme == "https", nil
}

func (s *s3) String() string { return s.displayName }

func (s *s3) options() minio.PutObjectOptions {
	return minio.PutObjectOptions{ServerSideEncryption: s.encryption}
}

func (s *s3) Put(ctx context.Context, name string, body io.Reader) error {
	if err := checkName(name); err != nil {
		return err
	}
	source := &errorTrackingReader{r: body}
	var first bytes.Buffer
	_, err := io.CopyN(&first, source, maxSinglePutSize)
	isSmall := err == io.EOF //nolint:errorlint // a wrapped io.EOF is a read error, not the end of the input
	switch {
	case isSmall:
		err = s.put(ctx, name, first.Bytes(), s.options())
	case err == nil:
		err = s.putMultipart(ctx, name, io.MultiReader(&first, source))
	}
	if source.err != nil {
		return source.err
	}
	return s.wrapError(name, err)
}

// errorTrackingReader records and wraps a reader's error. The S3 library treats some errors as the end of the input,
// and would otherwise store a truncated object.
type errorTrackingReader struct {
	r   io.Reader
	err error
}

func (r *errorTrackingReader) Read(p []byte) (int, error) {
	n, err := r.r.Read(p)
	if err != nil && err != io.EOF { //nolint:errorlint // the end is never wrapped
		r.err = err
		err = fmt.Errorf("read the data to upload: %w", err)
	}
	return n, err
}

func (s *s3) Create(ctx context.Context, name string, body []byte) error {
	if err := checkName(name); err != nil {
		return err
	}
	// Some stores ignore the condition below and overwrite the object.
	if existing, err := s.content(ctx, name); err == nil {
		return s.compare(name, existing, body)
	} else if !errors.Is(err, ErrNotFound) {
		return err
	}
	options := s.options()
	options.SetMatchETagExcept("*")
	err := s.put(ctx, name, body, options)
	if minio.ToErrorResponse(err).Code == "NotImplemented" {
		err = s.put(ctx, name, body, s.options())
	}
	if minio.ToErrorResponse(err).Code == "PreconditionFailed" {
		existing, err := s.content(ctx, name)
		if err != nil {
			return err
		}
		return s.compare(name, existing, body)
	}
	return s.wrapError(name, err)
}

func (s *s3) put(ctx context.Context, name string, body []byte, options minio.PutObjectOptions) error {
	sum := checksum(body)
	_, err := request(ctx, s, s.policies.usual, func(ctx context.Context, c *minio.Core) (minio.UploadInfo, error) {
		return c.PutObject(ctx, s.bucket, s.prefix+name, retry.Track(ctx, bytes.NewReader(body)), int64(len(body)), sum, "", options)
	})
	return err
}

// checksum returns the value for Content-MD5, the only checksum that all stores support.
func checksum(body []byte) string {
	sum := md5.Sum(body)
	return base64.StdEncoding.EncodeToString(sum[:])
}

func (s *s3) content(ctx context.Context, name string) ([]byte, error) {
	r, err := s.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

func (s *s3) compare(name string, existing, wanted []byte) error {
	if bytes.Equal(existing, wanted) {
		return nil
	}
	return fmt.Errorf("%s: %w: %s", s, ErrExists, name)
}

func (s *s3) List(ctx context.Context, prefix string, each func(Object) error) error {
	for options := (minio.ListObjectsOptions{Prefix: s.prefix + prefix, Recursive: true}); ; {
		page, err := s.list(ctx, options, pageSize)
		for i := 0; i < len(page) && err == nil; i++ {
			err = each(page[i])
		}
		if err != nil || len(page) < pageSize {
			return err
		}
		options.StartAfter = s.prefix + page[pageSize-1].Name
	}
}

func (s *s3) ListDirs(ctx context.Context, prefix string) ([]string, error) {
	entries, err := s.list(ctx, minio.ListObjectsOptions{Prefix: s.prefix + prefix}, math.MaxInt)
	var dirNames []string
	for _, e := range entries {
		if dirName, is := strings.CutSuffix(e.Name[len(prefix):], "/"); is {
			dirNames = append(dirNames, dirName)
		}
	}
	return dirNames, err
}

// list returns up to limit entries.
func (s *s3) list(ctx context.Context, options minio.ListObjectsOptions, limit int) ([]Object, error) {
	entries, err := request(ctx, s, s.policies.usual, func(ctx context.Context, c *minio.Core) (entries []Object, _ error) {
		for o := range c.ListObjectsIter(ctx, s.bucket, options) {
			if o.Err != nil {
				return nil, o.Err
			}
			if o.Key > options.StartAfter { // in case the store ignores that option
				entries = append(entries, Object{Name: o.Key[len(s.prefix):], Size: o.Size, Modified: o.LastModified})
			}
			if len(entries) == limit {
				break
			}
		}
		return entries, ctx.Err() // the iterator does not report that
	})
	return entries, s.wrapError("", err)
}

func (s *s3) Delete(ctx context.Context, name string) error {
	if err := checkName(name); err != nil {
		return err
	}
	_, err := request(ctx, s, s.policies.usual, func(ctx context.Context, c *minio.Core) (struct{}, error) {
		return struct{}{}, c.RemoveObject(ctx, s.bucket, s.prefix+name, minio.RemoveObjectOptions{})
	})
	if err = s.wrapError(name, err); errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}
