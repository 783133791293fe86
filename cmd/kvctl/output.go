package main

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/escape"
)

// output is the value of a command's -o flag.
type output struct {
	format  string
	formats []string
}

// outputFlag adds -o to cmd, accepting "text" and the given formats. "wide" is always accepted, and is the same as
// "text" for commands without extra columns.
func outputFlag(cmd *cobra.Command, forms ...string) *output {
	o := &output{formats: append([]string{"text"}, forms...)}
	cmd.Flags().StringVarP(&o.format, "output", "o", "text", "output format: "+strings.Join(o.formats, ", "))
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(o.formats, cobra.ShellCompDirectiveNoFileComp)))
	return o
}

func (o *output) check() error {
	if o.format != "wide" && !slices.Contains(o.formats, o.format) {
		return usageError{fmt.Errorf("--output %q: must be one of %s", o.format, strings.Join(o.formats, ", "))}
	}
	return nil
}

// wide reports whether extra columns were requested.
func (o *output) wide() bool { return o.format == "wide" }

// writeStructured writes value as JSON or YAML and returns true. For text formats, it writes nothing and returns false.
func (o *output) writeStructured(w io.Writer, value any) (bool, error) {
	w = rawOutput(w)
	switch o.format {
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
