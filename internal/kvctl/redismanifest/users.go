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
// obtain them in the source. The KVCluster is open only if the source was open to other machines.
func (m *Manifest) translateDefaultUser() {
	u, secret := m.config.User(access.DefaultName), objects.AccessSecretName(m.options.Name)
	m.spec.Access = &v1alpha1.AccessSpec{}
	m.carry("spec.access and the users", "requirepass", "protected-mode", "aclfile", "acl-pubsub-default")
	replaced := " It gets all permissions and only a new password, in the Secret " + secret + "."
	switch {
	case u != nil && (!u.Enabled() || u.NeedsPassword() && len(u.Passwords()) == 0):
		m.task("The default user of a KVCluster cannot be disabled." + replaced)
	case u != nil && !u.MayChangeUsers():
		m.task("The default user of a KVCluster cannot be restricted."+replaced+" Give its clients a KVUser with these rules:", permissions(u))
	case u != nil && len(u.Passwords()) > maxHashes:
		m.task("The default user has too many passwords." + replaced)
	case u != nil && u.NeedsPassword():
		m.addSecret(secret, u)
	case m.config.Value("protected-mode") == "yes" || !slices.ContainsFunc(strings.Fields(m.config.Value("bind")), isRemote):
		m.task("The source has no password, but accepts only local clients. Every pod can reach a KVCluster, so it requires the password " +
			"in the Secret " + secret + ". Give that to the applications, or remove spec.access.")
	default:
		m.spec.Access = nil
		m.task("Like the source, the KVCluster accepts clients without a password. To require one, add access: {} to its spec.")
	}
	if u != nil && u.Enabled() && u.MayChangeUsers() && !u.Unrestricted() {
		m.task("The default user of a KVCluster has all permissions. To keep its clients restricted, give them a KVUser with these rules:",
			permissions(u))
	}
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
		if reason := whyNoKVUser(u); reason != "" {
			others, reasons = append(others, u.Name()), append(reasons, u.Name()+" "+reason)
			continue
		}
		m.addSecret(objects.UserSecretName(u.Name()), u)
		rules := strings.Join(m.config.WithDenials(u, u.Permissions()), " ")
		m.users = append(m.users, &v1alpha1.KVUser{
			TypeMeta: kind("KVUser"), ObjectMeta: m.named(u.Name()), Spec: v1alpha1.KVUserSpec{Cluster: m.options.Name, Rules: rules},
		})
	}
	if len(others) > 0 {
		m.task("Some users cannot be KVUsers: "+strings.Join(reasons, "; ")+". When the cluster is ready, create them directly:",
			m.kvctl(slices.Concat([]string{"user", "import", "--config", "--", m.options.Source}, others)...))
	}
}

// checkRenamedCommands adds a task if the source hides commands from its users.
func (m *Manifest) checkRenamedCommands() {
	if denials := m.config.Denials(); len(denials) > 0 {
		m.task("Commands cannot be renamed or disabled. The imported users are denied them, except the default user. "+
			"Give its clients a KVUser whose rules end with:", strings.Join(denials, " "))
	}
}

func whyNoKVUser(u *access.User) string {
	switch {
	case len(validation.IsDNS1123Subdomain(u.Name())) > 0:
		return "is not a valid name in Kubernetes"
	case !u.Enabled():
		return "is disabled"
	case len(u.Passwords()) == 0:
		return "has no password"
	case len(u.Passwords()) > maxHashes || len(permissions(u)) > maxRulesLength:
		return "has too many passwords or rules"
	}
	return ""
}

func permissions(u *access.User) string { return strings.Join(u.Permissions(), " ") }

// addSecret adds a Secret with which a user keeps its passwords. It also needs one in clear text, from which the operator derives a URI.
func (m *Manifest) addSecret(name string, u *access.User) {
	m.secrets = append(m.secrets, &corev1.Secret{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}, ObjectMeta: m.named(name),
		StringData: map[string]string{objects.PasswordKey: rand.Text(), objects.PasswordHashesKey: strings.Join(u.Passwords(), " ")},
	})
}
