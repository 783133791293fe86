package redismanifest

import (
	"crypto/rand"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

const (
	// maxHashes leaves room for the two passwords that a Secret has during a rotation.
	maxHashes = access.MaxPasswords - 2
	// maxRulesLength is the limit of KVUserSpec.Rules.
	maxRulesLength = 16384
)

// translateDefaultUser sets spec.access. The default user of a KVCluster has all permissions, so it keeps its passwords only if it could
// run every command on every key in the source. The KVCluster is open only if that was so for anyone on another machine.
func (m *Manifest) translateDefaultUser() {
	u, secret := m.config.User(access.DefaultName), objects.AccessSecretName(m.options.Name)
	if u == nil {
		u = access.Open().User(access.DefaultName)
	}
	m.spec.Access = &v1alpha1.AccessSpec{Mode: v1alpha1.AccessRequired}
	m.carry("spec.access and the users", "requirepass", "protected-mode", "aclfile", "acl-pubsub-default", "rename-command")
	replaced := " It gets all permissions and only a new password, in the Secret " + secret + "."
	switch {
	case !u.Enabled() || (u.NeedsPassword() && len(u.Passwords()) == 0):
		m.task("The default user of a KVCluster cannot be disabled." + replaced)
	case len(u.Passwords()) > maxHashes || len(m.rules(u)) > maxRulesLength:
		m.task("The default user has too many passwords or rules." + replaced)
	case !m.mayRunEverything(u):
		m.task("The default user of a KVCluster cannot be restricted, by rules or by rename-command." + replaced + m.addStandIn(u))
	case u.NeedsPassword():
		m.addSecret(secret, u)
	case m.isLocal():
		m.task("The source has no password, but accepts only local clients. Every pod can reach a KVCluster, so it requires the password " +
			"in the Secret " + secret + ". Give that to the applications.")
	default:
		m.spec.Access.Mode = v1alpha1.AccessOpen
		m.task("Like the source, the KVCluster accepts clients without a password. To require one, set spec.access.mode to Required.")
	}
	if u.Enabled() && m.mayRunEverything(u) && !u.Unrestricted() {
		m.task("The default user of a KVCluster may use all channels. To keep its clients restricted, give them a KVUser with these rules:",
			m.rules(u))
	}
}

// mayRunEverything reports whether a user lacks at most some channels, like a user whose rules predate those for channels.
func (m *Manifest) mayRunEverything(u *access.User) bool {
	rules := slices.DeleteFunc(m.config.WithAllDenials(u.Permissions()), func(rule string) bool {
		return rule == "resetchannels" || strings.HasPrefix(rule, "&")
	})
	return slices.Equal(rules, []string{"~*", "+@all"})
}

// addStandIn adds a KVUser for the clients of a restricted default user, and returns a sentence about it.
func (m *Manifest) addStandIn(u *access.User) string {
	name := m.options.Name + "-default"
	for m.config.User(name) != nil {
		name += "-2"
	}
	m.addUser(name, u)
	password := "their old password"
	if !u.NeedsPassword() {
		password = "the password in the Secret " + objects.UserSecretName(name)
	}
	return " The KVUser " + name + " has its restrictions: make its clients log in as that user, with " + password + "."
}

// isLocal reports whether the source accepts clients only from its own machine.
func (m *Manifest) isLocal() bool {
	u := m.config.User(access.DefaultName)
	isProtected := m.config.Value("protected-mode") == "yes" && (u == nil || !u.NeedsPassword())
	hasPort := m.config.Value("port") != "0" || m.config.Value("tls-port") != "0"
	return isProtected || !hasPort || !slices.ContainsFunc(strings.Fields(m.config.Value("bind")), isRemote)
}

// isRemote reports whether other machines may be able to reach an address of the setting bind.
func isRemote(host string) bool {
	host = strings.TrimPrefix(host, "-")
	address, err := netip.ParseAddr(host)
	return host != "localhost" && (err != nil || !address.IsLoopback())
}

func (m *Manifest) translateUsers() {
	var others, reasons []string
	for _, u := range m.config.Users {
		if u.Name() == access.DefaultName {
			continue
		}
		switch reason := m.whyNoKVUser(u); {
		case reason == "":
			m.addUser(u.Name(), u)
		case u.Enabled() && !u.NeedsPassword() && m.isLocal():
			m.task("The user "+u.Name()+" has no password, and is left out, because every pod could use it, whereas the source accepts only "+
				"local clients. Give its clients a KVUser with these rules:", m.rules(u))
		default:
			others, reasons = append(others, u.Name()), append(reasons, u.Name()+" "+reason)
		}
	}
	if len(others) > 0 {
		m.task("Some users cannot be KVUsers: "+strings.Join(reasons, "; ")+". When the cluster is ready, create them directly:",
			m.kvctl(slices.Concat([]string{"user", "import", "--config", "--", m.options.Source}, others)...))
	}
}

// addUser adds a KVUser with the passwords and permissions of u. If it has no password, the operator generates one.
func (m *Manifest) addUser(name string, u *access.User) {
	if len(u.Passwords()) > 0 {
		m.addSecret(objects.UserSecretName(name), u)
	}
	m.users = append(m.users, &v1alpha1.KVUser{
		TypeMeta: kind("KVUser"), ObjectMeta: m.named(name), Spec: v1alpha1.KVUserSpec{Cluster: m.options.Name, Rules: m.rules(u)},
	})
}

func (m *Manifest) whyNoKVUser(u *access.User) string {
	switch {
	case len(validation.IsDNS1123Subdomain(u.Name())) > 0:
		return "is not a valid name in Kubernetes"
	case !u.Enabled():
		return "is disabled"
	case len(u.Passwords()) == 0:
		return "has no password"
	case len(u.Passwords()) > maxHashes || len(m.rules(u)) > maxRulesLength:
		return "has too many passwords or rules"
	}
	return ""
}

// rules returns what a user may do in the source, which excludes the renamed commands.
func (m *Manifest) rules(u *access.User) string {
	return strings.Join(m.config.WithAllDenials(u.Permissions()), " ")
}

// addSecret adds a Secret with which a user keeps its passwords. It also needs one in clear text, from which the operator derives a URI.
func (m *Manifest) addSecret(name string, u *access.User) {
	m.secrets = append(m.secrets, &corev1.Secret{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}, ObjectMeta: m.named(name),
		StringData: map[string]string{objects.PasswordKey: rand.Text(), objects.PasswordHashesKey: strings.Join(u.Passwords(), " ")},
	})
}
