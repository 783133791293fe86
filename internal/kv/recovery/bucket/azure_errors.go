package bucket

import (
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
)

func azureStatus(err error) int {
	if r, ok := errors.AsType[*azcore.ResponseError](err); ok {
		return r.StatusCode
	}
	return 0
}

// translate also replaces the library's message, which is a dump of the response in many lines.
func (*azure) translate(err error) error {
	r, answered := errors.AsType[*azcore.ResponseError](err)
	if !answered {
		return err
	}
	var parsed struct{ Message string }
	body, _ := runtime.Payload(r.RawResponse)
	_ = xml.Unmarshal(body, &parsed)                   // the code may be all there is
	message, _, _ := strings.Cut(parsed.Message, "\n") // the request's ID and time follow
	answer := fmt.Errorf("status %d %.500q", r.StatusCode, strings.TrimSpace(r.ErrorCode+" "+message))
	switch {
	case bloberror.HasCode(err, bloberror.BlobNotFound):
		return ErrNotFound
	case r.StatusCode == http.StatusNotFound, bloberror.HasCode(err, bloberror.ContainerBeingDeleted):
		return fmt.Errorf("%w: %w", ErrNoBucket, answer)
	case r.StatusCode == http.StatusInsufficientStorage:
		return fmt.Errorf("%w: %w", ErrFull, answer)
	case r.StatusCode == http.StatusUnauthorized, r.StatusCode == http.StatusForbidden:
		return fmt.Errorf("%w: %w", ErrAccessDenied, answer)
	}
	return answer
}
