package need

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

// recorder records how a test ended.
type recorder struct {
	testing.TB
	outcome string
}

func (r *recorder) Skip(args ...any) {
	r.outcome = "skipped: " + fmt.Sprint(args...)
	runtime.Goexit()
}

func (r *recorder) Fatalf(format string, args ...any) {
	r.outcome = "failed: " + fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func outcome(t *testing.T, test func(testing.TB)) string {
	r, done := &recorder{TB: t, outcome: "ran"}, make(chan struct{})
	go func() {
		defer close(done)
		test(r)
	}()
	<-done
	return r.outcome
}

func TestMissingSoftwareSkipsATestExceptInCI(t *testing.T) {
	skipped := filepath.Join(t.TempDir(), "skipped")
	t.Setenv("RINGKV_SKIPPED", skipped)
	for ci, want := range map[string]string{"": "skipped", "false": "skipped", "true": "failed", "1": "failed"} {
		t.Setenv("CI", ci)
		require.Regexp(t, "^"+want+": .*package some-tools", outcome(t, func(t testing.TB) { Program(t, "no-such-program", "some-tools") }))
		require.Regexp(t, "^"+want+": .*package python3-x", outcome(t, func(t testing.TB) { Python(t, "no_such_module", "python3-x") }))
		require.Equal(t, "ran", outcome(t, func(t testing.TB) { Program(t, "go", "golang") }))
	}
	lines, err := os.ReadFile(skipped)
	require.NoError(t, err)
	require.Contains(t, string(lines), "skipped "+t.Name()+": no-such-program is not installed")
}
