package bucket

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

// s3 is the service of Amazon S3 and compatible stores.
type s3 struct {
	regional   regionalClient
	bucket     string
	prefix     string // which the credentials may list
	encryption encrypt.ServerSide
	policies   s3Policies
	// needsVirtualHost is set once the store has refused a request with the bucket's name in the path.
	needsVirtualHost atomic.Bool
}

func openS3(bucket, dirName string, o Options, transport *http.Transport) (Bucket, error) {
	if err := s3utils.CheckValidBucketNameStrict(bucket); err != nil {
		return nil, fmt.Errorf("%q has no valid bucket name (%w): use s3://BUCKET/PREFIX", o.URL, err)
	}
	s := &s3{bucket: bucket}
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
	roundTripper := withCustomCA(transport, o.Credentials, os.Getenv("AWS_CA_BUNDLE"))
	creds := credentialsOf(o.Credentials, roundTripper)
	s.policies = newS3Policies((&http.Client{Transport: roundTripper}).CloseIdleConnections)
	s.regional.connect = func(region string) (*minio.Core, error) {
		c, err := minio.NewCore(host, &minio.Options{
			Creds: creds, Secure: secure, Region: region, Transport: roundTripper, MaxRetries: 1, // counts the first attempt
			BucketLookupViaURL: s.addressStyle,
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
	r := newRemote(s, "s3://"+bucket, dirName, o.Endpoint)
	s.prefix = r.prefix
	return r, nil
}

// addressStyle leaves the choice to the library, which uses the path except for a few vendors, until the store refuses that.
func (s *s3) addressStyle(url.URL, string) minio.BucketLookupType {
	if s.needsVirtualHost.Load() {
		return minio.BucketLookupDNS
	}
	return minio.BucketLookupAuto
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

func (s *s3) options() minio.PutObjectOptions {
	return minio.PutObjectOptions{ServerSideEncryption: s.encryption}
}

func (s *s3) put(ctx context.Context, key string, body []byte) error {
	return s.putObject(ctx, key, body, s.options())
}

func (s *s3) create(ctx context.Context, key string, body []byte) error {
	options := s.options()
	options.SetMatchETagExcept("*")
	err := s.putObject(ctx, key, body, options)
	switch minio.ToErrorResponse(err).Code {
	case "NotImplemented":
		return s.put(ctx, key, body)
	case "PreconditionFailed":
		return ErrExists
	}
	return err
}

func (s *s3) putObject(ctx context.Context, key string, body []byte, options minio.PutObjectOptions) error {
	sum := checksum(body)
	_, err := request(ctx, s, s.policies.usual, func(ctx context.Context, c *minio.Core) (minio.UploadInfo, error) {
		return c.PutObject(ctx, s.bucket, key, retry.Track(ctx, bytes.NewReader(body)), int64(len(body)), sum, "", options)
	})
	return err
}

// checksum returns the value for Content-MD5, the only checksum that all stores support.
func checksum(body []byte) string {
	sum := md5.Sum(body)
	return base64.StdEncoding.EncodeToString(sum[:])
}

func (s *s3) get(ctx context.Context, key string) (io.ReadCloser, error) {
	return retry.Open(ctx, s.policies.usual, retry.SourceFunc(func(ctx context.Context, offset int64, etag string,
	) (io.ReadCloser, string, error) {
		var options minio.GetObjectOptions
		if offset > 0 {
			if err := errors.Join(options.SetRange(offset, 0), options.SetMatchETag(etag)); err != nil {
				return nil, "", err
			}
		}
		body, err := inRegion(ctx, s, func(ctx context.Context, c *minio.Core) (io.ReadCloser, error) {
			body, info, _, err := c.GetObject(ctx, s.bucket, key, options)
			etag = info.ETag
			return body, err
		})
		return body, etag, err
	}))
}

// list uses the last key as the cursor. That does not work for directories, so they are one page.
func (s *s3) list(ctx context.Context, q listQuery) (page, error) {
	options := minio.ListObjectsOptions{Prefix: q.prefix, Recursive: !q.dirs, StartAfter: q.cursor}
	return request(ctx, s, s.policies.usual, func(ctx context.Context, c *minio.Core) (p page, _ error) {
		for o := range c.ListObjectsIter(ctx, s.bucket, options) {
			if o.Err != nil {
				return page{}, o.Err
			}
			if o.Key > options.StartAfter { // in case the store ignores that option
				p.entries = append(p.entries, Object{Name: o.Key, Size: o.Size, Modified: o.LastModified})
			}
			if len(p.entries) == pageSize && !q.dirs {
				p.next = o.Key
				break
			}
		}
		return p, ctx.Err() // the iterator does not report that
	})
}

func (s *s3) delete(ctx context.Context, key string) error {
	_, err := request(ctx, s, s.policies.usual, func(ctx context.Context, c *minio.Core) (struct{}, error) {
		return struct{}{}, c.RemoveObject(ctx, s.bucket, key, minio.RemoveObjectOptions{})
	})
	return err
}
