package httpapi_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// fakeHistory is a backend with a single historical state of two partitions.
type fakeHistory struct {
	*userBackend
	at     cluster.Millis
	parts  [2]*store.Store
	layout ring.Layout
}

func (h *fakeHistory) At(_ context.Context, at cluster.Millis) (httpapi.HistoricalView, error) {
	if at != h.at {
		return nil, errors.New("that moment is not covered")
	}
	return h, nil
}

func (h *fakeHistory) SlotMap() *ring.SlotMap { return ring.NewSlotMap(len(h.parts), ring.History{}) }

func (h *fakeHistory) Layout() ring.Layout { return h.layout }

func (h *fakeHistory) WithStore(_ context.Context, partition uint32, _ string, visit func(*store.Store)) error {
	visit(h.parts[partition])
	return nil
}

// TestHistoricalReadsUseCurrentPermissions checks that a historical read uses the partition layout and expiry times of
// that moment, but the caller's current permissions.
func TestHistoricalReadsUseCurrentPermissions(t *testing.T) {
	t.Parallel()
	_, k := startWithUsers(t)
	k.setUser("all", "~*", "+@all")
	k.setUser("reader", "%R~app:*", "+get", "+scan")
	k.setUser("default", "off")
	const instant = "2026-12-21T14:03:00Z"
	h := &fakeHistory{userBackend: k, at: 1_797_861_780_000, parts: [2]*store.Store{store.New(1), store.New(1)}}
	for _, s := range h.parts { // write to both, since either may own a key's slot
		s.Set([]byte("app:1"), []byte("then"), int64(h.at)+1)
		s.Set([]byte("app:over"), []byte("x"), int64(h.at)-1)
		s.Set([]byte("secret"), []byte("s"), 0)
		s.Set(ring.Spread.AppendStoredKey(nil, 9, []byte("app:1")), []byte("of 9"), 0)
	}
	server := httptest.NewServer(httpapi.NewAPIServer(h, nil).Handler)
	t.Cleanup(server.Close)
	// At that time, database 0 may have been single-partition.
	whole := &fakeHistory{userBackend: k, at: h.at, parts: [2]*store.Store{store.New(1), store.New(1)}, layout: ring.Whole}
	whole.parts[0].Set(ring.Whole.AppendStoredKey(nil, 0, []byte("app:1")), []byte("in one piece"), 0)
	other := httptest.NewServer(httpapi.NewAPIServer(whole, nil).Handler)
	t.Cleanup(other.Close)
	for _, test := range []struct {
		method, path, user string
		status             int
		body               string
	}{
		{"GET", instant + "/keys/app:1", "all", 200, "then"},
		{"GET", instant + "/keys/app:over", "all", 404, "no such key"},
		{"GET", instant + "/keys/app:1", "reader", 200, "then"},
		{"GET", instant + "/keys/secret", "reader", 403, "key"},
		{"GET", instant + "/keys/secret", "", 401, ""},
		{"GET", "whole/" + instant + "/keys/app:1", "reader", 200, "in one piece"},
		{"GET", "whole/" + instant + "/keys?values=true", "reader", 200, `"key":"app:1","value":"in one piece"`},
		{"GET", instant + "/keys?values=true", "reader", 200, `"value":"then"`},
		{"GET", instant + "/keys/app:1?db=9", "reader", 200, "of 9"},
		{"GET", instant + "/keys?db=9&values=true", "reader", 200, `"key":"app:1","value":"of 9"`},
		{"GET", instant + "/elements/app:1", "all", 412, "string"},
		{"GET", "2026-12-21T14:04:00Z/keys/app:1", "all", 400, "that moment is not covered"},
		{"GET", "yesterday/keys/app:1", "all", 400, "followed by a timestamp"},
		{"GET", instant + "/watch", "all", 400, "only keys, elements, functions and indexes"},
		{"PUT", instant + "/keys/app:1", "all", 405, ""},
	} {
		url := server.URL
		path, isWhole := strings.CutPrefix(test.path, "whole/")
		if isWhole {
			url = other.URL
		}
		r, err := http.NewRequestWithContext(t.Context(), test.method, url+"/v1/past/"+path, nil)
		require.NoError(t, err)
		if test.user != "" {
			r.SetBasicAuth(test.user, test.user)
		}
		response, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		body, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		require.Equal(t, test.status, response.StatusCode, "%s %s: %s", test.method, test.path, body)
		require.Contains(t, string(body), test.body, test.path)
		if test.user == "reader" {
			require.NotContains(t, string(body), "secret\"", test.path)
		}
	}
}
