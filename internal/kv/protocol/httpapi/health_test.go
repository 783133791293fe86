package httpapi_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

func TestClientPortDoesNotSayWhyItIsNotWritable(t *testing.T) {
	h := httpapi.WithWritable(http.NotFoundHandler(), func() (bool, string) { return false, "cannot read s3://private" })
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/writable", nil))
	require.Equal(t, http.StatusServiceUnavailable, w.Code)
	require.NotContains(t, w.Body.String(), "private")
}
