package objects

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	corev1ac "k8s.io/client-go/applyconfigurations/core/v1"
)

// Security describes how nodes authenticate each other, the operator and their clients. Older node versions do not
// support these settings. Those that they may ignore are passed in the environment; those that they must not ignore are
// passed as flags, which makes them exit.
type Security struct {
	// PeerSecret names the Secret with the node certificate (tls.crt, tls.key, ca.crt).
	PeerSecret string
	// RequirePeerTLS makes a node without a cluster map, such as a new one, reject peers without a certificate. Other
	// nodes follow the map.
	RequirePeerTLS bool
	// AllowPlain makes a node accept peers without a certificate unless the map forbids it. It is used while peer TLS is being
	// enabled or disabled in a running cluster.
	AllowPlain bool
	// Enabling goes with AllowPlain while peer TLS is being enabled. The map then closes the port, so the pods need no further restart.
	Enabling bool
	// RequireLogin makes a node reject all clients until it has received the users.
	RequireLogin bool
	// MetricsLogin requires a login for metrics as well.
	MetricsLogin bool
}

const (
	peerVolume = "peer-tls"
	peerDir    = "/peer-tls"

	envPeerCert        = "RINGKV_PEER_CERT_FILE"
	envPeerName        = "RINGKV_PEER_NAME"
	envRequirePeerTLS  = "RINGKV_REQUIRE_PEER_TLS"
	envMetricsLogin    = "RINGKV_METRICS_LOGIN"
	argumentNeedsLogin = "--require-login"
)

// annotationTemplate holds a digest of the pod template, excluding the settings that affect only nodes with new
// volumes. Pods with the current digest need no restart.
const annotationTemplate = "ringkv.dev/template"

// annotationEnabling on the pod template records Security.Enabling.
const annotationEnabling = "ringkv.dev/enabling-peer-tls"

// PeerName returns the cluster's name in its node certificates.
func PeerName(namespace, cluster string) string { return cluster + "." + namespace }

// mount mounts the node certificate. The kubelet keeps the files up to date, and the node checks them for every new
// connection.
func (s *Security) mount(spec *corev1ac.PodSpecApplyConfiguration, ctr *corev1ac.ContainerApplyConfiguration, name string) {
	secret := corev1ac.SecretVolumeSource().WithSecretName(s.PeerSecret).WithDefaultMode(0o440)
	for _, key := range []string{corev1.TLSCertKey, corev1.TLSPrivateKeyKey, ClientCAKey} {
		secret.WithItems(corev1ac.KeyToPath().WithKey(key).WithPath(key))
	}
	spec.WithVolumes(corev1ac.Volume().WithName(peerVolume).WithSecret(secret))
	ctr.WithVolumeMounts(corev1ac.VolumeMount().WithName(peerVolume).WithMountPath(peerDir).WithReadOnly(true)).
		WithTerminationMessagePolicy(corev1.TerminationMessageFallbackToLogsOnError). // so that conditions can quote a node's last words
		WithEnv(
			env(envPeerCert, peerDir+"/"+corev1.TLSCertKey),
			env("RINGKV_PEER_KEY_FILE", peerDir+"/"+corev1.TLSPrivateKeyKey),
			env("RINGKV_PEER_CA_FILE", peerDir+"/"+ClientCAKey),
			env(envPeerName, name),
		)
	if s.MetricsLogin {
		ctr.WithEnv(env(envMetricsLogin, "true"))
	}
	if s.AllowPlain && !s.Enabling {
		ctr.WithEnv(env(envRequirePeerTLS, "false"))
	}
}

// applyStartupSettings says which peers and clients a node accepts until it has learned that from the cluster.
func (s *Security) applyStartupSettings(template *corev1ac.PodTemplateSpecApplyConfiguration, ctr *corev1ac.ContainerApplyConfiguration) {
	if s.Enabling {
		template.WithAnnotations(map[string]string{annotationEnabling: "true"})
		ctr.WithEnv(env(envRequirePeerTLS, "false"))
	}
	if s.RequirePeerTLS {
		ctr.WithEnv(env(envRequirePeerTLS, "true"))
	}
	if s.RequireLogin {
		ctr.WithArgs(argumentNeedsLogin)
	}
}

func env(name, value string) *corev1ac.EnvVarApplyConfiguration {
	return corev1ac.EnvVar().WithName(name).WithValue(value)
}

// digest returns a digest of a pod template and its container, which has not been added to it yet.
func digest(template *corev1ac.PodTemplateSpecApplyConfiguration, ctr *corev1ac.ContainerApplyConfiguration) string {
	b, err := json.Marshal([]any{template, ctr})
	if err != nil {
		panic(fmt.Sprintf("encode a pod template: %v", err)) // a generated template always encodes
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:8])
}

// SecurityOf returns the security settings in a StatefulSet's pod template, or nil if there are none.
func SecurityOf(set *appsv1.StatefulSet) *Security {
	return SecurityOfPod(&set.Spec.Template.Spec, set.Spec.Template.Annotations)
}

// SecurityOfPod returns the security settings of a pod with the given annotations, or nil if it has none.
func SecurityOfPod(pod *corev1.PodSpec, annotations map[string]string) *Security {
	i := slices.IndexFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == peerVolume && v.Secret != nil })
	if i < 0 {
		return nil
	}
	g := &Security{PeerSecret: pod.Volumes[i].Secret.SecretName, Enabling: annotations[annotationEnabling] != ""}
	for _, ctr := range pod.Containers {
		if ctr.Name != ContainerName {
			continue
		}
		g.RequireLogin = slices.Contains(ctr.Args, argumentNeedsLogin)
		g.MetricsLogin = slices.ContainsFunc(ctr.Env, func(e corev1.EnvVar) bool { return e.Name == envMetricsLogin })
		for _, e := range ctr.Env {
			if e.Name == envRequirePeerTLS {
				g.RequirePeerTLS, g.AllowPlain = e.Value == "true", e.Value == "false"
			}
		}
	}
	return g
}

// IsPodCurrent reports whether a pod runs the StatefulSet's template, ignoring settings that affect only nodes with new
// volumes.
func IsPodCurrent(set *appsv1.StatefulSet, pod *corev1.Pod) bool {
	if pod.Labels[appsv1.ControllerRevisionHashLabelKey] == set.Status.UpdateRevision {
		return true
	}
	wanted := set.Spec.Template.Annotations
	return wanted[annotationTemplate] != "" && wanted[annotationTemplate] == pod.Annotations[annotationTemplate] &&
		wanted[AnnotationRestartedAt] == pod.Annotations[AnnotationRestartedAt]
}
