package client

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"
	"github.com/stretchr/testify/require"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
)

// fadingNode sends each watch some messages without changes, and then nothing. Each token extends the one before it.
type fadingNode struct {
	kvv1connect.UnimplementedKVHandler

	messages int
}

func (n fadingNode) Watch(ctx context.Context, r *kvv1.WatchRequest, stream *connect.ServerStream[kvv1.WatchResponse]) error {
	token := r.GetResumeToken()
	for range n.messages {
		token = append(token, 'x')
		if err := stream.Send(&kvv1.WatchResponse{ResumeToken: token}); err != nil {
			return err
		}
	}
	<-ctx.Done()
	return nil
}

// clientInMemory returns a client whose calls reach node through a network in memory.
func clientInMemory(t *testing.T, node kvv1connect.KVHandler) *Client {
	c, err := New("n1:8080")
	require.NoError(t, err)
	_, handler := kvv1connect.NewKVHandler(node)
	c.rpc = httptest.NewTestServer(t, handler).Client()
	return c
}

func TestWatchResumesAfterSilenceButWaitsForItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		arrived := map[string]time.Duration{}
		for m, err := range clientInMemory(t, fadingNode{messages: 1}).WatchMessages(t.Context(), &kvv1.WatchRequest{}) {
			require.NoError(t, err)
			arrived[string(m.GetResumeToken())] = time.Since(start)
			if len(arrived) == 2 {
				break
			}
			time.Sleep(time.Minute)
		}
		require.Equal(t, map[string]time.Duration{"x": 0, "xx": time.Minute + silenceLimit + backoff.Delay}, arrived)
	})
}

// A key can stay unchanged through more restarts than a watch may fail in a row.
func TestWatchWithoutChangesEndsOnlyIfNoNodeServesIt(t *testing.T) {
	watch := func(t *testing.T, node fadingNode) error {
		for m, err := range clientInMemory(t, node).WatchMessages(t.Context(), &kvv1.WatchRequest{}) {
			if err != nil || strings.Count(string(m.GetResumeToken()), "x") > 10*maxFailures {
				return err
			}
		}
		return nil
	}
	synctest.Test(t, func(t *testing.T) {
		require.NoError(t, watch(t, fadingNode{messages: 2}))
		require.ErrorIs(t, watch(t, fadingNode{messages: 1}), ErrUnavailable)
	})
}
