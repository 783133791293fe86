// Package keycmd implements the kvctl commands that read, write, dump and import keys.
package keycmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/cli/backupcmd"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/kvctl/keytrace"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Commands returns the commands that read and write keys.
func Commands(s *session.Session) []*cobra.Command {
	about := []*cobra.Command{
		newPutCommand(s), newGetCommand(s), newDelCommand(s), newKeysCommand(s), newDumpCommand(s), newRestoreCommand(s),
		newRestoreKeysCommand(s), newUsageCommand(s),
	}
	s.DatabaseFlag(about...)
	return append(about, newImportCommand(s), newExportCommand(s), newRedisCommand(s))
}

// keyResult is what put, get and del print as JSON and YAML.
type keyResult struct {
	*keytrace.Trace
	Status      string `json:"status"` // ok, missing, failed or unknown
	Error       string `json:"error,omitempty"`
	Value       string `json:"value,omitempty"`
	ValueBase64 string `json:"valueBase64,omitempty"` // if the value is not UTF-8
	// Collection holds up to the first 1,000 elements of a non-string value.
	Collection *apiclient.Collection `json:"collection,omitempty"`
}

func (r *keyResult) fail(err error) {
	r.Status, r.Error = "failed", err.Error()
	if errors.Is(err, target.ErrOutcomeUnknown) {
		r.Status = "unknown"
	}
}

// withKey returns a RunE that locates the key in the first argument and calls run. If announce is true, it first prints
// the key's replicas.
func withKey(
	s *session.Session, out *display.Output, announce bool, run func(*cobra.Command, *keytrace.Trace, []string) error,
) func(*cobra.Command, []string) error {
	return s.WithTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
		if err := out.Check(); err != nil {
			return err
		}
		tr, err := keytrace.Locate(cmd.Context(), t, s.DatabaseOf(cmd), args[0])
		if err != nil {
			return err
		}
		tr.Dial = s.Dialer(t, tr.Database)
		if announce && out.Format == "text" {
			tr.PrintReplicas(cmd.OutOrStdout())
		}
		return run(cmd, tr, args)
	})
}

func newPutCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "put KEY [VALUE|-]",
		Short: "Write a key and show the result on each replica",
		Long: `
Write a key and show the result on each replica.

The value is the second argument, the contents of --file, or standard input if the argument is "-". Files and standard input are
stored byte for byte, including any trailing newline, up to 64 MiB. To store a single dash, put it after "--".

With --json, the value is a hash, list, set or sorted set in the format that "get --raw" prints: elements with a name, a value or
a score. It replaces the key's previous value.

The write succeeds once a majority of replicas have it on disk. The command then waits up to five seconds to report on the others.
VERSION counts the changes in the key's partition, so a write has the same version on every replica.`,
		Example: `  kvctl put apple 123
  kvctl put session:7 token --ttl 30m
  kvctl put photo --file photo.jpg
  date | kvctl put now -
  kvctl put tags --json '{"type":"set","elements":[{"name":"new"}]}'
  kvctl put dash -- -`,
		Args:              cobra.RangeArgs(1, 2),
		ValidArgsFunction: session.FirstArgOnly(s.KeyNames),
	}
	ttl := cmdline.DurationFlag(cmd.Flags(), "ttl", 0, "time to live, such as 30s; a plain number is in seconds, and 0 means no expiry")
	file := cmd.Flags().StringP("file", "f", "", "read the value from this file; - means standard input")
	asJSON := cmd.Flags().Bool("json", false, "parse the value as a hash, list, set or sorted set in JSON")
	out := display.OutputFlag(cmd, "json", "yaml")
	var value string
	cmd.PreRunE = func(cmd *cobra.Command, args []string) (err error) {
		if *ttl < 0 {
			return cmdline.Invalidf("--ttl %s: must be a positive duration", *ttl)
		}
		value, err = readValue(cmd, args, *file)
		return err
	}
	cmd.RunE = withKey(s, out, true, func(cmd *cobra.Command, tr *keytrace.Trace, _ []string) error {
		w := cmd.OutOrStdout()
		shown, putErr := "", error(nil)
		if *asJSON {
			shown, putErr = putCollection(cmd.Context(), s, tr, value, *ttl)
		} else {
			shown, putErr = abbreviate(value, valueWidth(w, tr.Key)), tr.Put(cmd.Context(), value, *ttl)
		}
		result := keyResult{Trace: tr, Status: "ok"}
		if putErr != nil {
			result.fail(putErr)
		}
		if done, err := out.WriteStructured(w, result); done {
			return errors.Join(putErr, err)
		}
		tr.PrintFallback(w)
		if putErr == nil {
			tr.PrintPut(w, shown)
		}
		return putErr
	})
	return cmd
}

func newGetCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "get KEY",
		Short: "Read a key",
		Long: `
Read a key through the first of its replicas that responds. Any node returns the latest acknowledged value, unless the cluster is
configured with "reads: Any". The exit code is 1 if the key does not exist.

Hashes, lists, sets and sorted sets are printed as JSON, limited to the first 1,000 elements unless you pass --raw. A JSON document
is printed as its text.`,
		Example:           "  kvctl get apple\n  kvctl get photo --raw >photo.jpg",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: session.FirstArgOnly(s.KeyNames),
	}
	raw := cmd.Flags().Bool("raw", false, "print only the value, byte for byte and without truncation")
	when := cmd.Flags().String("at", "", "read the key from the backups as of this point: "+backupcmd.RestorePointHelp)
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("at", s.BackupNames))
	out := display.OutputFlag(cmd, "json", "yaml")
	cmd.RunE = withKey(s, out, false, func(cmd *cobra.Command, tr *keytrace.Trace, args []string) error {
		a := s.API(tr.Database)
		get := tr.Get
		if *when != "" {
			var err error
			if a.At, err = backupcmd.ResolveRestorePoint(cmd.Context(), s.Target, *when); err != nil {
				return err
			}
			get = func(ctx context.Context) ([]byte, bool, error) {
				defer display.ShowProgress(cmd.ErrOrStderr(), func() string { return "reading the backup" })()
				return a.Get(ctx, args[0])
			}
		}
		value, found, getErr := get(cmd.Context())
		result := keyResult{Trace: tr, Status: "ok"}
		if isWrongType(getErr) && *when == "" { // it may be a JSON document
			if text, exists, err := tr.GetDocument(cmd.Context()); err == nil {
				value, found, getErr = text, exists, nil
			}
		}
		if isWrongType(getErr) {
			result.Collection, getErr = a.ReadPage(cmd.Context(), args[0], "")
			if getErr == nil && *raw && out.Format == "text" {
				return writeCollection(cmd.Context(), a, cmd.OutOrStdout(), args[0], result.Collection)
			}
			if getErr == nil {
				value, getErr = json.Marshal(result.Collection)
			}
		}
		switch {
		case getErr != nil:
			result.fail(getErr)
		case result.Collection != nil:
		case !found:
			result.Status, getErr = "missing", cmdline.ErrReported
		default:
			result.Value, result.ValueBase64 = display.TextOrBase64(value)
		}
		w := cmd.OutOrStdout()
		if done, err := out.WriteStructured(w, result); done {
			return errors.Join(getErr, err)
		}
		tr.PrintFallback(cmd.ErrOrStderr())
		switch {
		case result.Status == "missing" && !*raw:
			fmt.Fprintf(w, "%s -> (nil)\n", escape.Quoted(args[0]))
		case getErr == nil && *raw:
			_, err := w.Write(value)
			return err
		case getErr == nil:
			fmt.Fprintf(w, "%s -> %s\n", escape.Quoted(args[0]), displayValue(w, value))
		}
		return getErr
	})
	return cmd
}

func newDelCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "del {KEY | --prefix P}",
		Short: "Delete a key, or all keys with a prefix",
		Long: `
Delete a key and show the result on each replica. The exit code is 1 if the key did not exist.

With --prefix, delete all keys of one database that start with the prefix and that the user may read. The keys are deleted in
batches while the cluster keeps serving clients, so keys that are created in the meantime may remain. On a terminal, the command
asks for confirmation. If the cluster has backups, "restore-keys" can undo the deletion.`,
		Example:           "  kvctl del apple\n  kvctl del --prefix cart: --dry-run\n  kvctl del --prefix cart: --db 2 --yes",
		ValidArgsFunction: session.FirstArgOnly(s.KeyNames),
	}
	out := display.OutputFlag(cmd, "json", "yaml")
	cmd.RunE = withKey(s, out, true, func(cmd *cobra.Command, tr *keytrace.Trace, args []string) error {
		w := cmd.OutOrStdout()
		found, delErr := tr.Del(cmd.Context())
		result := keyResult{Trace: tr, Status: "ok"}
		switch {
		case delErr != nil:
			result.fail(delErr)
		case !found:
			result.Status, delErr = "missing", cmdline.ErrReported
		}
		if done, err := out.WriteStructured(w, result); done {
			return errors.Join(delErr, err)
		}
		tr.PrintFallback(w)
		switch result.Status {
		case "ok":
			tr.PrintDel(w)
		case "missing":
			fmt.Fprintf(w, "key %s not found\n", escape.Quoted(args[0]))
		}
		return delErr
	})
	addPrefixDeletion(s, cmd, out)
	return cmd
}

func newRedisCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "redis COMMAND [ARGUMENT...]",
		Short: "Send a Redis command and print the reply",
		Example: `  kvctl redis INCRBY visits 5
  kvctl redis --node n2 INFO replication
  kvctl redis -x SET photo <photo.jpg`,
		Args: cobra.MinimumNArgs(1),
	}
	flags := cmd.Flags()
	flags.SetInterspersed(false) // later arguments belong to the Redis command
	node := flags.String("node", "", "node to send the command to (default: the first that responds)")
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("node", s.NodeNames))
	timeout := cmdline.DurationFlag(flags, "timeout", session.RedisTimeout,
		"how long to wait for the reply; does not apply to blocking commands such as BLPOP")
	stdin := flags.BoolP("stdin", "x", false, "read the last argument from standard input, byte for byte")
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
		if *stdin {
			last, err := session.ReadInput(cmd)
			if err != nil {
				return err
			}
			args = append(args, last)
		}
		if session.IsStreaming(args) {
			return s.Listen(cmd.Context(), t, *node, args, cmd.OutOrStdout(), cmd.ErrOrStderr())
		}
		if !flags.Changed("timeout") {
			*timeout = session.ReplyTimeout(args)
		}
		var reply *respclient.Reply
		var err error
		if s.InShell && *node == "" {
			reply, err = s.SendInShell(cmd.Context(), t, *timeout, args)
		} else {
			reply, err = s.SendRedis(cmd.Context(), t, *node, *timeout, args)
		}
		if reply == nil {
			return err
		}
		session.PrintReply(cmd.OutOrStdout(), args, reply)
		if _, isServerError := errors.AsType[respclient.ServerError](err); isServerError {
			return cmdline.ErrReported
		}
		return err
	})
	return cmd
}
