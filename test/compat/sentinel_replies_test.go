package compat

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/redistest"
)

// sentinelMachine runs a server and a Sentinel, which fail together.
type sentinelMachine struct {
	server, sentinel string // addresses
	kill             func()
}

// sentinelDeployment holds the machines that are up.
type sentinelDeployment []sentinelMachine

func startRedisSentinels(t *testing.T) (d sentinelDeployment) {
	master := redis88.start(t)
	for i := range 3 {
		server := master
		if i > 0 {
			server = redis88.start(t, "--replicaof", "127.0.0.1", master.port)
			awaitInfo(t, server, "master_link_status:up")
		}
		d = append(d, sentinelMachine{server: server.Options().Addr})
	}
	for i, m := range d {
		m.sentinel = redistest.StartWith(t, redistest.Options{
			Program: redis88.path(t), Sentinel: "sentinel monitor shop 127.0.0.1 " + master.port + " 2\n" +
				"sentinel down-after-milliseconds shop 2000\nsentinel failover-timeout shop 5000\n",
		})
		m.kill = func() {
			askOnce(t.Context(), m.sentinel, 2, "SHUTDOWN", "NOSAVE")
			askOnce(t.Context(), m.server, 2, "SHUTDOWN", "NOSAVE", "NOW")
		}
		d[i] = m
	}
	return d
}

// askOnce returns the reply to a command, or its error.
func askOnce(ctx context.Context, address string, protocol int, args ...any) any {
	c := redis.NewClient(&redis.Options{Addr: address, Protocol: protocol, MaxRetries: -1})
	defer c.Close()
	reply, err := c.Do(ctx, args...).Result()
	if err != nil {
		return err
	}
	return reply
}

// master returns the index of the master, or -1.
func (d sentinelDeployment) master(ctx context.Context) int {
	a, _ := askOnce(ctx, d[0].sentinel, 2, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "shop").([]any)
	return slices.IndexFunc(d, func(m sentinelMachine) bool { return len(a) == 2 && m.server == fmt.Sprint(a[0], ":", a[1]) })
}

var (
	// incidentalField matches the fields whose values are identifiers, settings or measurements.
	incidentalField = regexp.MustCompile(
		`^(name|runid|quorum|info-refresh)$|^(link|last|voted|master)-|-(time|timeout|milliseconds|offset|epoch)$`)
	replicationLine = regexp.MustCompile(`role:\w+|connected_slaves:\d+|ip=.*,state=\w+`)
	// incidentalNumber matches offsets, pauses of a busy Sentinel, and the ports of machines that are down.
	incidentalNumber = regexp.MustCompile(`(port=|connected |\[master |-port |total_tilt:)\d+`)
)

// describeInstance returns the fields of a master, replica or Sentinel, in order if the protocol has one.
func describeInstance(reply any) string {
	var fields []string
	add := func(name, value any) {
		if incidentalField.MatchString(fmt.Sprint(name)) {
			value = fmt.Sprintf("%T", value)
		}
		fields = append(fields, fmt.Sprint(name, "=", value))
	}
	switch reply := reply.(type) {
	case []any:
		for pair := range slices.Chunk(reply, 2) {
			add(pair[0], pair[1])
		}
	case map[any]any:
		for name, value := range reply {
			add(name, value)
		}
		slices.Sort(fields)
	default:
		return fmt.Sprint(reply)
	}
	return strings.Join(fields, " ")
}

// describe returns what a client can learn from each machine, as sorted lines in which roles replace the ports.
func (d sentinelDeployment) describe(ctx context.Context, master int) (lines []string) {
	var ports []string
	for i, m := range d {
		role := "replica"
		if i == master {
			role = "master"
			for _, line := range replicationLine.FindAllString(fmt.Sprint(askOnce(ctx, m.server, 2, "INFO", "replication")), -1) {
				lines = append(lines, "INFO of the master: "+line)
			}
		}
		for name, address := range map[string]string{role + "-port": m.server, role + "-sentinel-port": m.sentinel} {
			_, port, _ := net.SplitHostPort(address)
			ports = append(ports, port, name)
		}
		for _, protocol := range []int{2, 3} {
			add := func(what string, reply any) {
				lines = append(lines, fmt.Sprintf("%s at a %s, RESP%d: %v", what, role, protocol, reply))
			}
			for _, args := range [][]any{
				{"ROLE"}, {"INFO", "sentinel"}, {"SENTINEL", "CKQUORUM", "shop"}, {"SENTINEL", "GET-MASTER-ADDR-BY-NAME", "shop"},
			} {
				add(fmt.Sprint(args), askOnce(ctx, m.sentinel, protocol, args...))
			}
			add("MASTER", describeInstance(askOnce(ctx, m.sentinel, protocol, "SENTINEL", "MASTER", "shop")))
			for _, args := range [][]any{{"MASTERS"}, {"SENTINELS", "shop"}, {"SLAVES", "shop"}, {"REPLICAS", "shop"}} {
				list, _ := askOnce(ctx, m.sentinel, protocol, append([]any{"SENTINEL"}, args...)...).([]any)
				for _, instance := range list {
					add(fmt.Sprint(args), describeInstance(instance))
				}
			}
			add("ROLE of the server", askOnce(ctx, m.server, protocol, "ROLE"))
		}
	}
	for i, line := range lines {
		lines[i] = incidentalNumber.ReplaceAllString(strings.NewReplacer(ports...).Replace(line), "${1}N")
	}
	slices.Sort(lines)
	return lines
}

func TestSentinelRepliesMatchRedis(t *testing.T) {
	if nodes == nil {
		t.Skip("slow: starts real processes")
	}
	for victim, afterMaster := range map[string]int{"master": 0, "replica": 1} {
		t.Run("the "+victim+" fails", func(t *testing.T) {
			t.Parallel()
			ctx, theirs := t.Context(), startRedisSentinels(t)
			var ours sentinelDeployment
			cluster, members := startSentinelCluster(t)
			for _, n := range members {
				ours = append(ours, sentinelMachine{n.RESP, n.Sentinel, func() { require.NoError(t, cluster.Kill(n.Name)) }})
			}
			compare := func(state string) {
				require.EventuallyWithT(t, func(t *assert.CollectT) {
					master := theirs.master(ctx)
					require.GreaterOrEqual(t, master, 0, "Redis has no master")
					require.Equal(t, theirs.describe(ctx, master), ours.describe(ctx, ours.master(ctx)))
				}, waitTimeout, 250*time.Millisecond, state)
			}
			compare("healthy")
			for _, d := range []*sentinelDeployment{&theirs, &ours} {
				i := (d.master(ctx) + afterMaster) % len(*d)
				(*d)[i].kill()
				*d = slices.Delete(*d, i, i+1)
			}
			compare("a machine is down")
		})
	}
}
