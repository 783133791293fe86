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
	"github.com/ringkv/ringkv/internal/kv/coordinator"
	"github.com/ringkv/ringkv/internal/kv/rpc"
	"github.com/ringkv/ringkv/internal/pki"
)

// secureDir has what a closed cluster is closed with: certificates as pki.Init makes them, and
// the password of its users' default user. Only the owner of the folder can read it, which is
// how tools get in.
const (
	secureDir    = "secure"
	passwordFile = "password"
)

// Peers is by what the Cluster proves to the nodes that it is their coordinator.
type Peers struct {
	Files pki.Files `json:"files"`
	Name  pki.Name  `json:"name"`
	// Strict talks to no node without TLS. Else it does as long as the map does not require
	// it, which it does once all nodes have certificates.
	Strict bool `json:"strict,omitempty"`
	// Optional takes that requirement back, for nodes that are to lose their certificates.
	Optional bool `json:"optional,omitempty"`
}

// secure makes password and certificates if they are wanted, and finds those of before. Nobody
// renews the certificates, so they last as long as their authority.
func (c *Cluster) secure() error {
	dir, err := filepath.Abs(filepath.Join(c.options.Dir, secureDir))
	if err != nil {
		return err
	}
	password, err := os.ReadFile(filepath.Join(dir, passwordFile))
	closed := err == nil
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if !closed && !c.options.Secure {
		return nil
	}
	name, err := pki.Init(dir, "", pki.AuthorityLife, time.Now())
	if err != nil {
		return err
	}
	if !closed {
		password = []byte(rand.Text() + "\n")
		if err := replaceFile(filepath.Join(dir, passwordFile), password, 0o600); err != nil {
			return err
		}
	}
	c.password = strings.TrimSpace(string(password))
	c.options.Peers = &Peers{Files: pki.In(dir, pki.RoleOperator), Name: name, Strict: true}
	return nil
}

// nodeSecurity is what the nodes of a closed cluster are told, beside nodeFlags.
func (c *Cluster) nodeSecurity() []string {
	if c.password == "" {
		return nil
	}
	files := pki.In(filepath.Dir(c.options.Peers.Files.Cert), pki.RoleNode)
	return []string{
		"--peer-cert-file", files.Cert, "--peer-key-file", files.Key, "--peer-ca-file", files.CA,
		"--peer-name", c.options.Peers.Name.String(), "--require-peer-tls", "--require-login",
	}
}

// setPassword gives a cluster its first user, as soon as there is somebody to keep him. What
// people have changed since stays. It returns false if it is to be called again.
func (c *Cluster) setPassword(ctx context.Context, r *coordinator.Result) bool {
	if c.password == "" || c.passwordSet {
		return true
	}
	if !r.Initialized || !r.Health.AllAvailable() {
		return false
	}
	c.mu.Lock()
	node := c.client(c.wish.Seats[0].peerAddress(c.options.Port))
	c.mu.Unlock()
	users, err := node.UsersStatus(ctx)
	if err == nil && (users.Revision == 0 || lockedOut(users)) {
		_, err = node.ChangeUsers(ctx, cluster.ChangeUsers{
			ClusterID: r.ClusterID, By: "kvctl local", Mode: cluster.AccessRequired,
			Set: []cluster.SetUser{{Name: "default", Rules: []string{"on", "resetpass", ">" + c.password}}},
		})
	}
	if err != nil {
		c.log.Warn("the cluster rejects clients until its password is set", "error", err)
	}
	c.passwordSet = err == nil
	return c.passwordSet
}

// lockedOut tells whether the default user has no password and needs one: a backup brings the
// users of another cluster, whose password is not ours.
func lockedOut(u *cluster.UsersStatus) bool {
	i := slices.IndexFunc(u.Users, func(one cluster.UserStatus) bool { return one.Name == "default" })
	return u.Mode == cluster.AccessRequired && i >= 0 && u.Users[i].Passwords == 0 && !slices.Contains(strings.Fields(u.Users[i].Rules), "nopass")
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
func (c *Cluster) newClient(address string) *rpc.Client {
	p := c.options.Peers
	if p == nil {
		return rpc.NewClient(address)
	}
	return rpc.NewTLSClient(address, func() *tls.Config { return pki.ClientConfig(c.identity, p.Name) },
		func() bool { return !p.Strict && !c.requiresTLS.Load() })
}

// Identity returns the certificate by which nodes let the coordinator in, and the name of the
// cluster in it; nil if it has none.
func (c *Client) Identity() (*pki.Identity, pki.Name, error) {
	p := c.info.Peers
	if p == nil {
		return nil, pki.Name{}, nil
	}
	i, err := p.Files.Read()
	return i, p.Name, err
}
