package local

import (
	"context"
	"os/exec"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDemoLosesNothing(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("slow: starts real processes")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, kvctl(), "demo", "--keys", "5000").CombinedOutput()
	require.NoError(t, err, "%s", out)
	t.Logf("%s", out)
	require.Regexp(t, regexp.MustCompile(`(?m)^keys +5000 acknowledged, 5000 read back$`), string(out))
	require.Regexp(t, regexp.MustCompile(`(?m)^lost +0$`), string(out))
}
