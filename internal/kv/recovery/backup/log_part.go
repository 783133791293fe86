package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
)

// downloadedObject is what could be read of a log object. Its parts are not checked yet.
type downloadedObject struct {
	name    string
	after   []string // see LogOrigin
	parts   []compressedPart
	damaged bool // its index is corrupt, or it is truncated
}

func downloadObject(ctx context.Context, b bucket.Bucket, name string) (downloadedObject, error) {
	index, content, err := OpenLog(ctx, b, name)
	if errors.Is(err, ErrBadLog) {
		return downloadedObject{name: name, damaged: true}, nil
	}
	if err != nil {
		return downloadedObject{}, err
	}
	defer content.Close()
	d := downloadedObject{name: name, after: index.After}
	for _, p := range index.Parts {
		if d.damaged = p.Size < 0 || p.Size > 2*maxBatchSize; d.damaged {
			break
		}
		part, entries := PartReader{R: content, Left: p.Size}, make([]byte, p.Size)
		if _, err := io.ReadFull(&part, entries); err != nil {
			if d.damaged = part.err == io.EOF; d.damaged { //nolint:errorlint // the end is never wrapped
				break
			}
			return downloadedObject{}, fmt.Errorf("read %s: %w", name, err)
		}
		d.parts = append(d.parts, compressedPart{p, entries})
	}
	return d, nil
}

// parseObject is like downloadObject for an object in memory.
func parseObject(object []byte) (d downloadedObject, err error) {
	index, err := readIndex(bytes.NewReader(object))
	if err != nil {
		return d, err
	}
	rest := object[index.size:]
	for _, p := range index.Parts {
		if p.Size < 0 || p.Size > int64(len(rest)) {
			return d, ErrBadLog
		}
		d.parts, rest = append(d.parts, compressedPart{p, rest[:p.Size:p.Size]}), rest[p.Size:]
	}
	return d, nil
}

// receive returns the intact parts of the object, and reports whether those are all.
func (o *downloadedObject) receive(to *spool.Spool) (parts []receivedPart, intact bool, err error) {
	for _, p := range o.parts {
		switch part, err := receivePart(p, to); {
		case err == nil:
			part.archivedAt = max(timeInName(o.name), p.Through)
			parts = append(parts, part)
		case !errors.Is(err, ErrBadLog):
			releaseParts(parts)
			return nil, false, err
		}
	}
	return parts, !o.damaged && len(parts) == len(o.parts), nil
}

func releaseParts(parts []receivedPart) {
	for i := range parts {
		parts[i].compressed.Release()
	}
}

// receivedPart is an intact part of a log object. Its entries stay compressed, because they can be a thousand times larger otherwise.
type receivedPart struct {
	LogPart
	archivedAt cluster.Millis
	compressed spool.Blob
	// The index and the timestamp of the last entry that is stored, or 0 if the part stores no entry.
	lastStored uint64
	lastTime   cluster.Millis
}

// receivePart checks the entries of a part and adds them to a spool. It returns ErrBadLog if they are corrupt.
func receivePart(p compressedPart, to *spool.Spool) (part receivedPart, err error) {
	if part.LogPart = p.LogPart; p.Size == 0 {
		return part, nil
	}
	err = EachEntry(bytes.NewReader(p.entries), func(index uint64, batch []byte) (bool, error) {
		part.lastStored, part.lastTime = index, timeOfBatch(batch)
		return true, nil
	})
	if err == nil {
		part.compressed, err = to.Put(p.entries)
	}
	return part, err
}

// each calls visit for the entries with after < index <= through. The batch is valid only during the call.
func (p *receivedPart) each(after, through uint64, visit func(index uint64, batch []byte) error) error {
	if after >= p.lastStored || through < p.First {
		return nil
	}
	compressed, err := p.compressed.Bytes()
	if err != nil {
		return err
	}
	return EachEntry(bytes.NewReader(compressed), func(index uint64, batch []byte) (more bool, err error) {
		if after < index && index <= through {
			err = visit(index, batch)
		}
		return index < through, err
	})
}

// timeAt returns the timestamp of the last entry up to an index, or 0 if the part has none.
func (p *receivedPart) timeAt(index uint64) (t cluster.Millis, err error) {
	if index >= p.lastStored {
		return p.lastTime, nil
	}
	err = p.each(0, index, func(_ uint64, batch []byte) error {
		t = timeOfBatch(batch)
		return nil
	})
	return t, err
}
