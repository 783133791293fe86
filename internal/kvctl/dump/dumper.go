// Package dump copies keys between a running cluster and the files of package dumpfile. A Dumper writes a file, a Restorer loads one,
// and Compare finds the keys that differ between two dumps. A dump is not a snapshot and a restore is not atomic, but both continue
// when a node fails.
package dump

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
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

const bufferBytes = 64 << 10

// Dumper writes one dump.
type Dumper struct {
	// API selects the point in time and, unless AllDatabases is set, the database.
	API          *apiclient.Client
	AllDatabases bool
	Prefix       string
	// Stale allows reads from replicas that may be behind.
	Stale bool
	// Keep, if not nil, selects the keys to write. The dump then has no libraries or search indexes.
	Keep func(name dumpfile.Name, version uint64) bool

	out     *bufio.Writer
	lines   atomic.Int64
	keeping bool // what Keep returned for the current key
	// stateless counts the streams dumped without their state, and statelessNames lists the first few.
	stateless                int
	statelessNames           []string
	librariesErr, indexesErr error
	denied                   []int // databases that the user may not access
}

// Lines returns the number of lines with keys written so far. It may be called during a dump.
func (d *Dumper) Lines() int64 { return d.lines.Load() }

// IsWholeCluster reports whether the dump is of all keys and libraries.
func (d *Dumper) IsWholeCluster() bool { return d.AllDatabases && d.Prefix == "" && d.Keep == nil }

// WriteMarked is like Write, but lets a Restorer detect that the dump has failed or was truncated.
func (d *Dumper) WriteMarked(ctx context.Context, to io.Writer) error {
	buffered := bufio.NewWriterSize(to, bufferBytes)
	marked := dumpfile.NewWriter(buffered)
	err := d.Write(ctx, marked)
	return cmp.Or(err, marked.End(err == nil), buffered.Flush())
}

// Write writes everything that it can read. Call Incomplete afterwards to find out what is missing.
func (d *Dumper) Write(ctx context.Context, to io.Writer) (err error) {
	d.out = bufio.NewWriterSize(to, bufferBytes)
	defer func() { err = errors.Join(err, d.out.Flush()) }()
	if !d.AllDatabases {
		return d.writeDatabase(ctx)
	}
	for d.API.Database = 0; d.API.Database < ring.Databases; d.API.Database++ {
		switch err := d.writeDatabase(ctx); {
		case apiclient.IsDatabaseDenied(err):
			d.denied = append(d.denied, d.API.Database)
		case err != nil && d.API.Database == 0:
			return err
		case err != nil:
			return fmt.Errorf("database %d: %w", d.API.Database, err)
		}
	}
	if d.API.Database = 0; !d.IsWholeCluster() {
		return nil
	}
	var libraries []httpapi.LibraryJSON
	libraries, d.librariesErr = d.API.Libraries(ctx, d.Stale)
	return WriteLibraries(d.out, libraries)
}

// writeDatabase writes the keys of the selected database and, if those are all of them, its search indexes.
func (d *Dumper) writeDatabase(ctx context.Context) error {
	if err := d.writeKeys(ctx); err != nil || d.Prefix != "" || d.Keep != nil {
		return err
	}
	indexes, err := d.API.Indexes(ctx, d.Stale)
	if err != nil {
		d.indexesErr = errors.Join(d.indexesErr, fmt.Errorf("the search indexes of database %d are missing: %w", d.API.Database, err))
	}
	for _, index := range indexes {
		if err := dumpfile.WriteIndex(d.out, index); err != nil {
			return err
		}
	}
	return nil
}

// WriteLibraries writes function libraries in the format of a dump.
func WriteLibraries(to io.Writer, libraries []httpapi.LibraryJSON) error {
	for _, library := range libraries {
		if err := json.NewEncoder(escape.JSONWriter(to)).Encode(library); err != nil {
			return err
		}
	}
	return nil
}

// Incomplete returns an error that names what the dump lacks, or nil.
func (d *Dumper) Incomplete() error {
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
	return errors.Join(append(missing, d.indexesErr)...)
}

// pageSize is the number of keys per dump request.
const pageSize = 1000

// writeKeys writes a database page by page, so that another node can take over when one fails.
func (d *Dumper) writeKeys(ctx context.Context) error {
	query := url.Values{"values": {"true"}, "prefix": {d.Prefix}, "limit": {fmt.Sprint(pageSize)}}
	if d.Stale {
		query.Set("consistency", "any")
	}
	for page := ""; ; {
		query.Set("page", page)
		err := d.API.Read(ctx, "/v1/keys?"+query.Encode(), func(response io.Reader) (err error) {
			page, err = d.copyLines(response)
			return err
		})
		if err != nil || page == "" {
			return err
		}
	}
}

// copyLines copies complete keys to the output. If the last line holds the next page token, it returns the token
// instead of copying that line.
func (d *Dumper) copyLines(in io.Reader) (page string, err error) {
	out := dumpfile.NewLengthWriter(d.out)
	defer out.Close()
	for lines := bufio.NewReaderSize(in, bufferBytes); ; {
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
		keep, err := d.keeps(line)
		if err != nil {
			return "", err
		}
		if !keep {
			continue
		}
		if d.API.Database != 0 && !bytes.HasPrefix(line, []byte(`{"db":`)) { // nodes before 0.6.0 omit it
			line = fmt.Appendf(nil, `{"db":%d,%s`, d.API.Database, line[1:])
		}
		d.noteStateless(line)
		d.lines.Add(1)
		if err := out.WriteLine(escape.JSON(line)); err != nil {
			return "", err
		}
	}
}

// keeps reports whether a line belongs to a key that d.Keep selects.
func (d *Dumper) keeps(line []byte) (bool, error) {
	if d.Keep == nil {
		return true, nil
	}
	var item struct {
		Key       string
		KeyBase64 []byte
		Version   uint64
		Continued bool // more elements of the same key
	}
	err := json.Unmarshal(line, &item)
	if err == nil && !item.Continued {
		d.keeping = d.Keep(dumpfile.Name{DB: d.API.Database, Key: cmp.Or(string(item.KeyBase64), item.Key)}, item.Version)
	}
	return d.keeping, err
}

// noteStateless counts line if it starts a stream without its state. Quotes inside JSON strings are escaped, so the
// patterns cannot match user data.
func (d *Dumper) noteStateless(line []byte) {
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
