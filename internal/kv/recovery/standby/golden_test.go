package standby

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// messages has one field for each type that the clusters store or exchange.
type messages struct {
	Record     record
	Report     Report
	LogRequest LogRequest
	LogReply   LogReply
	Seed       seedRequest
	Notice     Notice
	Vacancy    vacancy
	Claim      claim
	Step       standbysteps.Step
	Progress   standbysteps.Progress
}

func sampleMessages(t *testing.T) []byte {
	at, reshape := Position{Index: 1, Term: 2, Revision: 3, Newest: 4}, standbysteps.Reshape{Child: 1, Merge: 2}
	point := &Point{
		ID: "p", Timeline: 1, Time: 2, Partitions: []Position{at, at}, History: ring.History{Splits: []ring.Split{{Done: true}}},
		Databases: ring.Whole, Bytes: 3, Format: 7,
		MaxLossSeconds: 4, LogSeconds: 5, Successor: "west", Standby: "west", HasFollow: true,
		Answers: []Answer{{Request: "r", Refusal: "no", Verifying: true, Digests: map[uint32]uint64{1: 2}}},
	}
	content, err := json.MarshalIndent(messages{
		Record: record{
			Version: 1, Session: "s", Phase: phaseHandedOver, Point: point, Diverged: "why", LogsPoints: true, Standby: "west", Request: "r",
			Ahead: point, Copy: &copyState{Number: 1, IsStaged: true, Replaces: 2},
			Announced: true, Rival: "north", Timeline: Timeline{
				Number: 2, Primary: "east", Previous: "west", Failover: true, Fork: point, Start: point, Definitions: map[string]string{"user u": "d"},
				LogDamage: "why",
			},
		},
		Report: Report{
			From: "west", To: "east", Sent: 1, Role: cluster.Standby, Timeline: 2, Point: "p", PointTime: 3, Seed: "s",
			Request: Request{ID: "r", Kind: requestSwitchover, After: "p", Probe: true}, Problem: "why", Copying: true, Format: 7,
		},
		LogRequest: LogRequest{
			From: "west", To: "east", Timeline: 1, After: map[uint32]Position{1: at}, Confirmed: map[uint32]uint64{1: 2}, Seen: "p",
		},
		Vacancy:  vacancy{Cluster: "east", Standby: "west"},
		Claim:    claim{Primary: "west"},
		LogReply: LogReply{Sizes: []int{1}, More: true, Missing: []uint32{1}, Diverged: []uint32{2}, Latest: "p", Rival: "north"},
		Seed:     seedRequest{Name: "s", Partition: 1},
		Notice:   Notice{Checked: true, Lease: 1, Copying: true, FormatLimit: 6},
		Step: standbysteps.Step{
			Op: standbysteps.Apply, Partition: 1, Version: 2, Timeline: 3, Index: 4, Revision: 5, Owner: 6, Hold: true, Allow: reshape, Pause: 7,
		},
		Progress: standbysteps.Progress{Revision: 1, More: true, Next: reshape, Frozen: true},
	}, "", "  ")
	require.NoError(t, err)
	return append(content, '\n')
}

func TestNoFieldIsRenamedOrRemoved(t *testing.T) {
	golden.Read(t, "json", sampleMessages, func(t *testing.T, content []byte) {
		d := json.NewDecoder(bytes.NewReader(content))
		d.DisallowUnknownFields()
		var got messages
		require.NoError(t, d.Decode(&got))
		require.True(t, got.Record.Point.isValid())
		require.Equal(t, phaseHandedOver, got.Record.Phase)
		require.Equal(t, requestSwitchover, got.Report.Request.Kind)
	})
}

func batchOf(commands ...[][]byte) []byte {
	payload := batch.AppendHeader(nil, 1, 1, 1_800_000_000_000)
	batch.SetFormat(payload, 7)
	for _, args := range commands {
		payload = batch.AppendCommand(payload, args)
	}
	return payload
}

func words(line string) [][]byte { return bytes.Fields([]byte(line)) }

// copyBlock returns the entries of a copy in which the key a is -4.
func copyBlock(t *testing.T) (block []byte, last uint64) {
	st, snapshot := store.New(1), new(bytes.Buffer)
	applyEntry(t, st, batchOf(words("SET a -4"), words("RPUSH list"+strings.Repeat(" element", 400))))
	_, err := st.Snapshot().WriteTo(snapshot)
	require.NoError(t, err)
	last = standbysteps.CopyIndex(0)
	require.NoError(t, store.DivideSnapshot(snapshot, 1<<10, func(piece []byte) error {
		last++
		block = standbysteps.AppendEntry(block, last, standbysteps.PieceEntry(piece))
		return nil
	}))
	return block, last
}

// stagingEntry returns a log entry that makes a partition follow, loads a copy, stages three entries of the primary, and pauses after
// the first.
func stagingEntry(t *testing.T) []byte {
	copied, last := copyBlock(t)
	var block []byte
	for i, line := range []string{"INCRBY a 5", "INCR a", "INCR a"} {
		block = standbysteps.AppendEntry(block, uint64(11+i), batchOf(words(line)))
	}
	return batchOf(
		standbysteps.Step{Op: standbysteps.Record, Version: 1}.Call([]byte("record")).Args,
		standbysteps.Step{Op: standbysteps.Fence, Version: 1}.Call(nil).Args,
		standbysteps.Step{Op: standbysteps.Follow, Version: 1, Timeline: 2, Index: 5}.Call(nil).Args,
		standbysteps.Step{Op: standbysteps.Stage, Version: 1, Index: last, Hold: true}.Call(copied).Args,
		standbysteps.Step{Op: standbysteps.Apply, Version: 1, Index: last, Hold: true}.Call(nil).Args,
		standbysteps.Step{Op: standbysteps.Discard, Version: 1, Index: 10}.Call(nil).Args,
		standbysteps.Step{Op: standbysteps.Stage, Version: 1, Index: 13, Hold: true}.Call(block).Args,
		standbysteps.Step{Op: standbysteps.Apply, Version: 1, Index: 12, Pause: 11}.Call(nil).Args,
	)
}

// replies collects the replies to a batch.
type replies []string

func (*replies) Call(int) *command.Call           { return nil }
func (r *replies) Executed(_ int, e state.Result) { *r = append(*r, string(e.Reply.Buf)) }

func applyEntry(t *testing.T, st *store.Store, entry []byte) string {
	b, err := batch.Decode(entry)
	require.NoError(t, err)
	var all replies
	_, err = state.New(state.Config{Commands: catalog.Commands, Partitions: 1}).Apply(state.NewStore(st), state.Entry{Batch: b}, &all)
	require.NoError(t, err)
	return strings.Join(all, "")
}

// requireStaged checks the state after stagingEntry, by continuing from it.
func requireStaged(t *testing.T, st *store.Store) {
	require.Equal(t, "record", string(standbysteps.RecordOf(st)))
	require.GreaterOrEqual(t, st.Access(), store.Following)
	first, _ := st.Get([]byte("a"))
	require.Equal(t, "1", string(first.Value))
	require.Contains(t, applyEntry(t, st, batchOf(standbysteps.Step{Op: standbysteps.Open}.Call(nil).Args)), standbysteps.ErrOutdated)
	apply := standbysteps.Step{Op: standbysteps.Apply, Version: 1, Index: 12}.Call(nil).Args
	applyEntry(t, st, batchOf(apply, apply, standbysteps.Step{Op: standbysteps.Open, Version: 1}.Call(nil).Args))
	require.Equal(t, ":3\r\n", applyEntry(t, st, batchOf(words("INCR a"))), "each entry up to the point is applied once")
}

func TestEntriesOfAllFormatsAreApplied(t *testing.T) {
	golden.Read(t, "entry", stagingEntry, func(t *testing.T, content []byte) {
		st := store.New(1)
		applyEntry(t, st, content)
		requireStaged(t, st)
	})
}

func TestRewindsOfAllFormatsAreApplied(t *testing.T) {
	write := func(*testing.T) []byte { return batchOf(standbysteps.Step{Op: standbysteps.Rewind}.Call(nil).Args) }
	golden.Read(t, "rewind", write, func(t *testing.T, content []byte) {
		b, err := batch.Decode(content)
		require.NoError(t, err)
		for _, isFollowing := range []bool{true, false} {
			st := store.New(1)
			if isFollowing {
				standbysteps.Initialize(st, 0, 0, nil)
			}
			machine := state.New(state.Config{Commands: catalog.Commands, Partitions: 1})
			effects, err := machine.Apply(state.NewStore(st), state.Entry{Batch: b}, new(replies))
			require.NoError(t, err)
			require.Equal(t, isFollowing, effects.TimeReset)
		}
	})
}

func TestRepeatedApplyExecutesEachEntryOnce(t *testing.T) {
	var block []byte
	for index := range uint64(3) {
		block = standbysteps.AppendEntry(block, 1+index, batchOf(words("INCR a")))
	}
	st, apply := store.New(1), standbysteps.Step{Op: standbysteps.Apply, Index: 2}.Call(nil).Args
	applyEntry(t, st, batchOf(
		standbysteps.Step{Op: standbysteps.Fence}.Call(nil).Args, standbysteps.Step{Op: standbysteps.Follow, Timeline: 2}.Call(nil).Args,
		standbysteps.Step{Op: standbysteps.Stage, Index: 3}.Call(block).Args, apply, apply,
	))
	a, _ := st.Get([]byte("a"))
	require.Equal(t, "2", string(a.Value))
}

func TestSnapshotsOfAllFormatsAreRead(t *testing.T) {
	write := func(t *testing.T) []byte {
		st := store.New(1)
		applyEntry(t, st, stagingEntry(t))
		snapshot := st.Snapshot()
		defer snapshot.Release()
		var b bytes.Buffer
		_, err := snapshot.WriteTo(&b)
		require.NoError(t, err)
		return b.Bytes()
	}
	golden.Read(t, "snapshot", write, func(t *testing.T, content []byte) {
		st := store.New(1)
		require.NoError(t, st.Restore(bytes.NewReader(content)))
		requireStaged(t, st)
	})
}
