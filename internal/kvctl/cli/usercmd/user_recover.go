package usercmd

import (
	"context"
	"crypto/rand"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/ops/target"
)

func newUserRecoverCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "recover NAME",
		Short: "Regain access after a lockout or a lost password",
		Long: `
Give a user all permissions and a new password, and print the password. This needs access to the cluster's directory instead of a
login.

If the user exists, its rules and passwords are replaced and its connections are closed. To leave applications undisturbed, choose a
new name.

In Kubernetes, the operator restores the default user from spec.access. There, this command only prints the next step.`,
		Example: `  kvctl user recover default >password
  kvctl user recover admin >password`,
		Args: cobra.ExactArgs(1),
	}
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask for confirmation")
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
		local, ok := t.(*target.Local)
		if !ok {
			return explainRecoveryInKubernetes(cmd.Context(), t)
		}
		name, password := args[0], rand.Text()
		fmt.Fprintf(display.WrapOutput(cmd.ErrOrStderr()),
			"Giving user %s all permissions and a new password. Its current clients lose access.\n",
			escape.Quoted(name))
		if err := s.Confirm(cmd, *yes); err != nil {
			return err
		}
		if err := local.RecoverUser(cmd.Context(), name, password); err != nil {
			return err
		}
		s.Resolved = nil // the session's own password may have changed
		printSecret(cmd, "Password for "+escape.Quoted(name), password)
		if name == access.DefaultName {
			return local.SavePassword(password)
		}
		return nil
	})
	return cmd
}

// explainRecoveryInKubernetes returns an error with the command that gives the owner of a KVCluster access.
func explainRecoveryInKubernetes(ctx context.Context, t target.Target) error {
	if locator, ok := t.(target.PasswordLocator); ok {
		if show := locator.PasswordCommand(ctx); show != "" {
			return fmt.Errorf("nothing was changed, because the operator already gives the default user all permissions. "+
				"To print its password, run:\n  %s", show)
		}
	}
	o, err := t.Observe(ctx)
	if err != nil {
		return err
	}
	return fmt.Errorf("nothing was changed. Set spec.access, and the operator gives the default user all permissions and a new "+
		"password:\n  %s", o.RequirePasswordCommand())
}
