package admin

import (
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
	"github.com/ringkv/ringkv/internal/pki"
)

var shop = pki.Name{Cluster: "demo", Namespace: "shop"}

func identity(t *testing.T, a *pki.Authority, role pki.Role, n pki.Name) *pki.Identity {
	cert, key, err := a.Issue(role, n, time.Hour, time.Now())
	require.NoError(t, err)
	ca, _, err := a.PEM()
	require.NoError(t, err)
	i, err := pki.ReadIdentity(cert, key, ca)
	require.NoError(t, err)
	return i
}

// TestPeerPortAuthorizesByRole sends each kind of request with each kind of certificate, and without one.
func TestPeerPortAuthorizesByRole(t *testing.T) {
	authority, err := pki.NewAuthority("test", time.Now())
	require.NoError(t, err)
	required := false
	mux := http.NewServeMux()
	mux.HandleFunc("/peer/", func(http.ResponseWriter, *http.Request) {})
	mux.Handle("/admin/", NewHandler(&fakeAdmin{}))
	port := PeerPort{Name: shop, RequireTLS: func() bool { return required }, Logger: slog.New(slog.DiscardHandler)}
	server := &http.Server{Handler: port.Guard(mux), ReadHeaderTimeout: time.Minute}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	address := listener.Addr().String()
	go func() {
		// until the test ends
		_ = server.Serve(transport.Listen(listener, pki.ServerConfig(identity(t, authority, pki.RoleNode, shop)), port.Logger))
	}()
	defer server.Close()

	asked := []struct{ method, path string }{
		{"GET", "/peer/stream"}, {"GET", "/admin/status"}, {"GET", "/admin/users"}, {"POST", "/admin/drain"}, {"POST", "/peer/snapshot"}}
	status := func(scheme string, config *tls.Config) (got []int) {
		client := &http.Client{Transport: &http.Transport{TLSClientConfig: config}}
		defer client.CloseIdleConnections()
		for _, x := range asked {
			r, err := http.NewRequestWithContext(t.Context(), x.method, scheme+"://"+address+x.path, strings.NewReader("{}"))
			require.NoError(t, err)
			resp, err := client.Do(r)
			require.NoError(t, err)
			resp.Body.Close()
			got = append(got, resp.StatusCode)
		}
		return got
	}
	with := func(role pki.Role, n pki.Name) []int {
		config := pki.ClientConfig(identity(t, authority, role, n), shop)
		return status("https", config)
	}
	for _, required = range []bool{false, true} {
		require.Equal(t, []int{200, 403, 403, 403, 200}, with(pki.RoleNode, shop))
		require.Equal(t, []int{403, 200, 403, 403, 403}, with(pki.RoleViewer, shop))
		require.Equal(t, []int{403, 200, 200, 200, 403}, with(pki.RoleOperator, shop))
		require.Equal(t, []int{403, 403, 403, 403, 403}, with(pki.RoleOperator, pki.Name{Cluster: "demo", Namespace: "bank"}))
		if required {
			require.Equal(t, []int{400, 400, 400, 400, 400}, status("http", nil))
			_, err := NewClient(address).Status(t.Context())
			require.ErrorContains(t, err, "requires TLS", "an older kvctl prints this text")
		} else {
			require.Equal(t, []int{200, 200, 200, 200, 200}, status("http", nil))
		}
	}
}

func TestUserAdminRoundTrip(t *testing.T) {
	s := &fakeAdmin{}
	c := serve(t, s)
	change := cluster.ChangeUsers{
		ClusterID: "c", Mode: cluster.AccessRequired, Set: []cluster.SetUser{{Name: "a", Rules: []string{"on", ">b"}}}, Delete: []string{"z"},
	}
	got, err := c.ChangeUsers(t.Context(), change)
	require.NoError(t, err)
	require.Equal(t, []any{change}, s.requests)
	require.Equal(t, &cluster.UsersStatus{Revision: 7, Mode: cluster.AccessRequired}, got)
	got, err = c.UsersStatus(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, 6, got.Revision)
}

// TestTLSClientPlaintextFallback covers a cluster that is migrating to TLS.
func TestTLSClientPlaintextFallback(t *testing.T) {
	authority, err := pki.NewAuthority("test", time.Now())
	require.NoError(t, err)
	operator := identity(t, authority, pki.RoleOperator, shop)
	s := &fakeAdmin{status: cluster.NodeStatus{Node: "n"}}
	old := strings.TrimPrefix(serve(t, s).caller.URL, "http://")
	old = strings.TrimSuffix(old, "/admin/")
	config := func() *tls.Config { return pki.ClientConfig(operator, shop) }
	for _, plain := range []bool{true, false} {
		c := NewTLSClient(old, config, func() bool { return plain })
		_, err := c.Status(t.Context())
		c.Close()
		if plain {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, "TLS with "+old)
		}
	}
}
