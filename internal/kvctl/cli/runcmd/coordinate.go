package runcmd

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/pki"
)

func newCoordinateCommand(s *session.Session) *cobra.Command {
	var (
		shared    clusterFlags
		seeds     []string
		quiet     bool
		peers     peerFlags
		protected access.ProtectedMode
	)
	options := &shared.options
	cmd := &cobra.Command{
		Use:   "coordinate --seeds NAME=HOST:PORT[,...]",
		Short: "Run the coordinator for nodes that you start yourself",
		Long: `
Run the coordinator for nodes that you start yourself, without Kubernetes: in containers, as systemd services, or on several
machines.

--seeds lists the nodes of a new cluster, each with its name (kvnode --name) and peer address. If you omit NAME=, the host is used
as the name. The cluster starts when all seeds are reachable and empty. After that, its state is stored in --dir and the seeds are
ignored, unless they give every node a new address, as for a copy of the cluster. While the coordinator is down, the nodes
keep serving clients, but no data is rebalanced.

Nodes on other machines need certificates from kvctl pki init. A new cluster of such nodes gets a random password, which is stored in
secure/password under --dir.

Other kvctl commands find the cluster and that password through the same --dir. addnode takes the peer address of the new node.
After removenode, stop the drained node yourself.`,
		Example: `  kvctl coordinate --dir /data --seeds n1=n1:7000,n2=n2:7000,n3=n3:7000 \
    --peer-cert-file pki/operator.crt --peer-key-file pki/operator.key \
    --peer-ca-file pki/ca.crt --peer-name demo.shop
  kvctl --dir /data addnode n4 n4:7000`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			for _, text := range seeds {
				n, err := parseSeed(text)
				if err != nil {
					return cmdline.Invalid(err)
				}
				options.Seeds = append(options.Seeds, n)
			}
			options.AdmitsAnyone = protected.Off
			var err error
			if options.Peers, err = peers.peers(cmd.Flags()); err != nil {
				return cmdline.Invalid(err)
			}
			if err := shared.apply(cmd, s.Dir, !quiet); err != nil {
				return err
			}
			return runLocal(cmd, *options, shared.out.Value)
		},
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&seeds, "seeds", nil, "the nodes of a new cluster, each as NAME=HOST:PORT or HOST:PORT (required)")
	peers.register(flags)
	flags.Var(&protected, "protected-mode", "give a new cluster on other machines a password; no is for nodes that also have this value")
	flags.BoolVarP(&quiet, "quiet", "q", false, "log only warnings and errors")
	shared.register(cmd, false)
	cobra.CheckErr(cmd.MarkFlagRequired("seeds"))
	return cmd
}

// peerFlags configure the coordinator's peer TLS. They have the same names as kvnode's flags.
type peerFlags struct {
	files   pki.Files
	name    string
	require bool
}

func (f *peerFlags) register(s *pflag.FlagSet) {
	s.StringVar(&f.files.Cert, "peer-cert-file", "",
		"PEM file with the coordinator's certificate (role operator), as created by kvctl pki init; reloaded when it changes")
	s.StringVar(&f.files.Key, "peer-key-file", "", "PEM file with the private key for --peer-cert-file")
	s.StringVar(&f.files.CA, "peer-ca-file", "", "PEM file with the CA certificates that sign node certificates")
	s.StringVar(&f.name, "peer-name", "", "cluster name in the certificates, such as demo.shop")
	s.BoolVar(&f.require, "require-peer-tls", false,
		"require TLS for all node connections; =false lets nodes return to plaintext (default: required once all nodes use TLS)")
}

// peers returns the coordinator's peer TLS settings, or nil if none are given.
func (f *peerFlags) peers(s *pflag.FlagSet) (*localcluster.Peers, error) {
	given := s.Changed("require-peer-tls")
	if f.files == (pki.Files{}) && f.name == "" && !f.require {
		return nil, nil
	}
	if f.files.Cert == "" || f.files.Key == "" || f.files.CA == "" || f.name == "" {
		return nil, errors.New("peer TLS requires --peer-cert-file, --peer-key-file, --peer-ca-file and --peer-name")
	}
	name, err := pki.ParseName(f.name)
	if err != nil {
		return nil, fmt.Errorf("--peer-name: %w", err)
	}
	for _, file := range []*string{&f.files.Cert, &f.files.Key, &f.files.CA} { // other commands run in other directories
		if *file, err = filepath.Abs(*file); err != nil {
			return nil, err
		}
	}
	return &localcluster.Peers{Files: f.files, Name: name, Strict: f.require, Optional: given && !f.require}, nil
}

func parseSeed(text string) (localcluster.NewNode, error) {
	name, address, named := strings.Cut(text, "=")
	if !named {
		address = text
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" || port == "" {
		return localcluster.NewNode{}, fmt.Errorf("seed %q: must be NAME=HOST:PORT or HOST:PORT", text)
	}
	if !named {
		name = host
	}
	return localcluster.NewNode{Name: name, Address: address}, nil
}
