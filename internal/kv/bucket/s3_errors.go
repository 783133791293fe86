package bucket

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"
)

// errorsByCode maps the error codes of S3 and compatible stores to the package's errors.
var kinds = map[string]error{
	"NoSuchKey":    ErrNotFound,
	"NoSuchBucket": ErrNoBucket,

	"AccessDenied":                 ErrRefused,
	"AccountProblem":               ErrRefused,
	"AllAccessDisabled":            ErrRefused,
	"AuthorizationHeaderMalformed": ErrRefused, // unless it is about the region
	"ExpiredToken":                 ErrRefused,
	"InvalidAccessKeyId":           ErrRefused,
	"InvalidToken":                 ErrRefused,
	"SignatureDoesNotMatch":        ErrRefused,
	"TokenRefreshRequired":         ErrRefused,

	"InsufficientCapacity":           ErrFull,
	"QuotaExceeded":                  ErrFull, // Ceph
	"XMinioAdminBucketQuotaExceeded": ErrFull,
	"XMinioStorageFull":              ErrFull,
}

// wrapError maps an S3 error to one of the package's errors.
func (s *s3) explain(name string, err error) error {
	if err == nil {
		return nil
	}
	r := minio.ToErrorResponse(err)
	switch kind := kindOf(r); {
	case kind == nil:
		return fmt.Errorf("%s: %w", s, err)
	case errors.Is(kind, ErrNotFound):
		return fmt.Errorf("%s: %w: %s", s, kind, name)
	case errors.Is(kind, ErrRefused):
		return fmt.Errorf("%s: %w: %s, %s", s, kind, quote(r), s.who())
	case errors.Is(kind, ErrWrongRegion) && r.Region != "":
		return fmt.Errorf("%s: %w, the bucket is in %s: %s", s, kind, r.Region, quote(r))
	default:
		return fmt.Errorf("%s: %w: %s", s, kind, quote(r))
	}
}

func kindOf(r minio.ErrorResponse) error {
	switch kind := kinds[r.Code]; {
	case isWrongRegion(r):
		return ErrWrongRegion
	case strings.HasPrefix(r.Code, "KMS.") && r.Code != "KMS.ThrottlingException",
		errors.Is(kind, ErrRefused) && strings.Contains(r.Message, "kms:"):
		return ErrKMS
	case kind == nil && r.StatusCode == http.StatusInsufficientStorage:
		return ErrFull
	default:
		return kind
	}
}

func isWrongRegion(r minio.ErrorResponse) bool {
	switch r.Code {
	case "PermanentRedirect", "InvalidRegion", "IllegalLocationConstraintException":
		return true
	case "AuthorizationHeaderMalformed":
		return r.Region != "" || strings.Contains(r.Message, "region")
	}
	return false
}

// quote returns the store's error code and message.
func quote(r minio.ErrorResponse) string {
	if r.Message == "" {
		return r.Code
	}
	return fmt.Sprintf("%s %.500q", r.Code, r.Message)
}

// describeCredentials names the access key in use. It never includes the secret.
func (s *s3) who() string {
	v, err := s.regional.current.Load().GetCreds()
	if err != nil || v.AccessKeyID == "" {
		return "no credentials were found"
	}
	return "access key " + v.AccessKeyID
}
