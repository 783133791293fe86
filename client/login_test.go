package client_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

// guarded wraps a node with its own set of users.
type guarded struct {
	*node.Node
	users atomic.Pointer[access.Users]
	told  []func(*access.Users)
}

func (g *guarded) Users() *access.Users          { return g.users.Load() }
func (g *guarded) OnUsers(f func(*access.Users)) { g.told = append(g.told, f) }

func (g *guarded) ChangeUsers(_ context.Context, c cluster.ChangeUsers) (*cluster.UsersStatus, error) {
	next, err := g.Users().Apply(c)
	if err != nil {
		return nil, err
	}
	g.users.Store(next)
	for _, f := range g.told {
		f(next)
	}
	return next.Status(), nil
}

// set applies ACL rules to a user.
func (g *guarded) set(t *testing.T, name string, rules ...string) {
	t.Helper()
	_, err := g.ChangeUsers(t.Context(), cluster.ChangeUsers{Set: []cluster.SetUser{{Name: name, Rules: rules}}})
	require.NoError(t, err)
}

// guard serves the examples' node with authentication. It uses TLS so that clients keep using this endpoint.
func guard(t *testing.T) (*guarded, client.Options) {
	g := &guarded{Node: single.Node}
	g.users.Store(access.Open())
	g.set(t, "default", "resetpass", ">first")
	server := httptest.NewUnstartedServer(nil)
	server.Config = httpapi.NewAPIServer(g, nil)
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(server.Close)
	return g, client.Options{
		Addresses: []string{server.Listener.Addr().String()}, TLS: server.Client().Transport.(*http.Transport).TLSClientConfig,
	}
}

func TestClientAuthenticates(t *testing.T) {
	g, o := guard(t)
	g.set(t, "joe", "on", ">secret", "~joe:*", "+@all")
	ctx := testContext(t)
	for name, c := range map[string]struct {
		user, password string
		want           error
	}{
		"nobody": {"", "", client.ErrUnauthenticated}, "wrong": {"joe", "x", client.ErrUnauthenticated},
		"joe": {"joe", "secret", client.ErrPermissionDenied}, "a password alone": {"", "first", nil},
	} {
		o.User, o.Password = c.user, c.password
		kv, err := client.NewWithOptions(o)
		require.NoError(t, err)
		_, err = kv.Put(ctx, "k", []byte("v"))
		require.ErrorIs(t, err, c.want, name)
		for _, err := range kv.Scan(ctx, "none") {
			require.ErrorIs(t, err, client.ErrUnauthenticated, name)
			require.ErrorIs(t, c.want, client.ErrUnauthenticated, name)
		}
		kv.Close()
	}
	for _, wrong := range []client.Options{
		{Addresses: o.Addresses, User: "joe"},
		{Addresses: o.Addresses, Password: "x", Credentials: func(context.Context) (string, string, error) { return "", "", nil }},
	} {
		_, err := client.NewWithOptions(wrong)
		require.Error(t, err)
	}
}

// A user without permission to read the topology can still use the client, because any node serves any key. Here the
// topology would point to the same node's unauthenticated port.
func TestClientWorksWithoutTopologyPermission(t *testing.T) {
	g, _ := guard(t)
	g.set(t, "joe", "on", ">secret", "~joe:*", "+@all", "-cluster")
	server := httptest.NewUnstartedServer(nil)
	server.Config = httpapi.NewAPIServer(g, nil)
	server.Start()
	defer server.Close()
	kv, err := client.NewWithOptions(client.Options{Addresses: []string{server.Listener.Addr().String()}, User: "joe", Password: "secret"})
	require.NoError(t, err)
	defer kv.Close()
	for range 3 {
		_, err = kv.Put(testContext(t), "joe:1", []byte("v"))
		require.NoError(t, err)
		_, err = kv.Put(testContext(t), "k", []byte("v"))
		require.ErrorIs(t, err, client.ErrPermissionDenied)
	}
}

// Calls and watches must continue with the new password after a rotation.
func TestPasswordRotation(t *testing.T) {
	g, o := guard(t)
	ctx := testContext(t)
	var password atomic.Pointer[string]
	password.Store(new("first"))
	asked := 0
	o.Credentials = func(context.Context) (string, string, error) {
		asked++
		if asked == 1 {
			return "", "", errors.New("the Secret is not there yet")
		}
		return "default", *password.Load(), nil
	}
	kv, err := client.NewWithOptions(o)
	require.NoError(t, err)
	defer kv.Close()
	write := func(value string) {
		t.Helper()
		_, err := kv.Put(ctx, "rotated", []byte(value))
		require.NoError(t, err)
	}
	write("1")
	write("2")
	require.Equal(t, 2, asked)

	turn := 0
	for change, err := range kv.Watch(ctx, "rotated", client.AfterVersion(0)) {
		require.NoError(t, err)
		turn++
		require.Equal(t, string(rune('0'+turn)), string(change.Item.Value))
		if turn == 4 {
			break
		}
		if turn >= 2 {
			next := "password" + string(change.Item.Value)
			password.Store(&next)
			g.set(t, "default", "off") // terminates the watch
			g.set(t, "default", "on", "resetpass", ">"+next)
			write(string(rune('1' + turn)))
		}
	}
	before := asked
	password.Store(new("wrong"))
	g.set(t, "default", "off")
	g.set(t, "default", "on", "resetpass", ">last")
	_, err = kv.Put(ctx, "rotated", nil)
	require.ErrorIs(t, err, client.ErrUnauthenticated)
	require.Equal(t, before+1, asked, "the client retries only once")
}
