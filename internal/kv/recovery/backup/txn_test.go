package backup_test

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	bankPartitions = 4
	bankAccounts   = 24
	// twoPhaseFormat is the batch format of two-phase commit.
	twoPhaseFormat = 4
)

// bank is a cluster that runs transfers between accounts with two-phase commit, one log entry per millisecond.
type bank struct {
	t        *testing.T
	location bucket.Bucket
	m        *backup.Manifest
	now      cluster.Millis
	skew     [bankPartitions]cluster.Millis
	logs     [bankPartitions][]loggedBatch // element i is entry i+1
	nextID   uint64
}

type loggedBatch struct {
	real  cluster.Millis
	batch []byte
}

func newBank(t *testing.T) *bank {
	b := &bank{t: t, location: OpenDirBucket(t, t.TempDir()), now: At(Day)}
	stores := make([]*store.Store, bankPartitions)
	for i := range stores {
		stores[i] = store.New(uint64(i))
	}
	b.m = saveStores(t, b.location, stores, ring.Spread)
	b.m.Taken = b.now
	b.now += 1000
	return b
}

func account(n int) string { return fmt.Sprint("account-", n) }

func partitionOf(key string) uint32 { return ring.Partition(ring.Slot([]byte(key)), bankPartitions) }

// accountIn returns an account of a partition.
func accountIn(partition uint32) string {
	for n := 0; ; n++ {
		if partitionOf(account(n)) == partition {
			return account(n)
		}
	}
}

func (b *bank) log(partition uint32, args [][]byte) {
	b.now++
	payload := batch.AppendHeader(nil, 1, uint64(len(b.logs[partition])), int64(b.now+b.skew[partition]))
	batch.SetFormat(payload, twoPhaseFormat)
	b.logs[partition] = append(b.logs[partition], loggedBatch{b.now, batch.AppendCommand(payload, args)})
}

// transfer is a transaction that adds amounts to accounts in different partitions. The last partition is the primary.
type transfer struct {
	*bank
	id      []byte
	keys    []string
	amounts []int
}

func (b *bank) transfer(keys []string, amounts ...int) *transfer {
	b.nextID++
	return &transfer{b, binary.LittleEndian.AppendUint64(nil, b.nextID), keys, amounts}
}

func (t *transfer) step(name string, about []byte, i int, writes bool) [][]byte {
	var program command.Transaction
	if writes && t.amounts[i] != 0 {
		args := Words(fmt.Sprint("INCRBY ", t.keys[i], " ", t.amounts[i]))
		program.Add(catalog.Commands.Lookup(args[0]), args, 2)
	}
	_, args := program.Command(nil)
	return [][]byte{[]byte(name), t.id, about, args[1], []byte(t.keys[i])}
}

func (t *transfer) last() int { return len(t.keys) - 1 }

func (t *transfer) lock(i int) {
	about := append(binary.LittleEndian.AppendUint32(nil, partitionOf(t.keys[t.last()])), 0)
	t.log(partitionOf(t.keys[i]), t.step("ringkv.lock", about, i, false))
}

func (t *transfer) decide(name string) {
	var others []byte
	for i := range t.last() {
		others = batch.AppendCommand(others, t.step("ringkv.finish", nil, i, true))
	}
	t.log(partitionOf(t.keys[t.last()]), t.step(name, others, t.last(), true))
}

func (t *transfer) finish(i int) {
	t.log(partitionOf(t.keys[i]), t.step("ringkv.finish", nil, i, true))
}
func (t *transfer) release(i int) {
	t.log(partitionOf(t.keys[i]), t.step("ringkv.finish", nil, i, false))
}

func (t *transfer) abort() {
	args := twophase.Resolve(0, t.id).Args
	t.log(partitionOf(t.keys[t.last()]), args)
}

// steps returns the transaction's log entries in order, for a randomly chosen outcome.
func (t *transfer) steps(random *rand.Rand) (steps []func()) {
	name, locked, end := "ringkv.decide", t.last(), t.finish
	if random.IntN(2) == 0 {
		name, locked = "ringkv.commit", len(t.keys)
	}
	for i := range locked {
		steps = append(steps, func() { t.lock(i) })
	}
	if random.IntN(5) == 0 { // the decision comes too late
		steps, end = append(steps, t.abort), t.release
	}
	steps = append(steps, func() { t.decide(name) })
	for i := range locked {
		steps = append(steps, func() { end(i) })
	}
	return steps
}

// run interleaves transfers that have no account in common.
func (b *bank) run(random *rand.Rand, entries int) {
	type running struct {
		keys  []string
		steps []func()
	}
	var all []*running
	for range entries {
		var keys []string
		for _, n := range random.Perm(bankAccounts)[:3] {
			key := account(n)
			busy := slices.ContainsFunc(all, func(r *running) bool { return slices.Contains(r.keys, key) })
			if !busy && !slices.ContainsFunc(keys, func(k string) bool { return partitionOf(k) == partitionOf(key) }) {
				keys = append(keys, key)
			}
		}
		if len(keys) > 1 && len(all) < 4 {
			slices.SortFunc(keys, func(a, b string) int { return cmp.Compare(partitionOf(a), partitionOf(b)) })
			n := 1 + random.IntN(1000)
			all = append(all, &running{keys, b.transfer(keys, -n*(len(keys)-1), n, n).steps(random)})
		}
		if len(all) > 0 {
			r := all[random.IntN(len(all))]
			r.steps[0]()
			r.steps = r.steps[1:]
			all = slices.DeleteFunc(all, func(r *running) bool { return len(r.steps) == 0 })
		}
	}
}

// archive replaces the archive by one with all that was logged up to a real time.
func (b *bank) archive(end cluster.Millis) {
	require.NoError(b.t, backup.RemoveHour(b.t.Context(), b.location, ClusterA, b.now))
	s, err := backup.NewLogBuilder()
	require.NoError(b.t, err)
	for p, log := range b.logs {
		s.Begin(uint32(p), 1)
		last := uint64(0)
		for _, e := range log {
			if e.real <= end {
				last++
				require.NoError(b.t, s.Add(last, e.batch))
			}
		}
		require.NoError(b.t, s.End(last, 1, end+b.skew[p]))
	}
	_, err = s.Put(b.t.Context(), b.location, ClusterA, "n1", backup.LogOrigin{}, backup.TimeOf(b.now))
	require.NoError(b.t, err)
}

// balances returns the accounts at a time. Each partition is restored separately, as different nodes do.
func (b *bank) balances(until cluster.Millis) (balances map[string]int, total int) {
	return b.balancesAt(&cluster.Restore{Until: until})
}

func (b *bank) balancesAt(point *cluster.Restore) (balances map[string]int, total int) {
	balances = map[string]int{}
	dir := b.t.TempDir()
	for p := range bankPartitions {
		s, err := restore.OpenRestorePoint(b.location, b.m, point, dir).Store(b.t.Context(), p)
		require.NoError(b.t, err)
		require.Zero(b.t, s.MetadataCount(store.Transactions), "no key stays locked")
		s.Scan(0, 1000, func(key []byte, it store.Item) bool {
			n, err := strconv.Atoi(string(it.Value))
			require.NoError(b.t, err)
			balances[string(key)], total = n, total+n
			return true
		})
	}
	return balances, total
}

func TestTransfersAreAtomicAtEveryRecoveryPoint(t *testing.T) {
	for name, skew := range map[string][bankPartitions]cluster.Millis{
		"one clock": {}, "deciders ahead": {0, 5, 11, 20}, "deciders behind": {20, 11, 5, 0}, "mixed": {9, 0, 20, 3},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBank(t)
			b.skew = skew
			first := b.now + 20
			b.run(rand.New(rand.NewPCG(1, 2)), 140)
			states := map[string]bool{}
			for until := first; until < b.now; until += 5 {
				b.archive(b.now)
				balances, total := b.balances(until)
				require.Zero(t, total, "at %d: %v", until-first, balances)
				states[fmt.Sprint(balances)] = true

				b.archive(until) // the outcomes of open transactions are not archived
				atEnd, total := b.balances(until)
				require.Zero(t, total, "at the end of the archive, at %d: %v", until-first, atEnd)
				require.Equal(t, balances, atEnd, "a recovery point does not change when the archive grows")
			}
			require.Greater(t, len(states), 10, "recovery points advance")
		})
	}
}

func TestDecidedTransactionIsRestored(t *testing.T) {
	b := newBank(t)
	from, to := accountIn(0), accountIn(3)
	x := b.transfer([]string{from, to}, -5, 5)
	x.lock(0)
	b.now += 3_600_000
	x.decide("ringkv.decide")
	decided := b.now
	b.now += 3_600_000 // the participant is down
	x.finish(0)
	b.archive(b.now)
	for until, want := range map[cluster.Millis]map[string]int{
		decided - 1: {}, decided: {from: -5, to: 5}, decided + 600_000: {from: -5, to: 5}, b.now: {from: -5, to: 5},
	} {
		balances, _ := b.balances(until)
		require.Equal(t, want, balances)
	}
}

// A participant replays commands, so the restored state must include everything up to its last lock.
func TestTransactionIsNotRestoredWithoutItsLastLock(t *testing.T) {
	b := newBank(t)
	x := b.transfer([]string{accountIn(0), accountIn(3)}, -5, 5)
	x.lock(0)
	firstLock := b.now
	b.now += 100
	x.lock(0)
	b.skew[3] = -200
	x.decide("ringkv.commit")
	x.finish(0)
	b.now += 1000
	b.archive(b.now)
	balances, _ := b.balances(firstLock)
	require.Empty(t, balances)
}

func TestSingleWriterTransactionNeedsNoDecide(t *testing.T) {
	b := newBank(t)
	written := accountIn(0)
	x := b.transfer([]string{written, accountIn(3)}, 7, 0)
	x.lock(0)
	x.lock(1)
	x.finish(0)
	acknowledged := b.now
	x.release(1)
	b.archive(b.now)
	balances, _ := b.balances(acknowledged)
	require.Equal(t, map[string]int{written: 7}, balances)
}

// The transaction's lock is not in the archive, as with clock skew, but that must not truncate the primary's log.
func TestLateDecideFromBeforeBackupIsIgnored(t *testing.T) {
	b := newBank(t)
	x := b.transfer([]string{accountIn(0), accountIn(3)}, -5, 5)
	x.abort()
	x.decide("ringkv.decide")
	b.log(3, Words("SET "+accountIn(3)+" 1"))
	b.archive(b.now)
	balances, _ := b.balances(b.now)
	require.Equal(t, map[string]int{accountIn(3): 1}, balances)
}

func TestTransactionsRequireAllPartitionLogs(t *testing.T) {
	b := newBank(t)
	b.transfer([]string{accountIn(0), accountIn(3)}, -5, 5).lock(0)
	b.skew[3] = -cluster.Millis(time.Second.Milliseconds()) / 2
	b.archive(b.now)
	_, err := restore.OpenPointInTime(b.location, b.m, b.now, t.TempDir()).Store(t.Context(), 0)
	require.Equal(t, cluster.BackupDamaged, reasonOf(t, err))
	require.ErrorContains(t, err, "the latest time that can be restored is "+backup.FormatTime(b.now+b.skew[3]))
}

// The primary of this epoch has none of its keys. One participant's clock is ahead, and the other's is behind.
func TestEpochIsRestoredEntirelyOrNotAtAll(t *testing.T) {
	b := newBank(t)
	b.skew[1], b.skew[3] = 3, -3
	from, to := accountIn(1), accountIn(3)
	var shares []twophase.Share
	for key, amount := range map[string]int{from: -5, to: 5} {
		commands := twophase.AppendCommand(nil, Words(fmt.Sprint("INCRBY ", key, " ", amount)))
		shares = append(shares, twophase.Share{Partition: partitionOf(key), Count: 1, Commands: commands, Keys: Words(key)})
	}
	e, began := twophase.NewEpoch(command.Lock{ID: []byte("an epoch")}), b.now
	e.Add([]byte("its call"), []twophase.SharedCall{{Shares: shares}}, func(*twophase.SharedCall) []byte { return nil })
	for _, r := range e.Lock() {
		b.log(r.Partition, r.Args)
		require.True(t, e.SetVotes(r.Partition, twophase.Decode([]byte("$2\r\n\x01\x01\r\n"))))
	}
	require.True(t, e.Decide(func(int) bool { return false }))
	commit, finishes := e.Commit()
	for _, r := range append([]twophase.Request{commit}, finishes...) {
		b.log(r.Partition, r.Args)
	}
	b.now += 10
	b.archive(b.now)
	for until := began; until < began+10; until++ {
		want := map[string]int{}
		if until >= began+4 { // the time of the first lock
			want = map[string]int{from: -5, to: 5}
		}
		balances, _ := b.balances(until)
		require.Equal(t, want, balances, "after %d ms", until-began)
	}
}
