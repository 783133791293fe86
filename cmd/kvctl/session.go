package main

import (
	"context"
	"errors"
	"io"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/kube"
	"github.com/ringkv/ringkv/internal/respclient"
)

// session holds the state shared by the commands of one process: the selected cluster and the connections to it. In the
// shell, it spans many commands.
type session struct {
	credentials
	dir  string
	kube kube.Options
	// plugin is true when running as kubectl kv, which defaults to Kubernetes.
	plugin bool
	flags  *pflag.FlagSet // the flags that select the cluster
	color  enumFlag

	open target.Target // nil until first use
	// inShell is true in the shell, and interactive is true if the shell reads from a terminal.
	inShell, interactive bool
	database             int // selected database
	shell                shellConnection
}

// defaultDir is the default directory of a local cluster.
const defaultDir = "ringkv-data"

// register adds the global flags, most of which select the cluster.
func (s *session) register(flags *pflag.FlagSet) {
	s.flags = flags
	flags.StringVar(&s.dir, "dir", defaultDir, "directory of the local cluster")
	flags.StringVarP(&s.kube.Namespace, "namespace", "n", "", "Kubernetes: namespace of the KVCluster (default: from the kubeconfig context)")
	flags.StringVar(&s.kube.Name, "cluster", "", "Kubernetes: name of the KVCluster (default: the only one in the namespace)")
	flags.StringVar(&s.kube.Kubeconfig, "kubeconfig", "", "Kubernetes: kubeconfig file (default: the same as kubectl)")
	flags.StringVar(&s.kube.Context, "context", "", "Kubernetes: kubeconfig context (default: the current context)")
	s.credentials.register(flags)
	s.color = enumFlag{"auto", []string{"auto", "always", "never"}}
	flags.Var(&s.color, "color", "when to use color: always, never or auto (on terminals, unless NO_COLOR or CLICOLOR=0 is set)")
}

// name returns the program name as the user types it.
func (s *session) name() string {
	if s.plugin {
		return "kubectl kv"
	}
	return "kvctl"
}

// inKubernetes reports whether the session targets a KVCluster: either a Kubernetes flag is set, or kvctl runs as a
// plugin without --dir.
func (s *session) inKubernetes() bool {
	given := func(name string) bool { return s.flags != nil && s.flags.Changed(name) }
	if given("namespace") || given("cluster") || given("kubeconfig") || given("context") {
		return true
	}
	return s.plugin && !given("dir")
}

// target returns the cluster that the flags select, opening it on first use.
func (s *session) target(ctx context.Context) (target.Target, error) {
	switch {
	case s.open != nil:
	case !s.inKubernetes():
		s.open = target.NewLocal(s.dir)
	case s.flags.Changed("dir"):
		return nil, usageError{
			errors.New("--dir selects a local cluster and cannot be combined with --namespace, --cluster, --kubeconfig or --context"),
		}
	default:
		done := showProgress(os.Stderr, func() string { return "finding the cluster in Kubernetes" })
		c, err := kube.Open(ctx, s.kube)
		done()
		if err != nil {
			return nil, err
		}
		s.open = c
	}
	return s.open, nil
}

func (s *session) close() {
	s.shell.close()
	if s.open != nil {
		_ = s.open.Close() // no buffered writes to lose
		s.open = nil
	}
}

// api returns a client for a database of the cluster, which must be open.
func (s *session) api(database int) *apiclient.Client {
	return &apiclient.Client{
		Target: s.open, Database: database,
		Login: func(ctx context.Context) (respclient.Login, error) { return s.login(ctx, s.open) },
	}
}

// withTarget returns a RunE that opens the cluster and calls run.
func (s *session) withTarget(run func(cmd *cobra.Command, t target.Target, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		t, err := s.target(cmd.Context())
		if err != nil {
			return err
		}
		return run(cmd, t, args)
	}
}

// withObservation returns a RunE that observes the cluster and calls show.
func (s *session) withObservation(out *output, show func(w io.Writer, o *target.Observation) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, _ []string) error {
		if err := out.check(); err != nil {
			return err
		}
		o, err := s.observe(cmd.Context())
		if err != nil {
			return err
		}
		return show(wrapOutput(cmd.OutOrStdout()), o)
	}
}

func (s *session) observe(ctx context.Context) (*target.Observation, error) {
	t, err := s.target(ctx)
	if err != nil {
		return nil, err
	}
	defer showProgress(os.Stderr, func() string { return "contacting " + t.String() })()
	return t.Observe(ctx)
}

// loadBackupStatus fills in o.Backups if it is not set.
func (s *session) loadBackupStatus(ctx context.Context, o *target.Observation) {
	if o.Backups == nil {
		o.Backups = target.Backups(ctx, s.open, o)
	}
}
