package bucket

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"net/url"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func encodeCRC(sum uint32) string {
	return base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, sum))
}

func (g *gcs) put(ctx context.Context, key string, body []byte) error {
	return g.insert(ctx, key, body, url.Values{})
}

func (g *gcs) create(ctx context.Context, key string, body []byte) error {
	err := g.insert(ctx, key, body, url.Values{"ifGenerationMatch": {"0"}})
	if gcsStatus(err) == http.StatusPreconditionFailed {
		return ErrExists
	}
	return err
}

// insert uploads an object in one request, with a checksum that the service verifies.
func (g *gcs) insert(ctx context.Context, key string, body []byte, query url.Values) error {
	r, boundary, sum := g.insertRequest(key, "multipart", query), rand.Text(), encodeCRC(crc32.Checksum(body, castagnoli))
	r.header = http.Header{"Content-Type": {"multipart/related; boundary=" + boundary}}
	r.body = slices.Concat(
		fmt.Appendf(nil, "--%s\r\nContent-Type: application/json\r\n\r\n{%q:%q}\r\n", boundary, "crc32c", sum),
		fmt.Appendf(nil, "--%s\r\nContent-Type: application/octet-stream\r\n\r\n", boundary), body,
		fmt.Appendf(nil, "\r\n--%s--\r\n", boundary))
	reply, err := g.call(ctx, r)
	if err != nil {
		return err
	}
	return reply.confirm(sum)
}

func (g *gcs) insertRequest(key, uploadType string, query url.Values) gcsRequest {
	query.Set("name", key)
	query.Set("uploadType", uploadType)
	if g.kmsKey != "" {
		query.Set("kmsKeyName", g.kmsKey)
	}
	return gcsRequest{method: http.MethodPost, url: g.uploadURL + "?" + query.Encode(), notFound: ErrNoBucket}
}

// confirm checks that a reply describes a finished object. The service may omit the checksum of one that has a KMS key.
func (r gcsReply) confirm(sum string) error {
	var object struct{ Name, CRC32C string }
	if json.Unmarshal(r.body, &object) != nil || object.Name == "" || object.CRC32C != "" && object.CRC32C != sum {
		return errors.New("the store has not confirmed the upload with its checksum")
	}
	return nil
}

// putParts makes a resumable upload. An abandoned one is not billed, and expires after a week.
func (g *gcs) putParts(ctx context.Context, key string, body io.Reader) error {
	reply, err := g.call(ctx, g.insertRequest(key, "resumable", url.Values{}))
	if err != nil {
		return err
	}
	session, err := url.Parse(reply.header.Get("Location"))
	if err != nil || session.RawQuery == "" {
		return errors.New("the store has not started the upload: check the endpoint")
	}
	u := gcsUpload{service: g, url: g.uploadURL + "?" + session.RawQuery} // the token goes only to the configured endpoint
	if err := forEachPart(body, func(part []byte) error { return u.add(ctx, part) }); err != nil || u.finished {
		return err
	}
	return u.add(ctx, nil)
}

// gcsUpload is a resumable upload. The service ignores bytes that it has stored already, so a part can be sent again.
type gcsUpload struct {
	service  *gcs
	url      string
	size     int64
	sum      uint32
	finished bool
}

// add sends the next part. One that is shorter than partSize finishes the object.
func (u *gcsUpload) add(ctx context.Context, part []byte) error {
	start := u.size
	u.size, u.sum, u.finished = start+int64(len(part)), crc32.Update(u.sum, castagnoli, part), len(part) < partSize
	// Without this header, the service acknowledges a part with the status of a redirect.
	r := gcsRequest{method: http.MethodPut, url: u.url, header: http.Header{"X-Guploader-No-308": {"yes"}}, body: part}
	span, total := "*", "*"
	if len(part) > 0 {
		span = fmt.Sprintf("%d-%d", start, u.size-1)
	}
	if u.finished {
		total = fmt.Sprint(u.size)
		r.header.Set("X-Goog-Hash", "crc32c="+encodeCRC(u.sum))
	}
	r.header.Set("Content-Range", "bytes "+span+"/"+total)
	_, err := retry.Do(ctx, u.service.part, func(ctx context.Context) (gcsReply, error) {
		reply, err := u.service.exchange(ctx, r)
		switch stored := reply.header.Get("Range"); {
		case err != nil:
		case u.finished:
			err = reply.confirm(encodeCRC(u.sum))
		case stored != fmt.Sprintf("bytes=0-%d", u.size-1):
			err = fmt.Errorf("the store has only %.50q of %d uploaded bytes", stored, u.size)
		}
		return reply, err
	})
	return err
}
