package scalecmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
)

func newSetKeyGroupsCommand(s *session.Session) *cobra.Command {
	var none bool
	cmd := &cobra.Command{
		Use:   "setkeygroups RULE...",
		Short: "Keep related keys of database 0 in one partition",
		Long: `
Replace the key group rules. The start of a key that a rule matches acts as its hash tag, so commands and scripts on the keys of one
group stay in one partition. In a rule, * matches one segment. "kvctl plan" proposes rules from the traffic.

Commands on the affected keys wait while those move, and the nodes need memory for a second copy of them. In Kubernetes, this command
sets spec.keyGroups.`,
		Example: "  kvctl setkeygroups 'bull:*:'\n  kvctl setkeygroups 'bull:*:' 'cart:*'\n  kvctl setkeygroups --none",
		Args: func(_ *cobra.Command, rules []string) error {
			if none == (len(rules) > 0) {
				return errors.New("give either the rules, such as 'bull:*:', or --none to remove all")
			}
			return nil
		},
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	cmd.Flags().BoolVar(&none, "none", false, "remove all rules")
	return changeCommand(s, cmd, func(cmd *cobra.Command, t target.Target, args []string) (string, error) {
		if _, err := ring.Grouped(args...); err != nil {
			return "", cmdline.Invalid(err)
		}
		current, err := layoutOfPrimary(cmd, t)
		if err != nil {
			return "", err
		}
		rules, err := cmdline.KeyGroupRules(current, args)
		if err != nil {
			return "", fmt.Errorf("nothing was changed: %w", err)
		}
		progress := "Removing the key groups..."
		if len(rules) > 0 {
			progress = "Changing the key groups to " + display.QuoteAll(rules) + "..."
		}
		return progress, t.SetKeyGroups(cmd.Context(), rules)
	})
}
