package node

// RequiresPeerTLS reports whether connections to the peer port must authenticate with a certificate.
func (n *Node) RequiresPeerTLS() bool {
	return n.opts.RequirePeerTLS || n.ClusterSettings().RequirePeerTLS
}
