package compat

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

func redisCLI88(t *testing.T, address string) *redisCLI {
	return &redisCLI{path: filepath.Join(filepath.Dir(redis88.path(t)), "redis-cli"), addresses: []string{address}}
}

// requireLine runs redis-cli until it prints a line that matches. Some modes never exit.
func requireLine(t *testing.T, address, args, pattern string) {
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	words := append([]string{"-oL", redisCLI88(t, address).path, "-u", "redis://" + address}, strings.Fields(args)...)
	cmd := exec.CommandContext(ctx, "stdbuf", words...)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	cmd.Stderr = cmd.Stdout
	require.NoError(t, cmd.Start())
	printed, want := "", regexp.MustCompile(pattern)
	for in := bufio.NewScanner(out); !want.MatchString(printed) && in.Scan(); {
		printed += in.Text() + "\n"
	}
	cancel()
	_ = cmd.Wait() // it has been killed
	require.Regexp(t, want, printed, "redis-cli %s at %s", args, address)
}

// dataInFile loads an RDB file into Redis.
func dataInFile(t *testing.T, file string) map[string]string {
	return dataOf(t, redis88.startIn(t, filepath.Dir(file), "--dbfilename", filepath.Base(file)).address)
}

func TestRedisCLIModesMatchRedis(t *testing.T) {
	t.Parallel()
	cluster := startDedicatedCluster(t, func(o *localcluster.Options) { o.Nodes = 3 })
	script := filepath.Join(t.TempDir(), "script.lua")
	require.NoError(t, os.WriteFile(script, []byte("return redis.call('GET', KEYS[1]) .. ARGV[1]"), 0o600))
	for _, s := range []*realServer{redis88.start(t), {Client: cluster.Client, address: cluster.address}} {
		sendLines(t, s.Client, "CONFIG SET maxmemory-policy allkeys-lfu")
		loadLibrary(t, s, "library", 1)
		libraries := dataOf(t, s.address)
		var work []string
		for i := range 1000 {
			work = append(work, fmt.Sprintf("SET k%d v", i))
			work = append(work, slices.Repeat([]string{fmt.Sprint("GET k", i)}, 5)...)
		}
		sendLines(t, s.Client, slices.Concat(work, []string{"SETRANGE k7 5000 v"}, slices.Repeat([]string{"GET k500"}, 10_000))...)
		require.Eventually(t, func() bool { // redis-cli sends READONLY, so a follower may answer
			c := dialRaw(s.address, waitTimeout)
			defer c.abort()
			replies := c.pipeline(lines("READONLY", "STRLEN k7", "DBSIZE")...)
			return replies[1].Text() == "5001" && replies[2].Text() == "1000"
		}, waitTimeout, 10*time.Millisecond)
		for _, mode := range [][2]string{
			{"--hotkeys", `keyspace!\nhot key found with counter: \d\d\tkeyname: "k500"`},
			{"--bigkeys", `Biggest +string found "k7" has 5001 bytes`},
			{"--memkeys", `Biggest +string found "k7"`},
			{"--keystats", `string +1000 100.00%`},
			{"--scan --pattern k99? --count 50", `^(k99\d\n){10}`},
			{"--stat", `\n1000 +[\d.]+[KM] +\d+ +0 +\d+`},
			{"--latency", `^\d+ \d+ [\d.]+ \d+`},
			{"--latency-history", `^\d+ \d+ [\d.]+ \d+`},
			{"--eval " + script + " k1 , w", `^vw\n`},
			{"--json MGET k1 none", `^\["v",null\]`},
			{"--csv MGET k1 none", `^"v",NULL`},
			{"--lru-test 100", `Gets/sec \| Hits: [1-9]`},
		} {
			requireLine(t, s.address, mode[0], mode[1])
		}
		file := filepath.Join(t.TempDir(), "functions.rdb")
		redisCLI88(t, s.address).must(t, "--functions-rdb", file)
		require.Equal(t, libraries, dataInFile(t, file))
	}
	requireLine(t, cluster.address, "--replica", "SYNC with master failed: .*use redis-cli --rdb")
}

func TestRedisCLIClusterModesMatchRedis(t *testing.T) {
	t.Parallel()
	theirs, ours, _ := startComparedClusters(t, 0)
	source := redis88.start(t)
	sendLines(t, source.Client, "RPUSH imported a b")
	for _, seed := range []string{theirs[0], ours[0]} {
		cli, dir := redisCLI88(t, seed), t.TempDir()
		cli.must(t, "--cluster", "import", seed, "--cluster-from", source.address, "--cluster-copy")
		require.Contains(t, cli.must(t, "--cluster", "info", seed), "201 keys in 3 masters")
		require.Contains(t, cli.must(t, "--cluster", "fix", seed), "All 16384 slots covered")
		require.Equal(t, 3, strings.Count(cli.must(t, "--cluster", "call", seed, "PING", "--cluster-only-masters"), "PONG"))

		cli.must(t, "--cluster", "backup", seed, dir)
		require.FileExists(t, filepath.Join(dir, "nodes.json"))
		files, _ := filepath.Glob(filepath.Join(dir, "*.rdb"))
		require.Len(t, files, 3)
		all, count := map[string]string{}, 0
		for _, file := range files {
			data := dataInFile(t, file)
			maps.Copy(all, data)
			count += len(data)
		}
		require.Equal(t, dataOf(t, theirs...), all)
		require.Equal(t, len(all), count, "each key is in one file")
	}
	id := fmt.Sprint(askOnce(t.Context(), ours[0], 2, "CLUSTER", "MYID"))
	for _, args := range []string{
		"reshard " + ours[0] + " --cluster-from all --cluster-slots 9 --cluster-yes --cluster-to " + id,
		"rebalance " + ours[0] + " --cluster-weight " + id + "=5",
	} {
		requireLine(t, ours[0], "--cluster "+args, "use kvctl addnode")
	}
}
