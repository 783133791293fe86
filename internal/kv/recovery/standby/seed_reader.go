package standby

import (
	"context"
	"errors"
	"hash/crc32"
	"io"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

// seedReader downloads the snapshot of a partition from the primary. The call has no offset, so a download that has stalled continues
// by skipping what it has, if that is still the same.
type seedReader struct {
	io.ReadCloser
	link    *link
	request []byte
	sum     uint32 // of the bytes that Read has returned
}

func openSeedReader(ctx context.Context, l *link, request []byte) (_ io.ReadCloser, err error) {
	if l.policy == nil {
		return l.send(ctx, callPartition, request)
	}
	r := &seedReader{link: l, request: request}
	if r.ReadCloser, err = retry.Open(ctx, l.policy, r); err != nil {
		return nil, err
	}
	return r, nil
}

func (r *seedReader) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	r.sum = crc32.Update(r.sum, crc32.IEEETable, p[:n])
	return n, err
}

// Open implements retry.Source.
func (r *seedReader) Open(ctx context.Context, offset int64, _ string) (io.ReadCloser, string, error) {
	body, err := r.link.send(ctx, callPartition, r.request)
	if err != nil {
		return nil, "", err
	}
	skipped := crc32.NewIEEE()
	if _, err = io.CopyN(skipped, retry.Track(ctx, body), offset); err == nil && skipped.Sum32() != r.sum {
		err = errors.New("the primary has encoded the snapshot differently")
	}
	if err != nil {
		return nil, "", errors.Join(err, body.Close())
	}
	return body, "", nil
}
