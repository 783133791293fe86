package backup

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// OpenPlace returns the bucket of a place. credentials is a folder with a file for each key; if it
// is empty they are looked for in the environment, then in what the pod or the machine has.
func OpenPlace(p cluster.BackupPlace, credentials string) (bucket.Bucket, error) {
	b, err := bucket.Open(bucket.Options{
		URL: p.URL, Endpoint: p.Endpoint, Region: p.Region, KMSKey: p.KMSKey, Credentials: credentials,
	})
	if err != nil {
		return nil, &cluster.BackupProblem{Reason: cluster.BackupBucketNotFound, Message: err.Error()}
	}
	return b, nil
}

// ProblemOf returns an error of backups, or of their place, as programs and people are told.
func ProblemOf(err error) *cluster.BackupProblem {
	if p := (*cluster.BackupProblem)(nil); errors.As(err, &p) {
		return p
	}
	tell := func(reason cluster.BackupReason, advice string) *cluster.BackupProblem {
		return &cluster.BackupProblem{Reason: reason, Message: err.Error() + advice}
	}
	switch unreached := net.Error(nil); {
	case errors.Is(err, bucket.ErrNoBucket):
		return tell(cluster.BackupBucketNotFound, ": create it, or correct the backup URL")
	case errors.Is(err, bucket.ErrKMS):
		return tell(cluster.BackupCredentialsRefused, ": check the KMS key, and allow kms:GenerateDataKey and kms:Decrypt on it")
	case errors.Is(err, bucket.ErrRefused):
		return tell(cluster.BackupCredentialsRefused, ": use credentials with list, read, write and delete permissions on the "+
			"backup location")
	case errors.Is(err, bucket.ErrFull):
		return tell(cluster.BackupBucketFull, ": free some space, or keep fewer backups")
	case errors.Is(err, bucket.ErrWrongRegion):
		return tell(cluster.BackupBucketNotFound, ": set the bucket's region, or omit it so that it is detected")
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return tell(cluster.BackupCertificateUntrusted,
			": check the endpoint, or add the store's CA certificate as ca.crt to the Secret or directory with the credentials")
	case errors.As(err, &unreached):
		return tell(cluster.BackupBucketUnreachable, ": will retry")
	default:
		return tell(cluster.BackupFailed, "")
	}
}

// damaged returns the problem of a backup that is not what was written.
func damaged(name, format string, args ...any) error {
	return &cluster.BackupProblem{
		Reason: cluster.BackupDamaged,
		Message: fmt.Sprintf("backup %s is damaged: %s. Restore a different backup, and check whether a bucket lifecycle rule is "+
			"deleting objects",
			name, fmt.Sprintf(format, args...)),
	}
}

// tooNew returns the problem of a backup that only a later build can read.
func tooNew(name, version, why string) error {
	return &cluster.BackupProblem{
		Reason: cluster.BackupTooNew,
		Message: fmt.Sprintf("backup %s was written by ringkv %s, which is newer than this version (%s): restore it with that version or "+
			"a later one", name, version, why),
	}
}
