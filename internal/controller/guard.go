package controller

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// decideGuard sets what the pods should be guarded by: see peertls.go.
func (r *Reconciler) decideGuard(_ context.Context, s *scope) error {
	live := s.liveGuard()
	if s.statefulSet != nil && s.before.PeerTLS.Default == "" {
		s.guard = live // what was there before must be remembered before it changes
		s.unsettled = true
		return nil
	}
	s.guard = r.nextGuard(s, live)
	s.unsettled = s.unsettled || s.peerTLSMode() == v1alpha1.PeerTLSSwitching
	if s.guard != nil && live == nil && s.statefulSet != nil {
		why := "spec.peerTLS is set"
		if s.kvc.Spec.PeerTLS == nil {
			why = "spec.access is set, so traffic between nodes must be encrypted to protect passwords"
		}
		r.event(s, corev1.EventTypeNormal, "PeerTLSBegins", "Guard", "enabling TLS between nodes, one pod at a time: %s", why)
	}
	if s.guard != nil && s.guard.AllowPlain && !live.AllowPlain || s.guard == nil && live != nil && !live.AllowPlain {
		r.event(s, corev1.EventTypeNormal, "PeerTLSEnds", "Guard", "disabling TLS between nodes, one pod at a time: spec.peerTLS no longer requires it")
	}
	r.tellOldImage(s, live)
	return nil
}

func (r *Reconciler) nextGuard(s *scope, live *objects.Guard) *objects.Guard {
	switch {
	case s.noPeerCertificate != "" && s.statefulSet != nil:
		return live
	case !s.peerTLS && live == nil:
		return nil
	case !s.peerTLS:
		closed := live.RequirePeerTLS || s.mapRequiresTLS || len(s.heard) < len(s.pods)
		for _, n := range s.heard {
			closed = closed || n.PeerTLS.Required
		}
		if closed {
			return &objects.Guard{PeerSecret: live.PeerSecret, AllowPlain: true}
		}
		return nil
	}
	next := &objects.Guard{PeerSecret: s.peerSecret}
	image := r.image(s)
	switch {
	case s.before.PeerTLS.Mode == v1alpha1.PeerTLSRequired:
		next.RequirePeerTLS = true
	case s.statefulSet == nil:
		// Of another image it is not known yet whether it knows TLS. If it does, the map
		// requires it as soon as all nodes have answered.
		next.RequirePeerTLS = image == r.DefaultImage
	case live != nil:
		next.RequirePeerTLS = live.RequirePeerTLS && image == templateImage(s.statefulSet)
	}
	if access := s.kvc.Spec.Access; access != nil {
		// Nodes that serve go on without a login until they know the users.
		begun := s.statefulSet == nil || live != nil && live.RequireLogin || s.access.Mode == v1alpha1.AccessRequired
		next.RequireLogin = access.Mode == v1alpha1.AccessRequired && begun
		next.MetricsLogin = access.Metrics == v1alpha1.AccessRequired
	}
	return next
}

// peerTLSMode is how the port between the nodes is guarded by now.
func (s *scope) peerTLSMode() v1alpha1.PeerTLSMode {
	switch {
	case !s.peerTLS && s.liveGuard() == nil:
		return v1alpha1.PeerTLSDisabled
	case !s.peerTLS:
		return v1alpha1.PeerTLSSwitching
	case s.before.PeerTLS.Mode == v1alpha1.PeerTLSRequired, s.mapRequiresTLS && s.allRequireTLS():
		return v1alpha1.PeerTLSRequired
	}
	return v1alpha1.PeerTLSSwitching
}

// allRequireTLS tells whether the nodes of all pods serve nobody without a certificate.
func (s *scope) allRequireTLS() bool {
	for _, pod := range s.pods {
		if n, ok := s.heard[pod.Name]; !ok || !n.PeerTLS.Required {
			return false
		}
	}
	return len(s.pods) > 0
}

// peerTLSStatus is what the status says of it.
func (r *Reconciler) peerTLSStatus(s *scope) v1alpha1.PeerTLSStatus {
	if s.heard == nil { // this pass did not get to see what there is
		return s.before.PeerTLS
	}
	out := v1alpha1.PeerTLSStatus{Default: r.defaultPeerTLS(s), Mode: s.peerTLSMode()}
	if out.Mode != v1alpha1.PeerTLSDisabled {
		out.Expires = s.before.PeerTLS.Expires
		if s.peerExpires != nil {
			out.Expires = s.peerExpires
		}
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

// tellOldImage says that the spec asks for what the nodes' build does not know. Who asked for
// nothing is not bothered.
func (r *Reconciler) tellOldImage(s *scope, live *objects.Guard) {
	problem := ""
	if live != nil && s.noPeerCertificate == "" && (s.kvc.Spec.Access != nil || s.kvc.Spec.PeerTLS != nil) {
		problem = s.oldImage()
	}
	// What a node said before its pod was replaced may still be heard for a moment.
	if r.planes.of(s.kvc).lasting.since("old image", problem != "", r.Clock()) >= podGrace {
		s.refuse(reasonImageTooOld, problem)
	}
}

// oldImage says what the nodes' image does not know; empty if it knows all.
func (s *scope) oldImage() string {
	image := templateImage(s.statefulSet)
	for _, name := range s.podNames() {
		pod := s.podNamed(name)
		if !objects.Current(s.statefulSet, pod) {
			continue
		}
		if n, ok := s.heard[name]; ok && len(n.PeerTLS.Authorities) == 0 {
			return fmt.Sprintf("image %s supports neither TLS between nodes nor authentication, so all clients are still served: set spec.image to a newer image", image)
		}
		if objects.StoppedAtLogin(pod) {
			return fmt.Sprintf("image %s does not support authentication, so its nodes are not started: "+
				"set spec.image to a newer image, or set spec.access.mode to Open", image)
		}
	}
	return ""
}
