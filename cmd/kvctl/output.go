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
	form  string
	forms []string
}

// outputFlag adds -o to cmd, accepting "text" and the given formats. "wide" is always accepted, and is the same as
// "text" for commands without extra columns.
func outputFlag(cmd *cobra.Command, forms ...string) *output {
	o := &output{forms: append([]string{"text"}, forms...)}
	cmd.Flags().StringVarP(&o.form, "output", "o", "text", "output format: "+strings.Join(o.forms, ", "))
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(o.forms, cobra.ShellCompDirectiveNoFileComp)))
	return o
}

func (o *output) check() error {
	if o.form != "wide" && !slices.Contains(o.forms, o.form) {
		return usageError{fmt.Errorf("--output %q: must be one of %s", o.form, strings.Join(o.forms, ", "))}
	}
	return nil
}

// wide reports whether extra columns were requested.
func (o *output) wide() bool { return o.form == "wide" }

// writeStructured writes value as JSON or YAML and returns true. For text formats, it writes nothing and returns false.
func (o *output) data(w io.Writer, value any) (bool, error) {
	w = asIs(w)
	switch o.form {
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
