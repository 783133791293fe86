package apiclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/stretchr/testify/require"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
	"github.com/ringkv/ringkv/internal/respclient"
)

// clientOf returns a client for a cluster whose nodes have the given handlers.
func clientOf(t *testing.T, handlers ...http.Handler) *Client {
	seen := targettest.Observe(len(handlers), 1, 1)
	for i, handler := range handlers {
		node := httptest.NewUnstartedServer(handler)
		node.Config.Protocols = new(http.Protocols)
		node.Config.Protocols.SetHTTP1(true)
		node.Config.Protocols.SetUnencryptedHTTP2(true)
		node.Start()
		t.Cleanup(node.Close)
		seen.Nodes[i].Addresses = map[target.Port]string{target.HTTP: node.Listener.Addr().String()}
	}
	return &Client{
		Target: &targettest.Target{Observation: seen},
		Login:  func(context.Context) (respclient.Login, error) { return respclient.Login{Password: "secret"}, nil },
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
		done     = respond(http.StatusNoContent, "")
		noLeader = respond(http.StatusServiceUnavailable, `{"code":"unavailable","reason":"NOT_EXECUTED","message":"no leader"}`)
		standby  = respond(http.StatusServiceUnavailable,
			`{"code":"unavailable","reason":"NOT_EXECUTED","message":"`+command.NotPrimaryText+`"}`)
		full       = respond(http.StatusInsufficientStorage, `{"code":"resource_exhausted","reason":"OUT_OF_MEMORY","message":"full"}`)
		undecided  = respond(http.StatusConflict, `{"code":"aborted","reason":"OUTCOME_UNKNOWN","message":"leader lost"}`)
		resultLost = respond(http.StatusConflict, `{"code":"aborted","reason":"OUTCOME_UNKNOWN","message":"result lost","executed":true}`)
		oldNode    = respond(http.StatusNotFound, `{"code":"unimplemented","reason":"INVALID","message":"unknown path"}`)
		badGateway = respond(http.StatusBadGateway, "<html>")
		redirect   = http.RedirectHandler("/elsewhere", http.StatusTemporaryRedirect).ServeHTTP
		hangUp     = func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
	)
	const (
		unknown     = "the outcome is unknown: the write may or may not have been applied; read the key before you retry"
		whileItMay  = 0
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
		"unknown to the node":       {answers{oldNode}, 1, "the node's version does not support this request: upgrade all nodes", nil},
		"never accepted":            {answers{noLeader}, whileItMay, notAccepted + ": no leader", target.ErrNoNode},
		"not the primary":           {answers{standby}, 1, command.NotPrimaryText, nil},
		"not accepted again":        {answers{undecided, noLeader}, whileItMay, unknown + " (leader lost)", target.ErrOutcomeUnknown},
		"no longer the primary":     {answers{undecided, standby}, 2, unknown + " (leader lost)", target.ErrOutcomeUnknown},
		"refused after a lost call": {answers{undecided, full}, whileItMay, unknown + " (leader lost)", target.ErrOutcomeUnknown},
		"failed at a proxy":         {answers{badGateway, noLeader}, whileItMay, unknown + " (502 Bad Gateway)", target.ErrOutcomeUnknown},
		"executed without a result": {answers{resultLost}, 1, unknown + " (result lost)", target.ErrOutcomeUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node := &script{answers: test.answers}
			c := clientOf(t, node)
			if test.requests == whileItMay {
				c.retryTimeout = 200 * time.Millisecond
			}
			err := c.Write(t.Context(), http.MethodPost, "/v1/elements/list", []byte("{}"))
			if test.want == "" {
				require.NoError(t, err)
			} else {
				require.EqualError(t, err, test.want)
			}
			if test.is != nil {
				require.ErrorIs(t, err, test.is)
			}
			node.mu.Lock()
			defer node.mu.Unlock()
			require.NotEmpty(t, node.keys[0])
			require.Equal(t, slices.Repeat(node.keys[:1], cmp.Or(test.requests, len(node.keys))), node.keys)
		})
	}
}

func TestRefusedLoginIsNotTriedAgain(t *testing.T) {
	c, logins := clientOf(t, respond(http.StatusOK, "")), 0
	c.Login = func(context.Context) (respclient.Login, error) {
		logins++
		return respclient.Login{}, respclient.ServerError("WRONGPASS")
	}
	_, _, err := c.Get(t.Context(), "k")
	require.Equal(t, respclient.ServerError("WRONGPASS"), err)
	require.Equal(t, 1, logins)
}

func TestTruncatedResponseIsReadAgain(t *testing.T) {
	cut, whole := respond(http.StatusOK, `{"type":"li`), respond(http.StatusOK, `{"type":"list"}`)
	page, err := clientOf(t, cut, whole).ReadPage(t.Context(), "list", "")
	require.NoError(t, err)
	require.Equal(t, "list", page.Type)

	_, err = clientOf(t, cut).ReadPage(t.Context(), "list", "")
	require.ErrorIs(t, err, ErrTruncated)
}

// closingNode sends each watch one message, whose token is the request's token and the login, and then ends it.
type closingNode struct {
	kvv1connect.UnimplementedKVHandler
}

func (closingNode) Watch(ctx context.Context, r *kvv1.WatchRequest, stream *connect.ServerStream[kvv1.WatchResponse]) error {
	call, _ := connect.CallInfoForHandlerContext(ctx)
	if call.RequestHeader().Get("Connect-Timeout-Ms") != "" {
		return connect.NewError(connect.CodeInvalidArgument, errors.New("the node would end the watch early"))
	}
	user, password, _ := (&http.Request{Header: call.RequestHeader()}).BasicAuth()
	return stream.Send(&kvv1.WatchResponse{ResumeToken: fmt.Appendf(r.GetResumeToken(), "[%s:%s]", user, password)})
}

func TestWatchResumesOnAnotherNode(t *testing.T) {
	_, node := kvv1connect.NewKVHandler(closingNode{})
	var log []string
	errEnough := errors.New("enough")
	receive := func(m *kvv1.WatchResponse) error {
		log = append(log, string(m.GetResumeToken()))
		if len(log) > 1 {
			return errEnough
		}
		return nil
	}
	c := clientOf(t, node, respond(http.StatusBadGateway, ""))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err := c.Watch(ctx, &kvv1.WatchRequest{}, receive, func(err error) { log = append(log, err.Error()) })
	require.ErrorIs(t, err, errEnough)
	require.Equal(t, []string{"[default:secret]", "not executed: the node closed the watch", "[default:secret][default:secret]"}, log)
}
