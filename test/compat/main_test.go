// Package compat tests that the clients people use work with ringkv: the real
// programs and libraries against a local cluster of real kvnode processes, on the
// plain port and on the cluster port, at rest and while nodes die.
package compat

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringkv/ringkv/internal/certificate"
	"github.com/ringkv/ringkv/internal/certificate/certtest"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster/localtest"
)

// budget is the longest that any single wait may take.
const budget = time.Minute

// downtime is how long a node that was ended stays away: longer than an election, so
// that clients must do without it.
const downtime = 2 * time.Second

// nodes is the cluster that all tests share; nil with -short.
var nodes *localcluster.Cluster

// thisBuild is the kvnode that the nodes run.
var thisBuild string

// authority has signed the certificate of all nodes, files holds its own.
var (
	authority *certtest.Authority
	files     certificate.Files
)

// port is a kind of client port.
type port string

const (
	plain     port = "plain"
	clustered port = "cluster"
)

// addresses are those of all nodes.
func (p port) addresses() (out []string) {
	for _, n := range nodes.Status(context.Background()).Nodes {
		if p == plain {
			out = append(out, n.RESP)
		} else {
			out = append(out, n.Cluster)
		}
	}
	return out
}

func TestMain(m *testing.M) {
	localtest.Main(m, func(dir string) (o localcluster.Options, err error) {
		thisBuild = filepath.Join(dir, "kvnode")
		if authority, err = certtest.NewAuthority(); err != nil {
			return o, err
		}
		files, err = authority.Write(dir, "node", "127.0.0.1", "localhost")
		return localcluster.Options{
			Nodes: 3, Partitions: 16, RestartDelay: downtime,
			NodeFlags: []string{
				"--tls-cert-file", files.Cert, "--tls-key-file", files.Key, "--resp-tls-port", "0", "--cluster-tls-port", "0",
				"--announce-outside", "localhost", "--outside-port", "0",
			},
		}, err
	}, func(c *localcluster.Cluster) { nodes = c })
}
