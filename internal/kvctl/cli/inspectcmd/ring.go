package inspectcmd

import (
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/ringview"
	"github.com/ringkv/ringkv/internal/ops/target"
)

func newRingCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ring",
		Short: "Draw the hash ring, with leaders and key distribution",
		Long: `
Draw the hash ring on the terminal or as an SVG image. It shows each node's virtual nodes, each partition's leader and replicas,
and the distribution of keys.`,
		Example: "  kvctl ring\n  kvctl ring --svg ring.svg",
		Args:    cobra.NoArgs,
	}
	file := cmd.Flags().String("svg", "", "write an SVG image to this file instead; - means standard output")
	out := display.OutputFlag(cmd, "json", "yaml")
	cmd.RunE = s.WithObservation(out, func(w io.Writer, o *target.Observation) error {
		v := ringview.New(o)
		switch *file {
		case "":
		case "-":
			_, err := io.WriteString(display.RawOutput(w), v.SVG())
			return err
		default:
			if err := os.WriteFile(*file, []byte(v.SVG()), 0o644); err != nil {
				return err
			}
			_, err := fmt.Fprintln(w, "wrote", *file)
			return err
		}
		if done, err := out.WriteStructured(w, v); done {
			return err
		}
		return v.Terminal(w, s.UseColor(w))
	})
	return cmd
}
