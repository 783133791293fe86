package backup

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// verificationRecord is the stored result of a backup's last verification.
type verificationRecord struct {
	At     cluster.Millis `json:"at"`
	Damage string         `json:"damage,omitempty"`
	// Layer is the name of the object that is damaged, if other backups may share it.
	Layer string `json:"layer,omitempty"`
	// Log is set if the backup is intact, but the archived log after it is not.
	Log logEnd `json:"log,omitzero"`
	// Archiving is set if the cluster had log archiving at the time, so that its log should reach about as far as At.
	Archiving bool `json:"archiving,omitempty"`
}

// logScope is what a verification needs to know about the archived log.
type logScope struct {
	until     cluster.Millis // how far to read it; 0 for all of it
	archiving bool           // see verificationRecord
}

// Verify reads each partition of a backup in turn, checks it against the manifest, reads the archived log after it, and stores
// the result in the backup location. Damage to the log is not an error; List reports it. Errors other than damage leave the stored
// result unchanged. progress is called with the number of key and value bytes read so far.
func Verify(ctx context.Context, b bucket.Bucket, m *Manifest, progress func(done uint64)) error {
	return verifyWith(ctx, b, m, logScope{}, progress)
}

// verifyWith is Verify for a part of the log.
func verifyWith(ctx context.Context, b bucket.Bucket, m *Manifest, scope logScope, progress func(uint64)) error {
	done := uint64(0)
	slotMap := m.SlotMap()
	for i, p := range m.Partitions {
		if slotMap.IsMerged(uint32(i)) {
			continue
		}
		if err := verifyPartition(ctx, b, m, i); err != nil {
			if cause, isDamage := DamageOf(err); isDamage {
				result := verificationRecord{Damage: cause, Layer: findCorruptLayer(ctx, b, m, i), Archiving: scope.archiving}
				return errors.Join(err, saveVerification(ctx, b, m, result))
			}
			return err
		}
		done += p.Bytes
		progress(done)
	}
	log, err := verifyLog(ctx, b, m, scope.until)
	if err != nil {
		return err
	}
	return saveVerification(ctx, b, m, verificationRecord{Log: log, Archiving: scope.archiving})
}

func verifyPartition(ctx context.Context, b bucket.Bucket, m *Manifest, partition int) error {
	keys, revision, err := scanAndCount(func(use func(io.Reader) error) error {
		r, err := OpenSnapshot(ctx, b, m, partition)
		if err != nil {
			return err
		}
		defer r.Close()
		return use(r)
	})
	if err != nil {
		return classifyReadError(m, partition, err)
	}
	if want := m.Partitions[partition]; keys != want.Keys || revision != want.Revision {
		return damaged(m.Name, "partition %d has %d keys at revision %d, expected %d keys at revision %d",
			partition, keys, revision, want.Keys, want.Revision)
	}
	return nil
}

// findCorruptLayer returns the name of a layer's object that does not match its checksum, or "".
func findCorruptLayer(ctx context.Context, b bucket.Bucket, m *Manifest, partition int) string {
	for _, l := range m.Partitions[partition].Layers {
		name := l.objectName(m.ClusterID, partition, dataPart)
		r, err := openObject(ctx, b, m.Name, name, l.Data)
		if err == nil {
			_, err = io.Copy(io.Discard, r)
			_ = r.Close() // it was only read
		}
		if isUnusable(err) {
			return name
		}
	}
	return ""
}

func saveVerification(ctx context.Context, b bucket.Bucket, m *Manifest, result verificationRecord) error {
	result.At = cluster.MillisOf(time.Now())
	return PutJSON(ctx, b, backupDir(m.ClusterID, m.Name)+verifiedFile, result)
}
