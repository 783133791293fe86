package redisimport

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/redistest"
)

func TestResumeAfterRestartRequiresEveryCopiedWrite(t *testing.T) {
	for name, lost := range map[string]bool{"write is lost": true, "write is saved": false} {
		t.Run(name, func(t *testing.T) {
			m := startMigration(t, "SET k old", "CONFIG SET repl-ping-replica-period 3600")
			f := m.follow(t, FollowOptions{})
			defer f.Close(t.Context())
			require.Eventually(t, func() bool { // the snapshot for the follower may not have ended
				_, err := m.source.Do(t.Context(), "SAVE")
				return err == nil
			}, time.Minute, time.Millisecond)
			runCommands(t, m.source, "SET k new")
			// The value arrives before the checkpoint advances.
			require.NoError(t, f.copyKeys(t.Context(), f.servers[0], map[keyRef]struct{}{{0, "k"}: {}}))
			require.NoError(t, f.flush())
			if !lost {
				_, err := f.catchUp(t.Context())
				require.NoError(t, err)
				runCommands(t, m.source, "SAVE")
			}
			require.Equal(t, "$3 new", m.cluster.do("GET k"))

			dir, err := m.source.Do(t.Context(), "CONFIG", "GET", "dir")
			require.NoError(t, err)
			restarted, err := ParseOrigin("redis://"+redistest.StartWith(t, redistest.Options{Dir: string(dir.Elements[1].Text)}), TLSFiles{})
			require.NoError(t, err)
			next, snapshot, err := Follow(t.Context(), restarted, &Loader{Replace: true}, m.cluster.destination(), allowing(FollowOptions{}))
			if err == nil {
				defer next.Close(t.Context())
			}
			if lost {
				require.ErrorIs(t, err, ErrBacklogLost)
				require.ErrorContains(t, err, "To start over")
				return
			}
			require.NoError(t, err)
			require.Nil(t, snapshot)
			_, err = next.catchUp(t.Context())
			require.NoError(t, err)
		})
	}
}
