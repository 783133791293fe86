package cmdline

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// GoalFlag adds --goal to a command. The returned function gives its value, or nil if it is not set.
func GoalFlag(cmd *cobra.Command) func() *coordinator.Goal {
	goal, names := new(coordinator.Goal), []string{coordinator.LeastMovement.String(), coordinator.FewestPartitions.String()}
	cmd.Flags().Var(goal, "goal", "what to optimize from now on: "+strings.Join(names, " or "))
	cmd.Flags().Lookup("goal").DefValue = ""
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("goal", cobra.FixedCompletions(names, cobra.ShellCompDirectiveNoFileComp)))
	return func() *coordinator.Goal {
		if !cmd.Flags().Changed("goal") {
			return nil
		}
		return goal
	}
}

// KeyGroupRules checks the rules for a cluster with the given layout, and returns them sorted and without duplicates.
func KeyGroupRules(layout ring.Layout, rules []string) ([]string, error) {
	if layout == ring.Whole && len(rules) > 0 {
		return nil, errors.New("key groups need the database layout Spread: with Whole, all keys of database 0 are in one partition anyway")
	}
	grouped, err := ring.Grouped(rules...)
	return grouped.KeyGroups(), err
}
