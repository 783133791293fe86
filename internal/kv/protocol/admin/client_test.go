package admin

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/nodehttp"
)

// TestClientNeitherFollowsNorQuotesNonNodes checks that a user who controls the address cannot use error messages to
// read what is served there or at a redirect target.
func TestClientNeitherFollowsNorQuotesNonNodes(t *testing.T) {
	const secret = "hunter2"
	endless, err := compress(bytes.Repeat([]byte(" "), nodehttp.MaxReplyBytes+1))
	require.NoError(t, err)
	for path, c := range map[string]struct {
		answer   http.HandlerFunc
		wantText string
	}{
		"text": {
			func(w http.ResponseWriter, _ *http.Request) { http.Error(w, secret, http.StatusInternalServerError) },
			"not from a ringkv node (status 500)",
		},
		"plain text with status 200": {
			func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(secret)) }, "not from a ringkv node (status 200)",
		},
		"others' JSON": {func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, `{"error":"`+secret+`"}`, http.StatusForbidden)
		}, "not from a ringkv node (status 403)"},
		"another server": {func(w http.ResponseWriter, r *http.Request) {
			require.NotEqual(t, "/secret", r.URL.Path)
			http.Redirect(w, r, "/secret", http.StatusFound)
		}, "not from a ringkv node (status 302)"},
		"too long after decompression": {func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Encoding", "gzip")
			_, _ = w.Write(endless)
		}, "exceeds 64 MiB"},
	} {
		srv := httptest.NewServer(c.answer)
		client := NewClient(strings.TrimPrefix(srv.URL, "http://"))
		_, err := client.Status(t.Context())
		require.ErrorContains(t, err, c.wantText, path)
		require.NotContains(t, err.Error(), secret, path)
		client.Close()
		srv.Close()
	}
}

func TestClientSanitizesResponseStrings(t *testing.T) {
	s := &fakeAdmin{status: cluster.NodeStatus{
		Node: "n", Name: "n1", Problems: []string{"red\x1b[31m\nfake: line\u202e", strings.Repeat("é", 1000)},
		Replicas: []cluster.ReplicaStatus{{Reason: "a\x00b"}},
	}}
	got, err := serve(t, s).Status(t.Context())
	require.NoError(t, err)
	require.Equal(t, "n1", got.Name)
	require.Equal(t, "red?[31m?fake: line?", got.Problems[0])
	require.Equal(t, strings.Repeat("é", 126)+"...", got.Problems[1])
	require.Equal(t, "a?b", got.Replicas[0].Reason)
}

func TestBackupSpecIsNotTruncated(t *testing.T) {
	spec := strings.Repeat("x", 4*maxText)
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(`{"spec":"` + spec + `","backup":{"name":"` + spec + `"}}`))
	}))
	defer srv.Close()
	client := NewClient(strings.TrimPrefix(srv.URL, "http://"))
	defer client.Close()
	found, err := client.FindBackup(t.Context(), cluster.RestoreRequest{})
	require.NoError(t, err)
	require.Equal(t, spec, found.Spec)
	require.Len(t, found.Backup.Name, maxText)
}

func TestObjectStoreErrorsAreNotTruncated(t *testing.T) {
	message := strings.Repeat("not authorized ", 60) + "to perform s3:PutObject"
	problem := &cluster.BackupProblem{Reason: cluster.BackupFailed, Message: message}
	for _, body := range []errorBody{{Error: message}, {Error: message, Problem: problem}} {
		srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Accept-Encoding", "gzip")
			w.WriteHeader(http.StatusInternalServerError)
			_ = json.NewEncoder(w).Encode(body)
		}))
		client := NewClient(strings.TrimPrefix(srv.URL, "http://"))
		_, err := client.FindBackup(t.Context(), cluster.RestoreRequest{})
		require.ErrorContains(t, err, message)
		client.Close()
		srv.Close()
	}
	got, err := serve(t, &fakeAdmin{status: cluster.NodeStatus{Restore: &cluster.RestoreProgress{Problem: problem}}}).Status(t.Context())
	require.NoError(t, err)
	require.Equal(t, problem, got.Restore.Problem)
}
