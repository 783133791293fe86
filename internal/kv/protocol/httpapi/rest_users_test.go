package httpapi_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

func TestRESTUserManagement(t *testing.T) {
	t.Parallel()
	s, k := startWithUsers(t)
	k.setUser("admin", "~*", "+@all")
	k.setUser("default")
	admin := "Authorization: " + basic("admin", "admin")
	const shop = "/v1/users/shop"
	change := func(status int, body string) (changed httpapi.ChangedUser) {
		t.Helper()
		response, reply := s.http("POST", shop, body, admin)
		require.Equal(t, status, response.StatusCode, reply)
		require.NoError(t, json.Unmarshal([]byte(reply), &changed))
		return changed
	}
	status := func(method, path, password string) int {
		response, _ := s.http(method, path, "{}", "Authorization: "+basic("shop", password))
		return response.StatusCode
	}

	first := change(http.StatusCreated, `{"rules": ["~shop:*", "+get"], "newPassword": true}`)
	require.Equal(t, http.StatusNotFound, status("GET", "/v1/keys/shop:1", first.Password), "the user is enabled")
	second := change(http.StatusOK, `{"newPassword": true}`)
	require.Equal(t, http.StatusNotFound, status("GET", "/v1/keys/shop:1", second.Password))
	require.Equal(t, http.StatusNotFound, status("GET", "/v1/keys/shop:1", first.Password), "the old password stays valid during a rotation")
	_, users := s.http("GET", "/v1/users", "", admin)
	require.Contains(t, users, `{"name":"shop","enabled":true,"passwords":2,"rules":"on `)
	require.NotContains(t, users, first.Password)

	for method, path := range map[string]string{"GET": "/v1/users", "POST": shop, "DELETE": shop} {
		require.Equal(t, http.StatusForbidden, status(method, path, first.Password), method)
		response, _ := s.http(method, path, "{}")
		require.Equal(t, http.StatusUnauthorized, response.StatusCode, method)
	}
	require.Equal(t, http.StatusForbidden, status("POST", "/v1/users", first.Password))
	_, err := k.ChangeUsers(t.Context(), cluster.ChangeUsers{Set: []cluster.SetUser{{Name: "declared", Owner: "KVUser web/declared"}}})
	require.NoError(t, err)
	for _, c := range []struct {
		method, path, body, header string
		status                     int
		wantText                   string
	}{
		{"POST", shop, `{"rules": []}`, "If-None-Match: *", 412, "user shop already exists"},
		{"POST", shop, `{"rules": []}`, "If-Match: *", 400, "no versions"},
		{"POST", shop, `{"rules": ["+nothing"]}`, "", 400, "+nothing"},
		{"POST", shop, `{"role": "admin"}`, "", 400, "expected JSON such as"},
		{"POST", shop, ``, "", 400, "it is empty"},
		{"POST", "/v1/users/a%20b", `{}`, "", 400, "spaces"},
		{"POST", "/v1/users/declared", `{"rules": ["off"]}`, "", 412, "managed by KVUser web/declared"},
		{"POST", "/v1/users", `{"users": {"admin": ["off"], "declared": []}, "force": true}`, "", 412, "managed by KVUser web/declared"},
		{"POST", "/v1/users", `{"users": {"admin": ["off"], "shop": ["+nothing"]}, "force": true}`, "", 400, "+nothing"},
		{"POST", "/v1/users", `{"users": {"admin": [], "default": []}}`, "", 412, "add an administrator first"},
		{"POST", "/v1/users", `{"users": {"default": ["on", "nopass"]}}`, "", 412, "no longer need a password"},
		{"DELETE", "/v1/users/default", ``, "", 400, "cannot be removed"},
		{"PUT", shop, ``, "", 405, "DELETE, POST"},
	} {
		response, body := s.http(c.method, c.path, c.body, admin, c.header)
		require.Equal(t, c.status, response.StatusCode, body)
		require.Contains(t, body, c.wantText)
	}

	change(http.StatusOK, `{"rules": ["off"]}`)
	require.Equal(t, http.StatusUnauthorized, status("GET", "/v1/keys/shop:1", first.Password))
	for _, exists := range []bool{true, false} {
		_, body := s.http("DELETE", shop, "", admin)
		require.JSONEq(t, fmt.Sprintf(`{"deleted": %t}`, exists), body)
	}
}

// fakeBackupAdmin allows one backup at a time.
type fakeBackupAdmin struct {
	*userBackend
	cluster.BackupAdmin
	running *cluster.BackupProgress
}

func (a *fakeBackupAdmin) BackupsStatus(context.Context) (*cluster.BackupsStatus, error) {
	return &cluster.BackupsStatus{Running: a.running}, nil
}

func (a *fakeBackupAdmin) StartBackup(_ context.Context, r cluster.StartBackup) (*cluster.BackupProgress, error) {
	if a.running != nil {
		return nil, fmt.Errorf("%s is being made: %w", a.running.Name, cluster.ErrConflict)
	}
	a.running = &cluster.BackupProgress{Name: r.ClusterID + "/" + r.Name}
	return a.running, nil
}

func TestRESTBackupsRequirePermission(t *testing.T) {
	t.Parallel()
	s, k := startWithUsers(t)
	k.setUser("admin", "~*", "+@all")
	k.setUser("reader", "+lastsave")
	k.setUser("default")
	server := httptest.NewServer(httpapi.NewAPIServer(&fakeBackupAdmin{userBackend: k}, nil).Handler)
	t.Cleanup(server.Close)
	s.api = server.Listener.Addr().String()
	placement, _ := k.Placement()
	for _, c := range []struct {
		method, body, user string
		status             int
		wantText           string
	}{
		{"POST", "", "reader", 403, "bgsave"},
		{"POST", `{"nam": "x"}`, "admin", 400, "expected JSON such as"},
		{"POST", `{"name": "x"}`, "admin", 202, `"name":"` + placement.Map.ClusterID + `/x"`},
		{"POST", "", "admin", 412, "/x is being made\""},
		{"GET", "", "reader", 200, "/x"},
	} {
		response, body := s.http(c.method, "/v1/backups", c.body, "Authorization: "+basic(c.user, c.user))
		require.Equal(t, c.status, response.StatusCode, body)
		require.Contains(t, body, c.wantText)
	}
}
