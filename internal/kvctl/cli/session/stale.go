package session

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/ops/target"
)

// StaleError returns an error if no operator is available to apply changes.
func StaleError(o *target.Observation) error {
	if o.Stale == "" {
		return nil
	}
	return fmt.Errorf("%s (%s)", o.Stale, o.Remedy)
}

// ErrRecorded extends an error from StaleError to say that the change is recorded but not applied.
func ErrRecorded(staleErr error) error {
	return fmt.Errorf("%w: the change is recorded, but will not be applied until this is fixed", staleErr)
}

// WithOperatorCheck makes the commands report an unavailable operator instead of waiting for it.
func (s *Session) WithOperatorCheck(commands []*cobra.Command) []*cobra.Command {
	for _, c := range commands {
		var staleErr error
		var waits bool
		c.PreRunE = func(cmd *cobra.Command, _ []string) error {
			o, err := s.Observe(cmd.Context())
			if err != nil {
				return err
			}
			if o.Paused {
				fmt.Fprintln(cmd.ErrOrStderr(), "Warning"+OperatorStatus(o))
			}
			staleErr = StaleError(o)
			if staleErr == nil {
				return nil
			}
			waits = !cmd.Flags().Changed("no-wait")
			return cmd.Flags().Set("no-wait", "true")
		}
		c.PostRunE = func(cmd *cobra.Command, _ []string) error {
			switch {
			case staleErr == nil:
			case waits:
				return ErrRecorded(staleErr)
			default:
				fmt.Fprintln(cmd.ErrOrStderr(), ErrRecorded(staleErr))
			}
			return nil
		}
	}
	return commands
}
