package objects

import (
	"fmt"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// The ports of a node.
const (
	PortRESP    = 6379 // RESP; any node serves any key
	PortHTTP    = 8080 // HTTP and gRPC; any node serves any key
	PortCluster = 6380 // RESP for Redis Cluster clients, which are redirected to the leader
	PortPeer    = 7000 // between nodes, and from the operator
	PortMetrics = 9090 // metrics, liveness and readiness

	PortOutside    = 6381 // like PortCluster, for clients outside Kubernetes; with service.outsideAddress
	PortRESPTLS    = 6389 // like PortRESP; with spec.tls
	PortClusterTLS = 6390 // like PortCluster; with spec.tls
	PortHTTPS      = 8443 // like PortHTTP; with spec.tls

	PortSentinel = 26379 // discovery for Sentinel clients; with sentinel.discoveryPort
)

// The labels that the operator sets on every object it creates.
const (
	LabelName      = "app.kubernetes.io/name"
	LabelInstance  = "app.kubernetes.io/instance"
	LabelComponent = "app.kubernetes.io/component"
	LabelManagedBy = "app.kubernetes.io/managed-by"
)

const (
	// AppName is the value of LabelName.
	AppName   = "ringkv"
	component = "node"
	// Manager is the value of LabelManagedBy.
	Manager = "ringkv-operator"

	// ContainerName is the name of the container that runs kvnode.
	ContainerName = "kvnode"
	// volumeName is the volume claim template; a pod's claim is volumeName-pod.
	volumeName = "data"
	dataDir    = "/data"

	// tlsVolume is the volume with the certificate.
	tlsVolume = "tls"
	tlsDir    = "/tls"
)

// StatefulSetName returns the name of the StatefulSet, which is also the prefix of its pod names: NAME-0, NAME-1.
func StatefulSetName(cluster string) string { return cluster }

// ServiceName returns the name of the client Service.
func ServiceName(cluster string) string { return cluster }

// HeadlessName returns the name of the Service that gives each pod a stable DNS name.
func HeadlessName(cluster string) string { return cluster + "-nodes" }

// ServiceAccountName returns the name of the pods' service account.
func ServiceAccountName(cluster string) string { return cluster + "-nodes" }

// DisruptionBudgetName returns the name of the PodDisruptionBudget.
func DisruptionBudgetName(cluster string) string { return cluster + "-nodes" }

// RecordName returns the name of the ConfigMap that stores the coordinator's record.
func RecordName(cluster string) string { return cluster + "-map" }

// AuthorityName returns the name of the Secret with the operator-managed CA. No pod mounts it.
func AuthorityName(cluster string) string { return cluster + "-ca" }

// ClientAuthorityName returns the name of the Secret with the CA for spec.tls.generate. No pod mounts it.
func ClientAuthorityName(cluster string) string { return cluster + "-client-ca" }

// PeerSecretName returns the name of the Secret with the operator-managed node certificate.
func PeerSecretName(cluster string) string { return cluster + "-peer" }

// ViewerSecretName returns the name of the Secret with a certificate for read-only access to the peer port.
func ViewerSecretName(cluster string) string { return cluster + "-viewer" }

// AccessSecretName returns the name of the Secret with the default user's password, unless spec.access names another.
func AccessSecretName(cluster string) string { return cluster + "-access" }

// UserSecretName returns the default name of the Secret with a KVUser's password.
func UserSecretName(user string) string { return user + "-kv" }

// PodName returns the name of the pod with the given ordinal.
func PodName(cluster string, ordinal int) string { return fmt.Sprintf("%s-%d", cluster, ordinal) }

// ClaimName returns the name of the volume claim of the pod with the given ordinal.
func ClaimName(cluster string, ordinal int) string {
	return volumeName + "-" + PodName(cluster, ordinal)
}

// Ordinal parses the ordinal from a pod name. It returns false if the name does not belong to one of the cluster's pods.
func Ordinal(cluster, pod string) (int, bool) {
	digits, ok := strings.CutPrefix(pod, cluster+"-")
	if !ok {
		return 0, false
	}
	n, err := strconv.Atoi(digits)
	if err != nil || n < 0 || strconv.Itoa(n) != digits {
		return 0, false
	}
	return n, true
}

// ClaimOrdinal is like Ordinal, for the name of a volume claim.
func ClaimOrdinal(cluster, claim string) (int, bool) {
	pod, ok := strings.CutPrefix(claim, volumeName+"-")
	if !ok {
		return 0, false
	}
	return Ordinal(cluster, pod)
}

// PodHost returns the stable DNS name of a pod. It resolves before the pod is ready.
func PodHost(namespace, cluster, pod string) string {
	return fmt.Sprintf("%s.%s.%s.svc", pod, HeadlessName(cluster), namespace)
}

// SelectorLabels returns the labels that select a cluster's pods and volume claims.
func SelectorLabels(cluster string) map[string]string {
	return map[string]string{LabelName: AppName, LabelInstance: cluster, LabelComponent: component}
}

// Selector returns SelectorLabels as a label selector.
func Selector(cluster string) labels.Selector {
	return labels.SelectorFromSet(SelectorLabels(cluster))
}

// Labels returns the labels set on every object of the cluster.
func Labels(c *v1alpha1.KVCluster) map[string]string {
	l := SelectorLabels(c.Name)
	l[LabelManagedBy] = Manager
	return l
}
