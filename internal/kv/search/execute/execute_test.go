package execute_test

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
	"github.com/ringkv/ringkv/internal/kv/search/index"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// numbered returns a cluster with hashes k0, k1 and so on, whose field n has their number.
func numbered(t testing.TB, count int) *cluster {
	c := newCluster(t, "i SCHEMA n NUMERIC parity TAG")
	c.settle()
	for i := range count {
		c.write("hset", "k"+strconv.Itoa(i), "n", strconv.Itoa(i), "parity", strconv.Itoa(i%2))
	}
	return c
}

func TestSearchReturnsValuesAsTheyAreStored(t *testing.T) {
	c := newCluster(t, "i SCHEMA price AS p NUMERIC name TEXT SORTABLE v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2")
	c.write("hset", "a", "price", "1.50", "name", "Apple", "v", blobOf([]float64{2}), "other", "x")
	c.settle()
	require.Equal(t, []string{"1", "a p=1.50 name=Apple o=x"}, c.search("*", "RETURN", "6", "p", "name", "none", "other", "AS", "o"))
	require.Equal(t, []string{"1", "a d=2.25"},
		c.search("*=>[KNN 3 @v $v AS d]", "PARAMS", "2", "v", blobOf([]float64{0.5}), "RETURN", "1", "d"))
	require.Equal(t, []string{"1", "__key=[a] p=[1.5] name=[Apple]"}, c.aggregate("*", "LOAD", "3", "__key", "p", "name"))

	c = newCluster(t, "i ON JSON SCHEMA $.n AS n NUMERIC")
	c.write("json.set", "a", "$", `{"n":1.0,"s":"é\"","b":true,"z":null,"o":{"l":[1]}}`)
	c.settle()
	require.Equal(t, []string{"1", `a n=1.0 $.s=é" $.b=1 $.o={"l":[1]}`}, c.search("*", "RETURN", "5", "n", "$.s", "$.b", "$.z", "$.o"))
	require.Equal(t, []string{"1", `a $={"n":1.0,"s":"é\"","b":true,"z":null,"o":{"l":[1]}}`}, c.search("*"))
}

func TestAggregationGetsOnlyTheNearestOfAllPartitions(t *testing.T) {
	c := newCluster(t, "i SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2")
	c.split(c.partitions[0])
	for i := range 20 {
		c.write("hset", "k"+strconv.Itoa(i), "v", blobOf([]float64{float64(i)}))
	}
	c.settle()
	require.Equal(t, []string{"1", "sum=[5]"}, c.aggregate("*=>[KNN 3 @v $v AS d]", "PARAMS", "2", "v", blobOf([]float64{0}),
		"GROUPBY", "0", "REDUCE", "SUM", "1", "@d", "AS", "sum"))
}

func TestQuerySeesOneStateWhileItsDocumentsKeepChanging(t *testing.T) {
	const count = 100
	for _, isCold := range []bool{false, true} {
		c, round := numbered(t, count), 0
		c.onInterrupt = func() error {
			round++
			for i := range count {
				c.write("hset", "k"+strconv.Itoa(i), "n", strconv.Itoa(round), "copy", strconv.Itoa(round))
			}
			if isCold {
				c.spill(c.partitions[0])
			}
			return nil
		}
		// n comes from the index, and copy from the store.
		rows := c.aggregate(strings.Fields("* LOAD 2 n copy GROUPBY 2 @n @copy REDUCE COUNT 0 AS count")...)
		require.Len(t, rows, 2)
		var n, copied, found int
		_, err := fmt.Sscanf(rows[1], "n=[%d] copy=[%d] count=[%d]", &n, &copied, &found)
		require.NoError(t, err, rows[1])
		require.Equal(t, []int{n, count}, []int{copied, found})
		require.False(t, c.partitions[0].IsPinned(), "the frozen copy was not released")
	}
}

func TestDeletionsDuringMergesAreKept(t *testing.T) {
	const count = 3000
	c := numbered(t, count)
	p, done := c.partitions[0], make(chan struct{})
	x := index.New(index.Config{Definition: c.definition, Source: p.Store, OnWork: func() {}, OnResize: func(index.Memory) {}})
	p.Subscribe(x.Apply)
	p.index.Close()
	var worker sync.WaitGroup
	worker.Go(func() {
		for {
			select {
			case <-done:
				return
			default:
				require.NoError(t, x.Step(true))
			}
		}
	})
	for i := range 10 * count {
		c.write("hset", "k"+strconv.Itoa(i*7%count), "n", strconv.Itoa(-1-i/count))
	}
	close(done)
	worker.Wait()
	p.index = x
	require.Equal(t, []string{strconv.Itoa(count)}, c.search("*", "LIMIT", "0", "0"))
	require.Equal(t, []string{strconv.Itoa(count)}, c.search("@n:[-10 -10]", "LIMIT", "0", "0"))
}

func TestMemoryStaysSteadyUnderRewritesAndIsFreedByDeletes(t *testing.T) {
	const count = 5000
	c := numbered(t, count)
	p := c.partitions[0]
	total := func() int64 {
		c.search("*") // which seals the buffer
		c.settle()
		return p.memory.Live + p.memory.Garbage
	}
	first := total()
	require.Less(t, first, int64(count*50))
	for i := range 5 * count {
		if c.write("hset", "k"+strconv.Itoa(i*7%count), "n", strconv.Itoa(count+i)); i%1000 == 0 {
			require.Less(t, total(), first*3/2)
		}
	}
	before := total()
	for i := range count {
		c.write("hset", "k"+strconv.Itoa(i), "unindexed", "x")
	}
	require.Equal(t, before, p.memory.Live+p.memory.Garbage, "writes to other fields have changed the index")
	for i := range count {
		c.write("del", "k"+strconv.Itoa(i))
	}
	require.Zero(t, total())
}

func TestHalvesOfASplitReadNoValuesAgain(t *testing.T) {
	c := numbered(t, 2000)
	parent := c.partitions[0]
	c.search("*")
	c.spill(parent)
	whole := parent.memory.Live
	child := c.split(parent)
	c.createIndex(child, parent.bequeaths)
	c.step(child)
	require.InDelta(t, whole, parent.memory.Live+child.memory.Live, float64(whole)/3, "the shared segments are counted twice")
	c.settle()
	require.Zero(t, c.volume.Reads.Load())
	require.Equal(t, []string{"1000"}, c.search("@parity:{1}", "LIMIT", "0", "0"))
}

func TestBuildLeavesColdValuesOnTheVolume(t *testing.T) {
	c := newCluster(t, "i SCHEMA n NUMERIC")
	for i := range 100 {
		c.write("hset", "k"+strconv.Itoa(i), "n", strconv.Itoa(i), "padding", strings.Repeat("x", 100))
	}
	p := c.partitions[0]
	c.spill(p)
	coldBytes := func() (n int64) {
		p.View(func(st *store.Store) { n = st.Tiering.ColdBytes() })
		return n
	}
	before := coldBytes()
	c.settle()
	require.Equal(t, []string{"1", "k7 n=7"}, c.search("@n:[7 7]", "RETURN", "1", "n"))
	require.Positive(t, before)
	require.Equal(t, before, coldBytes())
	require.Zero(t, c.volume.BlockingReads.Load(), "the disk was read under the store's lock")
}

func TestBuildLeavesNoKeysToTheFirstQuery(t *testing.T) {
	c := newCluster(t, "i SCHEMA n NUMERIC")
	for i := range 100 {
		c.write("hset", "k"+strconv.Itoa(i), "n", "1", "padding", strings.Repeat("x", 100))
	}
	p := c.partitions[0]
	c.spill(p)
	c.createIndex(p, nil)
	c.step(p)
	require.NoError(t, p.index.Step(false))
	require.Zero(t, c.volume.Reads.Load(), "the build has continued without memory")
	for p.index.Progress() < 1 {
		c.step(p)
	}
	reads := c.volume.Reads.Load()
	require.Equal(t, []string{"100"}, c.search("*", "LIMIT", "0", "0"))
	require.Equal(t, reads, c.volume.Reads.Load())
}

func TestErrorEndsAJobWithoutAPartialResult(t *testing.T) {
	errStop := errors.New("stop")
	for _, job := range [][]string{{"search", "*"}, {"search", "*", "SORTBY", "parity"}, {"aggregate", "*", "LOAD", "1", "n"}} {
		c, kind := numbered(t, 100), map[string]execute.Kind{"search": execute.Search, "aggregate": execute.Aggregate}[job[0]]
		c.reserve = func(int64) error { return errStop }
		_, err := c.run(c.job(kind, job[1:]...))
		require.ErrorIs(t, err, errStop, "%q", job)

		c.reserve = func(int64) error { return nil }
		for allowed := 0; err != nil; allowed++ {
			calls := 0
			c.onInterrupt = func() error {
				if calls++; calls > allowed {
					return errStop
				}
				return nil
			}
			_, err = c.run(c.job(kind, job[1:]...))
			require.Equal(t, calls > allowed, errors.Is(err, errStop), "%q after %d parts", job, allowed)
		}
	}
}

func TestLongQueryOnManyFieldsIsInterruptedAndAccountedFor(t *testing.T) {
	definition, words := "i SCHEMA", make([]string, 2000)
	for i := range 50 {
		definition += fmt.Sprintf(" a AS f%d TEXT", i)
	}
	for i := range words {
		words[i] = "w" + strconv.Itoa(i)
	}
	c, errStop := newCluster(t, definition), errors.New("stop")
	c.write("hset", "k", "a", strings.Join(words, " "))
	c.settle()
	job, reserved := c.job(execute.Search, strings.Join(words, "|")), int64(0)
	c.reserve = func(bytes int64) error {
		reserved = max(reserved, bytes)
		return nil
	}
	c.onInterrupt = func() error { return errStop }
	_, err := c.run(job)
	require.ErrorIs(t, err, errStop)
	require.Less(t, reserved, int64(1<<20), "it has looked up most words first")

	c.onInterrupt = nil
	_, err = c.run(job)
	require.NoError(t, err)
	require.Greater(t, reserved, int64(50*len(words)*64))
}

func TestSlopSpansFieldsButAPhraseDoesNot(t *testing.T) {
	c := newCluster(t, "i SCHEMA title TEXT middle TEXT body TEXT")
	c.write("hset", "near", "title", "old king", "body", "henry rides")
	c.write("hset", "far", "title", "king", "middle", "one two", "body", "henry")
	c.settle()
	require.Equal(t, []string{"0"}, c.search(`"king henry"`, "NOCONTENT"))
	require.Equal(t, []string{"1", "near"}, c.search("henry king", "NOCONTENT", "SLOP", "1"))
	require.Equal(t, []string{"2", "far", "near"}, c.search("king henry", "NOCONTENT", "SLOP", "2", "INORDER"))
}

func TestOrderOfTiesDoesNotDependOnKeyGroups(t *testing.T) {
	grouped, err := ring.Grouped("k:*:")
	require.NoError(t, err)
	require.NotNil(t, grouped.Group([]byte("k:1:1")))
	results := func(layout ring.Layout) [][]string {
		c := newCluster(t, "i SCHEMA n NUMERIC t TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2")
		c.split(c.partitions[0])
		for i := range 300 {
			key := layout.AppendStoredKey(nil, 0, fmt.Appendf(nil, []string{"k:%d:%d", "k:%d-%d"}[i%2], i%37, i))
			if c.write("hset", string(key), "n", "1", "t", "word", "v", blobOf([]float64{1})); i%20 == 0 {
				c.settle()
				c.search("*") // which makes segments to merge
			}
		}
		return [][]string{
			c.search("*", "NOCONTENT"), c.search("word", "NOCONTENT"), c.search("*", "NOCONTENT", "SORTBY", "n", "DESC"),
			c.search("*=>[KNN 10 @v $v]", "NOCONTENT", "PARAMS", "2", "v", blobOf([]float64{0})),
			c.aggregate("*", "LOAD", "1", "__key", "LIMIT", "0", "10"),
		}
	}
	require.Equal(t, results(ring.Spread), results(grouped))
}

func TestTextParameterMayHaveSeveralWords(t *testing.T) {
	c := newCluster(t, "i SCHEMA t TEXT")
	c.write("hset", "divided", "t", "a red e-bike")
	c.write("hset", "joined", "t", `blue e\-bike`)
	c.settle()
	for _, row := range [][3]string{
		{"$p", "the Bikes, red!", "1 divided"}, {"@t:($p)", "e-bike", "2 divided joined"}, {"$p", `e\-bike`, "1 joined"},
		{"$p*", "red bi", "1 divided"}, {"%$p%", "rad bake", "1 divided"}, {"$p", "red | blue", "0"}, {"red $p", "?!", "0"},
	} {
		found := c.search(row[0], "NOCONTENT", "SORTBY", "t", "PARAMS", "2", "p", row[1], "DIALECT", "2")
		require.Equal(t, row[2], strings.Join(found, " "), row)
	}
}

func TestOnlyThePageOfLargeDocumentsIsLoaded(t *testing.T) {
	const size = 1 << 20
	c, body := newCluster(t, "i SCHEMA n NUMERIC"), strings.Repeat("x", size)
	c.split(c.partitions[0])
	for i := range 16 {
		c.write("hset", "k"+strconv.Itoa(i), "n", strconv.Itoa(i), "body", body)
	}
	c.settle()
	c.spill(c.partitions[0])
	page := func(afterFirstRound func()) (found string, loaded []int) {
		c.onRound = func(parts [][]byte) {
			if loaded = append(loaded, (len(parts[0])+len(parts[1]))/size); len(loaded) == 1 {
				afterFirstRound()
			}
		}
		lines := c.search("*", "SORTBY", "n", "RETURN", "2", "n", "body", "LIMIT", "3", "2")
		return strings.ReplaceAll(strings.Join(lines, ", "), body, "…"), loaded
	}
	found, loaded := page(func() {})
	require.Equal(t, "16, k3 n=3 body=…, k4 n=4 body=…", found)
	require.Equal(t, []int{0, 2}, loaded)

	found, _ = page(func() { c.write("hset", "k4", "n", "99") })
	require.Equal(t, "16, k3 n=3 body=…, k5 n=5 body=…", found)
}

func TestMergeRefusesTruncatedParts(t *testing.T) {
	c := numbered(t, 1)
	for _, job := range []*execute.Job{c.job(execute.Search, "*"), c.job(execute.Aggregate, "*", "LOAD", "1", "n"), c.job(execute.Summarize)} {
		parts, err := c.collect(func(v *index.View) ([]byte, error) { return job.Run(v, nil, execute.Loading{}) })
		require.NoError(t, err)
		for n := 2; n < len(parts[0]); n++ {
			_, err := job.Merge([][]byte{parts[0][:n]}, 1<<20)
			require.Error(t, err, "kind %d, %d of %d bytes", job.Kind, n, len(parts[0]))
		}
	}
}
