package main

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/pki"
)

func newCoordinateCommand(s *session) *cobra.Command {
	var (
		options localcluster.Options
		seeds   []string
		quiet   bool
		peers   peerFlags
		backups backupFlags
		restore restoreFlags
		out     *choice
	)
	cmd := &cobra.Command{
		Use:   "coordinate --seeds NAME=HOST:PORT[,...]",
		Short: "Coordinate nodes that you start yourself, without Kubernetes",
		Long: `Coordinate nodes that you start yourself, without Kubernetes: in containers, as systemd services, on several machines.

The seeds are the nodes of a new cluster: the name of each (kvnode --name) and the address of its peer port. Without NAME= the host is the name. The cluster starts when all seeds answer and are empty. Its state is kept in --dir: from then on the seeds no longer matter. Nodes keep serving while the coordinator is away, but no data moves.

Other kvctl commands find the cluster through the same --dir. addnode takes the peer address of the new node. After removenode, stop the emptied node yourself.`,
		Example: `  kvctl coordinate --dir /data --seeds n1=n1:7000,n2=n2:7000,n3=n3:7000
  kvctl --dir /data addnode n4 n4:7000
  kvctl coordinate --dir /data --seeds n1=n1:7000 \
    --peer-cert-file pki/operator.crt --peer-key-file pki/operator.key \
    --peer-ca-file pki/ca.crt --peer-name demo.shop`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			for _, text := range seeds {
				n, err := parseSeed(text)
				if err != nil {
					return usageError{err}
				}
				options.Seeds = append(options.Seeds, n)
			}
			var err error
			if options.Peers, err = peers.peers(cmd.Flags()); err != nil {
				return usageError{err}
			}
			if options.Backups, err = backups.backups(cmd.Flags()); err != nil {
				return usageError{err}
			}
			if options.Restore, err = restore.restore(cmd.Flags()); err != nil {
				return usageError{err}
			}
			level := slog.LevelInfo
			if quiet {
				level = slog.LevelWarn
			}
			options.Dir = s.dir
			options.Logger = slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), &slog.HandlerOptions{Level: level}))
			return runLocal(cmd, options, out.value)
		},
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&seeds, "seeds", nil, "the nodes of a new cluster, each as NAME=HOST:PORT or HOST:PORT (required)")
	flags.IntVar(&options.ReplicationFactor, "replication-factor", 0, "copies of every key in a new cluster (default 3, or fewer with fewer nodes)")
	flags.IntVar(&options.Partitions, "partitions", 0, "partitions that a new cluster begins with, a power of two; it splits them when it grows (default as many as its nodes need)")
	flags.Var(&options.Databases, "databases", layoutUsage)
	flags.IntVar(&options.VirtualNodes, "virtual-nodes", 128, "virtual nodes of each node on the ring of a new cluster")
	flags.Int64Var(&options.CompactionOperations, "compaction-operations", 0, "write a snapshot of a partition after this many operations; 0 means 100000")
	peers.register(flags)
	backups.register(flags, false)
	restore.register(flags, false)
	flags.BoolVarP(&quiet, "quiet", "q", false, "log only what goes wrong")
	out = addressesFlag(cmd)
	cobra.CheckErr(cmd.MarkFlagRequired("seeds"))
	return cmd
}

// peerFlags are those of kvnode with the same names, for the coordinator.
type peerFlags struct {
	files   pki.Files
	name    string
	require bool
}

func (f *peerFlags) register(s *pflag.FlagSet) {
	s.StringVar(&f.files.Cert, "peer-cert-file", "", "PEM file with the coordinator's certificate, of role operator, as kvctl pki init makes it. A replaced file is used without a restart")
	s.StringVar(&f.files.Key, "peer-key-file", "", "PEM file with the private key of that certificate")
	s.StringVar(&f.files.CA, "peer-ca-file", "", "PEM file with the authorities that sign the certificates of nodes")
	s.StringVar(&f.name, "peer-name", "", "name of the cluster in certificates, such as demo.shop")
	s.BoolVar(&f.require, "require-peer-tls", false, "talk to no node without TLS; =false lets nodes go back to connections without (default: nodes need TLS once all of them use it)")
}

// peers returns the coordinator's certificate, nil if it has none.
func (f *peerFlags) peers(s *pflag.FlagSet) (*localcluster.Peers, error) {
	given := s.Changed("require-peer-tls")
	if f.files == (pki.Files{}) && f.name == "" && !given {
		return nil, nil
	}
	if f.files.Cert == "" || f.files.Key == "" || f.files.CA == "" || f.name == "" {
		return nil, errors.New("peer TLS needs --peer-cert-file, --peer-key-file, --peer-ca-file and --peer-name")
	}
	name, err := pki.ParseName(f.name)
	if err != nil {
		return nil, fmt.Errorf("--peer-name: %w", err)
	}
	for _, file := range []*string{&f.files.Cert, &f.files.Key, &f.files.CA} { // other commands run elsewhere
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
		return localcluster.NewNode{}, fmt.Errorf("seed %q: want NAME=HOST:PORT or HOST:PORT", text)
	}
	if !named {
		name = host
	}
	return localcluster.NewNode{Name: name, Address: address}, nil
}
