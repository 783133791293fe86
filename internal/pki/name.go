package pki

import (
	"fmt"
	"strings"
)

// Role says what the holder of a certificate may do at the peer port.
type Role string

// The roles.
const (
	RoleNode     Role = "node"     // talks to nodes as one of them
	RoleOperator Role = "operator" // looks at nodes and changes them
	RoleViewer   Role = "viewer"   // looks at nodes
)

var roles = []Role{RoleNode, RoleOperator, RoleViewer}

const domain = "ringkv.internal"

// Name is that of a cluster. Without Kubernetes both parts are whatever its owner likes.
type Name struct{ Cluster, Namespace string }

// ParseName reads CLUSTER.NAMESPACE.
func ParseName(text string) (Name, error) {
	cluster, namespace, _ := strings.Cut(text, ".")
	if !isLabel(cluster) || !isLabel(namespace) {
		return Name{}, fmt.Errorf("%q is not a valid cluster name: use CLUSTER.NAMESPACE with lowercase letters, digits and dashes, such as demo.shop", text)
	}
	return Name{cluster, namespace}, nil
}

// isLabel tells whether a text can be one part of a DNS name.
func isLabel(s string) bool {
	if s == "" || len(s) > 63 || s[0] == '-' || s[len(s)-1] == '-' {
		return false
	}
	return !strings.ContainsFunc(s, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < '0' || r > '9') && r != '-'
	})
}

// String returns what ParseName reads.
func (n Name) String() string { return n.Cluster + "." + n.Namespace }

// DNS returns the name that a certificate must have for a role.
func (n Name) DNS(role Role) string { return string(role) + "." + n.String() + "." + domain }

// roleIn returns the role that the names of a certificate give. One that has several roles
// has none: which one counts would be a guess.
func (n Name) roleIn(names []string) (role Role, ok bool) {
	for _, r := range roles {
		for _, name := range names {
			if name != n.DNS(r) {
				continue
			}
			if ok && role != r {
				return "", false
			}
			role, ok = r, true
		}
	}
	return role, ok
}
