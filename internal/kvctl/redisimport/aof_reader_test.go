package redisimport

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// realAOF returns the directory of a log that Redis has written, and the path and content of its last part.
func realAOF(t *testing.T) (dir, part string, content []byte) {
	m := startMigrationWith(t, "--appendonly", "yes", "--appendfsync", "always", "--aof-timestamp-enabled", "yes")
	runCommands(t, m.source, "SET a 1", "MULTI", "SET b 1", "SET c 1", "EXEC", "SET d 1", "SET last value")
	reply, err := m.source.Do(t.Context(), "CONFIG", "GET", "dir")
	require.NoError(t, err)
	dir = t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join(string(reply.Elements[1].Text), "appendonlydir"))))
	part = filepath.Join(dir, "appendonly.aof.1.incr.aof")
	content, err = os.ReadFile(part)
	require.NoError(t, err)
	return dir, part, content
}

func TestDamagedAOFIsNotTakenForATornOne(t *testing.T) {
	dir, part, content := realAOF(t)
	last := len(content) - len(encodeAOF("SET last value"))
	refused := func(t *testing.T, damaged ...[]byte) {
		t.Helper()
		require.NoError(t, os.WriteFile(part, slices.Concat(damaged...), 0o600))
		_, _, err := checkPath(t, dir)
		require.ErrorContains(t, err, "damaged", "%q", damaged)
	}
	t.Run("zeros", func(t *testing.T) {
		for from := range content {
			refused(t, content[:from], make([]byte, len(content)-from))
		}
	})
	t.Run("lengths", func(t *testing.T) {
		for _, at := range regexp.MustCompile(`[*$]`).FindAllIndex(content[:last], -1) {
			refused(t, content[:at[1]], []byte("9999"), content[at[1]:])
		}
	})
	t.Run("EXEC", func(t *testing.T) { refused(t, []byte(strings.Replace(string(content), "EXEC", "EXEB", 1))) })
	t.Run("line ends", func(t *testing.T) { refused(t, []byte(strings.ReplaceAll(string(content), "\n", ""))) })
	t.Run("torn", func(t *testing.T) {
		for length := last + 1; length < len(content); length++ {
			require.NoError(t, os.WriteFile(part, content[:length], 0o600))
			keys, warnings, err := checkPath(t, dir)
			require.NoError(t, err)
			require.Equal(t, 4, keys)
			require.Contains(t, strings.Join(warnings, " "), fmt.Sprintf("an incomplete command of %d byte", length-last))
		}
	})
}
