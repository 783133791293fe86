package execute_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
	"github.com/ringkv/ringkv/internal/kv/search/index"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/valuefile"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
)

// cluster is some partitions with one index, whose background work runs only when a test says so.
type cluster struct {
	t          testing.TB
	definition *schema.Definition
	partitions []*partition
	volume     *store.Volume
	now        int64
	// onInterrupt, if it is set, runs between the parts of a query.
	onInterrupt func() error
	reserve     func(bytes int64) error
	// onRound, if it is set, runs before parts are merged.
	onRound func(parts [][]byte)
}

type partition struct {
	*state.Store
	slots     ring.Range
	index     *index.Index
	hasWork   bool
	memory    index.Memory
	bequeaths *index.Inheritance
}

func toArgs(words ...string) (args [][]byte) {
	for _, word := range words {
		args = append(args, []byte(word))
	}
	return args
}

// newCluster returns one partition without an index yet. Its values can be spilled.
func newCluster(t testing.TB, definition string) *cluster {
	d, err := schema.Parse(0, toArgs(strings.Fields(definition)...))
	require.NoError(t, err)
	files, _, err := valuefile.Open(valuefile.Options{FS: crashfs.New(), Dir: "/values", FileBytes: 1 << 20})
	require.NoError(t, err)
	st, volume := store.New(1), store.NewVolume(files, 0)
	volume.MinBytes = 1
	st.Tiering.UseVolume(volume)
	return &cluster{
		t: t, definition: d, volume: volume, now: catalogtest.Now, reserve: func(int64) error { return nil },
		partitions: []*partition{{Store: state.NewStore(st), slots: ring.AllSlots}},
	}
}

// createIndex gives a partition its index.
func (c *cluster) createIndex(p *partition, inherited *index.Inheritance) {
	p.hasWork = true
	p.index = index.New(index.Config{
		Definition: c.definition, Source: p.Store, Inherited: inherited,
		OnWork:  func() { p.hasWork = true },
		OnSplit: func(_ uint32, h *index.Inheritance) { p.bequeaths = h },
		OnResize: func(growth index.Memory) {
			p.memory = index.Memory{Live: p.memory.Live + growth.Live, Garbage: p.memory.Garbage + growth.Garbage}
		},
	})
	isFirst := true
	p.Subscribe(func(st *store.Store, events []store.Event) {
		if !isFirst { // the reset with which a subscription begins
			p.index.Apply(st, events)
		}
		isFirst = false
	})
}

func (c *cluster) step(p *partition) {
	p.hasWork = false
	require.NoError(c.t, p.index.Step(true))
}

// settle does all background work.
func (c *cluster) settle() {
	for _, p := range c.partitions {
		if p.index == nil {
			c.createIndex(p, nil)
		}
		for p.hasWork {
			c.step(p)
		}
	}
}

// split divides a partition. The child has no index yet.
func (c *cluster) split(p *partition) *partition {
	data, lower, upper := p.Split(p.slots, &command.SplitRequest{Into: uint32(len(c.partitions))})
	child := &partition{Store: state.NewStore(data), slots: upper}
	p.slots, c.partitions = lower, append(c.partitions, child)
	return child
}

func (c *cluster) spill(p *partition) {
	p.Update(func(st *store.Store) {
		st.Slots.Prune(math.MaxInt)
		var transfer store.Transfer
		for complete := false; !complete; st.Tiering.Install(&transfer) {
			complete = st.Tiering.CollectUnused(&transfer, true)
			require.NoError(c.t, transfer.Write())
		}
	})
}

func (c *cluster) partitionOf(key string) *partition {
	return c.partitions[slices.IndexFunc(c.partitions, func(p *partition) bool { return p.slots.Has(ring.Slot([]byte(key))) })]
}

// write runs a command whose first argument is its key.
func (c *cluster) write(words ...string) { c.writeTo(c.partitionOf(words[1]), words...) }

func (c *cluster) writeTo(p *partition, words ...string) {
	args := toArgs(words...)
	call := command.NewCall(catalog.Commands.Lookup(args[0]), args, 2)
	p.Update(func(st *store.Store) { call.Run(&command.Context{Store: st, Now: c.now, Partitions: 1}) })
	if call.Out.IsError() {
		require.FailNow(c.t, string(call.Out.Buf), "%q", words)
	}
}

func (c *cluster) job(kind execute.Kind, words ...string) *execute.Job {
	job, err := execute.NewJob(kind, c.definition, toArgs(words...))
	require.NoError(c.t, err, "%q", words)
	return job
}

// run runs a job as a node would. It waits for the indexes to be built, but does no other background work.
func (c *cluster) run(job *execute.Job) (*execute.Result, error) {
	var statistics []byte
	if job.NeedsStatistics() && len(c.partitions) > 1 {
		parts, err := c.collect(job.Statistics)
		if err != nil {
			return nil, err
		}
		if statistics, err = job.MergeStatistics(parts); err != nil {
			return nil, err
		}
	}
	for loading := job.FirstLoading(len(c.partitions)); ; {
		parts, err := c.collect(func(v *index.View) ([]byte, error) { return job.Run(v, statistics, loading) })
		if err != nil {
			return nil, err
		}
		if c.onRound != nil {
			c.onRound(parts)
		}
		result, err := job.Merge(parts, 1<<30)
		if err != nil || result.Unloaded == nil {
			return result, err
		}
		loading = loading.Next(result.Unloaded)
	}
}

func (c *cluster) collect(run func(*index.View) ([]byte, error)) ([][]byte, error) {
	reading := index.Reading{Now: c.now, Admit: func(*store.Store) error { return nil }, Interrupt: c.onInterrupt, Reserve: c.reserve}
	if reading.Interrupt == nil {
		reading.Interrupt = func() error { return nil }
	}
	parts := make([][]byte, len(c.partitions))
	for i, p := range c.partitions {
		for p.index.Progress() < 1 {
			c.step(p)
		}
		if err := p.index.Read(reading, func(v *index.View) (err error) {
			parts[i], err = run(v)
			return err
		}); err != nil {
			return nil, err
		}
	}
	return parts, nil
}

// search returns the total, and a line for each result.
func (c *cluster) search(words ...string) []string {
	job := c.job(execute.Search, words...)
	result, err := c.run(job)
	require.NoError(c.t, err, "%q", words)
	lines := []string{fmt.Sprint(result.Total)}
	for _, d := range result.Documents {
		line := string(d.Key)
		if job.Request.WithScores {
			line += fmt.Sprintf(" %.9g", d.Score)
		}
		for _, f := range d.Fields {
			line += fmt.Sprintf(" %s=%s", f.Name, f.Value)
		}
		lines = append(lines, line)
	}
	return lines
}

// aggregate is like search.
func (c *cluster) aggregate(words ...string) []string {
	result, err := c.run(c.job(execute.Aggregate, words...))
	require.NoError(c.t, err, "%q", words)
	lines := []string{fmt.Sprint(result.Total)}
	for _, row := range result.Rows {
		var cells []string
		for _, cell := range row.Cells() {
			cells = append(cells, fmt.Sprintf("%s=%s", cell.Name, cell.Texts))
		}
		lines = append(lines, strings.Join(cells, " "))
	}
	return lines
}
