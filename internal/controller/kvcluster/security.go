package kvcluster

import (
	"cmp"
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// decideSecurity chooses the security settings of the pods. See peertls.go.
func (r *Reconciler) decideSecurity(_ context.Context, s *scope) error {
	live := s.liveSecurity()
	s.security = r.nextSecurity(s, live)
	// Whether peer TLS can be enabled may depend on the log format, which this pass has only just learned.
	s.securityPending = s.securityPending || s.peerTLSMode() == v1alpha1.PeerTLSSwitching || r.wantsPeerTLS(s) != s.peerTLS
	if s.security != nil && live == nil && s.statefulSet != nil {
		r.event(s, corev1.EventTypeNormal, "PeerTLSBegins", "Guard",
			"enabling TLS between nodes, one pod at a time, so that the peer port serves only this cluster")
	}
	if live != nil && !isDisabling(live) && (s.security == nil || isDisabling(s.security)) {
		r.event(s, corev1.EventTypeNormal, "PeerTLSEnds", "Guard",
			"disabling TLS between nodes, one pod at a time: spec.peerTLS.mode is Disabled")
	}
	return nil
}

func isDisabling(security *objects.Security) bool { return security.AllowPlain && !security.Enabling }

func (r *Reconciler) nextSecurity(s *scope, live *objects.Security) *objects.Security {
	switch {
	case s.noPeerCertificate != "" && s.statefulSet != nil:
		return live
	case !s.peerTLS && live == nil:
		return nil
	case !s.peerTLS:
		closed := live.RequirePeerTLS || s.mapRequiresTLS || len(s.nodeStatuses) < len(s.pods)
		for _, n := range s.nodeStatuses {
			closed = closed || n.PeerTLS.Required
		}
		if closed {
			return &objects.Security{PeerSecret: live.PeerSecret, AllowPlain: true}
		}
		return nil
	}
	next := &objects.Security{PeerSecret: s.peerSecret}
	image := r.image(s)
	switch {
	case s.oldStatus.PeerTLS.Mode == v1alpha1.PeerTLSRequired:
		next.RequirePeerTLS = true
	case s.hasPlainPeers(image):
		next.AllowPlain, next.Enabling = true, true
	case s.statefulSet == nil:
		// Another image may not support TLS. If it does, the map requires TLS as soon as all nodes have responded.
		next.RequirePeerTLS = image == r.DefaultImage
	case live != nil:
		next.RequirePeerTLS = live.RequirePeerTLS && image == templateImage(s.statefulSet)
	}
	if access := s.accessSpec; access != nil {
		// Running nodes keep serving without a login until they have received the users.
		started := s.statefulSet == nil || s.isNew || (live != nil && live.RequireLogin) || s.access.Mode == v1alpha1.AccessRequired
		next.RequireLogin = access.Mode == v1alpha1.AccessRequired && started
		next.MetricsLogin = access.Metrics == v1alpha1.AccessRequired
	} else if live != nil {
		next.RequireLogin, next.MetricsLogin = live.RequireLogin, live.MetricsLogin
	}
	return next
}

// hasPlainPeers reports whether a pod that starts with a certificate and the given image may meet nodes that cannot use TLS.
func (s *scope) hasPlainPeers(image string) bool {
	live := s.liveSecurity()
	if (live == nil && s.liveReplicas() > 0) || (live != nil && live.AllowPlain) {
		return true
	}
	for _, pod := range s.pods {
		if s.statefulSet == nil && metav1.GetControllerOf(pod) != nil {
			continue // it is being deleted with its StatefulSet
		}
		node, reported := s.nodeStatuses[pod.Name]
		ignoresCertificate := reported && len(node.PeerTLS.Authorities) == 0 && podImage(&pod.Spec) != image
		if ignoresCertificate || objects.SecurityOfPod(&pod.Spec, pod.Annotations) == nil {
			return true
		}
	}
	return false
}

// peerTLSMode returns the TLS mode currently in effect on the peer port.
func (s *scope) peerTLSMode() v1alpha1.PeerTLSMode {
	switch {
	case !s.peerTLS && s.liveSecurity() == nil:
		return v1alpha1.PeerTLSDisabled
	case !s.peerTLS:
		return v1alpha1.PeerTLSSwitching
	case s.oldStatus.PeerTLS.Mode == v1alpha1.PeerTLSRequired, s.mapRequiresTLS && s.allRequireTLS():
		return v1alpha1.PeerTLSRequired
	}
	return v1alpha1.PeerTLSSwitching
}

// allRequireTLS reports whether the node of every pod rejects peers without a certificate.
func (s *scope) allRequireTLS() bool {
	for _, pod := range s.pods {
		if n, ok := s.nodeStatuses[pod.Name]; !ok || !n.PeerTLS.Required {
			return false
		}
	}
	return len(s.pods) > 0
}

// peerTLSStatus builds status.peerTLS.
func (s *scope) peerTLSStatus() v1alpha1.PeerTLSStatus {
	if s.nodeStatuses == nil { // the pass ended before observing the nodes
		return s.oldStatus.PeerTLS
	}
	out := v1alpha1.PeerTLSStatus{Mode: s.peerTLSMode()}
	if out.Mode != v1alpha1.PeerTLSDisabled {
		out.Expires = cmp.Or(s.peerExpires, s.oldStatus.PeerTLS.Expires)
	}
	return out
}

func (s *scope) podNames() (out []string) {
	for _, pod := range s.pods {
		out = append(out, pod.Name)
	}
	slices.Sort(out)
	return out
}
