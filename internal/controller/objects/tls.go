package objects

import (
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	corev1ac "k8s.io/client-go/applyconfigurations/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// ClientCAKey is the key of the CA certificates in a TLS Secret, following cert-manager. The other keys are those of
// type kubernetes.io/tls.
const ClientCAKey = "ca.crt"

// Optional TLS flags of kvnode.
const (
	requireClientCertificates = "--tls-client-ca-file=" + tlsDir + "/" + ClientCAKey
	// refusePlain restricts the plaintext ports to kubectl port-forward. Images that do not know the flag fail to
	// start, so they never expose those ports.
	refusePlain = "--plain-bind=localhost"
)

// serveTLS configures a pod to serve Redis clients with the certificate in a Secret. The Secret is mounted as a
// directory, because the kubelet does not update subPath mounts; the node checks the files for every new connection.
// Other keys of the Secret are not mounted. The private key is readable only by the node's group, which is the pod's
// fsGroup.
func serveTLS(spec *corev1ac.PodSpecApplyConfiguration, ctr *corev1ac.ContainerApplyConfiguration, tls *v1alpha1.TLSSpec) {
	secret := corev1ac.SecretVolumeSource().WithSecretName(tls.SecretName).WithDefaultMode(0o440)
	for _, key := range requiredTLSKeys(tls.ClientAuth) {
		secret.WithItems(corev1ac.KeyToPath().WithKey(key).WithPath(key))
	}
	spec.WithVolumes(corev1ac.Volume().WithName(tlsVolume).WithSecret(secret))
	ctr.WithVolumeMounts(corev1ac.VolumeMount().WithName(tlsVolume).WithMountPath(tlsDir).WithReadOnly(true)).
		WithArgs(
			"--tls-cert-file="+tlsDir+"/"+corev1.TLSCertKey,
			"--tls-key-file="+tlsDir+"/"+corev1.TLSPrivateKeyKey,
			fmt.Sprintf("--resp-tls-port=%d", PortRESPTLS),
			fmt.Sprintf("--cluster-tls-port=%d", PortClusterTLS),
		).
		WithPorts(
			containerPort("resp-tls", PortRESPTLS),
			containerPort("cluster-tls", PortClusterTLS),
		)
	if tls.ClientAuth == v1alpha1.ClientAuthRequire {
		ctr.WithArgs(requireClientCertificates)
	}
	if tls.Plain == v1alpha1.PlainRefused {
		ctr.WithArgs(refusePlain)
	}
}

// requiredTLSKeys returns the keys of the Secret that a node reads. A pod does not start if a mounted key is missing.
func requiredTLSKeys(auth v1alpha1.ClientAuth) []string {
	keys := []string{corev1.TLSCertKey, corev1.TLSPrivateKeyKey}
	if auth == v1alpha1.ClientAuthRequire {
		keys = append(keys, ClientCAKey)
	}
	return keys
}

// CertificateHosts returns the names that the certificate of spec.tls.generate needs, apart from those of spec.externalAccess.
func CertificateHosts(c *v1alpha1.KVCluster) []string {
	service, pods := ServiceName(c.Name)+"."+c.Namespace, PodHost(c.Namespace, c.Name, "*")
	hosts := []string{
		ServiceName(c.Name), service, service + ".svc", service + ".svc.cluster.local", pods, pods + ".cluster.local",
		"localhost", "127.0.0.1", // for kubectl port-forward
	}
	for _, address := range []string{c.Spec.Service.ClusterAddress, c.Spec.Service.OutsideAddress} {
		for ordinal := 0; address != "" && ordinal < int(c.Spec.DesiredNodes()); ordinal++ {
			host, _, _ := strings.Cut(address, ":")
			hosts = append(hosts, strings.ReplaceAll(host, podNameVar, PodName(c.Name, ordinal)))
		}
	}
	return append(hosts, c.Spec.TLS.Generate.Hosts...)
}

// TLSOf returns the TLS settings in a StatefulSet's pod template, or nil if there are none.
func TLSOf(set *appsv1.StatefulSet) *v1alpha1.TLSSpec { return TLSOfPod(&set.Spec.Template.Spec) }

// TLSOfPod returns the TLS settings of a pod, or nil if it has none.
func TLSOfPod(pod *corev1.PodSpec) *v1alpha1.TLSSpec {
	i := slices.IndexFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == tlsVolume && v.Secret != nil })
	if i < 0 {
		return nil
	}
	tls := &v1alpha1.TLSSpec{SecretName: pod.Volumes[i].Secret.SecretName, ClientAuth: v1alpha1.ClientAuthNone, Plain: v1alpha1.PlainAllowed}
	for _, ctr := range pod.Containers {
		if ctr.Name != ContainerName {
			continue
		}
		if slices.Contains(ctr.Args, requireClientCertificates) {
			tls.ClientAuth = v1alpha1.ClientAuthRequire
		}
		if slices.Contains(ctr.Args, refusePlain) {
			tls.Plain = v1alpha1.PlainRefused
		}
	}
	return tls
}
