package doctor

import (
	"slices"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/tcp"
)

// checkClientPorts reports a cluster that other machines can reach, and that has no password or no TLS for clients.
func (ch *checker) checkClientPorts() {
	reachable := ch.remotelyReachable()
	admitsAnyone := func(s *cluster.NodeStatus) bool { return needsNoLogin(s) && !s.ProtectedMode }
	hasTLS := func(s *cluster.NodeStatus) bool { return s.ClusterTLSAddress != "" }
	switch {
	case len(reachable) == 0:
	case slices.ContainsFunc(reachable, admitsAnyone):
		ch.note(health.NoPassword, "authentication is disabled: anyone who can reach a node can read and modify all data")
	case slices.ContainsFunc(reachable, needsNoLogin):
		situation := health.ProtectedMode
		if standby := reachable[0].Standby; standby != nil && !standby.Writable {
			situation = health.StandbyProtected
		}
		ch.note(situation, "the cluster has no password, so protected mode refuses clients on other machines that have no client certificate")
	case !slices.ContainsFunc(reachable, hasTLS):
		ch.note(health.NoClientTLS, "TLS is not enabled for clients: passwords and data cross the network in plaintext")
	}
}

// checkUnprotected reports what only the operator knows to be open.
func (ch *checker) checkUnprotected() {
	c := ch.o.Unprotected
	if c.Reason == health.OpenLoadBalancer || c.Reason == health.PlainPortsOpen {
		ch.note(c.Reason, "%s", c.Message)
	}
}

// remotelyReachable returns the nodes that advertise a client port to other machines.
func (ch *checker) remotelyReachable() (nodes []*cluster.NodeStatus) {
	for _, n := range ch.o.Nodes {
		if n.Status != nil && !tcp.IsLoopback(n.Status.RESPAddress) {
			nodes = append(nodes, n.Status)
		}
	}
	return nodes
}

// needsNoLogin reports whether a node's user list lets clients in without a password.
func needsNoLogin(s *cluster.NodeStatus) bool {
	if s.AccessMode == "" { // a node of 0.5.0, during an upgrade
		return s.UsersRevision == 0 && !s.RequiresLogin
	}
	return s.AccessMode != cluster.AccessRequired
}

// checkPeerPorts reports peer ports that serve other machines without a certificate. That defeats a password, but adds little to a
// cluster that was opened on purpose.
func (ch *checker) checkPeerPorts() {
	var open []string
	report := ch.note
	for _, n := range ch.o.Nodes {
		if !hasOpenPeerPort(n) {
			continue
		}
		open = append(open, n.Name)
		if !needsNoLogin(n.Status) || n.Status.ProtectedMode {
			report = ch.problem
		}
	}
	if len(open) > 0 {
		report(health.PeerPortOpen, "the peer port of %s requires no certificate: anyone who can reach it controls all data and users",
			joinNames(open))
	}
}

func hasOpenPeerPort(n target.Node) bool {
	s := n.Status
	return s != nil && !s.PeerTLS.Required && !s.HasLocalPeerPort && !tcp.IsLoopback(s.PeerAddress)
}
