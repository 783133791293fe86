package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/ops/target"
)

// unattended is an error if nobody is there to carry out a change.
func unattended(o *target.Observation) error {
	if o.Stale == "" {
		return nil
	}
	return fmt.Errorf("%s (%s)", o.Stale, o.Remedy)
}

// errRecorded is what becomes of a wish then.
func errRecorded(away error) error {
	return fmt.Errorf("%w: the change is recorded, but will not be applied until this is fixed", away)
}

// attended makes changing commands say when nobody is there to carry the change out,
// and not wait for it then.
func (s *session) attended(commands []*cobra.Command) []*cobra.Command {
	for _, c := range commands {
		var away error
		var waits bool
		c.PreRunE = func(cmd *cobra.Command, _ []string) error {
			o, err := s.observe(cmd.Context())
			if err != nil {
				return err
			}
			if away = unattended(o); away == nil {
				return nil
			}
			waits = !cmd.Flags().Changed("no-wait")
			return cmd.Flags().Set("no-wait", "true")
		}
		c.PostRunE = func(cmd *cobra.Command, _ []string) error {
			switch {
			case away == nil:
			case waits:
				return errRecorded(away)
			default:
				fmt.Fprintln(cmd.ErrOrStderr(), errRecorded(away))
			}
			return nil
		}
	}
	return commands
}
