package compat

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// dedicatedCluster is a cluster for a single test, with a client for database 0.
type dedicatedCluster struct {
	*redis.Client
	address, dir, program string
	port                  int // the first
	local                 *localcluster.Cluster
}

// startDedicatedCluster runs a cluster of one node and four partitions until the test ends.
func startDedicatedCluster(t *testing.T, change ...func(*localcluster.Options)) *dedicatedCluster {
	t.Helper()
	if nodes == nil {
		t.Skip("slow: starts real processes")
	}
	program := filepath.Join(filepath.Dir(kvnodePath), "kvctl")
	o := localcluster.Options{Dir: filepath.Join(t.TempDir(), "cluster"), Binary: kvnodePath, Nodes: 1, Partitions: 4}
	for _, f := range change {
		f(&o)
	}
	if o.Port == 0 {
		port, err := localcluster.FreePort(o.Nodes)
		require.NoError(t, err)
		o.Port = port
	}
	local, err := localcluster.Open(o)
	require.NoError(t, err)
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- local.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		require.NoError(t, <-ended)
		require.NoError(t, local.Close())
	})
	starting, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	status, err := local.WaitFor(starting, (*localcluster.Status).Ready)
	require.NoError(t, err)
	c := &dedicatedCluster{address: status.Nodes[0].RESP, dir: o.Dir, program: program, port: o.Port, local: local}
	c.Client = redis.NewClient(&redis.Options{Addr: c.address, Protocol: 2, ReadTimeout: waitTimeout})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func (c *dedicatedCluster) kvctlCommand(t *testing.T, args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	t.Cleanup(cancel)
	return exec.CommandContext(ctx, c.program, append([]string{"--dir", c.dir}, args...)...)
}

// kvctl requires a command to succeed, and returns its output with single spaces between the words.
func (c *dedicatedCluster) kvctl(t *testing.T, args ...string) string {
	t.Helper()
	out, err := c.kvctlCommand(t, args...).CombinedOutput()
	require.NoError(t, err, "kvctl %v:\n%s", args, out)
	return strings.Join(strings.Fields(string(out)), " ")
}

// kvctlFails is like kvctl, but requires exit status 1.
func (c *dedicatedCluster) kvctlFails(t *testing.T, args ...string) string {
	t.Helper()
	cmd := c.kvctlCommand(t, args...)
	out, _ := cmd.CombinedOutput()
	require.Equal(t, 1, cmd.ProcessState.ExitCode(), "kvctl %v:\n%s", args, out)
	return strings.Join(strings.Fields(string(out)), " ")
}

// wipe deletes all keys and function libraries.
func (c *dedicatedCluster) wipe(t *testing.T) {
	t.Helper()
	sendLines(t, c.Client, "FLUSHALL", "FUNCTION FLUSH")
}

// sendLines executes space-separated commands on one connection, and then selects database 0 again.
func sendLines(t *testing.T, client *redis.Client, lines ...string) {
	t.Helper()
	_, err := client.Pipelined(t.Context(), func(p redis.Pipeliner) error {
		for _, line := range slices.Concat(lines, []string{"SELECT 0"}) {
			var args []any
			for _, word := range strings.Fields(line) {
				args = append(args, word)
			}
			p.Do(t.Context(), args...)
		}
		return nil
	})
	require.NoError(t, err)
}

// dataOf describes the function libraries and the keys of databases 0 to 15 of servers, through ordinary commands. Equal data has
// equal descriptions on Redis, Valkey and ringkv. The checkpoints of kvctl import are left out.
func dataOf(t *testing.T, addresses ...string) map[string]string {
	t.Helper()
	ctx, data := t.Context(), map[string]string{}
	for _, address := range addresses {
		client := redis.NewClient(&redis.Options{Addr: address, Protocol: 2, ReadTimeout: waitTimeout})
		conn := client.Conn()
		libraries, err := conn.FunctionList(ctx, redis.FunctionListQuery{WithCode: true}).Result()
		require.NoError(t, err)
		for _, library := range libraries {
			data["library "+library.Name] = library.Code
		}
		for db := 0; db < 16 && (db == 0 || conn.Select(ctx, db).Err() == nil); db++ { // a Redis Cluster has only database 0
			keys, err := conn.Keys(ctx, "*").Result()
			require.NoError(t, err)
			for _, key := range keys {
				if !strings.HasPrefix(key, "ringkv.import:") {
					data[fmt.Sprintf("%d %s", db, key)] = keyDescription(t, conn, key)
				}
			}
		}
		require.NoError(t, conn.Close())
		require.NoError(t, client.Close())
	}
	return data
}

func keyDescription(t *testing.T, conn *redis.Conn, key string) string {
	ctx := t.Context()
	ask := func(args ...any) any {
		reply, err := conn.Do(ctx, args...).Result()
		require.NoError(t, err, "%v", args)
		return reply
	}
	kind := ask("TYPE", key)
	parts := []any{kind, ask("PEXPIRETIME", key)}
	switch kind {
	case "string":
		parts = append(parts, ask("GET", key))
	case "list":
		parts = append(parts, ask("LRANGE", key, 0, -1))
	case "set":
		parts = append(parts, slices.Sorted(slices.Values(conn.SMembers(ctx, key).Val())))
	case "zset":
		parts = append(parts, conn.ZRangeWithScores(ctx, key, 0, -1).Val())
	case "hash":
		fields := conn.HGetAll(ctx, key).Val()
		for field := range fields {
			if at := conn.HPExpireTime(ctx, key, field).Val(); len(at) == 1 && at[0] > 0 { // Redis 7.0 has no such command
				fields[field] += fmt.Sprint("@", at[0])
			}
		}
		parts = append(parts, fields)
	case "stream":
		parts = append(parts, ask("XRANGE", key, "-", "+"))
		for _, group := range ask("XINFO", "GROUPS", key).([]any) {
			about := group.([]any)
			parts = append(parts, about[1], about[7]) // its name and last delivered ID
			for _, pending := range ask("XPENDING", key, about[1], "-", "+", 1_000_000).([]any) {
				p := pending.([]any)
				parts = append(parts, []any{p[0], p[1], p[3]}) // all but the idle time
			}
		}
	}
	text := fmt.Sprintf("%v", parts)
	if len(text) > 500 {
		return fmt.Sprintf("%.200s... %x", text, sha256.Sum256([]byte(text)))
	}
	return text
}
