// Package compat tests compatibility with real Redis clients. It runs the programs and libraries against a local
// cluster of kvnode processes, on the standard port and the cluster port, with and without node failures.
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
	"github.com/ringkv/ringkv/test/binaries"
)

// waitTimeout bounds any single wait.
const waitTimeout = time.Minute

// downtime is how long a stopped node stays down. It exceeds an election, so clients must fail over.
const downtime = 2 * time.Second

// nodes is the cluster that all tests share; nil with -short.
var nodes *localcluster.Cluster

// kvnodePath is the kvnode binary under test.
var kvnodePath string

// authority is the CA that signed the nodes' certificate, and files holds that certificate's paths.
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

// addresses returns every node's address for this kind of port.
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
	binaries.UseSmallSegments()
	localtest.Main(m, func(dir string) (o localcluster.Options, err error) {
		kvnodePath = filepath.Join(binaries.MustDir(), "kvnode")
		if authority, err = certtest.NewAuthority(); err != nil {
			return o, err
		}
		files, err = authority.Write(dir, "node", "127.0.0.1", "localhost")
		return localcluster.Options{
			Nodes: 3, Partitions: 16, RestartDelay: downtime,
			NodeFlags: []string{
				"--tls-cert-file", files.Cert, "--tls-key-file", files.Key, "--resp-tls-port", "0", "--cluster-tls-port", "0", "--https-port", "0",
				"--announce-outside", "localhost", "--outside-port", "0",
			},
		}, err
	}, func(c *localcluster.Cluster) { nodes = c })
}
