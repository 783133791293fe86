package framework

import (
	"context"
	"crypto/tls"
	"fmt"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/ops/target/kube"
	"github.com/ringkv/ringkv/internal/pki"
)

// peerPorts caches one port-forward to the peer port of each pod of a Cluster. Nodes report their status only on that
// port, and the suite authenticates as a viewer.
type peerPorts struct {
	mu   sync.Mutex
	open map[string]*peerPort // by pod
}

type peerPort struct {
	*admin.Client
	ended <-chan struct{}
	stop  func()
}

// callNode invokes call with a client for the node in pod.
func (kc *Cluster) callNode(ctx context.Context, pod string, call func(*admin.Client) error) error {
	p, err := kc.peerPort(ctx, pod)
	if err != nil {
		return err
	}
	if err = call(p.Client); err != nil {
		kc.ports.drop(pod, p) // the pod may have been replaced
	}
	return err
}

func (kc *Cluster) peerPort(ctx context.Context, pod string) (*peerPort, error) {
	kc.ports.mu.Lock()
	p := kc.ports.open[pod]
	kc.ports.mu.Unlock()
	if p != nil {
		select {
		case <-p.ended:
			kc.ports.drop(pod, p)
		default:
			return p, nil
		}
	}
	viewer, err := kc.viewer(ctx)
	if err != nil {
		return nil, err
	}
	address, ended, stop, err := kube.PodForwarder(kc.env.config)(ctx, Namespace, pod, 7000)
	if err != nil {
		return nil, err
	}
	p = &peerPort{Client: admin.NewClient(address), ended: ended, stop: stop}
	if viewer != nil {
		config := func() *tls.Config { return pki.ClientConfig(viewer, pki.Name{Cluster: kc.Name, Namespace: Namespace}) }
		p.Client = admin.NewTLSClient(address, config, func() bool { return true })
	}
	kc.ports.mu.Lock()
	before := kc.ports.open[pod]
	if kc.ports.open == nil {
		kc.ports.open = map[string]*peerPort{}
	}
	kc.ports.open[pod] = p
	kc.ports.mu.Unlock()
	if before != nil { // a concurrent caller also opened one
		before.stop()
	}
	return p, nil
}

// drop closes a broken port-forward and removes it from the cache.
func (p *peerPorts) drop(pod string, old *peerPort) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open[pod] == old {
		old.stop()
		delete(p.open, pod)
	}
}

// viewer returns the viewer certificate issued by the operator, or nil if there is none.
func (kc *Cluster) viewer(ctx context.Context) (*pki.Identity, error) {
	secret := &corev1.Secret{}
	err := kc.env.Client.Get(ctx, client.ObjectKey{Namespace: Namespace, Name: kc.Name + "-viewer"}, secret)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the viewer's certificate: %w", err)
	}
	return pki.ReadIdentity(secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey], secret.Data["ca.crt"])
}
