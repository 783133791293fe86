package localcluster

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/passwordfile"
	"github.com/ringkv/ringkv/internal/pki"
	"github.com/ringkv/ringkv/internal/tcp"
)

// secureDir holds a secured cluster's certificates, as created by pki.Init, and the password of the default user. Only
// the owner can read it; the owner's tools take their credentials from it.
const (
	secureDir = "secure"
	// A standby has the users of its primary. Until it is promoted, its nodes accept its own password from extraPasswordFile.
	extraPasswordFile = "extra-password"
	// pendingFile exists from before the password is generated until the nodes have it. It distinguishes an interrupted start from a
	// cluster that its owner has opened again.
	pendingFile = "password-pending"
)

// Peers holds the credentials with which the Cluster authenticates to nodes as their coordinator.
type Peers struct {
	Files pki.Files `json:"files"`
	Name  pki.Name  `json:"name"`
	// Strict forbids plaintext connections. Otherwise they are allowed until the cluster map requires TLS, which
	// happens once all nodes have certificates.
	Strict bool `json:"strict,omitempty"`
	// Optional lifts the map's TLS requirement, so that certificates can be removed from the nodes.
	Optional bool `json:"optional,omitempty"`
}

// secure loads the existing password and certificates, or creates them if Options.Secure is set. The certificates are
// never renewed, so they are valid for as long as their CA.
func (c *Cluster) secure() error {
	dir, err := filepath.Abs(filepath.Join(c.options.Dir, secureDir))
	if err != nil {
		return err
	}
	if err := c.loadPassword(); err != nil {
		return err
	}
	if c.password == "" && !c.options.Secure {
		return nil
	}
	name, err := pki.Init(dir, "", pki.AuthorityLifetime, time.Now())
	if err != nil {
		return err
	}
	c.options.Peers = &Peers{Files: pki.FilesIn(dir, pki.RoleOperator), Name: name, Strict: true}
	if c.password != "" {
		return nil
	}
	return c.createPassword()
}

// secureSeeds loads the existing password of external nodes.
func (c *Cluster) secureSeeds() error {
	if c.isStandby() || c.options.AdmitsAnyone {
		return nil
	}
	return c.loadPassword()
}

// secureNewCluster creates the password for a new, empty cluster with nodes on other machines, where protected mode would otherwise refuse
// every client. It runs before each save of the record, so a start that creates no cluster leaves no password for a later one to apply. A
// standby and a restored cluster get the users of their source instead.
func (c *Cluster) secureNewCluster() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	isRemote := func(n NewNode) bool { return !tcp.IsThisMachine(n.Address) }
	if c.password != "" || c.options.AdmitsAnyone || !slices.ContainsFunc(c.options.Seeds, isRemote) {
		return nil
	}
	if c.isStandby() || c.restore != nil || exists(filepath.Join(c.options.Dir, recordFile)) {
		return nil
	}
	return c.createPassword()
}

func (c *Cluster) isStandby() bool { return c.desired.Follow != nil && c.desired.Follow.IsSet() }

// loadPassword reads the password in the cluster directory, if there is one.
func (c *Cluster) loadPassword() (err error) {
	c.password, err = passwordfile.Read(passwordfile.In(c.options.Dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// createPassword writes the password file last, so that a start that finds it also finds what remains to be done.
func (c *Cluster) createPassword() error {
	c.password = rand.Text()
	err := os.MkdirAll(filepath.Join(c.options.Dir, secureDir), 0o700)
	if err != nil {
		return err
	}
	if c.isStandby() {
		err = passwordfile.Write(c.extraPassword(), c.password)
	} else {
		err = replaceFile(c.pendingMarker(), nil, 0o600)
	}
	if err != nil {
		return err
	}
	return passwordfile.Write(passwordfile.In(c.options.Dir), c.password)
}

func (c *Cluster) pendingMarker() string { return filepath.Join(c.options.Dir, secureDir, pendingFile) }

// nodeSecurity returns the additional kvnode flags for a secured cluster.
func (c *Cluster) nodeSecurity() []string {
	if c.password == "" {
		return nil
	}
	files := pki.FilesIn(filepath.Dir(c.options.Peers.Files.Cert), pki.RoleNode)
	flags := []string{
		"--peer-cert-file", files.Cert, "--peer-key-file", files.Key, "--peer-ca-file", files.CA,
		"--peer-name", c.options.Peers.Name.String(), "--require-peer-tls", "--require-login",
	}
	if exists(c.extraPassword()) {
		flags = append(flags, "--extra-password-file", c.extraPassword())
	}
	return flags
}

// extraPassword returns the path of a secured cluster's extraPasswordFile.
func (c *Cluster) extraPassword() string {
	return filepath.Join(c.options.Dir, secureDir, extraPasswordFile)
}

// setPassword sets the default user's password as soon as the cluster is available. It preserves later changes by
// users. It returns false if it must be called again.
func (c *Cluster) setPassword(ctx context.Context, r *coordinator.Result) bool {
	if c.password == "" || c.passwordSet {
		return true
	}
	if !r.Initialized || !r.Health.AllAvailable() {
		return false
	}
	c.mu.Lock()
	node := c.client(c.desired.Members[0].peerAddress(c.options.Port))
	c.mu.Unlock()
	if exists(c.extraPassword()) {
		if err := c.addPasswordOnceWritable(ctx, node, r.ClusterID); err != nil {
			c.log.Warn("cannot add the cluster's password to its users yet; will retry", "error", err)
		}
		return true // the nodes accept it meanwhile
	}
	users, err := node.UsersStatus(ctx)
	if err == nil && c.needsPassword(users) {
		_, err = node.ChangeUsers(ctx, cluster.ChangeUsers{
			ClusterID: r.ClusterID, By: "kvctl", Mode: cluster.AccessRequired,
			Set: []cluster.SetUser{{Name: "default", Rules: []string{"on", "resetpass", ">" + c.password}, KeepInherited: true}},
		})
	}
	if err == nil && exists(c.pendingMarker()) {
		err = os.Remove(c.pendingMarker())
	}
	if err != nil {
		c.log.Warn("the cluster rejects clients until its password is set", "error", err)
	}
	c.passwordSet = err == nil
	return c.passwordSet
}

// addPasswordOnceWritable moves the extra password into the user list of a cluster that is the primary. The other passwords stay valid,
// because the applications use them.
func (c *Cluster) addPasswordOnceWritable(ctx context.Context, node *admin.Client, clusterID string) error {
	status, err := node.Status(ctx)
	if err != nil || status.Standby != nil && !status.Standby.Writable {
		return err
	}
	_, err = node.ChangeUsers(ctx, cluster.ChangeUsers{
		ClusterID: clusterID, By: "kvctl", Mode: cluster.AccessRequired,
		Set: []cluster.SetUser{{Name: "default", Rules: []string{"on", ">" + c.password}}},
	})
	if err != nil {
		return err
	}
	return os.Remove(c.extraPassword())
}

// needsPassword reports whether the default user should get the directory's password. It should in a new cluster, in an open one that
// has just been secured, and after a restore, which leaves that user with its old passwords or none.
func (c *Cluster) needsPassword(u *cluster.UsersStatus) bool {
	if u.Revision == 0 || u.Mode == cluster.AccessOpen && exists(c.pendingMarker()) {
		return true
	}
	return u.Mode == cluster.AccessRequired && slices.ContainsFunc(u.Users, func(d cluster.UserStatus) bool {
		return d.Name == "default" && d.Enabled && (d.Passwords == 0 || d.SetIn == cluster.SetInBackup) &&
			!slices.Contains(strings.Fields(d.Rules), "nopass")
	})
}

// openPeers reads the coordinator's certificate, if it has one.
func (c *Cluster) openPeers() error {
	p := c.options.Peers
	if p == nil {
		return nil
	}
	source, err := p.Files.Open(p.Name, pki.RoleOperator, c.log)
	if err != nil {
		return fmt.Errorf("the coordinator's certificate: %w", err)
	}
	c.identity = source
	return nil
}

// newClient returns an admin client for a node.
func (c *Cluster) newClient(address string) *admin.Client {
	p := c.options.Peers
	if p == nil {
		return admin.NewClient(address)
	}
	return admin.NewTLSClient(address, func() *tls.Config { return pki.ClientConfig(c.identity, p.Name) },
		func() bool { return !p.Strict && !c.requiresTLS.Load() })
}

// Identity returns the coordinator's certificate, or nil if it has none, and the cluster name in it.
func (c *Client) Identity() (*pki.Identity, pki.Name, error) {
	p := c.info.Peers
	if p == nil {
		return nil, pki.Name{}, nil
	}
	i, err := p.Files.Read()
	return i, p.Name, err
}
