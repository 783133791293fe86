package kvcluster

import (
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/event"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/certificate/certtest"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/controller/secrets"
)

func TestValidateTLSSecret(t *testing.T) {
	newData := func() map[string][]byte {
		authority, err := certtest.NewAuthority()
		require.NoError(t, err)
		files, err := authority.Write(t.TempDir(), "server", "demo")
		require.NoError(t, err)
		data := map[string][]byte{}
		for key, file := range map[string]string{"tls.crt": files.Cert, "tls.key": files.Key, "ca.crt": files.ClientCA} {
			data[key], err = os.ReadFile(file)
			require.NoError(t, err)
		}
		return data
	}
	for name, c := range map[string]struct {
		key      string
		value    []byte
		wantText string
	}{
		"no certificate":          {"tls.crt", nil, "Secret demo-tls has no tls.crt: spec.tls requires tls.crt, tls.key, ca.crt"},
		"no key":                  {"tls.key", nil, "has no tls.key"},
		"an invalid certificate":  {"tls.crt", []byte("x"), "cannot be used: load the certificate and key"},
		"a mismatched key":        {"tls.key", newData()["tls.key"], "does not match"},
		"invalid CA certificates": {"ca.crt", []byte("x"), "the client CA certificates"},
	} {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "demo-tls"}, Data: newData()}
		secret.Data[c.key] = c.value
		require.Contains(t, validateTLSSecret(secret, v1alpha1.ClientAuthRequire), c.wantText, name)
	}
}

func TestChangesOfClientTLSAreAnnounced(t *testing.T) {
	kvc := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Name: "demo"}}
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "demo-tls"}, Data: map[string][]byte{objects.ClientCAKey: []byte("first")}}
	c, changed := newFakeClient(t, secret), make(chan event.GenericEvent, 1)
	r, s := newIdleReconciler(c, kvc), newScope(kvc, noon)
	r.Secrets, r.TLSChanged = secrets.NewStore(c, c, true, time.Now), changed
	announced := func() bool {
		require.NoError(t, r.announceClientTLS(t.Context(), s))
		select {
		case <-changed:
			return true
		default:
			return false
		}
	}
	kvc.Spec.TLS, s.pods = &v1alpha1.TLSSpec{SecretName: secret.Name}, map[int]*corev1.Pod{0: newTestPod("demo-0")}
	require.False(t, announced(), "the pod does not serve TLS yet")

	template, err := json.Marshal(objects.StatefulSet(kvc, objects.StatefulSetInput{TLS: kvc.Spec.TLS}).Spec.Template)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(template, s.pods[0]))
	require.True(t, announced(), "all pods serve TLS")
	require.False(t, announced(), "nothing changed")

	secret.Data[objects.ClientCAKey] = []byte("second")
	require.NoError(t, c.Update(t.Context(), secret))
	r.Secrets.Forget(secret)
	require.True(t, announced(), "another CA")

	kvc.Spec.TLS.ClientAuth, r.TLSChanged = v1alpha1.ClientAuthRequire, nil
	require.False(t, announced(), "there is no receiver")
	r.TLSChanged = changed
	require.True(t, announced(), "client certificates are required")
}
