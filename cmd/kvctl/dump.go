package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kvctl/dumpfile"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/internal/units"
)

func newDumpCommand(s *session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "dump",
		Short: "Print keys and their values as JSON lines",
		Long: paragraphs(`
Print keys of all types with their values, one JSON object per line, as input for "restore" or another program.

The dump covers all databases unless --db is given, and includes the consumer groups of streams. Without --db and --prefix, it
also includes function libraries. Users and CONFIG SET settings are included only in backups.

A dump is not a point-in-time snapshot. It contains every key that exists for the entire run, with a value that the key had during
the run. If a node fails, the dump continues on another node, and some lines may be repeated.`),
		Example: "  kvctl dump >all.json\n  kvctl dump --prefix session: | wc -l",
		Args:    cobra.NoArgs,
	}
	prefix := cmd.Flags().String("prefix", "", "dump only keys with this prefix")
	stale := cmd.Flags().Bool("stale", false, "allow stale data, as from a standby or from the survivor of a cluster without a quorum")
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("prefix", s.prefixNames))
	cmd.RunE = s.withTarget(func(cmd *cobra.Command, t target.Target, _ []string) error {
		if *stale {
			if o, err := t.Observe(cmd.Context()); err == nil && o.HasScatteredSurvivors() {
				return fmt.Errorf("no single node has replicas of all partitions that lack a quorum: bring back a node, or first continue from "+
					"the surviving replicas, which keeps their data: %srecover", s.program(cmd))
			}
		}
		d, done := s.newDumper(cmd, t, *prefix, time.Time{}), func() {}
		if !isTerminal(cmd.OutOrStdout()) { // on a terminal, the output itself shows progress
			done = showProgress(cmd.ErrOrStderr(), func() string { return units.Plural(d.lines.Load(), "line") + " printed" })
		}
		d.stale = *stale
		err := d.runWithMarks(cmd.Context(), cmd.OutOrStdout())
		done()
		if refusal, refused := errors.AsType[*apiError](err); refused && refusal.isFromStandby() {
			return errors.New("this cluster is not the primary, so its data may be stale: pass --stale to dump it anyway")
		}
		if err != nil {
			return err
		}
		if d.isWholeCluster() {
			if conn, err := s.connectRedis(cmd.Context(), t, ""); err == nil { // optional: the dump does not need this port
				fmt.Fprint(cmd.ErrOrStderr(), omittedConfigNote(cmd.Context(), conn))
				_ = conn.Close() // all replies were read
			}
		}
		return d.incomplete()
	})
	return cmd
}

// dumper writes a dump of the present or of an earlier time.
type dumper struct {
	api          *apiClient
	prefix       string
	allDatabases bool
	stale        bool
	// keep, if not nil, selects the lines of keys to print. The dump then has no libraries.
	keep func(line []byte) (bool, error)

	out   *bufio.Writer
	lines atomic.Int64
	// stateless counts the streams dumped without their state, and statelessNames lists the first few.
	stateless      int
	statelessNames []string
	librariesErr   error
	denied         []int // databases that the user may not access
}

func (s *session) newDumper(cmd *cobra.Command, t target.Target, prefix string, at time.Time) *dumper {
	return &dumper{
		api: &apiClient{session: s, target: t, database: s.databaseOf(cmd), at: at}, prefix: prefix, allDatabases: !s.hasDatabase(cmd),
	}
}

func (d *dumper) isWholeCluster() bool { return d.allDatabases && d.prefix == "" && d.keep == nil }

// runWithMarks is like run, but lets restore detect that the dump has failed or was truncated.
func (d *dumper) runWithMarks(ctx context.Context, to io.Writer) error {
	buffered := bufio.NewWriter(to)
	marked := dumpfile.NewWriter(buffered)
	err := d.run(ctx, marked)
	return cmp.Or(err, marked.End(err == nil), buffered.Flush())
}

// run writes everything that it can read. Call incomplete afterwards to find out what is missing.
func (d *dumper) run(ctx context.Context, to io.Writer) (err error) {
	d.out = bufio.NewWriter(to)
	defer func() { err = errors.Join(err, d.out.Flush()) }()
	if !d.allDatabases {
		return d.writeKeys(ctx)
	}
	for d.api.database = 0; d.api.database < ring.Databases; d.api.database++ {
		if err := d.writeKeys(ctx); hasOneDatabase(err) {
			break
		} else if isDatabaseDenied(err) {
			d.denied = append(d.denied, d.api.database)
		} else if err != nil && d.api.database == 0 {
			return err
		} else if err != nil {
			return fmt.Errorf("database %d: %w", d.api.database, err)
		}
	}
	if d.api.database = 0; !d.isWholeCluster() {
		return nil
	}
	var libraries []httpapi.LibraryJSON
	libraries, d.librariesErr = d.api.libraries(ctx, d.stale)
	return writeLibraries(d.out, libraries)
}

func writeLibraries(to io.Writer, libraries []httpapi.LibraryJSON) error {
	for _, library := range libraries {
		if err := json.NewEncoder(escape.JSONWriter(to)).Encode(library); err != nil {
			return err
		}
	}
	return nil
}

// hasOneDatabase reports whether err means that the nodes are too old to support multiple databases.
func hasOneDatabase(err error) bool {
	r, refused := errors.AsType[*apiError](err)
	return refused && (strings.HasPrefix(r.Message, "databases above 0") || strings.Contains(r.Message, `no parameter "db"`))
}

// isDatabaseDenied reports whether err means that the user is limited to other databases.
func isDatabaseDenied(err error) bool {
	r, refused := errors.AsType[*apiError](err)
	return refused && r.Reason == "NOPERM" && strings.HasSuffix(r.Message, "access database")
}

// incomplete returns an error that names what the dump lacks, or nil.
func (d *dumper) incomplete() error {
	var missing []error
	if len(d.denied) > 0 {
		missing = append(missing, fmt.Errorf("the user may not access these databases, so they are missing: %s; select one with --db",
			units.List(d.denied, ", ")))
	}
	if d.stateless > 0 {
		missing = append(missing, fmt.Errorf("the consumer groups and state of %s are missing (%s): "+
			"the user needs +xinfo and +xpending, and the nodes must run the same version as kvctl",
			units.Plural(d.stateless, "stream"), strings.Join(d.statelessNames, ", ")))
	}
	if d.librariesErr != nil {
		missing = append(missing, fmt.Errorf("the function libraries are missing: %w", d.librariesErr))
	}
	return errors.Join(missing...)
}

// dumpPageSize is the number of keys per dump request.
const dumpPageSize = 1000

// writeKeys writes a database page by page, so that another node can take over when one fails.
func (d *dumper) writeKeys(ctx context.Context) error {
	page := ""
	for failures := 0; ; {
		query := url.Values{"values": {"true"}, "prefix": {d.prefix}, "limit": {fmt.Sprint(dumpPageSize)}, "page": {page}}
		if d.stale {
			query.Set("consistency", "any")
		}
		response, err := d.api.do(ctx, http.MethodGet, "/v1/keys?"+query.Encode(), nil)
		if err != nil {
			return err
		}
		next, err := d.copyLines(response.Body)
		_ = response.Body.Close() // fully read or already failed
		switch {
		case errors.Is(err, errTruncatedResponse) && failures < 5 && ctx.Err() == nil:
			failures++
			d.api.resetNode()
			continue
		case err != nil || next == "":
			return err
		}
		page, failures = next, 0
	}
}

var errTruncatedResponse = errors.New("the node's response was truncated")

// copyLines copies complete keys to the output. If the last line holds the next page token, it returns the token
// instead of copying that line.
func (d *dumper) copyLines(in io.Reader) (page string, err error) {
	out := dumpfile.NewLengthWriter(d.out)
	defer out.Close()
	for lines := bufio.NewReaderSize(in, 64<<10); ; {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) && len(line) == 0 {
			return "", out.Flush()
		}
		if err != nil {
			return "", fmt.Errorf("%w: %w", errTruncatedResponse, err)
		}
		if bytes.HasPrefix(line, []byte(`{"page":`)) {
			var last struct{ Page string }
			err := json.Unmarshal(line, &last)
			return last.Page, cmp.Or(err, out.Flush())
		}
		if d.keep != nil {
			if keep, err := d.keep(line); err != nil {
				return "", err
			} else if !keep {
				continue
			}
		}
		if d.allDatabases && d.api.database != 0 {
			line = fmt.Appendf(nil, `{"db":%d,%s`, d.api.database, line[1:])
		}
		d.noteStateless(line)
		d.lines.Add(1)
		if err := out.WriteLine(escape.JSON(line)); err != nil {
			return "", err
		}
	}
}

// noteStateless counts line if it starts a stream without its state. Quotes inside JSON strings are escaped, so the
// patterns cannot match user data.
func (d *dumper) noteStateless(line []byte) {
	has := func(text string) bool { return bytes.Contains(line, []byte(text)) }
	if !has(`"type":"stream"`) || has(`"stream":{`) || has(`"continued":true`) {
		return
	}
	const mostNamed = 10
	if d.stateless++; d.stateless <= mostNamed {
		_ = dumpfile.Each(bytes.NewReader(line), func(r *dumpfile.Record) error { // counted even if parsing fails
			d.statelessNames = append(d.statelessNames, r.Name.String())
			return nil
		})
	}
}

// libraries returns the cluster's function libraries.
func (a *apiClient) libraries(ctx context.Context, stale bool) ([]httpapi.LibraryJSON, error) {
	path := "/v1/functions"
	if stale {
		path += "?consistency=any"
	}
	response, err := a.do(ctx, http.MethodGet, path, nil)
	if isUnknownRoute(err) && a.at.IsZero() {
		return a.librariesOfOldNode(ctx)
	}
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	var body httpapi.LibrariesJSON
	err = json.NewDecoder(response.Body).Decode(&body)
	return body.Libraries, err
}

// isUnknownRoute reports whether a node is too old for a request.
func isUnknownRoute(err error) bool {
	r, refused := errors.AsType[*apiError](err)
	return refused && r.Status == http.StatusNotFound && r.Reason != "KEY_NOT_FOUND"
}

func (a *apiClient) librariesOfOldNode(ctx context.Context) (libraries []httpapi.LibraryJSON, _ error) {
	conn, err := a.session.connectRedis(ctx, a.target, "")
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	reply, err := conn.Do(ctx, "FUNCTION", "DUMP")
	if refusal, ok := errors.AsType[respclient.ServerError](err); ok && refusal.Prefix() == "ERR" { // the cluster has no functions yet
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var codes [][]byte
	valid := rdb.VerifyChecksum(reply.Text)
	if valid {
		codes, valid = rdb.ReadLibraries(reply.Text)
	}
	if !valid {
		return nil, errors.New("the reply to FUNCTION DUMP is corrupt")
	}
	for _, code := range codes {
		libraries = append(libraries, httpapi.NewLibraryJSON(rdb.LibraryEntry(code).Key, code))
	}
	return libraries, nil
}
