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
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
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
func (cl *Cluster) Login(ctx context.Context) (respclient.Login, error) {
	name, err := cl.secretName(ctx, access.DefaultName)
	if err != nil || name == "" {
		return respclient.Login{}, err
	}
	secret, err := cl.secret(ctx, name)
	if apierrors.IsNotFound(err) {
		return respclient.Login{}, nil
	}
	if err != nil {
		return respclient.Login{}, fmt.Errorf("read the password of %s (or pass --user and --password-file): %w", cl, err)
	}
	return respclient.Login{User: string(secret.Data[userKey]), Password: strings.TrimRight(string(secret.Data[passwordKey]), "\r\n")}, nil
}

// PasswordCommand implements target.PasswordLocator.
func (cl *Cluster) PasswordCommand(ctx context.Context) string {
	name, err := cl.secretName(ctx, access.DefaultName)
	if err != nil || name == "" {
		return ""
	}
	return fmt.Sprintf("kubectl -n %s get secret %s --output=jsonpath='{.data.%s}' | base64 --decode", cl.key.Namespace, name, passwordKey)
}

func (cl *Cluster) secret(ctx context.Context, name string) (*corev1.Secret, error) {
	var secret corev1.Secret
	err := cl.client.Get(ctx, types.NamespacedName{Namespace: cl.key.Namespace, Name: name}, &secret)
	return &secret, err
}

// secretName returns the name of the Secret with a user's password, or "" if Kubernetes does not manage the user.
func (cl *Cluster) secretName(ctx context.Context, user string) (string, error) {
	if user == access.DefaultName {
		kvc, err := cl.get(ctx)
		if err != nil {
			return "", err
		}
		// The status names the Secret that the nodes follow, which the spec may omit or misspell.
		if inUse := kvc.Status.Access.Default.SecretName; inUse != "" || kvc.Spec.Access == nil {
			return inUse, nil
		}
		return cmp.Or(kvc.Spec.Access.SecretName, objects.AccessSecretName(cl.key.Name)), nil
	}
	var u v1alpha1.KVUser
	err := cl.client.Get(ctx, types.NamespacedName{Namespace: cl.key.Namespace, Name: user}, &u)
	switch {
	case apierrors.IsNotFound(err), meta.IsNoMatchError(err), err == nil && u.Spec.Cluster != cl.key.Name:
		return "", nil
	case err != nil:
		return "", fmt.Errorf("check whether %s is a KVUser: %w", user, err)
	}
	return cmp.Or(u.Spec.SecretName, objects.UserSecretName(user)), nil
}

// Rotate implements target.Rotator.
func (cl *Cluster) Rotate(ctx context.Context, user, password string, accepted func() error) (string, error) {
	name, err := cl.secretName(ctx, user)
	if err != nil || name == "" {
		return "", err
	}
	secret, err := cl.secret(ctx, name)
	if err != nil {
		return "", fmt.Errorf("%w: read Secret %s: %w", target.ErrRefused, name, err)
	}
	set := func(ctx context.Context, data map[string]any) error { // JSON encodes byte slices in base64, as Secret data requires
		return cl.mergePatch(ctx, secret, map[string]any{"data": data})
	}
	if password == "" {
		return "Secret " + name, cl.finishRotation(ctx, secret)
	}
	if len(secret.Data[previousKey]) > 0 {
		return "", fmt.Errorf("%w: Secret %s still contains a previous password: complete that rotation first, with --finish", target.ErrRefused,
			name)
	}
	// The nodes accept both keys, and applications read only one. So the new password starts in the other.
	if err := set(ctx, map[string]any{previousKey: []byte(password)}); err != nil {
		return "", err
	}
	if err := accepted(); err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		return "", errors.Join(err, set(ctx, map[string]any{previousKey: nil}))
	}
	data := map[string]any{passwordKey: []byte(password), previousKey: secret.Data[passwordKey]}
	if uri, err := url.Parse(string(secret.Data[uriKey])); err == nil && uri.User != nil {
		uri.User = url.UserPassword(user, password)
		data[uriKey] = []byte(uri.String())
	}
	return "Secret " + name, set(ctx, data)
}

// finishRotation revokes all passwords but the current one of a Secret, including those that its user has inherited. A standby has
// inherited none yet.
func (cl *Cluster) finishRotation(ctx context.Context, secret *corev1.Secret) error {
	kvc, err := cl.get(ctx)
	if err != nil {
		return err
	}
	change := map[string]any{"data": map[string]any{previousKey: nil, objects.PasswordHashesKey: nil}}
	if s := cmp.Or(kvc.Status.Standby, &v1alpha1.StandbyStatus{Role: string(cluster.Primary)}); s.Role == string(cluster.Primary) {
		revoke := map[string]string{objects.AnnotationRevokeInherited: objects.TimelineID(kvc.Status.ClusterID, s.Timeline)}
		change["metadata"] = map[string]any{"annotations": revoke}
	}
	return cl.mergePatch(ctx, secret, change)
}

// NewClient implements target.Target.
func (cl *Cluster) NewClient(address string) *admin.Client { return cl.poller.NewClient(address) }

// viewerCertMaxAge is how long the viewer certificate is cached. It is reloaded to pick up renewals.
const viewerCertMaxAge = time.Minute

// refreshIdentity loads the viewer certificate into the poller if the cluster uses peer TLS.
func (cl *Cluster) refreshIdentity(ctx context.Context, kvc *v1alpha1.KVCluster) error {
	mode := kvc.Status.PeerTLS.Mode
	if mode == "" || mode == v1alpha1.PeerTLSDisabled {
		cl.poller.SetIdentity(nil, pki.Name{})
		return nil
	}
	cl.mu.Lock()
	fresh := time.Since(cl.identityLoadedAt) < viewerCertMaxAge
	cl.mu.Unlock()
	if fresh {
		return nil
	}
	name := objects.ViewerSecretName(cl.key.Name)
	secret, err := cl.secret(ctx, name)
	if err != nil {
		return fmt.Errorf("reading its status requires the viewer certificate in Secret %s: %w", name, err)
	}
	i, err := pki.ReadIdentity(secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey], secret.Data[objects.ClientCAKey])
	if err != nil {
		return errors.New("the certificate in Secret " + name + " cannot be used: delete the Secret, and the operator will recreate it")
	}
	cl.poller.SetIdentity(i, pki.Name{Cluster: cl.key.Name, Namespace: cl.key.Namespace})
	cl.mu.Lock()
	cl.identityLoadedAt = time.Now()
	cl.mu.Unlock()
	return nil
}
