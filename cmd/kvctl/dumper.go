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

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/dumpfile"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/units"
)

// dumper writes a dump of the present or of an earlier time.
type dumper struct {
	api          *apiclient.Client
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
	for d.api.Database = 0; d.api.Database < ring.Databases; d.api.Database++ {
		if err := d.writeKeys(ctx); apiclient.HasOneDatabase(err) {
			break
		} else if apiclient.IsDatabaseDenied(err) {
			d.denied = append(d.denied, d.api.Database)
		} else if err != nil && d.api.Database == 0 {
			return err
		} else if err != nil {
			return fmt.Errorf("database %d: %w", d.api.Database, err)
		}
	}
	if d.api.Database = 0; !d.isWholeCluster() {
		return nil
	}
	var libraries []httpapi.LibraryJSON
	libraries, d.librariesErr = d.api.Libraries(ctx, d.stale)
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
		response, err := d.api.Do(ctx, http.MethodGet, "/v1/keys?"+query.Encode(), nil)
		if err != nil {
			return err
		}
		next, err := d.copyLines(response.Body)
		_ = response.Body.Close() // fully read or already failed
		switch {
		case errors.Is(err, apiclient.ErrTruncated) && failures < 5 && ctx.Err() == nil:
			failures++
			d.api.ResetNode()
			continue
		case err != nil || next == "":
			return err
		}
		page, failures = next, 0
	}
}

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
			return "", fmt.Errorf("%w: %w", apiclient.ErrTruncated, err)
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
		if d.allDatabases && d.api.Database != 0 {
			line = fmt.Appendf(nil, `{"db":%d,%s`, d.api.Database, line[1:])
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
