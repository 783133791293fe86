package backupcmd

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kv/recovery/changefeed"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
)

// archivedChange is a line of changes -o json. The last line has the kind "end" and carries only a token.
type archivedChange struct {
	display.KeyChange
	// Database is omitted if the change clears all databases.
	Database       *int    `json:"database,omitempty"`
	OldValue       *string `json:"oldValue,omitempty"`       // omitted unless the key held a string
	OldValueBase64 string  `json:"oldValueBase64,omitempty"` // if that is not UTF-8
}

// changesPrinter prints the output of "kvctl changes", and its progress until the first change.
type changesPrinter struct {
	out, errOut  io.Writer
	encoder      *json.Encoder // nil for text
	showDatabase bool
	progress     *display.ProgressReporter
	progressAt   time.Time // of the last update
	started      bool      // the progress line is gone
	lastWarning  string
}

func newChangesPrinter(cmd *cobra.Command, format string, showDatabase bool) *changesPrinter {
	p := &changesPrinter{out: cmd.OutOrStdout(), errOut: cmd.ErrOrStderr(), showDatabase: showDatabase}
	p.progress = display.NewProgressReporter(p.errOut, "reading the backup location")
	if format == "json" {
		p.encoder = json.NewEncoder(escape.JSONWriter(p.out))
	}
	return p
}

func (p *changesPrinter) print(feed *changefeed.Feed, changes []changefeed.Change) error {
	if len(changes) == 0 {
		if !p.started && time.Since(p.progressAt) > display.RedrawInterval {
			p.progress.SetStatus("executing the archived log: " + localTime(feed.Time(), time.Now()))
			p.progressAt = time.Now()
		}
		return nil
	}
	p.endProgress()
	for i := range changes {
		var err error
		switch {
		case p.encoder == nil:
			err = p.printText(&changes[i])
		case i < len(changes)-1:
			err = p.encode(&changes[i], nil)
		default:
			err = p.encode(&changes[i], feed.Token())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *changesPrinter) printText(c *changefeed.Change) error {
	text, err := display.DescribeKeyChange(httpapi.EventOf(c.Partition, &c.Change), "--max-elements 0 or get --at")
	if err != nil {
		return err
	}
	if database := databaseOfChange(c); p.showDatabase && database != nil {
		text = fmt.Sprintf("db%d %s", *database, text)
	}
	if c.Previous != nil {
		text += ", was " + escape.Quoted(string(c.Previous))
	}
	_, err = fmt.Fprintln(p.out, time.UnixMilli(int64(c.Time)).Format("2006-01-02 15:04:05.000"), text)
	return err
}

func (p *changesPrinter) encode(c *changefeed.Change, token []byte) error {
	at := time.UnixMilli(int64(c.Time))
	line := archivedChange{KeyChange: display.KeyChangeOf(at, httpapi.EventOf(c.Partition, &c.Change)), Database: databaseOfChange(c)}
	line.ResumeToken = display.EncodeToken(token)
	if !utf8.Valid(c.Previous) {
		line.OldValueBase64 = base64.StdEncoding.EncodeToString(c.Previous)
	} else if c.Previous != nil {
		line.OldValue = new(string(c.Previous))
	}
	return p.encoder.Encode(line)
}

// databaseOfChange returns nil for a change that clears all databases.
func databaseOfChange(c *changefeed.Change) *int {
	if c.Kind == store.ChangeClear && len(c.Key) == 0 {
		return nil
	}
	return new(ring.Database(c.Key))
}

func (p *changesPrinter) endProgress() {
	p.progress.Clear()
	p.started = true
}

// caughtUp is called each time that --follow reaches the end of the archived log.
func (p *changesPrinter) caughtUp() {
	if !p.started && p.encoder == nil {
		p.endProgress()
		fmt.Fprintln(p.errOut, "waiting for changes; press Ctrl-C to stop")
	}
	p.endProgress()
	p.lastWarning = ""
}

// warn reports an error that --follow retries, unless it repeats the last one.
func (p *changesPrinter) warn(err error) {
	if p.endProgress(); err.Error() != p.lastWarning {
		p.lastWarning = err.Error()
		fmt.Fprintf(p.errOut, "%s; retrying\n", escape.Quoted(p.lastWarning))
	}
}

// printEnd prints the token for resuming.
func (p *changesPrinter) printEnd(feed *changefeed.Feed) error {
	p.endProgress()
	token := display.EncodeToken(feed.Token())
	if p.encoder != nil {
		return p.encoder.Encode(display.KeyChange{At: time.UnixMilli(int64(feed.Time())), Kind: "end", ResumeToken: token})
	}
	_, err := fmt.Fprintf(p.errOut, "to continue from here: --resume %s\n", token)
	return err
}
