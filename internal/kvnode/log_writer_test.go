package kvnode

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestBlockedOutputDelaysOnlyTheFirstLogLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader, pipe := io.Pipe()
		w, start := &logWriter{out: pipe}, time.Now()
		long := strings.Repeat("x", maxLogBacklog)
		for _, line := range []string{"first\n", "second\n", long, "dropped\n"} {
			_, err := io.WriteString(w, line)
			require.NoError(t, err)
		}
		require.Equal(t, logTimeout, time.Since(start))

		var out strings.Builder
		go func() { _, _ = io.Copy(&out, reader) }()
		synctest.Wait()
		_, err := io.WriteString(w, "last\n")
		require.NoError(t, err)
		require.NoError(t, pipe.Close())
		synctest.Wait()
		require.Equal(t, "first\nsecond\n"+long+"last\n", out.String())
	})
}
