package admin

import (
	"compress/gzip"
	"fmt"
	"io"
	"net/http"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// minCompressBytes is the smallest request that is compressed. A map of 300 nodes and 1,024 partitions is 300 kB of JSON that repeats
// 300 names thousands of times.
const minCompressBytes = 16 << 10

const gzipCoding = "gzip"

// advertiseGzip marks a response as coming from a server that accepts compressed requests (RFC 7694, section 3).
func advertiseGzip(h http.Header) { h.Set("Accept-Encoding", gzipCoding) }

// acceptsGzip reports whether a response was marked by advertiseGzip.
func acceptsGzip(h http.Header) bool { return h.Get("Accept-Encoding") == gzipCoding }

// requestBody returns the decompressed request body. Both its compressed and decompressed sizes are limited to
// maxAdminRequestBytes. Errors wrap cluster.ErrInvalid.
func requestBody(w http.ResponseWriter, r *http.Request) (io.Reader, error) {
	sent := http.MaxBytesReader(w, r.Body, maxAdminRequestBytes)
	switch coding := r.Header.Get("Content-Encoding"); coding {
	case "":
		return sent, nil
	case gzipCoding:
		z, err := gzip.NewReader(sent)
		if err != nil {
			return nil, fmt.Errorf("the body does not match its Content-Encoding: %w: %w", err, cluster.ErrInvalid)
		}
		return http.MaxBytesReader(w, z, maxAdminRequestBytes), nil
	default:
		return nil, fmt.Errorf("unsupported content encoding %q: use %s or none: %w", coding, gzipCoding, cluster.ErrInvalid)
	}
}
