package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/kvctl/keytrace"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

// credentials determine how a session logs in to clusters that require authentication.
type credentials struct {
	user, passwordFile string // flag values
	// Resolved is nil until the first connection, which shows whether a login is required.
	Resolved *respclient.Login
	// noPrompt suppresses the password prompt while the user is typing a command.
	noPrompt bool
}

func (c *credentials) register(flags *pflag.FlagSet) {
	flags.StringVar(&c.user, "user", "",
		"user to authenticate as for key and user commands (default: RINGKV_USER, or else the cluster's default user)")
	flags.StringVar(&c.passwordFile, "password-file", "",
		"file with the user's password (default: RINGKV_PASSWORD, the cluster's stored password, or a prompt)")
}

// NoteUnusedUser prints a note if --user was given but the command never logged in.
func (s *Session) NoteUnusedUser(cmd *cobra.Command, _ []string) {
	if s.user == "" || s.Resolved != nil || s.Target == nil || s.InShell || strings.HasPrefix(cmd.Name(), "__") {
		return
	}
	name, access := strings.TrimPrefix(cmd.CommandPath(), cmd.Root().DisplayName()+" "), "your access to the cluster's directory"
	if s.InKubernetes() {
		access = "your Kubernetes permissions"
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "Note: the ACL rules of user %s do not apply to %s, which relies on %s.\n",
		escape.Quoted(s.user), name, access)
}

// explicitLogin returns the credentials from flags and environment variables.
func (c *credentials) explicitLogin() (respclient.Login, error) {
	l := respclient.Login{User: cmp.Or(c.user, os.Getenv("RINGKV_USER")), Password: os.Getenv("RINGKV_PASSWORD")}
	if c.passwordFile == "" {
		return l, nil
	}
	b, err := os.ReadFile(c.passwordFile)
	if err != nil {
		return l, cmdline.Invalidf("--password-file: %w", err)
	}
	if l.Password = strings.TrimRight(string(b), "\r\n"); l.Password == "" {
		return l, cmdline.Invalidf("--password-file: %s contains no password", c.passwordFile)
	}
	return l, nil
}

// ConfiguredLogin returns the explicit credentials, or else those stored for the cluster. It neither prompts nor
// contacts a node.
func (s *Session) ConfiguredLogin(ctx context.Context, t target.Target) (respclient.Login, error) {
	if l, err := s.explicitLogin(); err != nil || l.IsSet() {
		return l, err
	}
	return t.Login(ctx)
}

// authenticate logs in on a new connection if necessary. t is the server's cluster, or nil for an arbitrary server.
func (s *Session) authenticate(ctx context.Context, t target.Target, conn *respclient.Conn) error {
	if s.Resolved != nil {
		if !s.Resolved.IsSet() {
			return nil
		}
		return conn.LogIn(ctx, *s.Resolved)
	}
	l, err := s.resolveLogin(ctx, t, conn)
	if err == nil && l.IsSet() {
		err = conn.LogIn(ctx, l)
	}
	if err == nil {
		s.Resolved = &l
	}
	return err
}

// resolveLogin determines the credentials to use. Explicit credentials take precedence. Otherwise, if a user is named
// or the server requires a login, it uses the cluster's stored password or prompts for one.
func (s *Session) resolveLogin(ctx context.Context, t target.Target, conn *respclient.Conn) (respclient.Login, error) {
	l, err := s.explicitLogin()
	if err != nil || l.IsSet() {
		return l, err
	}
	if l.User == "" {
		_, err := conn.Do(ctx, "PING")
		answer, isServerError := errors.AsType[respclient.ServerError](err)
		if err != nil && !isServerError {
			return l, err
		}
		if answer.Prefix() != "NOAUTH" {
			return l, nil
		}
	}
	if t != nil {
		stored, err := t.Login(ctx)
		if err != nil {
			return l, err
		}
		if stored.IsSet() && (l.User == "" || l.User == stored.String()) {
			return stored, nil
		}
	}
	l.Password, err = s.askPassword(ctx, l.String())
	return l, err
}

// errNoLogin is returned when a password is required and none can be obtained from a prompt.
var errNoLogin error = noLoginError{}

type noLoginError struct{}

func (noLoginError) Error() string {
	return "the cluster requires a login: pass --user and --password-file, or set RINGKV_USER and RINGKV_PASSWORD"
}

// Unwrap returns a NOAUTH server error, so that callers do not retry on another node.
func (noLoginError) Unwrap() error { return respclient.ServerError("NOAUTH") }

// askPassword prompts for a password on the terminal.
func (s *Session) askPassword(ctx context.Context, user string) (string, error) {
	in := int(os.Stdin.Fd())
	if s.noPrompt || !term.IsTerminal(in) || !display.IsTerminal(os.Stderr) {
		return "", errNoLogin
	}
	before, err := term.GetState(in)
	if err != nil {
		return "", errNoLogin
	}
	fmt.Fprintf(os.Stderr, "Password for %s: ", user)
	defer fmt.Fprintln(os.Stderr)
	typed := make(chan string, 1)
	go func() {
		b, _ := term.ReadPassword(in) // an error counts as an empty password
		typed <- string(b)
	}()
	select {
	case password := <-typed:
		if password == "" {
			return "", errNoLogin
		}
		return password, nil
	case <-ctx.Done():
		_ = term.Restore(in, before) // best effort: turn echo back on
		return "", ctx.Err()
	}
}

// Dialer returns a function that connects to a node, logs in and selects a database.
func (s *Session) Dialer(t target.Target, database int) keytrace.Dial {
	return func(ctx context.Context, address string) (*respclient.Conn, error) {
		conn, err := respclient.Dial(ctx, address)
		if err != nil {
			return nil, err
		}
		return s.prepare(ctx, t, conn, database)
	}
}

// prepare logs in on a new connection and selects a database. If that fails, it closes the connection.
func (s *Session) prepare(ctx context.Context, t target.Target, conn *respclient.Conn, database int) (*respclient.Conn, error) {
	err := s.authenticate(ctx, t, conn)
	if err == nil && database != 0 { // a user need not be allowed to run SELECT
		_, err = conn.Do(ctx, "SELECT", strconv.Itoa(database))
	}
	if err != nil {
		_ = conn.Close() // no request is pending
		return nil, err
	}
	return conn, nil
}

// LoginAt resolves the credentials using the first reachable address. If none is reachable yet, it returns the explicit
// credentials.
func (s *Session) LoginAt(ctx context.Context, t target.Target, addresses []string) (respclient.Login, error) {
	for _, address := range addresses {
		conn, err := respclient.Dial(ctx, address)
		if err != nil {
			continue
		}
		err = s.authenticate(ctx, t, conn)
		_ = conn.Close() // only a probe
		if err != nil {
			return respclient.Login{}, err
		}
		return *s.Resolved, nil
	}
	return s.explicitLogin()
}

// Login is like LoginAt, but uses the nodes of t.
func (s *Session) Login(ctx context.Context, t target.Target) (respclient.Login, error) {
	if s.Resolved == nil {
		conn, err := s.ConnectRedis(ctx, t, "")
		if err != nil {
			return respclient.Login{}, err
		}
		_ = conn.Close() // only a probe
	}
	return *s.Resolved, nil
}
