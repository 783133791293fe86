package framework

import (
	"context"
	"crypto/x509/pkix"
	"fmt"

	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// StartStore starts an S3-compatible store in the suite's namespace and returns a backup location in its bucket. The
// store runs on the control plane, which no scenario disrupts. Its certificate is signed by a private CA, stored as
// ca.crt in the Secret.
func (e *Environment) StartStore(ctx context.Context) v1alpha1.BackupPlace {
	return e.startStore(ctx, "s3", pkix.Name{CommonName: "ringkv e2e"}, true)
}

// PublicRoot is the name of a root certificate that every public trust store has.
const PublicRoot = "Amazon Root CA 1"

// StartUntrustedStore starts a store without ca.crt in its Secret. Its CA has the name of PublicRoot but a different
// key. Clients always reject it, but mention that root in the error only if they have it, which tests the trust store
// without a public server.
func (e *Environment) StartUntrustedStore(ctx context.Context) v1alpha1.BackupPlace {
	return e.startStore(ctx, "s3-untrusted",
		pkix.Name{Country: []string{"US"}, Organization: []string{"Amazon"}, CommonName: PublicRoot}, false)
}

func (e *Environment) startStore(ctx context.Context, name string, issuer pkix.Name, trusted bool) v1alpha1.BackupPlace {
	const port = 9000
	host := name + "." + Namespace + ".svc"
	authority, certificate, key := serverCertificate(issuer, host)
	objectMeta := metav1.ObjectMeta{Namespace: Namespace, Name: name, Labels: map[string]string{"app.kubernetes.io/name": "ringkv-" + name}}
	secret := &corev1.Secret{ObjectMeta: objectMeta,
		StringData: map[string]string{"AWS_ACCESS_KEY_ID": "AKIASHOP", "AWS_SECRET_ACCESS_KEY": "e2e-secret-access-key"}}
	if trusted {
		secret.StringData["ca.crt"] = authority
	}
	service := &corev1.Service{ObjectMeta: objectMeta,
		Spec: corev1.ServiceSpec{Selector: objectMeta.Labels, Ports: []corev1.ServicePort{{Port: port}}}}
	pod := supportPod(objectMeta, corev1.Container{
		Name: name, Image: e.SupportImage, Command: []string{"/s3"},
		Env: []corev1.EnvVar{{Name: "TLS_CERT", Value: certificate}, {Name: "TLS_KEY", Value: key}},
		ReadinessProbe: &corev1.Probe{PeriodSeconds: 1,
			ProbeHandler: corev1.ProbeHandler{TCPSocket: &corev1.TCPSocketAction{Port: intstr.FromInt32(port)}}},
		EnvFrom: []corev1.EnvFromSource{{
			SecretRef: &corev1.SecretEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: name}}}},
	})
	gomega.Expect(e.Client.Create(ctx, secret)).To(gomega.Succeed())
	gomega.Expect(e.Client.Create(ctx, service)).To(gomega.Succeed())
	gomega.Expect(e.Client.Create(ctx, pod)).To(gomega.Succeed())
	_, err := e.Kubectl(ctx, "--namespace", Namespace, "wait", "--for=condition=Ready", "--timeout=1m", "pod/"+name)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	return v1alpha1.BackupPlace{URL: "s3://backups/shop", Endpoint: fmt.Sprintf("https://%s:%d", host, port), SecretName: name}
}

// Suspend suspends the load until resume is called. The load keeps its record of acknowledged writes.
func (l *Load) Suspend(ctx context.Context) (resume func(context.Context) error, err error) {
	pod, err := l.env.Clientset.CoreV1().Pods(Namespace).Get(ctx, l.pod, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	return l.env.StopContainer(ctx, pod)
}
