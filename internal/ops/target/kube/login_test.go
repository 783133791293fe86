package kube

import (
	"crypto/tls"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
	"github.com/ringkv/ringkv/internal/pki"
	"github.com/ringkv/ringkv/internal/respclient"
)

func secretWith(name string, data map[string]string) *corev1.Secret {
	s := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}, Data: map[string][]byte{}}
	for key, value := range data {
		s.Data[key] = []byte(value)
	}
	return s
}

func TestLoginAndRotateUseConfiguredSecret(t *testing.T) {
	checkout := &v1alpha1.KVUser{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "checkout"},
		Spec: v1alpha1.KVUserSpec{Cluster: "demo"}}
	observed := targettest.Observe(3, 16, 3)
	kvc, record := demo(observed)
	k, c, _ := open(t, observed, "demo", kvc, record, checkout,
		secretWith("demo-access", map[string]string{"username": "default", "password": "first\n",
			"uri": "redis://default:first@demo.shop.svc:6379"}),
		secretWith("own", map[string]string{"password": "own"}), secretWith("checkout-kv", map[string]string{"password": "c"}))
	ctx := t.Context()
	access := func(spec *v1alpha1.AccessSpec) {
		kvc, err := k.get(ctx)
		require.NoError(t, err)
		kvc.Spec.Access = spec
		require.NoError(t, c.Update(ctx, kvc))
	}
	for _, test := range []struct {
		spec *v1alpha1.AccessSpec
		want respclient.Login
	}{
		{nil, respclient.Login{}},
		{&v1alpha1.AccessSpec{SecretName: "none"}, respclient.Login{}},
		{&v1alpha1.AccessSpec{SecretName: "own"}, respclient.Login{Password: "own"}},
		{&v1alpha1.AccessSpec{}, respclient.Login{User: "default", Password: "first"}},
	} {
		access(test.spec)
		l, err := k.Login(ctx)
		require.NoError(t, err)
		require.True(t, test.want == l, "%+v", test.spec)
	}

	for _, spec := range []*v1alpha1.AccessSpec{nil, {SecretName: "misspelled"}} {
		following := kvc.DeepCopy()
		following.ResourceVersion, following.Spec.Access, following.Status.Access.Default.SecretName = "", spec, "own"
		other, _, _ := open(t, observed, "demo", following, secretWith("own", map[string]string{"password": "own"}))
		l, err := other.Login(ctx)
		require.NoError(t, err)
		require.Equal(t, "own", l.Password, "the status names the Secret")
	}

	var s corev1.Secret
	errNotAccepted := errors.New("the nodes do not accept the password")
	_, err := k.Rotate(ctx, "default", "abandoned", func() error { return errNotAccepted })
	require.ErrorIs(t, err, errNotAccepted)
	where, err := k.Rotate(ctx, "default", "second", func() error {
		require.NoError(t, c.Get(ctx, client.ObjectKey{Namespace: "shop", Name: "demo-access"}, &s))
		require.Equal(t, "first\n", string(s.Data["password"]), "applications keep the old password until the nodes accept the new one")
		require.Equal(t, "second", string(s.Data["previousPassword"]))
		return nil
	})
	require.NoError(t, err)
	require.Equal(t, "Secret demo-access", where)
	accepted := func() error { return nil }
	require.NoError(t, c.Get(ctx, client.ObjectKey{Namespace: "shop", Name: "demo-access"}, &s))
	require.Equal(t, "second", string(s.Data["password"]))
	require.Equal(t, "first\n", string(s.Data["previousPassword"]))
	require.Equal(t, "redis://default:second@demo.shop.svc:6379", string(s.Data["uri"]))
	_, err = k.Rotate(ctx, "default", "third", accepted)
	require.ErrorContains(t, err, "--finish", "the first password may still be in use")
	_, err = k.Rotate(ctx, "default", "", nil)
	require.NoError(t, err)
	require.NoError(t, c.Get(ctx, client.ObjectKey{Namespace: "shop", Name: "demo-access"}, &s))
	require.NotContains(t, s.Data, "previousPassword")
	require.Equal(t, "second", string(s.Data["password"]))

	where, err = k.Rotate(ctx, "checkout", "x", accepted)
	require.NoError(t, err)
	require.Equal(t, "Secret checkout-kv", where)
	where, err = k.Rotate(ctx, "by-hand", "x", nil)
	require.NoError(t, err)
	require.Empty(t, where)
}

// TestObserveUsesViewerCertificate checks that mutual TLS works through a forwarded port, whose address differs from
// the node's.
func TestObserveUsesViewerCertificate(t *testing.T) {
	name, now := pki.Name{Cluster: "demo", Namespace: "shop"}, time.Now()
	authority, err := pki.NewAuthority("demo", now)
	require.NoError(t, err)
	ca, _, err := authority.PEM()
	require.NoError(t, err)
	issue := func(role pki.Role) (cert, key []byte) {
		cert, key, err := authority.Issue(role, name, time.Hour, now)
		require.NoError(t, err)
		return cert, key
	}
	observed := targettest.Observe(1, 16, 1)
	cert, key := issue(pki.RoleViewer)
	viewer := secretWith(objects.ViewerSecretName("demo"),
		map[string]string{"tls.crt": string(cert), "tls.key": string(key), "ca.crt": string(ca)})
	kvc, record := demo(observed)
	k, c, pods := open(t, observed, "demo", kvc, record, viewer)
	cert, key = issue(pki.RoleNode)
	node0, err := pki.ReadIdentity(cert, key, ca)
	require.NoError(t, err)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		role, ok := pki.RoleOf(r.TLS, name)
		require.True(t, ok && role == pki.RoleViewer)
		admin.NewHandler(fakeNode{status: observed.Nodes[0].Status}).ServeHTTP(w, r)
	}))
	server.Listener = tls.NewListener(server.Listener, pki.ServerConfig(node0))
	server.Start()
	t.Cleanup(server.Close)
	server.URL = "http://" + server.Listener.Addr().String()
	pods.servers["demo-0"] = server

	o, err := k.Observe(t.Context())
	require.NoError(t, err)
	require.False(t, o.Nodes[0].Up(), "the KVCluster does not configure certificates")
	kvc, err = k.get(t.Context())
	require.NoError(t, err)
	kvc.Status.PeerTLS.Mode = v1alpha1.PeerTLSRequired
	require.NoError(t, c.Status().Update(t.Context(), kvc))
	o, err = k.Observe(t.Context())
	require.NoError(t, err)
	require.NoError(t, o.Nodes[0].Err)
	require.True(t, o.Nodes[0].Up())

	require.NoError(t, c.Delete(t.Context(), viewer))
	k.identityLoadedAt = time.Time{}
	o, err = k.Observe(t.Context())
	require.NoError(t, err)
	require.ErrorContains(t, o.Nodes[0].Err, "Secret demo-viewer")
}
