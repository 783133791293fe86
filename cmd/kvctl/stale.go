package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/ops/target"
)

// staleError returns an error if no operator is available to apply changes.
func staleError(o *target.Observation) error {
	if o.Stale == "" {
		return nil
	}
	return fmt.Errorf("%s (%s)", o.Stale, o.Remedy)
}

// errRecorded extends an error from staleError to say that the change is recorded but not applied.
func errRecorded(staleErr error) error {
	return fmt.Errorf("%w: the change is recorded, but will not be applied until this is fixed", staleErr)
}

// withOperatorCheck makes the commands report an unavailable operator instead of waiting for it.
func (s *session) withOperatorCheck(commands []*cobra.Command) []*cobra.Command {
	for _, c := range commands {
		var staleErr error
		var waits bool
		c.PreRunE = func(cmd *cobra.Command, _ []string) error {
			o, err := s.observe(cmd.Context())
			if err != nil {
				return err
			}
			if o.Paused {
				fmt.Fprintln(cmd.ErrOrStderr(), "Warning"+operatorStatus(o))
			}
			if staleErr = staleError(o); staleErr == nil {
				return nil
			}
			waits = !cmd.Flags().Changed("no-wait")
			return cmd.Flags().Set("no-wait", "true")
		}
		c.PostRunE = func(cmd *cobra.Command, _ []string) error {
			switch {
			case staleErr == nil:
			case waits:
				return errRecorded(staleErr)
			default:
				fmt.Fprintln(cmd.ErrOrStderr(), errRecorded(staleErr))
			}
			return nil
		}
	}
	return commands
}
