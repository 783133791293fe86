package inspectcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/tasks"
	"github.com/ringkv/ringkv/internal/units"
)

// maxHotKeys is the number of keys that fit on a screen.
const maxHotKeys = 20

// hotRow is the JSON output for one key.
type hotRow struct {
	Key       string  `json:"key,omitempty"`
	KeyBase64 string  `json:"keyBase64,omitempty"` // if the key is not UTF-8
	Database  int     `json:"database"`
	Reads     float64 `json:"reads"`
	Writes    float64 `json:"writes"`
}

// topKeys shows the hottest keys count times, or until ctx is done if count is 0.
func topKeys(ctx context.Context, w io.Writer, t target.Target, out *display.Output, interval time.Duration, count int) error {
	for shown := 1; ; shown++ {
		keys, unresponsive, err := hotKeys(ctx, t)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		done, err := out.WriteStructured(w, keys)
		if !done {
			err = showHotKeys(w, keys, unresponsive)
		}
		if err != nil || shown == count {
			return err
		}
		if tasks.Sleep(ctx, interval) != nil {
			return nil
		}
	}
}

// hotKeys queries all nodes, because each samples only its own clients. It also returns the names of the nodes that did
// not respond.
func hotKeys(ctx context.Context, t target.Target) (_ []hotRow, unresponsive []string, _ error) {
	o, err := t.Observe(ctx)
	if err != nil {
		return nil, nil, err
	}
	answers, problems := make([][]cluster.HotKey, len(o.Nodes)), make([]error, len(o.Nodes))
	var all sync.WaitGroup
	for i := range o.Nodes {
		all.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
			defer cancel()
			problems[i] = target.CallNode(ctx, t, o.Nodes[i].Name, func(c *admin.Client) (err error) {
				answers[i], err = c.HotKeys(ctx)
				return err
			})
		})
	}
	all.Wait()
	for i, err := range problems {
		if err != nil {
			unresponsive = append(unresponsive, o.Nodes[i].Name)
		}
	}
	return mergeHotKeys(answers), unresponsive, nil
}

// mergeHotKeys sums the nodes' results and returns the hottest keys first.
func mergeHotKeys(answers [][]cluster.HotKey) []hotRow {
	rows := []hotRow{}
	for _, k := range cluster.MergeHotKeys(answers...) {
		row := hotRow{Database: k.Database, Reads: k.Reads, Writes: k.Writes}
		row.Key, row.KeyBase64 = display.TextOrBase64(k.Key)
		rows = append(rows, row)
	}
	return rows[:min(len(rows), maxHotKeys)]
}

func showHotKeys(w io.Writer, keys []hotRow, unresponsive []string) error {
	var b strings.Builder
	t := &display.Table{AlignRight: true}
	t.Add("DB", "READS/s", "WRITES/s")
	names := []string{"KEY"}
	for _, k := range keys {
		t.Add(strconv.Itoa(k.Database), units.Count(int64(math.Round(k.Reads))), units.Count(int64(math.Round(k.Writes))))
		names = append(names, escape.Quoted(cmp.Or(k.Key, k.KeyBase64)))
	}
	if err := t.Print(&b, 0); err != nil {
		return err
	}
	var screen strings.Builder
	for i, line := range strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n") {
		line += display.ColumnGap + names[i]
		columns := display.ColumnsOf(w)
		if columns > 0 {
			line = display.Truncate(line, columns)
		}
		fmt.Fprintln(&screen, line)
	}
	if len(keys) == 0 {
		screen.Reset()
		fmt.Fprintln(&screen, "no hot keys in the last few seconds")
	}
	if len(unresponsive) > 0 {
		fmt.Fprintf(&screen, "clients of %s are not included: no response, or an older version\n", strings.Join(unresponsive, ", "))
	}
	return redraw(w, screen.String())
}
