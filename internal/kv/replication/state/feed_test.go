package state_test

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/notify"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/commands/types/keys"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/long"
)

// index has the attributes of every key. It takes those of a set from the event alone, so it notices one that was rolled back.
type index map[string]indexed

type indexed struct {
	kind     store.Kind
	version  uint64
	expireAt int64
}

func (x index) follow(st *store.Store, events []store.Event) {
	for _, e := range events {
		switch e.Kind {
		case store.ChangeSet:
			x[string(e.Key)] = indexed{e.Type, e.Revision, e.ExpireAt}
		case store.ChangeDelete, store.ChangeExpire:
			delete(x, string(e.Key))
		case store.ChangeClear:
			x.drop(func(key []byte) bool { return len(e.Key) == 0 || ring.Database(key) == ring.Database(e.Key) })
		case store.ChangeSplit:
			x.drop(func(key []byte) bool { return e.Slots.Has(ring.Slot(key)) })
		case store.ChangeMerge:
			maps.Copy(x, scan(st, e.Slots))
		case store.ChangeLoad:
			it, _ := st.Head(e.Key)
			x[string(e.Key)] = indexed{it.Kind, it.Version, it.ExpireAt}
		case store.ChangeReset:
			clear(x)
			maps.Copy(x, scan(st, ring.AllSlots))
		default:
			panic(fmt.Sprint("unexpected kind ", e.Kind))
		}
	}
}

func (x index) drop(selects func(key []byte) bool) {
	maps.DeleteFunc(x, func(key string, _ indexed) bool { return selects([]byte(key)) })
}

func scan(st *store.Store, slots ring.Range) index {
	x := index{}
	for cursor, more := uint64(0), true; more; more = cursor != 0 {
		cursor = st.Scan(cursor, 1000, func(key []byte, it store.Item) bool {
			if slots.Has(ring.Slot(key)) {
				x[string(key)] = indexed{it.Kind, it.Version, it.ExpireAt}
			}
			return true
		})
	}
	return x
}

// indexedPartition is a partition with cold values and an index.
type indexedPartition struct {
	*coldPartition
	index index
	saved []byte // an earlier snapshot with the same slots, or nil
}

// feedTest changes one or two partitions in every way, and compares their indexes with a scan after each step.
type feedTest struct {
	*testing.T
	random     *rand.Rand
	partitions []*indexedPartition
	seq        uint64
	kinds      map[store.ChangeKind]bool // of the events so far
	rollbacks  int
}

func (f *feedTest) add(p *coldPartition) {
	x := index{}
	p.store.Subscribe(func(st *store.Store, events []store.Event) {
		for _, e := range events {
			f.kinds[e.Kind] = true
		}
		x.follow(st, events)
	})
	f.partitions = append(f.partitions, &indexedPartition{coldPartition: p, index: x})
}

func (f *feedTest) check(step string) {
	for i, p := range f.partitions {
		require.Equal(f, scan(p.data, ring.AllSlots), p.index, "partition %d, after entry %d and %s", i, f.seq, step)
	}
}

// apply applies an entry, whose scripts are rolled back if they add much.
func (f *feedTest) apply(p *indexedPartition, commands ...[][]byte) {
	f.seq++
	payload := (&command.GrowthLimit{Bytes: 20_000}).AppendTo(batch.AppendHeader(nil, 1, f.seq, f.now()))
	for _, c := range commands {
		payload = batch.AppendCommand(payload, c)
	}
	b, err := batch.Decode(payload)
	require.NoError(f, err)
	b.Format = formats.Latest
	f.rollbacks += len(p.apply(f.T, state.Entry{Batch: b, Notify: f.random.IntN(2) == 0}).Deferred)
}

func (f *feedTest) now() int64 { return catalogtest.Now + int64(f.seq) }

// prefix returns a prefix whose keys all belong to p: a hash tag, or a database other than 0.
func (f *feedTest) prefix(p *indexedPartition) []byte {
	for {
		prefix := ring.Spread.AppendStoredKey(nil, []int{0, 0, 1, 2, 9, 10}[f.random.IntN(6)], fmt.Appendf(nil, "{%d}", f.random.IntN(4)))
		if p.data.Slots.Owns(prefix) {
			return prefix
		}
	}
}

var templateKey = regexp.MustCompile(`^[SPHLEZX]\d$`)

func (f *feedTest) expand(prefix []byte, template string) [][]byte {
	c := expand(f.random, template)
	for i := range c {
		if templateKey.Match(c[i]) {
			c[i] = slices.Concat(prefix, c[i])
		}
	}
	return c
}

// command returns a write, a script that may exceed the growth limit, or a transaction of those.
func (f *feedTest) command(prefix []byte, mayNest bool) [][]byte {
	switch n := f.random.IntN(20); {
	case n == 0 && mayNest:
		var txn command.Transaction
		for range 4 {
			if c := f.command(prefix, false); !bytes.HasPrefix(c[0], []byte("RINGKV")) {
				txn.Add(catalog.Commands.Executable(c), c, 2)
			}
		}
		_, exec := txn.Command(nil)
		return exec
	case n == 1:
		return f.expand(prefix, "SETRANGE $S 70000 $v") // it is patched in place from then on
	case n < 5:
		script := fmt.Appendf(nil, `redis.call('DEL', KEYS[1]) redis.pcall('HSET', KEYS[2], 'f', 'v')
			redis.call('SET', KEYS[3], string.rep('x', %d)) redis.call('SET', KEYS[1], 'v')`, f.random.IntN(2)*100_000)
		return slices.Concat(args("ringkv.run eval/6"), [][]byte{nil, nil, nil, script}, f.expand(prefix, "3 $K $H $S"))
	}
	return f.expand(prefix, writeTemplates[f.random.IntN(len(writeTemplates))])
}

func (f *feedTest) write(p *indexedPartition) {
	var commands [][][]byte
	for range 1 + f.random.IntN(8) {
		commands = append(commands, f.command(f.prefix(p), true))
	}
	f.apply(p, commands...)
}

func (f *feedTest) expire(p *indexedPartition) {
	expire := args("RINGKV.EXPIRE")
	p.store.Update(func(st *store.Store) {
		st.Expired(f.now(), 100, func(key []byte) { expire = append(expire, bytes.Clone(key)) })
	})
	if len(expire) > 1 {
		f.apply(p, expire)
	}
}

func (f *feedTest) evict(p *indexedPartition) {
	if key, it, ok := p.data.At(f.random.Uint64N(p.data.Positions())); ok {
		f.apply(p, keys.EvictArgs(p.data.EvictionSettings(), &store.Victims{Keys: [][]byte{key}, Versions: []uint64{it.Version}}))
	}
}

// flush flushes after another write, which may miss and so undo the flush.
func (f *feedTest) flush(p *indexedPartition) {
	prefix := f.prefix(p)
	flush := args([]string{"ringkv.flushdb", "ringkv.flushdb", "FLUSHALL"}[f.random.IntN(3)])
	if database := ring.Database(prefix); database > 0 {
		_, flush = command.InDatabase(database, catalog.Commands.Executable(args("FLUSHDB")), args("FLUSHDB"))
	}
	f.apply(p, f.expand(prefix, "APPEND $S $v"), flush, f.command(prefix, true))
	require.Equal(f, "+OK\r\n", p.replies[1])
}

// swap swaps databases 1 and 2 with the steps of a SWAPDB's coordinator.
func (f *feedTest) swap(p *indexedPartition) {
	if !p.data.Slots.Owns(ring.Anchor(1)) {
		return
	}
	var names [][]byte
	renamed, lock := store.New(0), ring.WholePartitionKey(0, p.data.Slots.Extent())
	_, err := store.DistributeAs(bytes.NewReader(f.snapshot(p)), func(key []byte) (*store.Store, []byte) {
		database, name := ring.ParseStoredKey(key)
		if database != 1 && database != 2 {
			return nil, nil
		}
		names = append(names, ring.Spread.AppendStoredKey(nil, 3-database, name))
		return renamed, names[len(names)-1]
	}, 0)
	require.NoError(f, err)
	renamed.StartAtRevision(store.PartialRevision)
	require.NoError(f, p.data.Staging.Stage([]byte(command.LockName(lock)), store.StagedPart{}, twophase.SwapPut(renamed.Export(names))))
	f.apply(p, twophase.SwapUnstage(lock, 1, 2, 1))
	require.Equal(f, []string{"+OK\r\n"}, p.replies)
}

func (f *feedTest) snapshot(p *indexedPartition) []byte {
	snapshot := p.store.Snapshot()
	defer snapshot.Release()
	var b bytes.Buffer
	_, err := snapshot.WriteTo(&b)
	require.NoError(f, err)
	return b.Bytes()
}

// load goes back to an earlier snapshot, at once or in pieces as a standby does.
func (f *feedTest) load(p *indexedPartition) {
	saved := p.saved
	switch p.saved = f.snapshot(p); {
	case saved == nil:
	case f.random.IntN(2) == 0:
		p.store.Update(func(st *store.Store) { require.NoError(f, st.Restore(bytes.NewReader(saved))) })
	default:
		require.NoError(f, store.DivideSnapshot(bytes.NewReader(saved), 16<<10, func(piece []byte) (err error) {
			p.store.Update(func(st *store.Store) { err = st.Reload(piece) })
			f.check("a piece of a reload")
			return err
		}))
	}
}

// changeLayout replaces database 0 with one key.
func (f *feedTest) changeLayout(p *indexedPartition) {
	key := append(f.prefix(p), "moved"...)
	p.store.Update(func(st *store.Store) {
		change := ring.LayoutChange{Count: st.LayoutChange().Count + 1, Revision: st.Revision() + 10}
		st.ChangeLayout(change, 0, func() { st.SetMoved(1, func() { st.Set(key, key, 0) }) })
	})
}

// reshape splits the only partition, or merges the two.
func (f *feedTest) reshape(*indexedPartition) {
	parent := f.partitions[0]
	parent.saved = nil
	if len(f.partitions) == 1 {
		data, _, _ := parent.store.Split(ring.AllSlots, &command.SplitRequest{Into: 1})
		machine := state.New(state.Config{Commands: catalog.Commands, Partition: 1, Partitions: 2})
		f.add(&coldPartition{partition: &partition{machine: machine, store: state.NewStore(data), data: data}})
		return
	}
	child := f.partitions[1].data
	pieces := child.NewExporter(64 << 10)
	defer pieces.Release()
	status := store.CopyStatus{Merge: 1, Child: 1, FirstSlot: ring.Slots / 2, EndSlot: ring.Slots}
	step := func(step command.CopyStep, data ...[]byte) {
		_, c := (&command.CopyRequest{Step: step, From: parent.store.CopyStatus(), To: status, Data: data}).Command(false)
		f.apply(parent, c)
		f.check("a step of a merge")
	}
	step(command.CopyReset)
	for !status.Frozen {
		piece, isLast := pieces.Next()
		if isLast {
			status.Index, status.Frozen, status.Revision = 1, true, child.Revision()
		}
		step(command.CopyPiece, piece)
	}
	_, err := parent.store.Absorb()
	require.NoError(f, err)
	f.partitions = f.partitions[:1]
}

func TestIndexKeptFromTheFeedEqualsAScan(t *testing.T) {
	for seed := range uint64(long.Pick(2, 40)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			f := &feedTest{T: t, random: rand.New(rand.NewPCG(seed, 0)), kinds: map[store.ChangeKind]bool{}}
			first := newColdPartition(t)
			first.data.PutMetadata(store.Settings, notify.Setting, []byte("KEA"))
			f.add(first)
			rare := map[string]func(*indexedPartition){
				"expiry": f.expire, "an eviction": f.evict, "a flush": f.flush, "SWAPDB": f.swap, "a load": f.load,
				"a change of layout": f.changeLayout, "a split or merge": f.reshape,
			}
			names := slices.Sorted(maps.Keys(rare))
			kinds := []store.ChangeKind{
				store.ChangeSet, store.ChangeDelete, store.ChangeExpire, store.ChangeClear, store.ChangeSplit, store.ChangeMerge,
				store.ChangeLoad, store.ChangeReset,
			}
			// Some seeds need more steps to produce every kind of change.
			for step := 0; step < 600 || step < 3000 && len(f.kinds) < len(kinds); step++ {
				p := f.partitions[f.random.IntN(len(f.partitions))]
				if f.random.IntN(3) == 0 {
					p.spill(t)
				}
				f.write(p)
				f.check("its writes")
				if n := f.random.IntN(4 * len(names)); n < len(names) {
					rare[names[n]](p)
					f.check(names[n])
				}
			}
			require.ElementsMatch(t, slices.Collect(maps.Keys(f.kinds)), kinds)
			require.Greater(t, f.rollbacks, 50)
			require.Greater(t, first.misses, 20)
		})
	}
}

func TestSubscriberGetsOneListForEachEntry(t *testing.T) {
	p := newPartition()
	p.apply(t, latestEntry(t, 1, args("SET a old PX 5000")))
	var lists [][]string
	cancel := p.store.Subscribe(func(_ *store.Store, events []store.Event) {
		var list []string
		for _, e := range events {
			list = append(list, fmt.Sprintf("%d: kind %d of %q, had %d bytes", e.Revision, e.Kind, e.Key, e.Before.Len()))
		}
		lists = append(lists, list)
	})
	p.apply(t, latestEntry(t, 2, args("APPEND a er"), args("RENAME a b")))
	p.apply(t, latestEntry(t, 3, args("DEL absent")))
	cancel()
	p.apply(t, latestEntry(t, 4, args("DEL b")))
	require.Equal(t, [][]string{
		{`1: kind 9 of "", had 0 bytes`},
		{`2: kind 1 of "a", had 3 bytes`, `3: kind 1 of "b", had 0 bytes`, `4: kind 2 of "a", had 5 bytes`},
	}, lists)
}
