// Package valuetest checks that a data type works with snapshots, rollbacks, tiering and the partial stores of transactions.
package valuetest

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/store/storetest"
	"github.com/ringkv/ringkv/internal/kv/storage/valuefile"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

// RequireReplicasAgree runs a first command and then random ones, all on the key k. It checks that the replies and the state do not depend
// on how a replica keeps the value.
func RequireReplicasAgree(t *testing.T, first string, next func(*rand.Rand) string) {
	for name, open := range replicas {
		t.Run(name, func(t *testing.T) {
			random, plain, other := seeds.Rand(t), store.New(1), store.New(1)
			runOnOther := open(t, other)
			for line, n := first, 0; n < long.Pick(200, 5000); line, n = next(random), n+1 {
				require.Equal(t, runOn(t, plain, line), runOnOther(line), "%.100s", line)
				require.Equal(t, plain.Hash(), other.Hash(), "%.100s", line)
			}
			runOn(t, plain, "DEL k")
			for plain.Reclaim(100) {
			}
			require.Zero(t, plain.Bytes(), "every node is freed")
		})
	}
}

func runOn(t *testing.T, st *store.Store, line string) string {
	c := catalogtest.NewContext()
	c.Store = st
	call := catalogtest.Call(t, line)
	call.Run(c)
	return string(call.Out.Buf)
}

// SnapshotOf returns a snapshot of a store.
func SnapshotOf(t *testing.T, st *store.Store) []byte {
	var b bytes.Buffer
	snapshot := st.Snapshot()
	defer snapshot.Release()
	_, err := snapshot.WriteTo(&b)
	require.NoError(t, err)
	return b.Bytes()
}

func spillAll(t *testing.T, st *store.Store) {
	var transfer store.Transfer
	for complete := false; !complete; {
		complete = st.Tiering.CollectUnused(&transfer, true)
		require.NoError(t, transfer.Write())
		st.Tiering.Install(&transfer)
	}
	require.True(t, st.Len() == 0 || st.Tiering.HasCold(), "a value of %d bytes stays in memory", st.ValueLen([]byte("k")))
}

// Each function runs a command on a replica that keeps its data in a different way, and returns the reply.
var replicas = map[string]func(t *testing.T, st *store.Store) func(line string) string{
	"restored from a snapshot": func(t *testing.T, st *store.Store) func(string) string {
		return func(line string) string {
			require.NoError(t, st.Restore(bytes.NewReader(SnapshotOf(t, st))))
			return runOn(t, st, line)
		}
	},
	"reloaded as on a standby": func(t *testing.T, st *store.Store) func(string) string {
		return func(line string) string {
			require.NoError(t, store.DivideSnapshot(bytes.NewReader(SnapshotOf(t, st)), 8<<10, st.Reload))
			return runOn(t, st, line)
		}
	},
	"rolled back beside a snapshot": func(t *testing.T, st *store.Store) func(string) string {
		return func(line string) string {
			before, snapshot := SnapshotOf(t, st), st.Snapshot()
			defer snapshot.Release()
			st.Begin()
			runOn(t, st, line)
			st.Rollback()
			reply := runOn(t, st, line)
			var later bytes.Buffer
			_, err := snapshot.WriteTo(&later)
			require.NoError(t, err)
			require.True(t, bytes.Equal(before, later.Bytes()), "the command has changed the snapshot")
			return reply
		}
	},
	"cold": func(t *testing.T, st *store.Store) func(string) string {
		files, found, err := valuefile.Open(valuefile.Options{FS: crashfs.New(), Dir: "/values", FileBytes: 1 << 20})
		require.NoError(t, err)
		t.Cleanup(func() {
			files.Close()
			found.Close()
		})
		st.Tiering.UseVolume(store.NewVolume(files, 0))
		return func(line string) (reply string) {
			spillAll(t, st)
			var loads store.Loads
			defer loads.Release()
			for {
				st.BeginAttempt(&loads, 4)
				if loads.Try(func() { reply = runOn(t, st, line) }); st.EndAttempt() {
					return reply
				}
				require.NoError(t, loads.Fetch())
			}
		}
	},
	"in the files of a swap": func(t *testing.T, st *store.Store) func(string) string {
		swap := storetest.NewSwap(t, 0)
		swap.Add(st)
		return func(line string) string {
			require.NoError(t, swap.Pass())
			return runOn(t, st, line)
		}
	},
	"borrowed by a transaction": func(t *testing.T, st *store.Store) func(string) string {
		return func(line string) string {
			key := []byte("k")
			it, _ := st.Get(key)
			partial := store.NewPartial(func(_ []byte, refs []store.NodeRef) [][]byte {
				body, ok := st.NodeAt(it, refs[0])
				require.True(t, ok)
				return [][]byte{body}
			}, func() {})
			partial.Adopt(key, it, st.Seed())
			reply, value := runOn(t, partial.Store, line), runOn(t, partial.Store, "DUMP k")
			runOn(t, st, line)
			require.Equal(t, runOn(t, st, "DUMP k"), value)
			return reply
		}
	},
}
