package httpapi_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"connectrpc.com/connect"
	"github.com/stretchr/testify/require"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

const createIndex = `PUT indexes/i {"prefixes":["app:"],"fields":[{"name":"f","type":"tag"}]}`

// documentRequests succeed in this order, each with the permission for its commands.
var documentRequests = []struct {
	commands, request string
	status            int
}{
	{"json.set", "PUT documents/app:1 {}", 201},
	{"json.merge expire", "PATCH documents/app:1?ttl=1h {}", 200},
	{"json.get", "GET documents/app:1", 200},
	{"json.del", "DELETE documents/app:1", 200},
	{"ft.create", createIndex, 201},
	{"ft.info", "GET indexes/i", 200},
	{"ft.search", "POST indexes/i/search {}", 200},
	{"ft.aggregate", "POST indexes/i/aggregate {}", 200},
	{"ft.dropindex", "DELETE indexes/i?keys=delete", 200},
}

func (b *userBackend) IndexService() indexapi.Service { return b.Indexes() }

func TestDocumentsAndSearchNeedThePermissionsOfTheirCommands(t *testing.T) {
	t.Parallel()
	s, k := startWithUsers(t)
	k.setUser("default", "~*", "+@all")
	as := func(rules string) string {
		k.setUser("joe", strings.Fields(rules)...)
		return "Authorization: " + basic("joe", "joe")
	}
	for _, c := range documentRequests {
		s.expect(c.request, 401, "NOAUTH")
		s.expect(c.request, 403, "NOPERM", as("~app:2* +@all"))
		s.expect(c.request, 403, "NOPERM", as("~* +@all db=1"))
		for name := range strings.FieldsSeq(c.commands) {
			s.expect(c.request, 403, name, as("~* +@all -"+name))
		}
		s.expect(c.request, c.status, "{", as("~app:* +"+strings.ReplaceAll(c.commands, " ", " +")))
	}
	reader := as("%R~app:* +@all")
	s.expect(createIndex, 201, "created", reader)
	s.expect("DELETE indexes/i?keys=delete", 403, "NOPERM", reader)
	s.expect("PUT documents/app:1 {}", 403, "NOPERM", reader)

	indexes := kvv1connect.NewIndexesClient(http.DefaultClient, s.url(""), connect.WithGRPCWeb())
	_, err := indexes.ListIndexes(t.Context(), &kvv1.ListIndexesRequest{})
	require.ErrorContains(t, err, "unauthenticated: authentication required")
	for keys, want := range map[string][]string{"~app:*": {"i"}, "~app:2*": nil} {
		k.setUser("joe", keys, "+ft._list")
		list, err := indexes.ListIndexes(withAuth(t.Context(), basic("joe", "joe")), &kvv1.ListIndexesRequest{})
		require.NoError(t, err)
		require.Equal(t, want, list.Indexes)
	}
}

// fullBackend is a node with the given indexes, and no room for data.
type fullBackend struct {
	budgetedBackend
	indexes indexapi.Service
}

func (b fullBackend) IndexService() indexapi.Service { return b.indexes }
func (fullBackend) IsStandby() bool                  { return false }
func (fullBackend) DataHeadroom() int64              { return 0 }

// serveIndexes points s at the API of a fullBackend, and returns its budget.
func serveIndexes(s *testNode, indexes indexapi.Service) *budget.Budget {
	b := budget.New(1, func() uint64 { return 1 })
	serveSearchBackend(s, fullBackend{budgetedBackend{s.Node, b}, indexes})
	return b
}

func serveSearchBackend(s *testNode, backend httpapi.Backend) {
	server := httptest.NewServer(httpapi.NewAPIServer(backend, nil).Handler)
	s.t.Cleanup(server.Close)
	s.api = server.Listener.Addr().String()
}

func TestSearchStaysWithinMemory(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	s.expect(createIndex, 201, "created")
	for i := range 7 {
		s.expect(fmt.Sprintf(`PUT documents/app:%d {"pad":"%s"}`, i, strings.Repeat("x", 1<<20)), 201, "etag")
	}
	b := serveIndexes(s, s.Node.Indexes())
	s.expect(`POST indexes/i/search {"limit":1}`, 200, `"total":7`)
	s.expect(`POST indexes/i/search {}`, 507, "lower the limit")
	fixture.WaitFor(t, "the memory to be released", func() bool { return b.Available() == b.Capacity() })
	s.expect(createIndex, 200, "created")
	s.expect(strings.Replace(createIndex, "/i", "/j", 1), 507, "OUT_OF_MEMORY")
}

// failingIndexes fails each call with the result of a function.
type failingIndexes struct {
	indexapi.Service
	fail func(*indexapi.Caller) error
}

func (x failingIndexes) Change(c *indexapi.Caller, _ func(schema.Catalog) (schema.Catalog, error)) error {
	return x.fail(c)
}

func (x failingIndexes) Run(c *indexapi.Caller, _ execute.Kind, _ string, _ [][]byte, _ func(*indexapi.Answer)) error {
	return x.fail(c)
}

func (x failingIndexes) DeleteDocuments(c *indexapi.Caller, _ string) error {
	return errors.Join(c.Authorize(&schema.Definition{}), x.fail(c))
}

func TestOnlyIndexCallsWithoutEffectLookRetryable(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	for _, c := range []struct {
		request, failure string
		status           int
	}{
		{createIndex, command.UnknownResult, 409},
		{createIndex, command.NotPrimary, 503},
		{"DELETE indexes/i", command.UnknownResult, 409},
		{"DELETE indexes/i", command.ClusterDown, 503},
		{"DELETE indexes/i?keys=delete", command.ClusterDown, 409},
		{"POST indexes/i/search {}", indexapi.TimeoutMessage, 504},
		{"POST indexes/i/search {}", "OOM", 507},
	} {
		serveIndexes(s, failingIndexes{fail: func(*indexapi.Caller) error { return errors.New(c.failure + " details") }})
		s.expect(c.request, c.status, "details")
	}
}

type standbyBackend struct{ fullBackend }

func (standbyBackend) IsStandby() bool { return true }

func TestStandbyRefusesIndexChangesAsWrites(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	indexes := failingIndexes{fail: func(*indexapi.Caller) error { return errors.New(command.ErrStandbyRead) }}
	serveSearchBackend(s, standbyBackend{fullBackend{budgetedBackend{s.Node, budget.New(1, func() uint64 { return 1 })}, indexes}})
	for _, request := range []string{"DELETE indexes/i?keys=delete", "DELETE indexes/i", createIndex} {
		s.expect(request, 503, "send writes to the primary")
	}
	s.expect("POST indexes/i/search {}", 503, "allow stale reads")
}

func TestSearchEndsWhenItsClientLeaves(t *testing.T) {
	t.Parallel()
	s, callers := startCluster(t, 1, 1, 1)[0], make(chan *indexapi.Caller, 1)
	ctx, leave := context.WithCancel(t.Context())
	serveIndexes(s, failingIndexes{fail: func(c *indexapi.Caller) error {
		callers <- c
		leave()
		<-t.Context().Done()
		return budget.ErrClosed
	}})
	_, err := kvv1connect.NewIndexesClient(http.DefaultClient, s.url("")).Search(ctx,
		&kvv1.SearchRequest{Consistency: kvv1.Consistency_CONSISTENCY_ANY_REPLICA})
	require.ErrorIs(t, err, context.Canceled)
	caller := <-callers
	require.True(t, caller.OnStandby)
	fixture.WaitFor(t, "the search to be canceled", caller.Client.IsDisconnected)
}
