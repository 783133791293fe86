package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// verificationRecord is the stored result of a backup's last verification.
type verificationRecord struct {
	At     cluster.Millis `json:"at"`
	Damage string         `json:"damage,omitempty"`
}

// Verify loads each partition of a backup in turn, checks it against the manifest, and stores the result in the backup
// location. Errors other than damage leave the stored result unchanged. progress is called with the number of key and
// value bytes read so far.
func Verify(ctx context.Context, b bucket.Bucket, m *Manifest, progress func(done uint64)) error {
	done := uint64(0)
	for i, p := range m.Partitions {
		err := verifyPartition(ctx, b, m, i)
		if problem := (*cluster.BackupProblem)(nil); errors.As(err, &problem) && problem.Reason == cluster.BackupDamaged {
			return errors.Join(err, saveVerification(ctx, b, m, problem.Message))
		}
		if err != nil {
			return err
		}
		done += p.Bytes
		progress(done)
	}
	return saveVerification(ctx, b, m, "")
}

func verifyPartition(ctx context.Context, b bucket.Bucket, m *Manifest, partition int) error {
	r, err := OpenSnapshot(ctx, b, m, partition)
	if err != nil {
		return err
	}
	defer r.Close()
	s := store.New(0)
	if err := s.Restore(r); err != nil {
		return classifyReadError(m, partition, err)
	}
	if want := m.Partitions[partition]; uint64(s.Len()) != want.Keys || s.Revision() != want.Revision {
		return damaged(m.Name, "partition %d has %d keys at revision %d, expected %d keys at revision %d",
			partition, s.Len(), s.Revision(), want.Keys, want.Revision)
	}
	return nil
}

func saveVerification(ctx context.Context, b bucket.Bucket, m *Manifest, damage string) error {
	content, err := json.Marshal(verificationRecord{At: cluster.MillisOf(time.Now()), Damage: damage})
	if err != nil {
		return err
	}
	return b.Put(ctx, backupDir(m.ClusterID, m.Name)+verifiedFile, bytes.NewReader(content))
}
