package pki

import (
	"fmt"
	"strings"
)

// Role determines what the holder of a certificate may do on the peer port.
type Role string

// The roles.
const (
	RoleNode     Role = "node"     // acts as a member of the cluster
	RoleOperator Role = "operator" // inspects and changes nodes
	RoleViewer   Role = "viewer"   // inspects nodes
)

var roles = []Role{RoleNode, RoleOperator, RoleViewer}

const domain = "ringkv.internal"

// Name identifies a cluster. Outside Kubernetes, both parts are arbitrary DNS labels.
type Name struct{ Cluster, Namespace string }

// ParseName parses a name of the form CLUSTER.NAMESPACE.
func ParseName(text string) (Name, error) {
	cluster, namespace, _ := strings.Cut(text, ".")
	if !isLabel(cluster) || !isLabel(namespace) {
		return Name{},
			fmt.Errorf("%q is not a valid cluster name: use CLUSTER.NAMESPACE with lowercase letters, digits and dashes, such as demo.shop", text)
	}
	return Name{cluster, namespace}, nil
}

// isLabel reports whether s is a valid lowercase DNS label.
func isLabel(s string) bool {
	if s == "" || len(s) > 63 || s[0] == '-' || s[len(s)-1] == '-' {
		return false
	}
	return !strings.ContainsFunc(s, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < '0' || r > '9') && r != '-'
	})
}

// String returns the name in the form that ParseName accepts.
func (n Name) String() string { return n.Cluster + "." + n.Namespace }

// DNS returns the name that a certificate must have for a role.
func (n Name) DNS(role Role) string { return string(role) + "." + n.String() + "." + domain }

// roleIn returns the role granted by a certificate's DNS names. A certificate that names several roles is ambiguous and
// gets none.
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
