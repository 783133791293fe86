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
	coverage Coverage
	corrupt  []string
	referred references
}

// VerifyLog returns the damage to the log between a backup and until, or the zero value if it is intact.
//
// Objects that are written or merged during a pass can look like a gap, so damage counts only if the next pass leaves it unchanged.
func VerifyLog(ctx context.Context, b bucket.Bucket, m *Manifest, until cluster.Millis) (LogEnd, error) {
	own, err := historyAt(ctx, b, m.ClusterID, m.Taken)
	if err != nil {
		return LogEnd{}, err
	}
	v := &logVerifier{bucket: own, manifest: m, until: until, read: map[string]bool{}, coverage: NewCoverage(), referred: references{}}
	for before := (LogEnd{}); ; {
		if err := v.readNewObjects(ctx); err != nil {
			return LogEnd{}, err
		}
		end, err := v.end(ctx)
		switch {
		case err != nil:
			return LogEnd{}, err
		case end.Damage == "" || v.isDone():
			return LogEnd{}, nil
		case end == before:
			return end, nil
		}
		before = end
	}
}

func (v *logVerifier) end(ctx context.Context) (end LogEnd, err error) {
	if end = v.coverage.endOf(v.manifest, v.corrupt); end.Damage == "" {
		end.Damage, err = v.referred.checkExist(ctx, v.bucket, v.manifest.ClusterID, end.Time, func(name string) bool { return v.read[name] })
	}
	return end, err
}

func (v *logVerifier) isDone() bool {
	through, _ := v.coverage.RestorableTo(v.manifest)
	return v.until != 0 && through >= v.until
}

func (v *logVerifier) readNewObjects(ctx context.Context) error {
	id := v.manifest.ClusterID
	hours, err := HoursSince(ctx, v.bucket, id, v.manifest.Taken)
	if err != nil {
		return err
	}
	first := LogPrefix(id, v.manifest.Taken-MaxSkewMillis)
	for _, hour := range hours {
		if (v.until != 0 && hour > hourOf(v.until+MaxSkewMillis)) || v.isDone() {
			break
		}
		objects, err := ListHour(ctx, v.bucket, id, hour)
		if err != nil {
			return err
		}
		for _, name := range slices.Sorted(maps.Keys(objects)) {
			if v.read[name] || name < first && !isMerged(name) {
				continue
			}
			switch err := v.readObject(ctx, name); {
			case errors.Is(err, ErrBadLog):
				v.corrupt = append(v.corrupt, name)
			case err != nil && !errors.Is(err, bucket.ErrNotFound):
				return err
			}
			v.read[name] = true
		}
	}
	return nil
}

// readObject adds the intact parts of an object to the coverage. It returns ErrBadLog if there are others.
func (v *logVerifier) readObject(ctx context.Context, name string) (damage error) {
	index, r, err := OpenLog(ctx, v.bucket, name)
	if err != nil {
		return err
	}
	defer r.Close()
	v.referred.add(index.After)
	for _, p := range index.Parts {
		compressed := &PartReader{R: r, Left: p.Size}
		corrupt := checkPart(p, compressed)
		switch err := compressed.Finish(); {
		case err != nil && !errors.Is(err, io.EOF):
			return fmt.Errorf("read %s: %w", name, err)
		case err != nil || corrupt != nil:
			v.coverage.addLost(p)
			damage = ErrBadLog
		default:
			v.coverage.Add(p)
		}
	}
	return damage
}

// VerificationRecord is the stored result of a backup's last verification.
type VerificationRecord struct {
	At     cluster.Millis `json:"at"`
	Damage string         `json:"damage,omitempty"`
	// Layer is the name of the object that is damaged, if other backups may share it.
	Layer string `json:"layer,omitempty"`
	// Log is set if the backup is intact, but the archived log after it is not.
	Log LogEnd `json:"log,omitzero"`
	// Archiving is set if the cluster had log archiving at the time, so that its log should reach about as far as At.
	Archiving bool `json:"archiving,omitempty"`
}
