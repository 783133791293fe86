package workspace_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/notify"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// cluster is a set of partitions with different seeds, and a coordinator that meets no contention.
type cluster struct {
	t          *testing.T
	router     *routing.Router
	partitions []*command.Context
	now        int64
	events     map[string][]string // by key

	memory     int64 // what a workspace may reserve; 0 for no limit
	blockBytes int

	rounds, fetched, logged int
	reservations            int
	afterRead               func()
	afterBlock              func(partition uint32)
}

// newCluster returns a cluster in which the first letter of a key selects its partition.
func newCluster(t *testing.T, partitions uint32) *cluster {
	c := &cluster{t: t, now: catalogtest.Now, events: map[string][]string{}, afterRead: func() {}, afterBlock: func(uint32) {}}
	c.router = &routing.Router{
		Partitions: partitions,
		Slot:       func(key []byte) uint16 { return uint16(key[0] - 'a') },
		Partition:  func(slot uint16) uint32 { return uint32(slot) % partitions },
	}
	for p := range partitions {
		st := store.New(uint64(p) + 1)
		st.PutMetadata(store.Settings, notify.Setting, []byte("KAn"))
		c.partitions = append(c.partitions, &command.Context{Store: st, Partition: p, Partitions: 1, Table: catalog.Commands})
	}
	return c
}

// apply runs a command in a partition, at a time that is a little later than the coordinator's if it is a step.
func (c *cluster) apply(r twophase.Request) []byte {
	ctx := c.partitions[r.Partition]
	if ctx.Now = c.now; r.Spec.Step == command.StepCommit || r.Spec.Step == command.StepFinish {
		ctx.Now += 7
	}
	require.Equal(c.t, r.Spec, catalog.Commands.Executable(r.Args))
	var notifier notify.Notifier
	notifier.Begin(ctx)
	reply := command.Reply{Proto: 2}
	ctx.Execute(r.Spec, r.Args, &reply)
	notifier.End()
	for _, m := range ctx.Messages {
		key := strings.TrimPrefix(string(m.Channel), "__keyspace@0__:")
		c.events[key] = append(c.events[key], string(m.Text))
	}
	ctx.Messages = nil
	return reply.Buf
}

func (c *cluster) Read(requests ...twophase.Request) (results []twophase.Result) {
	c.rounds++
	for _, r := range requests {
		results = append(results, twophase.Decode(c.apply(r)))
		c.fetched += len(results[len(results)-1].Reply)
	}
	c.afterRead()
	return results
}

func (c *cluster) Keys([]byte) twophase.Result { return twophase.Decode([]byte("*0\r\n")) }
func (c *cluster) Scan([][]byte) twophase.Result {
	return twophase.Decode([]byte("*2\r\n$1\r\n0\r\n*0\r\n"))
}
func (*cluster) Await(f func()) { f() }

func (*cluster) CopyScripts(*store.Store) error { return nil }
func (*cluster) CopySettings(*store.Store)      {}

func (c *cluster) Reserve(m workspace.Memory) bool {
	c.reservations++
	return c.memory == 0 || m.Data+m.Script <= c.memory
}

// call returns the call for a command line.
func (c *cluster) call(line string) *command.Call { return catalogtest.Call(c.t, line) }

// script returns the call for a script without declared keys.
func (c *cluster) script(text string, args ...string) *command.Call {
	words := [][]byte{[]byte("eval"), []byte(text), []byte("0")}
	for _, a := range args {
		words = append(words, []byte(a))
	}
	spec, run := scripts.Command(catalog.Commands.Lookup(words[0]), words, &scripts.Caller{
		Cache: new(scripts.SourceCache), Format: formats.Latest, AsWrite: true,
	})
	return command.NewCall(spec, run, 2)
}

// direct runs a call in the partition of its first key, or in partition 0.
func (c *cluster) direct(call *command.Call) string {
	partition, _ := c.router.OnePartition(call.Spec, call.Args)
	return flatten(c.apply(twophase.Request{Partition: partition, Spec: call.Spec, Args: call.Args}))
}

func (c *cluster) execute(cache *workspace.Cache, calls ...*command.Call) *workspace.Result {
	t := workspace.Transaction{Router: c.router, Cluster: c, Cache: cache, Now: c.now, BlockBytes: c.blockBytes}
	for i, call := range calls {
		t.Calls = append(t.Calls, &workspace.Call{Call: call, Seed: uint64(c.rounds + i)})
	}
	return t.Execute()
}

// commit runs calls in a workspace, commits them, and returns their replies.
func (c *cluster) commit(calls ...*command.Call) (replies []string) {
	var cache workspace.Cache
	r := c.execute(&cache, calls...)
	require.NoError(c.t, r.Err)
	for _, o := range r.Outcomes {
		replies = append(replies, flatten(o.Reply))
	}
	if len(r.Keys) == 0 {
		return replies
	}
	locks := twophase.NewLockSet([]byte("12345678"), 1, "n1")
	partitions, keys := workspace.ByPartition(c.router, r.Keys)
	for _, p := range partitions {
		check := cache.Check(keys[p], c.now)
		changed, _, ok := check.Changed(twophase.CheckReply(c.step(locks.Lock(p, keys[p], check, false))))
		require.True(c.t, ok)
		require.Empty(c.t, changed)
	}
	for _, t := range r.Transfers {
		require.NoError(c.t, t.Send(stager{c, locks}))
	}
	commit, finishes := locks.Commit(r.Writes)
	for _, step := range append([]twophase.Request{commit}, finishes...) {
		require.Equal(c.t, twophase.OK, twophase.Decode(c.step(step)).Status)
	}
	for _, p := range c.partitions {
		require.False(c.t, p.Store.Staging.InUse())
	}
	c.apply(twophase.DeleteRecords(commit.Partition, twophase.DropRecord, [][]byte{locks.ID()}))
	return replies
}

type stager struct {
	*cluster
	locks *twophase.LockSet
}

func (s stager) Read(r twophase.Request) twophase.Result { return twophase.Decode(s.apply(r)) }

func (s stager) Stage(blocks ...workspace.Block) error {
	for _, b := range blocks {
		require.True(s.t, twophase.IsStaged(twophase.Decode(s.step(s.locks.Stage(b.Partition, b.Key, b.Part, b.Data)))))
		s.afterBlock(b.Partition)
	}
	return nil
}

func (c *cluster) step(r twophase.Request) []byte {
	c.logged += len(batch.AppendCommand(nil, r.Args))
	return c.apply(r)
}

// contents describes the keys for which there were events, in a form that does not depend on seeds.
func (c *cluster) contents() map[string]string {
	all := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(c.events)) {
		read := map[string]string{
			"+none": "EXISTS %", "+string": "GET %", "+list": "LRANGE % 0 -1", "+set": "SORT_RO % ALPHA",
			"+zset": "ZRANGE % 0 -1 WITHSCORES", "+hash": "HGETALL %", "+stream": "XINFO STREAM % FULL COUNT 0",
		}[c.direct(c.call("TYPE "+key))]
		words := strings.Fields(c.direct(c.call(strings.ReplaceAll(read, "%", key))))
		if strings.HasPrefix(read, "HGETALL") {
			slices.Sort(words)
		}
		all[key] = strings.Join(words, " ") + " until " + c.direct(c.call("PEXPIRETIME "+key))
	}
	return all
}

func flatten(reply []byte) string {
	return strings.TrimSpace(strings.ReplaceAll(string(reply), "\r\n", " "))
}
