package lua_test

import (
	"fmt"
	"hash/crc32"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// Like the golden scripts, for random programs. With a low memory limit, their steps depend on the registers in use at many points.
// The file was recorded on the virtual machine of 0.5.0, so a change of the generator must leave these seeds as they are.
func TestGeneratedProgramsKeepTheirResultsAndSteps(t *testing.T) {
	const file = "testdata/generated.txt"
	var got strings.Builder
	for _, d := range []lua.Dialect{lua.Legacy, lua.Standard} {
		m := lua.New()
		for seed := range uint64(200) {
			source := strings.ReplaceAll(generate(seed), "goto", "go")
			reply := eval(t, m, d, source, lua.Env{Steps: 100_000, Bytes: 90_000})
			fmt.Fprintf(&got, "dialect %d, seed %d: %08x in %d steps\n", d, seed, crc32.ChecksumIEEE([]byte(reply)), m.Steps())
		}
	}
	if os.Getenv("WRITE_GOLDEN") != "" {
		require.NoError(t, os.WriteFile(file, []byte(got.String()), 0o644))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, string(want), got.String())
}
