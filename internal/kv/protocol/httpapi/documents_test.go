package httpapi_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
)

func TestDocumentsAreReadAsJSON(t *testing.T) {
	t.Parallel()
	s, k := startWithUsers(t)
	restore := func(key, text string) string {
		encode := base64.StdEncoding.EncodeToString
		return fmt.Sprintf(`{"keys":[{"keyBase64":%q,"type":"json","valueBase64":%q}]}`, encode([]byte(key)), encode([]byte(text)))
	}
	large := "[" + strings.Repeat("12345,", 5000) + "0]"
	watch, err := s.kv.Watch(t.Context(), &kvv1.WatchRequest{Target: &kvv1.WatchRequest_Key{Key: []byte("small")}})
	require.NoError(t, err)
	defer watch.Close()
	require.True(t, watch.Receive())
	for _, c := range []struct{ method, path, body, answer string }{
		{"POST", "restore", restore("small", `{"a": 1.50}`), ""},
		{"POST", "restore", restore("large", large), ""},
		{"POST", "restore", restore("small", `{"a"`), "invalid JSON"},
		{"GET", "keys/small", "", `{"a":1.50}`},
		{"GET", "keys/large", "", large},
		{"GET", "keys?values=true", "", `{"key":"small","type":"json","value":"{\"a\":1.50}",`},
		{"GET", "keys?values=true&type=json", "", large},
		{"GET", "elements/small", "", "holds a JSON document"},
		{"DELETE", "elements/small?name=a", "", "holds a JSON document"},
		{"POST", "elements/small", `{"type":"set","elements":[{"name":"a"}]}`, "holds a JSON document"},
	} {
		_, answer := s.http(c.method, "/v1/"+c.path, c.body, "Content-Type: application/json")
		require.Contains(t, answer, c.answer, "%s %s", c.method, c.path)
	}
	for len(watch.Msg().Events) == 0 {
		require.True(t, watch.Receive(), watch.Err())
	}
	item := watch.Msg().Events[0].Item
	require.Equal(t, []any{kvv1.Type_TYPE_JSON, `{"a":1.50}`}, []any{item.Type, string(item.Value)})

	k.setUser("default", "~*", "+@all")
	k.setUser("joe", "~*", "+@all", "-@json")
	joe := "Authorization: " + basic("joe", "joe")
	head, _ := s.http("GET", "/v1/keys/small", "", joe)
	require.Equal(t, http.StatusForbidden, head.StatusCode)
	head, _ = s.http("POST", "/v1/restore", restore("small", "1"), joe, "Content-Type: application/json")
	require.Equal(t, http.StatusForbidden, head.StatusCode)
	_, listing := s.http("GET", "/v1/keys?values=true", "", joe)
	require.Empty(t, listing)
}
