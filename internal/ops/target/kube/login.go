package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/access"
	"github.com/ringkv/ringkv/internal/kv/admin"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/pki"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Data keys in password Secrets.
const (
	userKey     = "username"
	passwordKey = "password"
	previousKey = "previousPassword"
	uriKey      = "uri" // also contains the password
)

// Login implements target.Target. It reads the default user's password from its Secret.
func (k *Cluster) Login(ctx context.Context) (respclient.Login, error) {
	name, err := k.secretName(ctx, access.DefaultName)
	if err != nil || name == "" {
		return respclient.Login{}, err
	}
	secret, err := k.secret(ctx, name)
	if apierrors.IsNotFound(err) {
		return respclient.Login{}, nil
	}
	if err != nil {
		return respclient.Login{}, fmt.Errorf("read the password of %s (or pass --user and --password-file): %w", k, err)
	}
	return respclient.Login{User: string(secret.Data[userKey]), Password: strings.TrimRight(string(secret.Data[passwordKey]), "\r\n")}, nil
}

// PasswordCommand implements target.PasswordLocator.
func (k *Cluster) PasswordCommand(ctx context.Context) string {
	name, err := k.secretName(ctx, access.DefaultName)
	if err != nil || name == "" {
		return ""
	}
	return fmt.Sprintf("kubectl -n %s get secret %s --output=jsonpath='{.data.%s}' | base64 --decode", k.key.Namespace, name, passwordKey)
}

func (k *Cluster) secret(ctx context.Context, name string) (*corev1.Secret, error) {
	var secret corev1.Secret
	err := k.client.Get(ctx, types.NamespacedName{Namespace: k.key.Namespace, Name: name}, &secret)
	return &secret, err
}

// secretName returns the name of the Secret with a user's password, or "" if Kubernetes does not manage the user.
func (k *Cluster) secretName(ctx context.Context, user string) (string, error) {
	if user == access.DefaultName {
		kvc, err := k.get(ctx)
		if err != nil || kvc.Spec.Access == nil {
			return "", err
		}
		return cmp.Or(kvc.Spec.Access.SecretName, objects.AccessSecretName(k.key.Name)), nil
	}
	var u v1alpha1.KVUser
	err := k.client.Get(ctx, types.NamespacedName{Namespace: k.key.Namespace, Name: user}, &u)
	switch {
	case apierrors.IsNotFound(err), meta.IsNoMatchError(err), err == nil && u.Spec.Cluster != k.key.Name:
		return "", nil
	case err != nil:
		return "", fmt.Errorf("check whether %s is a KVUser: %w", user, err)
	}
	return cmp.Or(u.Spec.SecretName, objects.UserSecretName(user)), nil
}

// Rotate implements target.Rotator.
func (k *Cluster) Rotate(ctx context.Context, user, password string) (string, error) {
	name, err := k.secretName(ctx, user)
	if err != nil || name == "" {
		return "", err
	}
	secret, err := k.secret(ctx, name)
	if err != nil {
		return "", fmt.Errorf("%w: read Secret %s: %w", target.ErrRefused, name, err)
	}
	data := map[string]any{previousKey: nil}
	if password != "" {
		if len(secret.Data[previousKey]) > 0 {
			return "", fmt.Errorf("%w: Secret %s still contains a previous password: complete that rotation first, with --finish", target.ErrRefused, name)
		}
		// JSON encodes byte slices in base64, as Secret data requires.
		data = map[string]any{passwordKey: []byte(password), previousKey: secret.Data[passwordKey]}
		if uri, err := url.Parse(string(secret.Data[uriKey])); err == nil && uri.User != nil {
			uri.User = url.UserPassword(user, password)
			data[uriKey] = []byte(uri.String())
		}
	}
	return "Secret " + name, k.mergePatch(ctx, secret, map[string]any{"data": data})
}

// NewClient implements target.Target.
func (k *Cluster) NewClient(address string) *admin.Client { return k.poller.NewClient(address) }

// viewerCertMaxAge is how long the viewer certificate is cached. It is reloaded to pick up renewals.
const viewerCertMaxAge = time.Minute

// refreshIdentity loads the viewer certificate into the poller if the cluster uses peer TLS.
func (k *Cluster) refreshIdentity(ctx context.Context, kvc *v1alpha1.KVCluster) error {
	mode := kvc.Status.PeerTLS.Mode
	if mode == "" || mode == v1alpha1.PeerTLSDisabled {
		k.poller.SetIdentity(nil, pki.Name{})
		return nil
	}
	k.mu.Lock()
	fresh := time.Since(k.identityLoadedAt) < viewerCertMaxAge
	k.mu.Unlock()
	if fresh {
		return nil
	}
	name := objects.ViewerSecretName(k.key.Name)
	secret, err := k.secret(ctx, name)
	if err != nil {
		return fmt.Errorf("reading its status requires the viewer certificate in Secret %s: %w", name, err)
	}
	i, err := pki.ReadIdentity(secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey], secret.Data[objects.ClientCAKey])
	if err != nil {
		return errors.New("the certificate in Secret " + name + " cannot be used: delete the Secret, and the operator will recreate it")
	}
	k.poller.SetIdentity(i, pki.Name{Cluster: k.key.Name, Namespace: k.key.Namespace})
	k.mu.Lock()
	k.identityLoadedAt = time.Now()
	k.mu.Unlock()
	return nil
}
