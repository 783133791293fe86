// Command s3 is the S3-compatible store of the end-to-end suite. It serves one in-memory bucket named backups, verifies
// request signatures, and uses the PEM certificate and key in TLS_CERT and TLS_KEY.
package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/rclone/gofakes3"
	"github.com/rclone/gofakes3/s3mem"
)

func main() {
	if err := serve(os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY")); err != nil {
		fmt.Fprintln(os.Stderr, "s3:", err)
		os.Exit(1)
	}
}

func serve(id, secret string) error {
	if id == "" || secret == "" {
		return fmt.Errorf("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY must be set")
	}
	store := backend{s3mem.New()}
	if err := store.CreateBucket(context.Background(), "backups"); err != nil {
		return fmt.Errorf("create the bucket: %w", err)
	}
	certificate, err := tls.X509KeyPair([]byte(os.Getenv("TLS_CERT")), []byte(os.Getenv("TLS_KEY")))
	if err != nil {
		return fmt.Errorf("read TLS_CERT and TLS_KEY: %w", err)
	}
	server := &http.Server{
		TLSConfig: &tls.Config{Certificates: []tls.Certificate{certificate}},
		Addr:      ":9000", ReadHeaderTimeout: 10 * time.Second,
		Handler: gofakes3.New(store, gofakes3.WithV4Auth(map[string]string{id: secret})).Server(),
	}
	return server.ListenAndServeTLS("", "")
}

// backend treats an empty delimiter as absent, as S3 does.
type backend struct{ *s3mem.Backend }

func (b backend) ListBucket(
	ctx context.Context, name string, prefix *gofakes3.Prefix, page gofakes3.ListBucketPage,
) (*gofakes3.ObjectList, error) {
	prefix.HasDelimiter = prefix.Delimiter != ""
	return b.Backend.ListBucket(ctx, name, prefix, page)
}
