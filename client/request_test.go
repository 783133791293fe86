package client_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func request(t *testing.T, c *client.Client, method, path, body string) (string, error) {
	response, err := c.Request(t.Context(), method, path, []byte(body))
	if err != nil {
		return "", err
	}
	defer response.Close()
	text, err := io.ReadAll(response)
	return string(text), err
}

func TestRequestHasTheDatabaseRetriesAndErrorsOfOtherCalls(t *testing.T) {
	t.Parallel()
	lost := new(atomic.Int64)
	n := nodetest.Start(t, nodetest.Options{Partitions: 1, Configure: func(n *nodetest.Node) { n.WrapAPI = dropResponses(lost) }})[0]
	first := connectTo(t, n)
	c := first.Database(3)
	lost.Store(2)
	_, err := request(t, c, http.MethodPost, "/v1/elements/list", `{"type":"list","elements":[{"value":"a"}]}`)
	require.NoError(t, err)
	require.Zero(t, lost.Load())
	page, err := request(t, first, http.MethodGet, "/v1/elements/list?db=3", "")
	require.NoError(t, err)
	require.Contains(t, page, `"length":1,`)

	for path, want := range map[string]error{
		"/v1/keys/list":                 client.ErrWrongType,
		"/v1/keys/list?consistency=any": client.ErrWrongType,
		"/v1/keys/list?db=0":            client.ErrNotFound,
		"/v1/nothing":                   client.ErrInvalid,
		"/v1/keys/%":                    client.ErrInvalid,
		"@elsewhere/v1/keys/list":       client.ErrInvalid,
	} {
		_, err = request(t, c, http.MethodGet, path, "")
		require.ErrorIs(t, err, want, path)
	}
}

// The node dies while it executes a write on a connection that has been used before, which net/http would repeat unnoticed.
func TestRequestThatKillsItsNodeHasUnknownOutcome(t *testing.T) {
	t.Parallel()
	node := httptest.NewUnstartedServer(nil)
	node.Config.Handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			_ = node.Listener.Close()
			panic(http.ErrAbortHandler)
		}
	})
	node.Start()
	defer node.Close()
	pick := func(context.Context, error) (string, error) { return node.Listener.Addr().String(), nil }
	c, err := client.NewWithOptions(client.Options{PickNode: pick, Timeout: 100 * time.Millisecond})
	require.NoError(t, err)
	_, err = request(t, c, http.MethodGet, "/v1/keys/k", "")
	require.NoError(t, err)
	_, err = request(t, c, http.MethodDelete, "/v1/keys/k", "")
	require.ErrorIs(t, err, client.ErrOutcomeUnknown)
}

func TestPickNodeIsAskedAgainOnlyAfterAFailure(t *testing.T) {
	ctx, dead := testContext(t), fixture.Address(t)
	var failures []error
	c, err := client.NewWithOptions(client.Options{PickNode: func(_ context.Context, failure error) (string, error) {
		failures = append(failures, failure)
		switch len(failures) {
		case 1:
			return "", client.ErrUnavailable
		case 2:
			return dead, nil
		}
		return address, nil
	}})
	require.NoError(t, err)
	defer c.Close()
	_, err = c.Put(ctx, "picked", []byte("v"))
	require.NoError(t, err)
	value, err := request(t, c, http.MethodGet, "/v1/keys/picked", "")
	require.NoError(t, err)
	require.Equal(t, "v", value)
	require.Len(t, failures, 3)
	require.NoError(t, errors.Join(failures[:2]...))
	require.ErrorContains(t, failures[2], dead)

	errGone := errors.New("the cluster is gone")
	c, err = client.NewWithOptions(client.Options{PickNode: func(context.Context, error) (string, error) { return "", errGone }})
	require.NoError(t, err)
	_, err = c.Get(ctx, "picked")
	require.Equal(t, errGone, err)
}
