package restore

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// LogScope is what a verification needs to know about the archived log.
type LogScope struct {
	Until     cluster.Millis // how far to read it; 0 for all of it
	Archiving bool           // see VerificationRecord
}

// Verify reads each partition of a backup in turn, checks it against the manifest, reads the archived log after it, and stores
// the result in the backup location. Damage to the log is not an error; List reports it. Errors other than damage leave the stored
// result unchanged. progress is called with the number of key and value bytes read so far.
func Verify(ctx context.Context, b bucket.Bucket, m *backup.Manifest, progress func(done uint64)) error {
	return VerifyWith(ctx, b, m, LogScope{}, VerifyMemory(m), progress)
}

// VerifyWith is Verify for a part of the log, and with about that many bytes of memory; see VerifyMemory.
func VerifyWith(ctx context.Context, b bucket.Bucket, m *backup.Manifest, scope LogScope, memory int64, progress func(uint64)) error {
	done := uint64(0)
	slotMap := m.SlotMap()
	for i, p := range m.Partitions {
		if slotMap.IsMerged(uint32(i)) {
			continue
		}
		if err := verifyPartition(ctx, b, m, i, memory); err != nil {
			cause, isDamage := backup.DamageOf(err)
			if isDamage {
				result := backup.VerificationRecord{Damage: cause, Layer: findCorruptLayer(ctx, b, m, i), Archiving: scope.Archiving}
				return errors.Join(err, saveVerification(ctx, b, m, result))
			}
			return err
		}
		done += p.Bytes
		progress(done)
	}
	log, err := backup.VerifyLog(ctx, b, m, scope.Until)
	if err != nil {
		return err
	}
	return saveVerification(ctx, b, m, backup.VerificationRecord{Log: log, Archiving: scope.Archiving})
}

func verifyPartition(ctx context.Context, b bucket.Bucket, m *backup.Manifest, partition int, memory int64) error {
	want := m.Partitions[partition]
	read := func(use func(io.Reader) error) error { return readSnapshot(ctx, b, m, partition, use) }
	keys, revision, err := scanAndCount(read, want.Keys, memory)
	if err != nil {
		return err
	}
	if keys != want.Keys || revision != want.Revision {
		return backup.Damaged(m.Name, "partition %d has %d keys at revision %d, expected %d keys at revision %d",
			partition, keys, revision, want.Keys, want.Revision)
	}
	return nil
}

// findCorruptLayer returns the name of a layer's object that does not match its checksum, or "".
func findCorruptLayer(ctx context.Context, b bucket.Bucket, m *backup.Manifest, partition int) string {
	for _, l := range m.Partitions[partition].Layers {
		name := l.ObjectName(m.ClusterID, partition, backup.DataPart)
		r, err := backup.OpenObject(ctx, b, m.Name, name, l.Data)
		if err == nil {
			_, err = io.Copy(io.Discard, r)
			_ = r.Close() // it was only read
		}
		if backup.IsUnusable(err) {
			return name
		}
	}
	return ""
}

func saveVerification(ctx context.Context, b bucket.Bucket, m *backup.Manifest, result backup.VerificationRecord) error {
	result.At = cluster.MillisOf(time.Now())
	return backup.PutJSON(ctx, b, backup.Dir(m.ClusterID, m.Name)+backup.VerifiedFile, result)
}
