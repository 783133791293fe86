package keycmd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/redisexport"
	"github.com/ringkv/ringkv/internal/kvctl/redisimport"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

func newExportCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "export FILE|-",
		Short: "Export all keys to a dump.rdb for Redis or Valkey",
		Long: `
Export a consistent snapshot of all databases and function libraries to a dump.rdb for Redis or Valkey. The cluster keeps serving
clients. Users and CONFIG SET settings are included only in backups.

Redis and Valkey do not load search indexes from the file. The command prints the FT.CREATE commands that recreate them.
They cannot load a file that has ringkv's Bloom filters: leave those out with --skip-bloom.

Redis 7.0 or later and Valkey load the file from their data directory at startup, but only with "appendonly no". To use an
append-only file, run CONFIG SET appendonly yes afterwards.

If any hash has fields with a TTL, only Redis 7.4 or later can load the file, and the command reports this. In that case, use
--valkey to write a file for Valkey 9 or later.`,
		Example: `  kvctl export dump.rdb
  kvctl export - | gzip >shop.rdb.gz`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: session.CompleteFiles,
	}
	var conversion rdb.Conversion
	cmd.Flags().BoolVar(&conversion.SkipBloom, "skip-bloom", false, "leave out Bloom filters, which only ringkv can load")
	cmd.Flags().BoolVar(&conversion.Valkey, "valkey", false, "write the Valkey 9 format, which Redis and earlier Valkey versions cannot load")
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
		if args[0] == "-" {
			return export(s, cmd, t, cmd.OutOrStdout(), "", conversion)
		}
		// Write to a temporary file, so that the final name never refers to a partial export.
		file, err := os.CreateTemp(filepath.Dir(args[0]), filepath.Base(args[0])+".part-")
		if err != nil {
			return err
		}
		err = export(s, cmd, t, file, args[0], conversion)
		if err == nil {
			err = file.Sync()
		}
		if err = errors.Join(err, file.Close()); err == nil {
			err = os.Rename(file.Name(), args[0])
		}
		if err != nil {
			_ = os.Remove(file.Name()) // the original error matters more
		}
		return err
	})
	return cmd
}

// export writes the file and prints what it contains. name is empty for standard output.
func export(s *session.Session, cmd *cobra.Command, t target.Target, to io.Writer, name string, conversion rdb.Conversion) error {
	conn, err := s.ConnectRedis(cmd.Context(), t, "")
	if err != nil {
		return err
	}
	defer conn.Close()
	all := int64(0) // stays 0 if the user may not run DBSIZE
	if size, err := conn.Do(cmd.Context(), "DBSIZE"); err == nil {
		all, _ = strconv.ParseInt(string(size.Text), 10, 64)
	}
	note := omittedConfigNote(cmd.Context(), conn)
	var seen redisexport.Stats
	start := time.Now()
	done := display.ShowProgress(cmd.ErrOrStderr(), func() string {
		keys := seen.Keys.Load()
		return units.Plural(keys, "key") + ": " + timeLeft(keys, max(all, keys), time.Since(start))
	})
	err = redisexport.Export(cmd.Context(), conn, to, conversion, &seen)
	if done(); err != nil {
		return err
	}
	if name != "" {
		contents := countContents(seen.Keys.Load(), seen.Libraries.Load(), 0)
		fmt.Fprintf(cmd.OutOrStdout(), "Wrote %s: %s, %s.\n", name, contents, units.Bytes(uint64(seen.Bytes.Load())))
		fmt.Fprintln(display.WrapOutput(cmd.OutOrStdout()),
			`Start the server with "appendonly no": otherwise it ignores the file and overwrites it. `+
				"To use an append-only file, run CONFIG SET appendonly yes afterwards.")
	}
	if n := seen.ImportKeys.Load(); n > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "The file includes %s named %s*, in which an earlier import recorded its progress.\n",
			units.Plural(n, "key"), redisimport.KeyPrefix)
	}
	if n := seen.FieldTTLs.Load(); n > 0 && !conversion.Valkey {
		fmt.Fprintf(cmd.ErrOrStderr(),
			"%s hashes have fields with a TTL, so only Redis 7.4 and later can load the file. For Valkey 9, use --valkey.\n",
			units.Count(n))
	}
	if n := seen.Documents.Load(); n > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "The file has %s, so only a server with a JSON module can load it.\n", units.Plural(n, "JSON document"))
	}
	if n := seen.Filters.Load(); n > 0 && conversion.SkipBloom {
		fmt.Fprintf(cmd.ErrOrStderr(), "Not included: %s.\n", units.Plural(n, "Bloom filter"))
	} else if n > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "The file has %s, so only ringkv can load it. For Redis or Valkey, export again with --skip-bloom.\n",
			units.Plural(n, "Bloom filter"))
	}
	if n := seen.Redis8.Load(); n > 0 && conversion.Valkey {
		fmt.Fprintf(cmd.ErrOrStderr(), "Not included: the producer IDs and XNACK state of %s, which Valkey does not support. "+
			"Released entries belong to the consumer with the empty name.\n", units.Plural(n, "stream"))
	} else if n > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "Only Redis 8.8 and later can load the file, because of XADD IDMP or XNACK in %s. "+
			"For Valkey 9, use --valkey.\n", units.Plural(n, "stream"))
	}
	if fmt.Fprint(cmd.ErrOrStderr(), note); len(seen.Indexes) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "Not included for Redis and Valkey: %s. After loading the file, run these commands with redis-cli:\n%s",
			countIndexes(len(seen.Indexes)), schema.Script(seen.Indexes...))
	}
	return nil
}
