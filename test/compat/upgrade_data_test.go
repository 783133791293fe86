package compat

import (
	"bufio"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/tcp"
	"github.com/ringkv/ringkv/test/releases"
	"github.com/ringkv/ringkv/test/seeds"
)

// runLocal runs the release's own "kvctl local". kill ends it with SIGKILL, which on Linux also kills the nodes.
func (r release) runLocal(t *testing.T, nodes int, flags ...string) (c *dedicatedCluster, kill func()) {
	kvctl, kvnode := r.build(t, "kvctl"), r.build(t, "kvnode")
	port, err := localcluster.FreePort(nodes)
	require.NoError(t, err)
	c = &dedicatedCluster{address: fmt.Sprint("127.0.0.1:", port), dir: filepath.Join(t.TempDir(), "cluster"), program: kvctl, port: port}
	cmd := exec.Command(kvctl, "local", "--dir", c.dir, "--kvnode", kvnode, "--port", strconv.Itoa(port), "--nodes", strconv.Itoa(nodes))
	cmd.Args = append(cmd.Args, flags...)
	cmd.Stderr = t.Output()
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	c.Client = redis.NewClient(&redis.Options{Addr: c.address, Protocol: 2, ReadTimeout: waitTimeout})
	kill = sync.OnceFunc(func() {
		_, _, _ = c.Close(), cmd.Process.Kill(), cmd.Wait()
		for node := range nodes {
			require.Eventually(t, func() bool {
				_, err := tcp.Probe(fmt.Sprint("127.0.0.1:", port+10*node))
				return err == nil
			}, waitTimeout, 10*time.Millisecond, "a node is still running")
		}
	})
	t.Cleanup(kill)
	_, err = bufio.NewReader(out).ReadString('\n') // the addresses, once all nodes are ready
	require.NoError(t, err)
	return c, kill
}

// writeRandomly sends random commands, transactions and scripts, within one partition and across several.
func writeRandomly(t *testing.T, address string, random *rand.Rand) {
	const recordReply = `return redis.call('RPUSH', KEYS[1], cjson.encode(redis.pcall(unpack(ARGV))))`
	conn := retryingClient{addresses: []string{address}}
	defer conn.disconnect("")
	for range 2000 {
		commands := &commandGenerator{Rand: random}
		commands.tag = pick(commands, "", "a", "b", "c", "d", "e")
		next := commands.next()
		if commands.IntN(4) == 0 {
			next = [][]string{append([]string{"EVAL", recordReply, "1", commands.named("replies")}, commands.command()...)}
		}
		_, err := conn.do(t.Context(), next)
		require.NoError(t, err)
	}
}

// The release's own programs write the volumes, the cluster directory, the backup and the archived log.
func TestDataOfReleasesOpensComplete(t *testing.T) {
	t.Parallel()
	eachRelease(t, formats.Scripts, func(t *testing.T, r release) {
		random, location := seeds.Rand(t), cluster.BackupLocation{URL: "file://" + t.TempDir()}
		old, kill := r.runLocal(t, 3, "--partitions=16", "--compaction-operations=400", "--backup="+location.URL, "--backup-log=1s")
		require.EventuallyWithT(t, func(c *assert.CollectT) { // the archived log may have started a first backup of its own
			out, err := old.kvctlCommand(t, "backup", "now", "--name", "empty").CombinedOutput()
			assert.NoError(c, err, "%s", out)
		}, 2*waitTimeout, 100*time.Millisecond)
		state := func(t *testing.T, c *dedicatedCluster) map[string]string {
			require.Eventually(t, func() bool { return c.Ping(t.Context()).Err() == nil }, waitTimeout, 10*time.Millisecond)
			data := contentsOf(t, c.address)
			data["users"], data["settings"] = c.ACLList(t.Context()).String(), c.ConfigGet(t.Context(), "notify-*").String()
			return data
		}
		fillCluster(t, old)
		writeRandomly(t, old.address, random)
		backedUp, beforeBackup := state(t, old), time.Now()
		require.Contains(t, backedUp, "0 replies{replies}")
		old.kvctl(t, "backup", "now", "--name", "full")
		writeRandomly(t, old.address, random)
		require.NoError(t, old.Do(t.Context(), "ACL", "SETUSER", "late", "on", ">secret").Err())
		last := state(t, old)
		old.awaitArchived(t, time.Now())
		requireDumpOpens(t, r, old)
		kill()

		restore := func(name string, want map[string]string, request cluster.RestoreRequest) {
			request.Location = location
			t.Run(name, func(t *testing.T) {
				c := startDedicatedCluster(t, func(o *localcluster.Options) { o.Restore = &localcluster.Restore{RestoreRequest: request} })
				require.Equal(t, want, state(t, c))
			})
		}
		restore("backup", backedUp, cluster.RestoreRequest{Backup: "full", OldUsers: true})
		backedUp["users"] = last["users"]
		restore("log", backedUp, cluster.RestoreRequest{Backup: "empty", At: cluster.MillisOf(beforeBackup)})
		restore("backup and log", last, cluster.RestoreRequest{})

		// Volumes from before 0.5.0 do not record their place, so at other addresses they count as a copy.
		upgraded := startDedicatedCluster(t, func(o *localcluster.Options) { o.Dir, o.Port, o.Nodes, o.Partitions = old.dir, old.port, 3, 16 })
		require.Equal(t, last, state(t, upgraded), "the volumes after a crash")
		upgraded.kvctl(t, "backup", "verify", "full")
		writeRandomly(t, upgraded.address, random)
		last = state(t, upgraded)
		upgraded.awaitArchived(t, time.Now())
		restore("log across the upgrade", last, cluster.RestoreRequest{})
	})
}

// Release 0.1.0 has only strings, and neither backups nor dumps.
func TestDataOfTheFirstReleaseOpensComplete(t *testing.T) {
	t.Parallel()
	old, kill := release(releases.MustGet("0.1.0")).runLocal(t, 3, "--partitions=16", "--compaction-operations=100")
	var lines []string
	for i := range 2000 {
		lines = append(lines, fmt.Sprintf("SET s:%d %d", i, i), fmt.Sprintf("INCRBY n:%d %d", i%50, i), fmt.Sprintf("DEL s:%d", i/2))
	}
	sendLines(t, old.Client, append(lines, "SET expiring v PXAT 4102444800000")...)
	want := dataOf(t, old.address)
	kill()

	upgraded := startDedicatedCluster(t, func(o *localcluster.Options) { o.Dir, o.Port, o.Nodes, o.Partitions = old.dir, old.port, 3, 16 })
	require.Equal(t, want, dataOf(t, upgraded.address))
	writeRandomly(t, upgraded.address, seeds.Rand(t))
}

// requireDumpOpens restores a dump that a release's kvctl writes into a new cluster.
func requireDumpOpens(t *testing.T, r release, old *dedicatedCluster) {
	content, err := old.kvctlCommand(t, "dump").Output()
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "dump.json")
	require.NoError(t, os.WriteFile(file, content, 0o600))
	restored := startDedicatedCluster(t)
	restored.kvctl(t, "restore", file)
	want, got := dataOf(t, old.address), dataOf(t, restored.address)
	if r.Version == "0.2.0" { // its dumps have only database 0, and neither libraries nor consumer groups
		maps.DeleteFunc(want, func(name, _ string) bool { return !strings.HasPrefix(name, "0 ") })
		for name, value := range want {
			if strings.HasPrefix(value, "[stream ") {
				key := strings.TrimPrefix(name, "0 ")
				want[name] = fmt.Sprint(old.XRange(t.Context(), key, "-", "+").Result())
				got[name] = fmt.Sprint(restored.XRange(t.Context(), key, "-", "+").Result())
			}
		}
	}
	require.Equal(t, want, got, "the dump")
}
