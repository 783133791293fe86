package objects

import (
	"strconv"
	"strings"

	corev1ac "k8s.io/client-go/applyconfigurations/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// serveSentinel applies spec.sentinel through the environment, which releases before 0.4.0 ignore. A TLS port waits until the pod has a
// certificate, without which the node would not start.
func serveSentinel(ctr *corev1ac.ContainerApplyConfiguration, desired v1alpha1.SentinelSpec, hasCertificate bool) {
	if len(desired.MasterNames) > 0 {
		ctr.WithEnv(env("RINGKV_SENTINEL_MASTERS", strings.Join(desired.MasterNames, ",")))
	}
	secure := desired.DiscoveryPort == v1alpha1.SentinelTLS
	if desired.DiscoveryPort == "" || secure && !hasCertificate {
		return
	}
	ctr.WithEnv(env("RINGKV_SENTINEL_PORT", strconv.Itoa(PortSentinel)), env("RINGKV_SENTINEL_TLS", strconv.FormatBool(secure))).
		WithPorts(containerPort("sentinel", PortSentinel))
}
