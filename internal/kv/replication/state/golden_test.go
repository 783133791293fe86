package state_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// goldenLog is log entries, with what they must always result in.
type goldenLog struct {
	Entries        [][]byte
	Replies        []string
	Revision, Hash uint64
}

func (*goldenLog) Call(int) *command.Call { return nil }
func (l *goldenLog) Executed(_ int, r state.Result) {
	l.Replies = append(l.Replies, string(r.Reply.Buf))
}

func replayed(t *testing.T, entries [][]byte) *goldenLog {
	l, st := &goldenLog{Entries: entries}, store.New(1)
	machine := state.New(state.Config{Commands: catalog.Commands, Partitions: 1})
	for _, entry := range entries {
		b, err := batch.Decode(entry)
		require.NoError(t, err)
		_, err = machine.Apply(state.NewStore(st), state.Entry{Batch: b}, l)
		require.NoError(t, err)
	}
	reads := []string{"XPENDING jobs g - + 1", "PTTL lock", "EXISTS expired", "TTL month", "HTTL fields FIELDS 3 expired kept short"}
	for _, line := range reads {
		args := bytes.Fields([]byte(line))
		c := command.NewCall(catalog.Commands.Lookup(args[0]), args, 2)
		state.NewStore(st).Read(c, machine.Now(), 0, 1, "")
		l.Replies = append(l.Replies, string(c.Out.Buf))
	}
	l.Revision, l.Hash = st.Revision(), st.Hash()
	return l
}

// repairLog returns a log that is an hour ahead, is reset, and then skips revisions as in a recovery.
func repairLog(t *testing.T) []byte {
	const now, wrong = 1_800_000_000_000, 1_800_003_600_000
	entry := func(at int64, lines ...string) []byte {
		payload := batch.AppendHeader(nil, 1, 1, at)
		batch.SetFormat(payload, formats.Latest)
		for _, line := range lines {
			payload = batch.AppendCommand(payload, bytes.Fields([]byte(line)))
		}
		return payload
	}
	l := replayed(t, [][]byte{
		entry(now, "SET expired 1 EX 60", "SET month 1 EX 2592000", "HSETEX fields EX 60 FIELDS 1 expired 1", "HSET fields kept 1"),
		entry(wrong, "SET lock 1 PX 1000", "HSETEX fields EX 600 FIELDS 1 short 1", "XGROUP CREATE jobs g $ MKSTREAM", "XADD jobs * job 1",
			"XREADGROUP GROUP g c STREAMS jobs >"),
		entry(now, fmt.Sprint("ringkv.resettime ", wrong)),
		entry(now+100, "ringkv.skip 1000000"),
	})
	require.Contains(t, strings.Join(strings.Fields(strings.Join(l.Replies, "")), " "), ":100 :1 :900 :0 :2592000 *3 :-2 :-1 :600")
	content, err := json.MarshalIndent(l, "", "  ")
	require.NoError(t, err)
	return append(content, '\n')
}

func TestRepairEntriesOfAllFormatsHaveTheirResults(t *testing.T) {
	golden.Read(t, "repair", repairLog, func(t *testing.T, content []byte) {
		var want goldenLog
		require.NoError(t, json.Unmarshal(content, &want))
		require.Equal(t, &want, replayed(t, want.Entries))
	})
}
