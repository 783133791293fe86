package server_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/test/nodetest"
)

func TestUsageEstimatesAndRespectsPermissions(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{Partitions: 4})[0]
	admin := dialACLClient(t, n.Options.RESPAddress, "ACL SETUSER small on >pw ~small:* +@all")
	// The hash tag puts most keys in one partition, so that the other partitions are complete after one page.
	for prefix, keys := range map[string]int{"{big}:": 20_000, "small:": 100} {
		words := []string{"MSET"}
		for i := range keys {
			words = append(words, fmt.Sprint(prefix, i), "v")
		}
		require.Contains(t, admin.do(words...), "OK")
	}
	measure := func(user, query string) (result httpapi.UsageJSON) {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+n.Options.HTTPAddress+"/v1/usage?"+query, nil)
		require.NoError(t, err)
		r.SetBasicAuth(user, "pw")
		response, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		defer response.Body.Close()
		for lines := json.NewDecoder(response.Body); !result.Done; {
			require.NoError(t, lines.Decode(&result))
		}
		return result
	}
	estimate := measure("default", "within=1ns")
	require.Less(t, estimate.Scanned, 1.0)
	require.InEpsilon(t, 20_000, estimate.Prefixes[0].Keys, 0.25)
	require.Less(t, estimate.Keys-estimate.Prefixes[0].Keys, uint64(300), "complete partitions are not extrapolated")

	own := measure("small", "within=1h")
	require.InDelta(t, 1, own.Scanned, 0)
	require.EqualValues(t, 100, own.Keys)
	require.Equal(t, []httpapi.PrefixUsageJSON{{Prefix: new("small:"), Keys: 100, Bytes: own.Bytes}}, own.Prefixes)
}
