package bucket

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"
)

// errorsByCode maps the error codes of S3 and compatible stores to the package's errors.
var errorsByCode = map[string]error{
	"NoSuchKey":    ErrNotFound,
	"NoSuchBucket": ErrNoBucket,

	"AccessDenied":                 ErrAccessDenied,
	"AccountProblem":               ErrAccessDenied,
	"AllAccessDisabled":            ErrAccessDenied,
	"AuthorizationHeaderMalformed": ErrAccessDenied, // unless it is about the region
	"ExpiredToken":                 ErrAccessDenied,
	"InvalidAccessKeyId":           ErrAccessDenied,
	"InvalidToken":                 ErrAccessDenied,
	"SignatureDoesNotMatch":        ErrAccessDenied,
	"TokenRefreshRequired":         ErrAccessDenied,

	"InsufficientCapacity":           ErrFull,
	"QuotaExceeded":                  ErrFull, // Ceph
	"XMinioAdminBucketQuotaExceeded": ErrFull,
	"XMinioStorageFull":              ErrFull,
}

func (s *s3) translate(err error) error {
	r := minio.ToErrorResponse(err)
	switch kind := kindOf(r); {
	case kind == nil:
		return err
	case errors.Is(kind, ErrAccessDenied):
		return fmt.Errorf("%w: %s, %s", kind, quote(r), s.describeCredentials())
	case errors.Is(kind, ErrWrongRegion) && r.Region != "":
		return fmt.Errorf("%w, the bucket is in %s: %s", kind, r.Region, quote(r))
	default:
		return fmt.Errorf("%w: %s", kind, quote(r))
	}
}

func kindOf(r minio.ErrorResponse) error {
	switch kind := errorsByCode[r.Code]; {
	case isWrongRegion(r):
		return ErrWrongRegion
	case strings.HasPrefix(r.Code, "KMS.") && r.Code != "KMS.ThrottlingException",
		errors.Is(kind, ErrAccessDenied) && strings.Contains(r.Message, "kms:"):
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

// refusesPathStyle reports whether the store wants the bucket's name in the host name. There is no standard error for that.
func refusesPathStyle(r minio.ErrorResponse) bool {
	switch r.Code {
	case "PathStyleDomainForbidden", "SecondLevelDomainForbidden", "InvalidPathAccess": // Tencent COS, Alibaba OSS, Volcengine TOS
		return true
	}
	return strings.Contains(strings.ToLower(r.Message), "virtual host")
}

// quote returns the store's error code and message.
func quote(r minio.ErrorResponse) string {
	if r.Message == "" {
		return r.Code
	}
	return fmt.Sprintf("%s %.500q", r.Code, r.Message)
}

// describeCredentials names the access key in use. It never includes the secret.
func (s *s3) describeCredentials() string {
	v, err := s.regional.current.Load().GetCreds()
	if err != nil || v.AccessKeyID == "" {
		return "no credentials were found"
	}
	return "access key " + v.AccessKeyID
}
