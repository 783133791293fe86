package lua

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// goldenRules has the rules under which each file was recorded.
var goldenRules = map[string]rules{
	"testdata/golden.txt":          {Legacy, false},
	"testdata/golden-standard.txt": {Standard, false},
	"testdata/golden-counted.txt":  {Standard, true},
}

type rules struct {
	dialect   Dialect
	countsAll bool
}

// Replicas of different versions run the same scripts, so results and step counts must never change. Changing them
// requires a new log format (formats.Latest), and the old behavior must remain for older entries. Add new scripts at
// the end; WRITE_GOLDEN=1 records their results.
func TestGoldenResultsAndSteps(t *testing.T) {
	for file, r := range goldenRules {
		t.Run(file, func(t *testing.T) { compareWithGolden(t, r, file) })
	}
}

func compareWithGolden(t *testing.T, r rules, goldenFile string) {
	text, err := os.ReadFile(goldenFile)
	require.NoError(t, err)
	m := New()
	var now strings.Builder
	for block := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
		source, _, _ := strings.Cut(block, "\n=> ")
		fmt.Fprintf(&now, "%s\n=> %s\n\n", source, goldenRun(t, m, r, source))
	}
	if os.Getenv("WRITE_GOLDEN") != "" {
		require.NoError(t, os.WriteFile(goldenFile, []byte(now.String()), 0o644))
	}
	require.Equal(t, strings.TrimSpace(string(text)), strings.TrimSpace(now.String()))
}

func goldenRun(t *testing.T, m *Machine, r rules, source string) string {
	p, err := r.dialect.Compile([]byte(source))
	require.NoError(t, err, source)
	var reply command.Reply
	_ = m.Run(p, &Env{Name: "NAME", Seed: 42, Steps: 500_000, CountsAll: r.countsAll, Call: func(args [][]byte, reply *command.Reply) int64 {
		reply.Bulk(args[len(args)-1])
		return 0
	}}, &reply)
	return fmt.Sprintf("%q in %d steps", reply.Buf, m.meter.Steps)
}

// A reused machine must produce the same results and step counts as a new one.
func TestResultsAreIndependentOfScriptOrder(t *testing.T) {
	used := New()
	for _, name := range []string{"golden", "golden-standard", "golden-counted", "golden"} {
		file := "testdata/" + name + ".txt"
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		blocks := strings.Split(strings.TrimSpace(string(text)), "\n\n")
		for i := len(blocks) - 1; i >= 0; i-- {
			source, result, _ := strings.Cut(blocks[i], "\n=> ")
			require.Equal(t, result, goldenRun(t, used, goldenRules[file], source), source)
		}
	}
}

func BenchmarkCounter(b *testing.B) {
	p, err := Standard.Compile([]byte("return redis.call('incr', KEYS[1])"))
	require.NoError(b, err)
	m := New()
	env := &Env{Keys: [][]byte{[]byte("key")}, Call: func(_ [][]byte, reply *command.Reply) int64 {
		reply.Int(1)
		return 0
	}}
	var reply command.Reply
	b.ReportAllocs()
	for b.Loop() {
		reply.Reset()
		_ = m.Run(p, env, &reply)
	}
}

func BenchmarkLoop(b *testing.B) {
	p, err := Standard.Compile([]byte("local t = {} for i = 1, 100000 do t[i % 100 + 1] = i * 2 end"))
	require.NoError(b, err)
	m := New()
	var reply command.Reply
	for b.Loop() {
		reply.Reset()
		_ = m.Run(p, &Env{}, &reply)
	}
	b.ReportMetric(float64(m.meter.Steps), "steps/op")
}
