// Package display writes the output of kvctl commands: tables, JSON and YAML, wrapped text and progress.
package display

import (
	"encoding/json"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
)

// Output is the value of a command's -o flag.
type Output struct {
	Format  string
	Formats []string
}

// OutputFlag adds -o to cmd, accepting "text" and the given formats. "wide" is always accepted, and is the same as
// "text" for commands without extra columns.
func OutputFlag(cmd *cobra.Command, forms ...string) *Output {
	o := &Output{Formats: append([]string{"text"}, forms...)}
	cmd.Flags().StringVarP(&o.Format, "output", "o", "text", "output format: "+strings.Join(o.Formats, ", "))
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(o.Formats, cobra.ShellCompDirectiveNoFileComp)))
	return o
}

// Check returns a usage error if the command does not offer the format.
func (o *Output) Check() error {
	if o.Format != "wide" && !slices.Contains(o.Formats, o.Format) {
		return cmdline.Invalidf("--output %q: must be one of %s", o.Format, strings.Join(o.Formats, ", "))
	}
	return nil
}

// Wide reports whether extra columns were requested.
func (o *Output) Wide() bool { return o.Format == "wide" }

// WriteStructured writes value as JSON or YAML and returns true. For text formats, it writes nothing and returns false.
func (o *Output) WriteStructured(w io.Writer, value any) (bool, error) {
	w = RawOutput(w)
	switch o.Format {
	case "json":
		encoder := json.NewEncoder(escape.JSONWriter(w))
		encoder.SetIndent("", "  ")
		return true, encoder.Encode(value)
	case "yaml":
		b, err := json.Marshal(value)
		if err == nil {
			b, err = escape.YAML(b)
		}
		if err == nil {
			_, err = w.Write(b)
		}
		return true, err
	}
	return false, nil
}
