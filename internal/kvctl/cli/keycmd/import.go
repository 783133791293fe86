package keycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/redisimport"
	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// importFlags control what is imported and how.
type importFlags struct {
	rules     redisimport.Rules
	prefixes  []string
	skipDBs   []int
	skipTypes []string
	replace   bool
	keep      bool
	dryRun    bool
	config    bool

	allowEviction bool
	evictions     *redisimport.Evictions // set before the first write
	inFirstCopy   bool                   // a follower is loading a snapshot, and has no checkpoint yet
	switched      bool                   // the cutover is complete

	// Flags for importing from a running server.
	follow, cutOver, scan         bool
	onlyNode, rehearse            bool
	ignoreCutover, ignoreSentinel bool
	keepExtra, deleteExtra        bool
	writePause                    time.Duration
	tlsFiles                      redisimport.TLSFiles
}

// typesToSkip lists the type names that redisimport.TypeOf returns.
var typesToSkip = func() (names []string) {
	for _, t := range valuetype.All() {
		names = append(names, redisimport.TypeName(t.Kind))
	}
	return append(names, "module", "array", "function", "script", "expiring-set", "path-hash", redisimport.Indexes, redisimport.IDMP)
}()

// unknownType matches what redisimport.TypeOf returns for the types of newer servers.
var unknownType = regexp.MustCompile(`^type-\d+$`)

func newImportCommand(s *session.Session) *cobra.Command {
	f := new(importFlags)
	cmd := &cobra.Command{
		Use:   "import FILE|DIR|-|redis://HOST:PORT",
		Short: "Import data or configuration from Redis or Valkey",
		Long: `
Import keys, function libraries and search indexes from Redis or Valkey. The source can be a dump.rdb, an append-only file or its
directory, or a text file with one command per line. Files may be compressed with gzip, zstd or bzip2.

If the source is a running server (redis://HOST:PORT), the command copies a snapshot. For a Redis Cluster node, it copies all
masters. With --follow, it then replicates changes until the cutover. With --cutover, it takes over from --follow, catches up,
pauses writes on the source, compares keys, and tells you when to switch your clients. The source and its replicas then reject
writes, and the command prints how to undo that. If a server does not permit this, the command renews its pause until Ctrl-C.

Either everything is imported, or the command lists what was not and fails. It checks the whole source first. If the source has
unsupported data, such as module types, it writes nothing and names the flag that skips that data. Databases 0 to 15 keep their
numbers.

Existing keys in the cluster are not overwritten. If they differ from the source, the command lists them and fails, unless you
pass --replace or --keep-existing. If the command is interrupted, run it again. Add --replace if --follow was interrupted during its
first copy.

With --config, the source is a redis.conf or a running server, and nothing is changed. The command prints the equivalent KVCluster,
named by --cluster and --namespace, with its KVUsers and their Secrets. Comments say why each other setting is left out.`,
		Example: `  kvctl import dump.rdb --dry-run
  kvctl import dump.rdb --db 1=shop: --skip-types module
  kvctl import /var/lib/redis/appendonlydir
  kvctl import redis://old:6379 --follow
  kvctl import redis://old:6379 --cutover
  kvctl import --config redis.conf --cluster shop >shop.yaml
  ssh old 'gzip -c /var/lib/redis/dump.rdb' | kvctl import -`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: session.CompleteFiles,
		PreRunE:           func(*cobra.Command, []string) error { return f.parse() },
		RunE:              func(cmd *cobra.Command, args []string) error { return f.run(cmd, s, args[0]) },
	}
	flags := cmd.Flags()
	flags.BoolVar(&f.dryRun, "dry-run", false, "only report what the source contains and what is unsupported")
	flags.BoolVar(&f.replace, "replace", false, "overwrite keys that already exist in the cluster")
	flags.BoolVar(&f.keep, "keep-existing", false, "keep the keys that already exist in the cluster, and succeed even if they differ")
	flags.BoolVar(&f.allowEviction, "allow-eviction", false, "succeed even if the cluster evicts keys during the import")
	flags.StringArrayVar(&f.prefixes, "db", nil, "import a database into database 0 with a key prefix, such as 1=shop: (or 1= for no prefix)")
	flags.IntSliceVar(&f.skipDBs, "skip-db", nil, "skip these databases")
	flags.StringSliceVar(&f.skipTypes, "skip-types", nil,
		"skip these types: string, hash, list, set, zset, stream, json, bloom, module, array, function, index; "+
			"or idmp for the producer IDs of streams")
	flags.BoolVar(&f.rules.SkipLong, "skip-long", false, "skip keys that contain a string larger than 64 MiB")
	flags.BoolVar(&f.follow, "follow", false, "from a server: keep replicating changes after the snapshot")
	flags.BoolVar(&f.cutOver, "cutover", false,
		"from a server: replicate until caught up, then stop its writes for good so that you can switch clients")
	flags.BoolVar(&f.rehearse, "rehearse", false, "with --cutover: pause and compare, then let the source and --follow continue")
	cmdline.DurationVar(flags, &f.writePause, "hold", 30*time.Second, "how long --cutover pauses writes on the source")
	flags.BoolVar(&f.ignoreCutover, "ignore-cutover", false,
		"allow --follow or --cutover after a completed cutover, which overwrites what clients have written to the cluster")
	flags.BoolVar(&f.ignoreSentinel, "ignore-sentinel", false,
		"with --cutover: do not check whether Sentinel would fail over during the pause")
	flags.BoolVar(&f.keepExtra, "keep-extra", false,
		"with --follow or --cutover: accept keys and function libraries that only the cluster has")
	flags.BoolVar(&f.deleteExtra, "delete-extra", false,
		"with --follow or --cutover: delete keys and function libraries that only the cluster has")
	flags.BoolVar(&f.scan, "scan", false, "from a server that does not allow replication: read key by key, which is not a consistent snapshot")
	flags.BoolVar(&f.onlyNode, "only-node", false, "from a Redis Cluster: import only this node's slots")
	flags.BoolVar(&f.config, "config", false, "print the KVCluster and KVUsers that match a redis.conf or a server, and import no data")
	flags.VisitAll(func(other *pflag.Flag) {
		if other.Name != "config" && other.Name != "dry-run" {
			cmd.MarkFlagsMutuallyExclusive("config", other.Name)
		}
	})
	AddSourceTLSFlags(cmd, &f.tlsFiles)
	cmd.MarkFlagsMutuallyExclusive("keep-extra", "delete-extra")
	cmd.MarkFlagsMutuallyExclusive("scan", "follow")
	cmd.MarkFlagsMutuallyExclusive("scan", "cutover")
	for _, other := range []string{"replace", "follow", "cutover"} {
		cmd.MarkFlagsMutuallyExclusive("keep-existing", other)
	}
	return cmd
}

// AddSourceTLSFlags adds the flags for a TLS connection to a Redis server.
func AddSourceTLSFlags(cmd *cobra.Command, files *redisimport.TLSFiles) {
	flags := cmd.Flags()
	flags.StringVar(&files.CA, "cacert", "", "file with the CA certificates to trust for rediss://HOST:PORT")
	flags.StringVar(&files.Cert, "cert", "", "file with the client certificate for rediss://HOST:PORT")
	flags.StringVar(&files.Key, "key", "", "file with the private key of --cert")
	cmd.MarkFlagsRequiredTogether("cert", "key")
}

// parse validates the flags and builds f.rules.
func (f *importFlags) parse() error {
	f.rules.Prefixes, f.rules.SkipDatabases, f.rules.SkipTypes = map[int]string{}, map[int]bool{}, map[string]bool{}
	for _, text := range f.prefixes {
		var db int
		number, prefix, found := strings.Cut(text, "=")
		if _, err := fmt.Sscanf(number+";", "%d;", &db); err != nil || !found || db < 0 {
			return cmdline.Invalidf("--db %q: must be a database number and a prefix, such as 1=shop", text)
		}
		f.rules.Prefixes[db] = prefix
	}
	for _, db := range f.skipDBs {
		f.rules.SkipDatabases[db] = true
	}
	for _, name := range f.skipTypes {
		if !slices.Contains(typesToSkip, name) && !unknownType.MatchString(name) {
			return cmdline.Invalidf("--skip-types %q: must be one of %s", name, strings.Join(typesToSkip, ", "))
		}
		f.rules.SkipTypes[name] = true
	}
	if (f.keepExtra || f.deleteExtra || f.ignoreCutover || f.ignoreSentinel) && !f.follow && !f.cutOver {
		return cmdline.Invalidf("--keep-extra, --delete-extra, --ignore-cutover and --ignore-sentinel require --follow or --cutover")
	}
	if f.rehearse && !f.cutOver {
		return cmdline.Invalidf("--rehearse requires --cutover")
	}
	if f.cutOver && f.writePause < time.Millisecond {
		return cmdline.Invalidf("--hold: must be a positive duration, long enough to copy the last changes, such as 30s")
	}
	return nil
}

func (f *importFlags) run(cmd *cobra.Command, s *session.Session, from string) error {
	if f.config {
		return printEquivalentCluster(cmd, s, from, f.tlsFiles)
	}
	err := f.open(cmd, s, from)
	if f.evictions != nil {
		defer f.evictions.Close()
		err = f.explainEvictions(cmd, err)
		f.evictions = nil
	}
	if errors.Is(err, rdb.ErrUnknownType) {
		return fmt.Errorf("%w. Nothing was written. Import from the running server with --scan instead, "+
			"which reads the compact hashes of Redis 8.10 and lists the keys of any other unknown type", err)
	}
	if f.switched { // Ctrl-C only ends the pause
		return err
	}
	if cmd.Context().Err() != nil && f.inFirstCopy {
		return errors.New("interrupted: run the command again with --replace to repeat the first copy")
	}
	if cmd.Context().Err() != nil {
		return errors.New("interrupted: run the command again to resume")
	}
	return err
}

// watchEvictions starts counting evictions, unless it has already.
func (f *importFlags) watchEvictions(ctx context.Context, to *redisimport.Destination) {
	if f.evictions == nil {
		f.evictions = redisimport.WatchEvictions(ctx, to, f.allowEviction)
	}
}

// explainEvictions mentions evictions that the command's result does not. They may be the cause of its error.
func (f *importFlags) explainEvictions(cmd *cobra.Command, err error) error {
	evicted := f.evictions.Err()
	switch {
	case f.allowEviction && f.evictions.Count() > 0:
		printAllowedEvictions(cmd, f.evictions)
	case err == nil, evicted == nil, errors.Is(err, redisimport.ErrEvicted):
	case errors.Is(err, cmdline.ErrReported):
		return evicted
	default:
		return fmt.Errorf("%w. Also, %w", err, evicted)
	}
	return err
}

func printAllowedEvictions(cmd *cobra.Command, e *redisimport.Evictions) {
	fmt.Fprintf(cmd.OutOrStdout(), "The cluster evicted %s, as --allow-eviction permits.\n", units.Plural(e.Count(), "key"))
}

// IsServerURL reports whether source names a Redis server instead of a file.
func IsServerURL(source string) bool { return strings.Contains(source, "://") }

func (f *importFlags) open(cmd *cobra.Command, s *session.Session, from string) error {
	if IsServerURL(from) {
		return f.runServer(cmd, s, from)
	}
	if f.follow || f.cutOver || f.scan || f.onlyNode {
		return cmdline.Invalidf("--follow, --cutover, --scan and --only-node require a server as the source: redis://HOST:PORT")
	}
	var size byteCounter
	done := display.ShowProgress(cmd.ErrOrStderr(), func() string { return "reading " + from + ": " + units.Bytes(uint64(size.Load())) })
	source, err := redisimport.Open(from, io.TeeReader(cmd.InOrStdin(), &size))
	if done(); err != nil {
		return err
	}
	defer source.Close()
	return f.transfer(cmd, s, from, source)
}

// transfer checks a source and, if everything in it is supported, writes it to the cluster.
func (f *importFlags) transfer(cmd *cobra.Command, s *session.Session, from string, source redisimport.Source) error {
	found, err := f.check(cmd, from, source)
	if err != nil {
		return err
	}
	if f.dryRun || found.Importable+found.Libraries == 0 && len(found.Indexes) == 0 {
		if found.Unreadable.Count > 0 {
			return cmdline.ErrReported
		}
		return nil
	}
	to, err := importDestination(cmd.Context(), s)
	if err != nil {
		return err
	}
	loader := &redisimport.Loader{Rules: f.rules, Replace: f.replace, KeepExisting: f.keep}
	f.watchEvictions(cmd.Context(), to)
	if err := loader.Open(cmd.Context(), to.Options); err != nil {
		return err
	}
	return cmp.Or(f.load(cmd, to, loader, source, found), loader.Close(), f.evictions.Finish(cmd.Context()))
}

// check prints the contents of a source. It returns an error if any of them cannot be imported.
func (f *importFlags) check(cmd *cobra.Command, from string, source redisimport.Source) (*redisimport.Findings, error) {
	out := display.WrapOutput(cmd.OutOrStdout())
	done := display.ShowProgress(cmd.ErrOrStderr(), byteProgress("checking "+from, source))
	found, err := redisimport.Check(cmd.Context(), source, &f.rules)
	done()
	if err != nil {
		return nil, err
	}
	printImportFindings(out, source, found)
	if blockers := found.Blockers(); len(blockers) > 0 {
		fmt.Fprintf(out, "\nCannot be imported:\n")
		for _, m := range blockers {
			fmt.Fprintf(out, "  %s.\n", m)
		}
		return nil, errors.New("nothing was written, because some data cannot be imported")
	}
	return found, nil
}

// load writes the source to the cluster and prints the result.
func (f *importFlags) load(
	cmd *cobra.Command, to *redisimport.Destination, loader *redisimport.Loader, source redisimport.Source, found *redisimport.Findings,
) error {
	start := time.Now()
	done := display.ShowProgress(cmd.ErrOrStderr(), countProgress(loader, found.Importable))
	err := loader.Load(source)
	if err == nil {
		err = loader.LoadIndexes(cmd.Context(), to, found.Indexes)
	}
	done()
	printLoadResult(display.WrapOutput(cmd.OutOrStdout()), loader, time.Since(start))
	if err == nil && (loader.Failed().Count > 0 || loader.KeptKeys().Count > 0 && !loader.KeepExisting) {
		err = cmdline.ErrReported
	}
	return err
}

// printImportFindings prints a summary of a source's contents.
func printImportFindings(out io.Writer, source redisimport.Source, f *redisimport.Findings) {
	fmt.Fprintf(out, "Written by %s:\n", source.Producer())
	t := &display.Table{AlignRight: true}
	t.Add("TYPE", "KEYS")
	for _, name := range slices.Sorted(maps.Keys(f.Types)) {
		t.Add(name, units.Count(f.Types[name]))
	}
	_ = t.Print(out, display.ColumnsOf(out)) // later writes would fail too
	fmt.Fprintf(out, "%s, %s, can be imported", units.Plural(f.Importable, "key"), units.Bytes(uint64(f.Bytes)))
	if f.Libraries > 0 {
		fmt.Fprintf(out, ", and %s", units.Plural(f.Libraries, "function library"))
	}
	if len(f.Indexes) > 0 {
		fmt.Fprintf(out, ", and %s", countIndexes(len(f.Indexes)))
	}
	if f.Expired > 0 {
		fmt.Fprintf(out, "; %s already expired", units.Count(f.Expired))
	}
	if f.Skipped > 0 {
		fmt.Fprintf(out, "; %s skipped as requested", units.Count(f.Skipped))
	}
	fmt.Fprintln(out, ".")
	for _, warning := range slices.Concat(source.Warnings(), f.IndexWarnings) {
		fmt.Fprintln(out, warning)
	}
	if f.Empty.Count > 0 {
		fmt.Fprintf(out, "Skipped because they are empty, as in Redis: %s.\n", &f.Empty)
	}
	if f.Unreadable.Count > 0 {
		fmt.Fprintf(out, "Corrupt and cannot be imported: %s.\n", &f.Unreadable)
	}
}

func printLoadResult(out io.Writer, l *redisimport.Loader, took time.Duration) {
	written, kept, refused := l.Written.Load(), l.Kept.Load(), l.Failed()
	fmt.Fprintf(out, "%s written in %s (%s per second).\n", units.Plural(written, "key"), units.Duration(took),
		units.Count(int64(float64(written+kept)/max(took.Seconds(), 0.001))))
	if n := len(l.Libraries()); n > 0 {
		fmt.Fprintf(out, "%s loaded.\n", units.Plural(n, "function library"))
	}
	if n := l.Indexes(); n > 0 {
		fmt.Fprintf(out, "%s in place.\n", countIndexes(n))
	}
	switch names := l.KeptKeys(); {
	case l.KeepExisting && names.Count > 0:
		fmt.Fprintf(out, "Kept as requested: %s.\n", &names)
	case names.Count > 0:
		fmt.Fprintf(out, "Not imported, because the cluster has a different value or expiry time: %s.\n", &names)
		fmt.Fprintln(out, "Pass --replace to overwrite existing keys, or --keep-existing to keep them.")
	}
	if equal := kept - l.KeptKeys().Count; equal > 0 && !l.KeepExisting {
		fmt.Fprintf(out, "%s already existed with the same value.\n", units.Plural(equal, "key"))
	}
	if refused.Count > 0 {
		fmt.Fprintf(out, "Not imported: %s.\n", &refused)
	}
}

// byteProgress returns a function that formats the progress of reading s.
func byteProgress(what string, s redisimport.Source) func() string {
	start := time.Now()
	return func() string {
		done, total := s.Progress()
		return what + ": " + timeLeft(done, total, time.Since(start))
	}
}

func countProgress(l *redisimport.Loader, total int64) func() string {
	start := time.Now()
	return func() string {
		done := l.Written.Load() + l.Kept.Load()
		return fmt.Sprintf("%s of %s: %s", units.Count(done), units.Plural(total, "key"), timeLeft(done, total, time.Since(start)))
	}
}

// timeLeft formats the completed percentage and, once it can be estimated, the remaining time.
func timeLeft(done, total int64, took time.Duration) string {
	text := display.Percent(done, total)
	if done > 0 && total > done && took > display.ProgressDelay {
		left := time.Duration(float64(took) * float64(total-done) / float64(done))
		text += ", " + units.Duration(left.Round(time.Second)) + " left"
	}
	return text
}

// clusterOptions returns the options for connecting to the cluster's partition leaders.
func clusterOptions(ctx context.Context, s *session.Session) (o respcluster.Options, err error) {
	seen, err := s.Observe(ctx)
	if err != nil {
		return o, err
	}
	if o.Addresses, o.Reach, err = s.Addresses(ctx, seen, target.ClusterRESP); err != nil {
		return o, err
	}
	o.Timeout = session.RedisTimeout
	o.Login, err = s.Login(ctx, s.Target)
	return o, err
}
