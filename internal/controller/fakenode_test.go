package controller

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/pki"
)

// fakeNode adds peer TLS and user management to a simulated node, according to the settings of its pod.
type fakeNode struct {
	cluster.Admin
	kube  *fakeKube
	pod   string
	peers *nodeclient.Peers // how the operator connects
}

var errRefused = errors.New("this port needs a certificate of the cluster")

// checkPeerTLS returns the node's peer TLS status, or an error if the operator could not connect.
func (n *fakeNode) checkPeerTLS(ctx context.Context) (cluster.PeerTLSStatus, error) {
	var spec corev1.PodSpec
	var settings cluster.Settings
	n.kube.withNodeState(func(k *fakeKube) { spec, settings = k.nodes[n.pod], k.maps[n.pod] })
	var out cluster.PeerTLSStatus
	if len(spec.Containers) == 0 {
		return out, nil
	}
	env := map[string]string{}
	for _, e := range spec.Containers[0].Env {
		env[e.Name] = e.Value
	}
	if i := slices.IndexFunc(spec.Volumes, func(v corev1.Volume) bool { return v.Name == "peer-tls" }); i >= 0 {
		mine, err := n.kube.mountedIdentity(ctx, spec.Volumes[i].Secret.SecretName)
		if err != nil {
			return out, err
		}
		out = cluster.PeerTLSStatus{Ready: true, Required: settings.RequirePeerTLS || env["RINGKV_REQUIRE_PEER_TLS"] != "false",
			Expires: cluster.MillisOf(mine.Expires()), Authorities: mine.Authorities()}
		theirs := n.peers.Identity
		if _, checked := n.kube.identities.Load(theirs); theirs != nil && !checked {
			if err := theirs.Check(n.peers.Name, pki.RoleOperator, theirs.Expires()); err != nil {
				return out, err
			}
			n.kube.identities.Store(theirs, theirs)
		}
	}
	if !out.Ready && env["RINGKV_REQUIRE_PEER_TLS"] != "false" {
		return out, errors.New("a node without a certificate listens for peers only on loopback")
	}
	if out.Required && n.peers.Identity == nil || !out.Ready && !n.peers.Plain {
		return out, errRefused
	}
	return out, nil
}

// Status implements cluster.Admin.
func (n *fakeNode) Status(ctx context.Context) (*cluster.NodeStatus, error) {
	s, err := n.Admin.Status(ctx)
	if err != nil {
		return nil, err
	}
	if s.PeerTLS, err = n.checkPeerTLS(ctx); err != nil {
		return nil, err
	}
	n.kube.withNodeState(func(k *fakeKube) {
		s.UsersRevision, s.Standby, s.Origin = k.users.Revision(), k.standby, k.origin
		spec := k.nodes[n.pod]
		if len(spec.Containers) > 0 {
			s.BatchFormat = cmp.Or(k.imageFormats[spec.Containers[0].Image], s.BatchFormat)
			s.RequiresLogin = slices.Contains(spec.Containers[0].Args, "--require-login")
		}
		if k.memoryFull {
			s.MemoryUsed, s.MemoryLimit, s.HasEvictionPolicy = 1<<30-100, 1<<30, k.evicts
		}
	})
	return s, nil
}

// PublishMap implements cluster.Admin.
func (n *fakeNode) PublishMap(ctx context.Context, m *cluster.Map) error {
	if _, err := n.checkPeerTLS(ctx); err != nil {
		return err
	}
	n.kube.withNodeState(func(k *fakeKube) { k.maps[n.pod] = m.Settings })
	return n.Admin.PublishMap(ctx, m)
}

// ClusterMap implements cluster.MapInspector.
func (n *fakeNode) ClusterMap(ctx context.Context) (*cluster.Map, error) {
	return n.Admin.(cluster.MapInspector).ClusterMap(ctx)
}

// UsersStatus implements cluster.UserAdmin.
func (n *fakeNode) UsersStatus(ctx context.Context) (status *cluster.UsersStatus, err error) {
	_, err = n.checkPeerTLS(ctx)
	n.kube.withNodeState(func(k *fakeKube) { status = k.users.Status() })
	return status, err
}

// ChangeUsers implements cluster.UserAdmin.
func (n *fakeNode) ChangeUsers(ctx context.Context, c cluster.ChangeUsers) (status *cluster.UsersStatus, err error) {
	if _, err := n.checkPeerTLS(ctx); err != nil {
		return nil, err
	}
	n.kube.withNodeState(func(k *fakeKube) {
		var next *access.Users
		apply := k.users.Apply
		switch {
		case c.Preview:
			status, err = k.users.Preview(c)
			return
		case k.standby != nil && k.standby.Role != cluster.Primary:
			err = errors.New("READONLY this cluster is not the primary")
			return
		case k.standby != nil && k.standby.Timeline > 1:
			apply = k.users.ApplyAfterPromotion
		}
		if next, err = apply(c); err == nil {
			k.users, status = next, next.Status()
		}
	})
	return status, err
}

// withNodeState calls change with k.nodesMu held.
func (k *fakeKube) withNodeState(change func(k *fakeKube)) {
	k.nodesMu.Lock()
	defer k.nodesMu.Unlock()
	change(k)
}

// login reports whether the nodes accept the credentials.
func (k *fakeKube) login(name, password string) (ok bool) {
	k.withNodeState(func(k *fakeKube) { _, ok = k.users.Login(name, password) })
	return ok
}

func (k *fakeKube) rulesOf(name string) (rules string) {
	k.withNodeState(func(k *fakeKube) { rules = strings.Join(k.users.User(name).Rules(), " ") })
	return rules
}

var _ cluster.UserAdmin = (*fakeNode)(nil)

// environment returns the environment variables of a pod's kvnode container.
func environment(pod *corev1.Pod) map[string]string {
	out := map[string]string{}
	for _, c := range pod.Spec.Containers {
		if c.Name == objects.ContainerName {
			for _, e := range c.Env {
				out[e.Name] = e.Value
			}
		}
	}
	return out
}

// mountedIdentity returns the identity in a Secret. Like a kubelet, it sees changes with a short delay.
func (k *fakeKube) mountedIdentity(ctx context.Context, name string) (*pki.Identity, error) {
	secret, key := &corev1.Secret{}, client.ObjectKey{Namespace: k.ns, Name: name}
	if informers.Get(ctx, key, secret) != nil {
		if err := api.Get(ctx, key, secret); err != nil {
			return nil, err
		}
	}
	if i, ok := k.identities.Load(secret.ResourceVersion); ok {
		return i.(*pki.Identity), nil
	}
	i, err := identityOf(secret)
	if err == nil {
		k.identities.Store(secret.ResourceVersion, i)
	}
	return i, err
}

// identityOf parses a TLS Secret.
func identityOf(s *corev1.Secret) (*pki.Identity, error) {
	return pki.ReadIdentity(s.Data[corev1.TLSCertKey], s.Data[corev1.TLSPrivateKeyKey], s.Data[objects.ClientCAKey])
}
