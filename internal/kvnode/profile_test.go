package kvnode

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProfilesAreServedInPprofFormat(t *testing.T) {
	h := profileHandler()
	get := func(path string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		return w
	}
	for _, profile := range []string{"heap", "goroutine", "mutex", "block", "allocs"} {
		w := get("/debug/pprof/" + profile)
		require.Equal(t, http.StatusOK, w.Code, profile)
		require.Equal(t, []byte{0x1f, 0x8b}, w.Body.Bytes()[:2], "%s is gzipped, as go tool pprof expects", profile)
	}
}
