// Package session connects a kvctl command to the cluster that the global flags select. It logs in, completes names from the
// cluster, asks for confirmation, and waits for changes.
package session

import (
	"context"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/dump"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/kube"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Session holds the state shared by the commands of one process: the selected cluster and the connections to it. In the
// shell, it spans many commands.
type Session struct {
	credentials
	Dir  string
	Kube kube.Options
	// Plugin is true when running as kubectl kv, which defaults to Kubernetes.
	Plugin bool
	Flags  *pflag.FlagSet // the flags that select the cluster
	color  cmdline.Enum

	Target target.Target // nil until first use
	// InShell is true in the shell, and interactive is true if the shell reads from a terminal.
	InShell, Interactive bool
	Database             int // selected database
	Shell                shellConnection

	api *apiclient.Client // the latest result of API
}

// DefaultDir is the default directory of a local cluster.
const DefaultDir = "ringkv-data"

// Register adds the global flags, most of which select the cluster.
func (s *Session) Register(flags *pflag.FlagSet) {
	s.Flags = flags
	flags.StringVar(&s.Dir, "dir", DefaultDir, "directory of the local cluster")
	flags.StringVarP(&s.Kube.Namespace, "namespace", "n", "", "Kubernetes: namespace of the KVCluster (default: from the kubeconfig context)")
	flags.StringVar(&s.Kube.Name, "cluster", "", "Kubernetes: name of the KVCluster (default: the only one in the namespace)")
	flags.StringVar(&s.Kube.Kubeconfig, "kubeconfig", "", "Kubernetes: kubeconfig file (default: the same as kubectl)")
	flags.StringVar(&s.Kube.Context, "context", "", "Kubernetes: kubeconfig context (default: the current context)")
	s.credentials.register(flags)
	s.color = cmdline.Enum{Value: "auto", Allowed: []string{"auto", "always", "never"}}
	flags.Var(&s.color, "color", "when to use color: always, never or auto (on terminals, unless NO_COLOR or CLICOLOR=0 is set)")
}

// Name returns the program name as the user types it.
func (s *Session) Name() string {
	if s.Plugin {
		return "kubectl kv"
	}
	return "kvctl"
}

// InKubernetes reports whether the session targets a KVCluster: either a Kubernetes flag is set, or kvctl runs as a
// plugin without --dir.
func (s *Session) InKubernetes() bool {
	given := func(name string) bool { return s.Flags != nil && s.Flags.Changed(name) }
	if given("namespace") || given("cluster") || given("kubeconfig") || given("context") {
		return true
	}
	return s.Plugin && !given("dir")
}

// OpenTarget returns the cluster that the flags select, opening it on first use.
func (s *Session) OpenTarget(ctx context.Context) (target.Target, error) {
	switch {
	case s.Target != nil:
	case !s.InKubernetes():
		s.Target = target.NewLocal(s.Dir)
	case s.Flags.Changed("dir"):
		return nil, cmdline.Invalidf(
			"--dir selects a local cluster and cannot be combined with --namespace, --cluster, --kubeconfig or --context")
	default:
		done := display.ShowProgress(os.Stderr, func() string { return "finding the cluster in Kubernetes" })
		c, err := kube.Open(ctx, s.Kube)
		done()
		if err != nil {
			return nil, err
		}
		s.Target = c
	}
	return s.Target, nil
}

// Close closes the connections to the cluster.
func (s *Session) Close() {
	s.Shell.Close()
	if s.Target != nil {
		_ = s.Target.Close() // no buffered writes to lose
		s.Target = nil
	}
}

// API returns a client for a database of the cluster, which must be open. It closes the idle connections of the previous one, so that
// they do not pile up in the shell.
func (s *Session) API(database int) *apiclient.Client {
	if s.api != nil {
		s.api.Close()
	}
	s.api = &apiclient.Client{
		Target: s.Target, Database: database,
		Login: func(ctx context.Context) (respclient.Login, error) { return s.Login(ctx, s.Target) },
	}
	return s.api
}

// WithTarget returns a RunE that opens the cluster and calls run.
func (s *Session) WithTarget(run func(cmd *cobra.Command, t target.Target, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		t, err := s.OpenTarget(cmd.Context())
		if err != nil {
			return err
		}
		return run(cmd, t, args)
	}
}

// WithObservation returns a RunE that observes the cluster and calls show.
func (s *Session) WithObservation(
	out *display.Output, show func(w io.Writer, o *target.Observation) error,
) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, _ []string) error {
		if err := out.Check(); err != nil {
			return err
		}
		o, err := s.Observe(cmd.Context())
		if err != nil {
			return err
		}
		return show(display.WrapOutput(cmd.OutOrStdout()), o)
	}
}

// Observe opens the cluster if need be, and returns its current state.
func (s *Session) Observe(ctx context.Context) (*target.Observation, error) {
	t, err := s.OpenTarget(ctx)
	if err != nil {
		return nil, err
	}
	defer display.ShowProgress(os.Stderr, func() string { return "contacting " + t.String() })()
	return t.Observe(ctx)
}

// LoadBackupStatus fills in o.Backups if it is not set.
func (s *Session) LoadBackupStatus(ctx context.Context, o *target.Observation) {
	if o.Backups == nil {
		o.Backups = target.Backups(ctx, s.Target, o)
	}
}

// NewDumper returns a dumper for the chosen database, or for all if none was chosen. A zero at means now.
func (s *Session) NewDumper(cmd *cobra.Command, prefix string, at time.Time) *dump.Dumper {
	a := s.API(s.DatabaseOf(cmd))
	a.At = at
	return &dump.Dumper{API: a, Prefix: prefix, AllDatabases: !s.HasDatabase(cmd)}
}

// UseColor reports whether to write color to w. --color takes precedence, followed by the environment
// (https://no-color.org, https://bixense.com/clicolors) and the terminal's capabilities.
func (s *Session) UseColor(w io.Writer) bool {
	switch s.color.Value {
	case "always":
		return true
	case "never":
		return false
	}
	switch force := os.Getenv("CLICOLOR_FORCE"); {
	case os.Getenv("NO_COLOR") != "":
		return false
	case force != "" && force != "0":
		return true
	}
	return display.CanDraw(w) && os.Getenv("CLICOLOR") != "0"
}
