package backup

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// OpenLocation opens the bucket of a backup location. credentials is a directory with one file per key. If it is "",
// credentials are taken from the environment, and then from the identity of the pod or machine.
func OpenLocation(p cluster.BackupLocation, credentials string) (bucket.Bucket, error) {
	b, err := bucket.Open(bucket.Options{
		URL: p.URL, Endpoint: p.Endpoint, Region: p.Region, KMSKey: p.KMSKey, Credentials: credentials,
	})
	if err != nil {
		return nil, &cluster.BackupProblem{Reason: cluster.BackupBucketNotFound, Message: err.Error()}
	}
	return b, nil
}

// ProblemOf converts a backup or bucket error to a problem with a machine-readable reason and advice for the user.
func ProblemOf(err error) *cluster.BackupProblem {
	if p := (*cluster.BackupProblem)(nil); errors.As(err, &p) {
		return p
	}
	problem := func(reason cluster.BackupReason, advice string) *cluster.BackupProblem {
		return &cluster.BackupProblem{Reason: reason, Message: err.Error() + advice}
	}
	switch netErr := net.Error(nil); {
	case errors.Is(err, bucket.ErrNoBucket):
		return problem(cluster.BackupBucketNotFound, ": create it, or correct the backup URL")
	case errors.Is(err, bucket.ErrKMS):
		return problem(cluster.BackupCredentialsRefused, ": check the KMS key, and allow kms:GenerateDataKey and kms:Decrypt on it")
	case errors.Is(err, bucket.ErrAccessDenied):
		return problem(cluster.BackupCredentialsRefused, ": use credentials with list, read, write and delete permissions on the "+
			"backup location")
	case errors.Is(err, bucket.ErrFull):
		return problem(cluster.BackupBucketFull, ": free some space, raise the quota, or keep fewer backups")
	case errors.Is(err, bucket.ErrWrongRegion):
		return problem(cluster.BackupBucketNotFound, ": set the bucket's region, or omit it so that it is detected")
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return problem(cluster.BackupCertificateUntrusted,
			": check the endpoint, or add the store's CA certificate as ca.crt to the Secret or directory with the credentials")
	case errors.As(err, &netErr), errors.Is(err, bucket.ErrTokenService):
		return problem(cluster.BackupBucketUnreachable, ": will retry")
	default:
		return problem(cluster.BackupFailed, "")
	}
}

// DamageError is the error for a corrupt or partly missing backup. It wraps a *cluster.BackupProblem.
type DamageError struct {
	Backup, Cause string
	// LogIntactTo is set if only the archived log is damaged.
	LogIntactTo cluster.Millis
}

// Damaged returns a *DamageError for the named backup.
func Damaged(name, format string, args ...any) error {
	return &DamageError{Backup: name, Cause: fmt.Sprintf(format, args...)}
}

func (e *DamageError) Error() string { return e.Unwrap().Error() }

func (e *DamageError) Unwrap() error {
	return &cluster.BackupProblem{Reason: cluster.BackupDamaged, Message: fmt.Sprintf(
		"backup %s is damaged: %s. Restore a different backup, and check whether a bucket lifecycle rule is deleting objects", e.Backup, e.Cause)}
}

// DamageOf describes an error without advice, and reports whether it means that a backup is damaged.
func DamageOf(err error) (cause string, isDamage bool) {
	if d, ok := errors.AsType[*DamageError](err); ok {
		return d.Cause, true
	}
	return err.Error(), false
}

// TooNew returns the error for a backup that requires a newer version.
func TooNew(name, version, why string) error {
	return &cluster.BackupProblem{
		Reason: cluster.BackupTooNew,
		Message: fmt.Sprintf("backup %s was written by ringkv %s, which is newer than this version (%s): restore it with that version or "+
			"a later one", name, version, why),
	}
}

// ClassifyReadError converts an error caused by corruption or a newer format to a *cluster.BackupProblem. Other errors
// are returned unchanged.
func ClassifyReadError(m *Manifest, partition int, err error) error {
	switch {
	case errors.Is(err, store.ErrNewerFormat) || errors.Is(err, batch.ErrUnsupportedFormat) || errors.Is(err, command.ErrNotApplicable):
		return TooNew(m.Name, m.Version, err.Error())
	case errors.Is(err, store.ErrCorrupt) || errors.Is(err, batch.ErrMalformed) || errors.Is(err, ErrBadLog):
		return Damaged(m.Name, "partition %d: %v", partition, err)
	}
	return err
}
