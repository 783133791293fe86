package apiclient

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"
	"github.com/stretchr/testify/require"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
	"github.com/ringkv/ringkv/internal/respclient"
)

// clientOf returns a client whose requests all reach handler, through a network in memory.
func clientOf(t *testing.T, handler http.Handler) *Client {
	seen := targettest.Observe(1, 1, 1)
	seen.Nodes[0].Addresses = map[target.Port]string{target.HTTP: "n1:8080"}
	return &Client{
		Target:   &targettest.Target{Observation: seen},
		Login:    func(context.Context) (respclient.Login, error) { return respclient.Login{Password: "secret"}, nil },
		Endpoint: &Endpoint{"http://n1:8080", httptest.NewTestServer(t, handler).Client().Transport},
	}
}

// script answers each request with the next of its answers, and the rest with the last one.
type script struct {
	answers []http.HandlerFunc

	mu   sync.Mutex
	keys []string // the idempotency key of each request
}

func (s *script) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keys = append(s.keys, r.Header.Get("Idempotency-Key"))
	s.answers[min(len(s.keys), len(s.answers))-1](w, r)
}

func respond(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

func TestWriteReportsWhetherItMayHaveBeenExecuted(t *testing.T) {
	type answers = []http.HandlerFunc
	var (
		done       = respond(http.StatusNoContent, "")
		noLeader   = respond(http.StatusServiceUnavailable, `{"reason":"NOT_EXECUTED","message":"no leader"}`)
		full       = respond(http.StatusInsufficientStorage, `{"reason":"OUT_OF_MEMORY","message":"full"}`)
		undecided  = respond(http.StatusConflict, `{"reason":"OUTCOME_UNKNOWN","message":"leader lost"}`)
		resultLost = respond(http.StatusConflict, `{"reason":"OUTCOME_UNKNOWN","message":"result lost","executed":true}`)
		badGateway = respond(http.StatusBadGateway, "<html>")
		redirect   = http.RedirectHandler("/elsewhere", http.StatusTemporaryRedirect).ServeHTTP
		hangUp     = func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
	)
	const (
		unknown     = "the outcome is unknown: the write may or may not have been applied; read the key before you retry"
		whileItMay  = int(RetryTimeout/RetryInterval) + 2
		notAccepted = "no node accepted the command"
	)
	for name, test := range map[string]struct {
		answers  answers
		requests int
		want     string
		is       error
	}{
		"executed in the end":       {answers{hangUp, undecided, noLeader, done}, 4, "", nil},
		"refused":                   {answers{noLeader, full}, 2, "full", nil},
		"redirected":                {answers{redirect}, 1, "307 Temporary Redirect", nil},
		"never accepted":            {answers{noLeader}, whileItMay, notAccepted + ": no leader", target.ErrNoNode},
		"not accepted again":        {answers{undecided, noLeader}, whileItMay, unknown + " (no leader)", target.ErrOutcomeUnknown},
		"refused after a lost call": {answers{hangUp, full}, 2, unknown + " (full)", target.ErrOutcomeUnknown},
		"failed at a proxy":         {answers{badGateway, noLeader}, whileItMay, unknown + " (no leader)", target.ErrOutcomeUnknown},
		"executed without a result": {answers{resultLost}, 1, unknown + " (result lost)", target.ErrOutcomeUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				node := &script{answers: test.answers}
				err := clientOf(t, node).Write(t.Context(), http.MethodPost, ElementsPath("list"), []byte("{}"))
				if test.want == "" {
					require.NoError(t, err)
				} else {
					require.EqualError(t, err, test.want)
				}
				if test.is != nil {
					require.ErrorIs(t, err, test.is)
				}
				require.NotEmpty(t, node.keys[0])
				require.Equal(t, slices.Repeat(node.keys[:1], test.requests), node.keys)
			})
		})
	}
}

func TestTruncatedResponseIsReadAgain(t *testing.T) {
	cut, whole := respond(http.StatusOK, `{"type":"li`), respond(http.StatusOK, `{"type":"list"}`)
	page, err := clientOf(t, &script{answers: []http.HandlerFunc{cut, whole}}).ReadPage(t.Context(), "list", "")
	require.NoError(t, err)
	require.Equal(t, "list", page.Type)

	_, err = clientOf(t, &script{answers: []http.HandlerFunc{cut}}).ReadPage(t.Context(), "list", "")
	require.ErrorIs(t, err, ErrTruncated)
}

// fadingNode sends each watch one message, whose token extends the request's token, and then nothing.
type fadingNode struct {
	kvv1connect.UnimplementedKVHandler
}

func (fadingNode) Watch(ctx context.Context, r *kvv1.WatchRequest, stream *connect.ServerStream[kvv1.WatchResponse]) error {
	err := stream.Send(&kvv1.WatchResponse{ResumeToken: append(r.GetResumeToken(), 'x')})
	<-ctx.Done()
	return err
}

func TestWatchResumesAfterSilenceButWaitsForItsReceiver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, node := kvv1connect.NewKVHandler(fadingNode{})
		var logins, tokens []string
		c := clientOf(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			user, password, _ := r.BasicAuth()
			logins = append(logins, user+":"+password)
			node.ServeHTTP(w, r)
		}))
		errEnough := errors.New("enough")
		receive := func(m *kvv1.WatchResponse) error {
			tokens = append(tokens, string(m.GetResumeToken()))
			if len(tokens) == 2 {
				return errEnough
			}
			time.Sleep(time.Minute)
			return nil
		}
		start := time.Now()
		var retriedAt []time.Duration
		err := c.Watch(t.Context(), &kvv1.WatchRequest{}, receive, func(error) { retriedAt = append(retriedAt, time.Since(start)) })
		require.ErrorIs(t, err, errEnough)
		require.Equal(t, []string{"x", "xx"}, tokens)
		require.Equal(t, []time.Duration{time.Minute + 15*time.Second}, retriedAt)
		require.Equal(t, []string{"default:secret", "default:secret"}, logins)
	})
}
