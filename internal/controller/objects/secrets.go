package objects

import (
	"fmt"
	"net/url"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// The keys of a Secret with a password. The operator reads the first three; the others are for
// applications.
const (
	PasswordKey         = "password"
	PreviousPasswordKey = "previousPassword"
	PasswordHashesKey   = "passwordHashes" // SHA-256 hashes of further passwords, imported from Redis
	usernameKey         = "username"
	hostKey             = "host"
	portKey             = "port"
	uriKey              = "uri"
)

// The keys that the Service Binding specification defines, in addition to host, port, uri, username and password.
const (
	BindingTypeKey       = "type"
	bindingProviderKey   = "provider"
	ClientCertificateKey = "certificates"
	ClientPrivateKeyKey  = "private-key"
)

// Binding returns status.binding for a Secret with a password. It is nil if the Secret is nil or has no type entry, which the
// specification requires.
func Binding(secret *corev1.Secret) *v1alpha1.Binding {
	if secret == nil || len(secret.Data[BindingTypeKey]) == 0 {
		return nil
	}
	return &v1alpha1.Binding{Name: secret.Name}
}

// Secret returns a Secret owned by a KVCluster. The caller sets its name.
func Secret(c *v1alpha1.KVCluster, kind corev1.SecretType, data map[string][]byte) *corev1.Secret {
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Labels:          Labels(c),
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(c, v1alpha1.GroupVersion.WithKind("KVCluster"))},
		},
		Type: kind, Data: data,
	}
	SetCustomMetadata(secret, c.Spec.SecretMetadata)
	return secret
}

// UserSecret returns a Secret owned by a KVUser. The caller sets its name.
func UserSecret(u *v1alpha1.KVUser, data map[string][]byte) *corev1.Secret {
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Labels:          userLabels(u),
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(u, v1alpha1.GroupVersion.WithKind("KVUser"))},
		},
		Type: corev1.SecretTypeOpaque, Data: data,
	}
	SetCustomMetadata(secret, u.Spec.SecretMetadata)
	return secret
}

func userLabels(u *v1alpha1.KVUser) map[string]string {
	return map[string]string{LabelName: AppName, LabelInstance: u.Spec.Cluster, LabelComponent: "user", LabelManagedBy: Manager}
}

// IsUserSecret reports whether UserSecret built the Secret for a KVUser with the name and cluster of u.
func IsUserSecret(secret *corev1.Secret, u *v1alpha1.KVUser) bool {
	return labels.SelectorFromSet(userLabels(u)).Matches(labels.Set(secret.Labels)) && string(secret.Data[usernameKey]) == u.Name
}

// Credentials returns the Secret data that an application needs to connect to a KVCluster as user. authority is the CA
// certificate of spec.tls, or nil.
func Credentials(c *v1alpha1.KVCluster, user, password string, authority []byte) map[string][]byte {
	scheme, port := "redis", PortRESP
	if c.Spec.TLS != nil {
		scheme, port = "rediss", PortRESPTLS
	}
	host := fmt.Sprintf("%s.%s.svc", ServiceName(c.Name), c.Namespace)
	uri := url.URL{Scheme: scheme, User: url.UserPassword(user, password), Host: host + ":" + strconv.Itoa(port)}
	data := map[string][]byte{
		usernameKey: []byte(user), PasswordKey: []byte(password),
		hostKey: []byte(host), portKey: []byte(strconv.Itoa(port)), uriKey: []byte(uri.String()),
		BindingTypeKey: []byte("redis"), bindingProviderKey: []byte(AppName),
	}
	if len(authority) > 0 {
		data[ClientCAKey] = authority
	}
	return data
}
