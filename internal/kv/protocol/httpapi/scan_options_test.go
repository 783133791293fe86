package httpapi_test

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

func TestListFiltersByPatternAndType(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	for _, path := range []string{"user:1", "user:2", "user:10", "cart:1", "a*b", "a%5C", "axb", "?key=", "user:3?db=2"} {
		head, body := s.http("PUT", "/v1/keys/"+path, "v")
		require.Equal(t, http.StatusCreated, head.StatusCode, body)
	}
	s.http("PUT", "/v1/elements/user:h", `{"type":"hash","elements":[{"name":"f","value":"v"}]}`)
	list := func(query string) (keys []string, pages int) {
		for page := ""; pages == 0 || page != ""; pages++ {
			head, body := s.http("GET", "/v1/keys?"+query+"&page="+page, "")
			require.Equal(t, http.StatusOK, head.StatusCode, body)
			page = ""
			for line := range strings.Lines(body) {
				var l struct{ Key, Page string }
				require.NoError(t, json.Unmarshal([]byte(line), &l), line)
				if page = l.Page; page == "" {
					keys = append(keys, l.Key)
				}
			}
		}
		return keys, pages
	}
	for query, want := range map[string][]string{
		"match=user:?":                     {"user:1", "user:2", "user:h"},
		"match=user:?&limit=1":             {"user:1", "user:2", "user:h"},
		"match=user:?&type=string":         {"user:1", "user:2"},
		"match=user:?&db=2":                {"user:3"},
		"match=*:1":                        {"user:1", "cart:1"},
		"match=*:1&prefix=cart":            {"cart:1"},
		"match=[uc]???:1":                  {"user:1", "cart:1"},
		"match=user:1":                     {"user:1"},
		"match=" + url.QueryEscape(`a\*b`): {"a*b"},
		"match=" + url.QueryEscape(`a\`):   {`a\`},
		"match=*&type=string":              {"user:1", "user:2", "user:10", "cart:1", "a*b", `a\`, "axb", ""},
		"type=hash&values=true":            {"user:h"},
		"type=sorted_set":                  nil,
	} {
		keys, _ := list(query)
		require.ElementsMatch(t, want, keys, query)
	}
	keys, pages := list("match=cart*&within=1ns")
	require.Equal(t, []string{"cart:1"}, keys)
	require.GreaterOrEqual(t, pages, 4, "each page ends after one step of the scan, even without a key")

	for query, want := range map[string]string{
		"type=zset": "sorted_set", "within=1": "500ms", "within=-1s": "positive", "match=" + strings.Repeat("*", httpapi.MaxKeyBytes+1): "limit",
	} {
		head, body := s.http("GET", "/v1/keys?"+query, "")
		require.Equal(t, http.StatusBadRequest, head.StatusCode, body)
		require.Contains(t, body, want)
	}
}

func TestMemoryUsageOfManyKeys(t *testing.T) {
	t.Parallel()
	s, k := startWithUsers(t)
	s.http("PUT", "/v1/keys/a", strings.Repeat("v", 5000))
	s.http("PUT", "/v1/keys/b", "v")
	s.http("PUT", "/v1/keys/c?db=3", "v")
	const abc = `{"keysBase64":["YQ==","Yg==","Yw=="]}`
	sizes := func(query string, headers ...string) []int {
		head, body := s.http("POST", httpapi.MemoryUsageResource+query, abc, headers...)
		require.Equal(t, http.StatusOK, head.StatusCode, body)
		var r struct{ Bytes []int } // null becomes 0
		require.NoError(t, json.Unmarshal([]byte(body), &r))
		return r.Bytes
	}
	all := sizes("")
	require.InDelta(t, 5500, all[0], 500)
	require.InDelta(t, 100, all[1], 99)
	require.Zero(t, all[2])
	require.Zero(t, sizes("?db=3")[0])
	require.Positive(t, sizes("?db=3")[2])

	k.setUser("reader", "~b", "+@read")
	require.Equal(t, []int{0, all[1], 0}, sizes("", "Authorization: "+basic("reader", "reader")))
	k.setUser("getter", "~*", "+get")
	head, body := s.http("POST", httpapi.MemoryUsageResource, abc, "Authorization: "+basic("getter", "getter"))
	require.Equal(t, http.StatusForbidden, head.StatusCode, body)

	for _, bad := range []string{``, `{"keys":["a"]}`, `{"keysBase64":[""` + strings.Repeat(`,""`, httpapi.MaxMemoryUsageKeys) + `]}`} {
		head, body := s.http("POST", httpapi.MemoryUsageResource, bad)
		require.Equal(t, http.StatusBadRequest, head.StatusCode, body)
	}
}
