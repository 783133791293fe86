package httpapi_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
)

// TestPagesAreFullAndDisjointUnderChurn checks that each page has the requested size and each stable key is returned
// once, while other keys are added and deleted so that the cursor boundaries change.
func TestPagesAreFullAndDisjointUnderChurn(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 2, 1)[0]
	const stay, pass, limit = 500, 6000, 7
	change := func(prefix string, n int, operation func(key string) *kvv1.Operation) {
		var ops []*kvv1.Operation
		for i := range n {
			ops = append(ops, operation(fmt.Sprint(prefix, i)))
		}
		_, err := s.kv.Batch(t.Context(), &kvv1.BatchRequest{Operations: ops})
		require.NoError(t, err)
	}
	add := func(key string) *kvv1.Operation {
		return &kvv1.Operation{Operation: &kvv1.Operation_Put{Put: put(key, "v")}}
	}
	remove := func(key string) *kvv1.Operation {
		return &kvv1.Operation{Operation: &kvv1.Operation_Delete{Delete: &kvv1.DeleteRequest{Key: []byte(key)}}}
	}
	change("stay/", stay, add)
	change("pass/", pass, add)
	seen, passing := map[string]int{}, true
	for page, pages := "", 0; ; pages++ {
		_, body := s.http("GET", fmt.Sprintf("/v1/keys?prefix=stay/&limit=%d&page=%s", limit, page), "")
		page = ""
		keys := 0
		for line := range strings.Lines(body) {
			var l struct{ Key, Page string }
			require.NoError(t, json.Unmarshal([]byte(line), &l), line)
			if page = l.Page; page == "" {
				seen[l.Key]++
				keys++
			}
		}
		if page == "" {
			break
		}
		require.Equal(t, limit, keys)
		if pages%5 == 4 {
			if passing = !passing; passing {
				change("pass/", pass, add)
			} else {
				change("pass/", pass, remove)
			}
		}
	}
	require.Len(t, seen, stay)
	for key, times := range seen {
		require.Equal(t, 1, times, key)
	}
}
