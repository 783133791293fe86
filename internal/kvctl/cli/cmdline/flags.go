package cmdline

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Duration is a flag value for a duration such as 30s, 5m or 1h30m. A plain number is in seconds, as in Redis
// commands.
type Duration time.Duration

// DurationVar defines a duration flag stored in d.
func DurationVar(flags *pflag.FlagSet, d *time.Duration, name string, value time.Duration, usage string) {
	*d = value
	flags.Var((*Duration)(d), name, usage)
}

// DurationFlag is like DurationVar, but allocates the variable.
func DurationFlag(flags *pflag.FlagSet, name string, value time.Duration, usage string) *time.Duration {
	d := new(time.Duration)
	DurationVar(flags, d, name, value, usage)
	return d
}

// Set implements pflag.Value.
func (d *Duration) Set(text string) error {
	parsed, err := time.ParseDuration(text)
	if seconds, numberErr := strconv.ParseFloat(text, 64); err != nil && numberErr == nil &&
		math.Abs(seconds) < math.MaxInt64/float64(time.Second) {
		parsed, err = time.Duration(seconds*float64(time.Second)), nil
	}
	if err != nil {
		return errors.New("must be a duration such as 30s, 5m or 1h; a plain number is in seconds")
	}
	*d = Duration(parsed)
	return nil
}

// String implements pflag.Value. Zero is formatted as "0", which pflag omits from the help as a default.
func (d *Duration) String() string {
	if *d == 0 {
		return "0"
	}
	text := time.Duration(*d).String()
	for _, zero := range []string{"m0s", "h0m"} {
		if strings.HasSuffix(text, zero) {
			text = text[:len(text)-2]
		}
	}
	return text
}

// Type implements pflag.Value.
func (d *Duration) Type() string { return "duration" }

// Enum is a flag value restricted to a fixed set of strings.
type Enum struct {
	Value   string
	Allowed []string
}

// Set implements pflag.Value.
func (f *Enum) Set(text string) error {
	if !slices.Contains(f.Allowed, text) {
		return fmt.Errorf("must be one of %s", strings.Join(f.Allowed, ", "))
	}
	f.Value = text
	return nil
}

// String implements pflag.Value.
func (f *Enum) String() string { return f.Value }

// Type implements pflag.Value.
func (f *Enum) Type() string { return "string" }

// flagTypeDescriptions describes the valid values of pflag's built-in types.
var flagTypeDescriptions = map[string]string{
	"int": "an integer", "int64": "an integer", "uint64": "a non-negative integer",
	"float64": "a number", "bool": "true or false",
}

// ExplainFlag rewrites a flag parsing error to say what is wrong and how to fix it.
func ExplainFlag(cmd *cobra.Command, err error) error {
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		name, value := invalid.GetFlag().Name, invalid.GetValue()
		if wanted := flagTypeDescriptions[invalid.GetFlag().Value.Type()]; wanted != "" {
			return fmt.Errorf("--%s %q: must be %s", name, value, wanted)
		}
		return fmt.Errorf("--%s %q: %w", name, value, invalid.Unwrap())
	}
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	typed := "--" + unknown.GetSpecifiedName()
	if letters := unknown.GetSpecifiedShortnames(); letters != "" {
		typed = "-" + letters
	}
	if similar := similarFlag(cmd, typed); similar != "" {
		return fmt.Errorf("unknown flag %s: did you mean --%s?", typed, similar)
	}
	if _, arguments, _ := strings.Cut(cmd.Use, " "); arguments != "" && !strings.HasPrefix(arguments, "--") {
		return fmt.Errorf("unknown flag %s; if it is a value, put -- before it", typed)
	}
	return fmt.Errorf("unknown flag %s; see %s --help", typed, cmd.CommandPath())
}

// similarFlag returns a flag name close to typed, or "". Cobra only suggests commands, so the flags are presented to it
// as commands.
func similarFlag(cmd *cobra.Command, typed string) string {
	name := strings.TrimLeft(typed, "-")
	if len(name) < 3 {
		return ""
	}
	flags := &cobra.Command{SuggestionsMinimumDistance: 2}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			flags.AddCommand(&cobra.Command{Use: f.Name, Run: func(*cobra.Command, []string) {}})
		}
	})
	if similar := flags.SuggestionsFor(name); len(similar) > 0 {
		return similar[0]
	}
	return ""
}

// RefuseFlags returns an error if a flag with the prefix was given. format has a verb for its name.
func RefuseFlags(flags *pflag.FlagSet, prefix, format string) (err error) {
	flags.Visit(func(given *pflag.Flag) {
		if strings.HasPrefix(given.Name, prefix) {
			err = fmt.Errorf(format, given.Name)
		}
	})
	return err
}

// WaitFlag adds the --wait flag, which defaults to true.
func WaitFlag(cmd *cobra.Command) *bool {
	return cmd.Flags().Bool("wait", true, "wait for completion; with --wait=false, return once the operation has started")
}
