package httpapi_test

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"connectrpc.com/connect"
	"github.com/stretchr/testify/require"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

func TestRESTDatabaseParameter(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 8, 1)[0]
	for _, db := range []string{"", "db=1", "db=15"} {
		for path, body := range map[string]string{
			"/v1/keys/k?": "value " + db, "/v1/elements/h?": `{"type":"set","elements":[{"name":"of ` + db + `"}]}`,
		} {
			resp, reply := s.http("PUT", path+db, body, "If-None-Match: *")
			require.Less(t, resp.StatusCode, 300, reply)
		}
		resp, reply := s.http("PUT", "/v1/keys/k?"+db, "value "+db, "If-Match: *")
		require.Equal(t, http.StatusOK, resp.StatusCode, reply)
		_, reply = s.http("POST", "/v1/keys/n?add=1&"+db, "")
		require.Contains(t, reply, `"value":"1"`)
	}
	_, reply := s.http("DELETE", "/v1/keys/n?db=1", "")
	require.JSONEq(t, `{"deleted":true}`, reply)
	for db, keys := range map[string]int{"": 3, "db=0": 3, "db=1": 2, "db=2": 0, "db=15": 3} {
		_, reply := s.http("GET", "/v1/size?"+db, "")
		require.JSONEq(t, `{"keys":"`+string(rune('0'+keys))+`"}`, reply, db)
		_, reply = s.http("GET", "/v1/keys?"+db, "")
		require.Equal(t, keys, strings.Count(reply, `"key":`), reply)
		// Pagination works with any page boundary.
		found := 0
		for page := "&"; page != ""; {
			_, reply = s.http("GET", "/v1/keys?limit=1&"+db+page, "")
			page = ""
			for line := range strings.Lines(reply) {
				var l httpapi.ItemJSON
				require.NoError(t, json.Unmarshal([]byte(line), &l))
				if l.Key != nil {
					found++
				}
				if l.Page != "" {
					page = "&page=" + l.Page
				}
			}
		}
		require.Equal(t, keys, found, db)
	}
	_, reply = s.http("GET", "/v1/keys/k?db=15", "")
	require.Equal(t, "value db=15", reply)
	_, reply = s.http("GET", "/v1/keys?values=true&db=15", "")
	require.Equal(t, 3, strings.Count(reply, `{"db":15,"key":`), "kvctl restore would load other lines into database 0")
	_, reply = s.http("GET", "/v1/elements/h?db=1", "")
	require.Contains(t, reply, "of db=1")
	for _, path := range []string{"/v1/keys/k?db=16", "/v1/keys?db=-1", "/v1/watch?db=x&prefix=", "/v1/size?db="} {
		resp, reply := s.http("GET", path, "")
		require.Equal(t, http.StatusBadRequest, resp.StatusCode, path)
		require.Contains(t, reply, "use 0 to 15", path)
	}
	_, reply = s.http("GET", "/v1/cluster?db=1", "")
	require.Contains(t, reply, "takes no parameters")
}

// TestIdempotencyKeyReuseAcrossDatabasesIsRejected uses one partition, so both databases share its idempotency records.
func TestIdempotencyKeyReuseAcrossDatabasesIsRejected(t *testing.T) {
	t.Parallel()
	s, ctx := startCluster(t, 1, 1, 1)[0], context.Background()
	_, err := s.kv.Put(ctx, &kvv1.PutRequest{Key: []byte("k"), Value: []byte("v"), IdempotencyKey: "once", Database: 1})
	require.NoError(t, err)
	_, err = s.kv.Put(ctx, &kvv1.PutRequest{Key: []byte("k"), Value: []byte("v"), IdempotencyKey: "once", Database: 2})
	requireFailure(t, err, connect.CodeInvalidArgument, kvv1.Reason_REASON_KEY_REUSED)
}

func TestCrossDatabaseBatchIsAtomic(t *testing.T) {
	t.Parallel()
	s, ctx := startCluster(t, 1, 8, 1)[0], context.Background()
	_, err := s.kv.Put(ctx, &kvv1.PutRequest{Key: []byte("job"), Value: []byte("v"), Database: 1})
	require.NoError(t, err)
	move := &kvv1.BatchRequest{Atomic: true, Database: 2, Operations: []*kvv1.Operation{
		{Operation: &kvv1.Operation_Delete{Delete: &kvv1.DeleteRequest{Key: []byte("job"), Database: 1, ReturnPrevious: true}}},
		{Operation: &kvv1.Operation_Put{Put: &kvv1.PutRequest{Key: []byte("job"), Value: []byte("v"), IfAbsent: true}}},
	}}
	done, err := s.kv.Batch(ctx, move)
	require.NoError(t, err)
	require.Equal(t, "job", string(done.Results[0].GetDelete().Previous.Key))
	_, err = s.kv.Batch(ctx, move)
	requireFailure(t, err, connect.CodeFailedPrecondition, kvv1.Reason_REASON_CONDITION_NOT_MET)
	_, err = s.kv.Get(ctx, &kvv1.GetRequest{Key: []byte("job"), Database: 1})
	requireFailure(t, err, connect.CodeNotFound, kvv1.Reason_REASON_KEY_NOT_FOUND)
	_, err = s.kv.Get(ctx, &kvv1.GetRequest{Key: []byte("job"), Database: 2})
	require.NoError(t, err)
}

func TestKeyPermissionsApplyInEveryDatabase(t *testing.T) {
	t.Parallel()
	s, k := startWithUsers(t)
	k.setUser("app", "on", ">a", "~app:*", "+@all")
	k.setUser("root", "on", ">r", "~*", "+@all")
	root, app := "Authorization: "+basic("root", "r"), "Authorization: "+basic("app", "a")
	for _, key := range []string{"app:1", "secret"} {
		resp, reply := s.http("PUT", "/v1/keys/"+key+"?db=3", "v", root)
		require.Equal(t, http.StatusCreated, resp.StatusCode, reply)
	}
	resp, _ := s.http("GET", "/v1/keys/app:1?db=3", "", app)
	require.Equal(t, http.StatusOK, resp.StatusCode)
	resp, _ = s.http("GET", "/v1/keys/secret?db=3", "", app)
	require.Equal(t, http.StatusForbidden, resp.StatusCode)
	resp, _ = s.http("PUT", "/v1/elements/secret?db=3", `{"type":"set","elements":[{"name":"a"}]}`, app)
	require.Equal(t, http.StatusForbidden, resp.StatusCode)
	_, reply := s.http("GET", "/v1/keys?db=3", "", app)
	require.Equal(t, 1, strings.Count(reply, `"key":`), reply)
	require.Contains(t, reply, "app:1")
}
