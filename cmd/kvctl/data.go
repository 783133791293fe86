package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/kvctl/keytrace"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

// newDataCommands returns the commands that read and write keys.
func newDataCommands(s *session) []*cobra.Command {
	about := []*cobra.Command{
		newPutCommand(s), newGetCommand(s), newDelCommand(s), newKeysCommand(s), newDumpCommand(s), newRestoreCommand(s),
		newRestoreKeysCommand(s), newUsageCommand(s),
	}
	s.databaseFlag(about...)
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
func (s *session) withKey(
	out *output, announce bool, run func(*cobra.Command, *keytrace.Trace, []string) error,
) func(*cobra.Command, []string) error {
	return s.withTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
		if err := out.check(); err != nil {
			return err
		}
		tr, err := keytrace.Locate(cmd.Context(), t, s.databaseOf(cmd), args[0])
		if err != nil {
			return err
		}
		tr.Dial = s.dialer(t, tr.Database)
		if announce && out.format == "text" {
			tr.PrintReplicas(cmd.OutOrStdout())
		}
		return run(cmd, tr, args)
	})
}

func newPutCommand(s *session) *cobra.Command {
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
		ValidArgsFunction: firstArgOnly(s.keyNames),
	}
	ttl := durationFlag(cmd.Flags(), "ttl", 0, "time to live, such as 30s; a plain number is in seconds, and 0 means no expiry")
	file := cmd.Flags().StringP("file", "f", "", "read the value from this file; - means standard input")
	asJSON := cmd.Flags().Bool("json", false, "parse the value as a hash, list, set or sorted set in JSON")
	out := outputFlag(cmd, "json", "yaml")
	var value string
	cmd.PreRunE = func(cmd *cobra.Command, args []string) (err error) {
		if *ttl < 0 {
			return usageError{fmt.Errorf("--ttl %s: must be a positive duration", *ttl)}
		}
		value, err = readValue(cmd, args, *file)
		return err
	}
	cmd.RunE = s.withKey(out, true, func(cmd *cobra.Command, tr *keytrace.Trace, _ []string) error {
		w := cmd.OutOrStdout()
		shown, putErr := "", error(nil)
		if *asJSON {
			shown, putErr = s.putCollection(cmd.Context(), tr, value, *ttl)
		} else {
			shown, putErr = abbreviate(value, valueWidth(w, tr.Key)), tr.Put(cmd.Context(), value, *ttl)
		}
		result := keyResult{Trace: tr, Status: "ok"}
		if putErr != nil {
			result.fail(putErr)
		}
		if done, err := out.writeStructured(w, result); done {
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

func newGetCommand(s *session) *cobra.Command {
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
		ValidArgsFunction: firstArgOnly(s.keyNames),
	}
	raw := cmd.Flags().Bool("raw", false, "print only the value, byte for byte and without truncation")
	when := cmd.Flags().String("at", "", "read the key from the backups as of this point: "+restorePointHelp)
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("at", s.backupNames))
	out := outputFlag(cmd, "json", "yaml")
	cmd.RunE = s.withKey(out, false, func(cmd *cobra.Command, tr *keytrace.Trace, args []string) error {
		a := s.api(tr.Database)
		get := tr.Get
		if *when != "" {
			var err error
			if a.At, err = resolveRestorePoint(cmd.Context(), s.open, *when); err != nil {
				return err
			}
			get = func(ctx context.Context) ([]byte, bool, error) {
				defer showProgress(cmd.ErrOrStderr(), func() string { return "reading the backup" })()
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
			if result.Collection, getErr = a.ReadPage(cmd.Context(), args[0], ""); getErr == nil && *raw && out.format == "text" {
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
			result.Status, getErr = "missing", errReported
		default:
			result.Value, result.ValueBase64 = textOrBase64(value)
		}
		w := cmd.OutOrStdout()
		if done, err := out.writeStructured(w, result); done {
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

func newDelCommand(s *session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "del {KEY | --prefix P}",
		Short: "Delete a key, or all keys with a prefix",
		Long: `
Delete a key and show the result on each replica. The exit code is 1 if the key did not exist.

With --prefix, delete all keys of one database that start with the prefix and that the user may read. The keys are deleted in
batches while the cluster keeps serving clients, so keys that are created in the meantime may remain. On a terminal, the command
asks for confirmation. If the cluster has backups, "restore-keys" can undo the deletion.`,
		Example:           "  kvctl del apple\n  kvctl del --prefix cart: --dry-run\n  kvctl del --prefix cart: --db 2 --yes",
		ValidArgsFunction: firstArgOnly(s.keyNames),
	}
	out := outputFlag(cmd, "json", "yaml")
	cmd.RunE = s.withKey(out, true, func(cmd *cobra.Command, tr *keytrace.Trace, args []string) error {
		w := cmd.OutOrStdout()
		found, delErr := tr.Del(cmd.Context())
		result := keyResult{Trace: tr, Status: "ok"}
		switch {
		case delErr != nil:
			result.fail(delErr)
		case !found:
			result.Status, delErr = "missing", errReported
		}
		if done, err := out.writeStructured(w, result); done {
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
	s.addPrefixDeletion(cmd, out)
	return cmd
}

func newRedisCommand(s *session) *cobra.Command {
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
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("node", s.nodeNames))
	timeout := durationFlag(flags, "timeout", redisTimeout,
		"how long to wait for the reply; does not apply to blocking commands such as BLPOP")
	stdin := flags.BoolP("stdin", "x", false, "read the last argument from standard input, byte for byte")
	cmd.RunE = s.withTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
		if *stdin {
			last, err := readInput(cmd)
			if err != nil {
				return err
			}
			args = append(args, last)
		}
		if isStreaming(args) {
			return s.listen(cmd.Context(), t, *node, args, cmd.OutOrStdout(), cmd.ErrOrStderr())
		}
		if !flags.Changed("timeout") {
			*timeout = replyTimeout(args)
		}
		var reply *respclient.Reply
		var err error
		if s.inShell && *node == "" {
			reply, err = s.sendInShell(cmd.Context(), t, *timeout, args)
		} else {
			reply, err = s.sendRedis(cmd.Context(), t, *node, *timeout, args)
		}
		if reply == nil {
			return err
		}
		printReply(cmd.OutOrStdout(), args, reply)
		if _, isServerError := errors.AsType[respclient.ServerError](err); isServerError {
			return errReported
		}
		return err
	})
	return cmd
}
