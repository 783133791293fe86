package objects

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	corev1ac "k8s.io/client-go/applyconfigurations/core/v1"
	metav1ac "k8s.io/client-go/applyconfigurations/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// A stopping node first transfers its leaderships, within drainSeconds. The rest of graceSeconds is for closing its
// log.
const (
	drainSeconds = 20
	graceSeconds = 60
)

const (
	envProtectedMode = "RINGKV_PROTECTED_MODE"
	envPlainBind     = "RINGKV_PLAIN_BIND"
)

// podTemplate builds the given version of the pod template.
func podTemplate(c *v1alpha1.KVCluster, in StatefulSetInput, f templateVersion) *corev1ac.PodTemplateSpecApplyConfiguration {
	ctr := container(c, in.Image)
	spec := corev1ac.PodSpec().
		WithServiceAccountName(ServiceAccountName(c.Name)).
		WithAutomountServiceAccountToken(false).
		WithEnableServiceLinks(false).
		WithTerminationGracePeriodSeconds(graceSeconds).
		WithSecurityContext(podSecurityContext(c.Spec.Pod.SecurityContext, in.AssignedIDs))
	if in.TLS != nil {
		serveTLS(spec, ctr, in.TLS)
	}
	if f >= versionStatedPorts {
		stateOpenPorts(ctr, c, in)
	}
	serveSentinel(ctr, c.Spec.Sentinel, in.TLS != nil)
	in.Backup.mount(spec, ctr, backupMountPoints)
	in.Restore.mount(spec, ctr, restoreMountPoints)
	mountFollow(c.Spec.Follow, spec, ctr)
	if in.Security != nil {
		in.Security.mount(spec, ctr, PeerName(c.Namespace, c.Name))
	}
	for _, s := range c.Spec.ImagePullSecrets {
		spec.WithImagePullSecrets(corev1ac.LocalObjectReference().WithName(s.Name))
	}
	applyPlacement(spec, c)
	customize(spec, ctr, &c.Spec.Pod)
	template := corev1ac.PodTemplateSpec().
		WithLabels(c.Spec.PodLabels).
		WithLabels(Labels(c)).
		WithAnnotations(c.Spec.PodAnnotations).
		WithSpec(spec)
	if in.Security != nil {
		template.WithAnnotations(map[string]string{annotationTemplate: digest(template, ctr)})
		in.Security.applyStartupSettings(template, ctr)
	}
	spec.Containers = slices.Insert(spec.Containers, 0, *ctr) // kubectl logs and exec default to the first
	return template
}

// stateOpenPorts opens the ports that a node would keep to its own machine by default. Releases before 0.6.0 have them open anyway, and
// ignore the variables that they do not know.
func stateOpenPorts(ctr *corev1ac.ContainerApplyConfiguration, c *v1alpha1.KVCluster, in StatefulSetInput) {
	// The user list and --require-login control access, so that a change of spec.access.mode needs no restart.
	ctr.WithEnv(env(envProtectedMode, "no"))
	if in.Security == nil {
		ctr.WithEnv(env(envRequirePeerTLS, "false"))
	}
	if in.TLS != nil && in.TLS.Plain != v1alpha1.PlainRefused && !hasEnv(c.Spec.Pod.Env, envPlainBind) {
		ctr.WithEnv(env(envPlainBind, "0.0.0.0")) // Go listens on both IP families
	}
}

// container builds the kvnode container. Settings that can change at run time (reads, sync, compaction and so on) are
// distributed in the cluster map rather than as arguments, so changing them restarts nothing.
func container(c *v1alpha1.KVCluster, image string) *corev1ac.ContainerApplyConfiguration {
	host := PodHost(c.Namespace, c.Name, "$(POD_NAME)")
	ctr := corev1ac.Container().
		WithName(ContainerName).
		WithImage(image).
		WithImagePullPolicy(corev1.PullIfNotPresent).
		WithCommand("/kvnode").
		WithArgs(
			"--name=$(POD_NAME)",
			"--dir="+dataDir,
			"--bind=", // all addresses, of either family
			"--advertise-host="+host,
			fmt.Sprintf("--resp-port=%d", PortRESP),
			fmt.Sprintf("--http-port=%d", PortHTTP),
			fmt.Sprintf("--cluster-port=%d", PortCluster),
			fmt.Sprintf("--peer-port=%d", PortPeer),
			fmt.Sprintf("--metrics-port=%d", PortMetrics),
			fmt.Sprintf("--drain-timeout=%ds", drainSeconds),
			"--log-format=json",
		).
		WithEnv(corev1ac.EnvVar().WithName("POD_NAME").WithValueFrom(corev1ac.EnvVarSource().
			WithFieldRef(corev1ac.ObjectFieldSelector().WithFieldPath("metadata.name")))).
		WithPorts(
			containerPort("resp", PortRESP),
			containerPort("http", PortHTTP),
			containerPort("resp-cluster", PortCluster),
			containerPort("peer", PortPeer),
			containerPort("metrics", PortMetrics),
		).
		WithVolumeMounts(corev1ac.VolumeMount().WithName(volumeName).WithMountPath(dataDir)).
		WithSecurityContext(corev1ac.SecurityContext().
			WithAllowPrivilegeEscalation(false).
			WithReadOnlyRootFilesystem(true).
			WithCapabilities(corev1ac.Capabilities().WithDrop("ALL"))).
		// Replaying a large log is slow, and a node killed during replay would start over. Allow 30 minutes.
		WithStartupProbe(probe("/healthz").WithPeriodSeconds(1).WithFailureThreshold(1800)).
		// Do not restart a node for a temporary disk stall.
		WithLivenessProbe(probe("/healthz").WithPeriodSeconds(10).WithFailureThreshold(6)).
		WithReadinessProbe(probe("/readyz").WithPeriodSeconds(2).WithFailureThreshold(2))
	if address := c.Spec.Service.ClusterAddress; address != "" {
		ctr.WithArgs("--announce-cluster=" + address)
	}
	if address := outsideAddress(c); address != "" {
		ctr.WithArgs("--announce-outside="+address, fmt.Sprintf("--outside-port=%d", PortOutside)).
			WithPorts(containerPort("outside", PortOutside))
	}
	if c.Spec.OTLPEndpoint != "" {
		ctr.WithEnv(env("RINGKV_OTLP_ENDPOINT", c.Spec.OTLPEndpoint)) // releases before 0.2.0 ignore it
	}
	if c.Spec.Storage.Tiering {
		ctr.WithEnv(env("RINGKV_TIERING", "true")) // releases before 0.4.0 ignore it
	}
	if r := c.Spec.Resources; len(r.Limits)+len(r.Requests)+len(r.Claims) > 0 {
		ctr.WithResources(convert[corev1ac.ResourceRequirementsApplyConfiguration](r))
	}
	return ctr
}

func containerPort(name string, port int32) *corev1ac.ContainerPortApplyConfiguration {
	return corev1ac.ContainerPort().WithName(name).WithContainerPort(port).WithProtocol(corev1.ProtocolTCP)
}

func probe(path string) *corev1ac.ProbeApplyConfiguration {
	return corev1ac.Probe().
		WithTimeoutSeconds(5).
		WithHTTPGet(corev1ac.HTTPGetAction().WithPath(path).WithPort(intstr.FromString("metrics")))
}

// applyPlacement sets the pod's scheduling constraints from spec.placement. By default, spreading is only preferred, so
// that all pods fit into a small Kubernetes cluster.
func applyPlacement(spec *corev1ac.PodSpecApplyConfiguration, c *v1alpha1.KVCluster) {
	p := c.Spec.Placement
	spec.WithNodeSelector(p.NodeSelector)
	for _, t := range p.Tolerations {
		spec.WithTolerations(convert[corev1ac.TolerationApplyConfiguration](t))
	}
	if p.PriorityClassName != "" {
		spec.WithPriorityClassName(p.PriorityClassName)
	}

	mine := metav1ac.LabelSelector().WithMatchLabels(SelectorLabels(c.Name))
	if p.Affinity != nil {
		spec.WithAffinity(convert[corev1ac.AffinityApplyConfiguration](p.Affinity))
	} else {
		spec.WithAffinity(corev1ac.Affinity().WithPodAntiAffinity(corev1ac.PodAntiAffinity().
			WithPreferredDuringSchedulingIgnoredDuringExecution(corev1ac.WeightedPodAffinityTerm().
				WithWeight(100).
				WithPodAffinityTerm(corev1ac.PodAffinityTerm().
					WithTopologyKey(corev1.LabelHostname).
					WithLabelSelector(mine)))))
	}
	if len(p.TopologySpreadConstraints) > 0 {
		for _, t := range p.TopologySpreadConstraints {
			spec.WithTopologySpreadConstraints(convert[corev1ac.TopologySpreadConstraintApplyConfiguration](t))
		}
		return
	}
	for _, key := range []string{corev1.LabelTopologyZone, corev1.LabelHostname} {
		spec.WithTopologySpreadConstraints(corev1ac.TopologySpreadConstraint().
			WithMaxSkew(1).
			WithTopologyKey(key).
			WithWhenUnsatisfiable(corev1.ScheduleAnyway).
			WithLabelSelector(mine))
	}
}
