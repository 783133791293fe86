package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// logVerifier reads every entry of the archived log that follows a backup. A scan of the archive reads only some indexes.
type logVerifier struct {
	bucket   bucket.Bucket
	manifest *Manifest
	until    cluster.Millis // 0 for the end of the archive

	read     map[string]bool
	coverage coverage
	corrupt  []string
	referred references
}

// verifyLog returns the damage to the log between a backup and until, or the zero value if it is intact.
//
// Objects that are written or merged during a pass can look like a gap, so damage counts only if the next pass leaves it unchanged.
func verifyLog(ctx context.Context, b bucket.Bucket, m *Manifest, until cluster.Millis) (logEnd, error) {
	own, err := historyAt(ctx, b, m.ClusterID, m.Taken)
	if err != nil {
		return logEnd{}, err
	}
	v := &logVerifier{bucket: own, manifest: m, until: until, read: map[string]bool{}, coverage: newCoverage(), referred: references{}}
	for before := (logEnd{}); ; {
		if err := v.readNewObjects(ctx); err != nil {
			return logEnd{}, err
		}
		end, err := v.end(ctx)
		switch {
		case err != nil:
			return logEnd{}, err
		case end.Damage == "" || v.isDone():
			return logEnd{}, nil
		case end == before:
			return end, nil
		}
		before = end
	}
}

func (v *logVerifier) end(ctx context.Context) (end logEnd, err error) {
	if end = v.coverage.endOf(v.manifest, v.corrupt); end.Damage == "" {
		end.Damage, err = v.referred.checkExist(ctx, v.bucket, v.manifest.ClusterID, end.Time, func(name string) bool { return v.read[name] })
	}
	return end, err
}

func (v *logVerifier) isDone() bool {
	through, _ := v.coverage.restorableTo(v.manifest)
	return v.until != 0 && through >= v.until
}

func (v *logVerifier) readNewObjects(ctx context.Context) error {
	id := v.manifest.ClusterID
	hours, err := hoursSince(ctx, v.bucket, id, v.manifest.Taken)
	if err != nil {
		return err
	}
	first := logPrefix(id, v.manifest.Taken-maxSkewMillis)
	for _, hour := range hours {
		if v.until != 0 && hour > hourOf(v.until+maxSkewMillis) || v.isDone() {
			break
		}
		objects, err := listHour(ctx, v.bucket, id, hour)
		if err != nil {
			return err
		}
		for _, name := range slices.Sorted(maps.Keys(objects)) {
			if v.read[name] || name < first && !isMerged(name) {
				continue
			}
			switch err := v.readObject(ctx, name); {
			case errors.Is(err, errBadLog):
				v.corrupt = append(v.corrupt, name)
			case err != nil && !errors.Is(err, bucket.ErrNotFound):
				return err
			}
			v.read[name] = true
		}
	}
	return nil
}

// readObject adds the intact parts of an object to the coverage. It returns errBadLog if there are others.
func (v *logVerifier) readObject(ctx context.Context, name string) (damage error) {
	index, r, err := openLog(ctx, v.bucket, name)
	if err != nil {
		return err
	}
	defer r.Close()
	v.referred.add(index.After)
	for _, p := range index.Parts {
		compressed := &partReader{r: r, left: p.Size}
		corrupt := checkPart(p, compressed)
		switch err := compressed.finish(); {
		case err != nil && !errors.Is(err, io.EOF):
			return fmt.Errorf("read %s: %w", name, err)
		case err != nil || corrupt != nil:
			v.coverage.addLost(p)
			damage = errBadLog
		default:
			v.coverage.add(p)
		}
	}
	return damage
}
