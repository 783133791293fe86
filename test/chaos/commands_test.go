//go:build linux

package chaos

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/extremes"
)

var caseFilter = flag.String("cases", "", "run only the cases of TestLimitsHoldForEveryCommand that match this regular expression")

const (
	smallestPod = 256 * mib
	// maxCommandCPU bounds a node's CPU time for one case, including garbage collection and snapshots. A command may visit all the data
	// of a node a few times, but no more.
	maxCommandCPU = 15 * time.Second
	// commandTimeout only ends hangs.
	commandTimeout = 2 * time.Minute
	// A case that is refused for its size runs again at scaleStep times the scale, down to minScale.
	scaleStep, minScale = 0.7, 0.001
	ballastBytes        = 100_000
)

// TestLimitsHoldForEveryCommand runs the cases of package extremes on three nearly full pods, whose memory limits the kernel enforces. It
// fails if a node dies, while it runs a command or replays it after a restart, or if a command takes too much CPU time.
func TestLimitsHoldForEveryCommand(t *testing.T) {
	if *budget == 0 {
		t.Skip("long-running: use make limits")
	}
	probe, err := newMemoryCgroup(smallestPod)
	if err != nil {
		require.False(t, *complete, "with -complete the test must be able to create a cgroup: %v", err)
		t.Skipf("needs root, to create a cgroup: %v", err)
	}
	require.NoError(t, probe.remove())
	filter := regexp.MustCompile(*caseFilter)
	for _, s := range extremes.Scenarios() {
		t.Run("commands-"+s.Name, func(t *testing.T) {
			cases := slices.DeleteFunc(slices.Clone(s.Cases), func(c extremes.Case) bool { return !filter.MatchString(string(c)) })
			for n := 1; len(cases) > 0; n++ { // a cluster that has failed may never recover, so the other cases get a new one
				t.Run(fmt.Sprint("cluster-", n), func(t *testing.T) {
					rest := cases
					cases = nil // if the setup fails, another would too
					c := startFullCluster(t, s, n)
					for len(rest) > 0 && !t.Failed() {
						next := rest[0]
						rest = rest[1:]
						cases = rest
						c.run(next, len(rest) == 0)
					}
				})
			}
		})
	}
}

// fullCluster is a cluster with the data of a scenario, and ballast.
type fullCluster struct {
	t        *testing.T
	scenario extremes.Scenario
	pods     []*pod
	running  atomic.Pointer[string] // what a node that dies was doing
	turn     int                    // the cases take turns among the nodes, so that some are forwarded
}

func startFullCluster(t *testing.T, s extremes.Scenario, n int) *fullCluster {
	c := &fullCluster{t: t, scenario: s}
	c.running.Store(new("setup"))
	size := podSize{memory: smallestPod}
	c.pods = startPods(t, filepath.Join("commands-"+s.Name, strconv.Itoa(n)), []podSize{size, size, size}, 1, func(how string) {
		t.Errorf("during %s: %s", *c.running.Load(), how)
	})
	c.writeData()
	return c
}

// writeData replaces all keys.
func (c *fullCluster) writeData() {
	c.running.Store(new("setup"))
	c.must("FLUSHALL")
	c.waitUntil("the memory is free", func() bool { return c.dataBytes() < 4*mib })
	for command := range c.scenario.Data {
		c.must(command...)
	}
	value, wanted := strings.Repeat("b", ballastBytes), c.pods[0].memoryLimit()-int64(c.scenario.Free)
	for i := 0; c.dataBytes() < wanted; {
		command := []string{"MSET"}
		for ; len(command) < 20; i++ {
			command = append(command, fmt.Sprint("ballast:", i), value)
		}
		c.must(command...)
	}
}

func (c *fullCluster) dataBytes() int64 {
	_, rest, _ := strings.Cut(c.must("INFO", "memory"), "used_memory:")
	number, _, _ := strings.Cut(rest, "\r")
	bytes, err := strconv.ParseInt(number, 10, 64)
	require.NoError(c.t, err)
	return bytes
}

// run runs a case at the largest scale that the cluster accepts.
func (c *fullCluster) run(next extremes.Case, isLast bool) {
	name, dump := fmt.Sprintf("%.70s", next), ""
	c.running.Store(new(name))
	c.turn++
	if next.NeedsDump() {
		dump = c.send([]string{"DUMP", "k"})
	}
	first := 1.0
	if c.scenario.Free < 32*mib { // the budget refuses larger requests at once, and they take long to build
		first = 0.25
	}
	isConsumed := false
	for scale := first; !c.t.Failed(); scale *= scaleStep {
		c.measure()
		before := c.cpuTimes()
		reply := c.send(next.Commands(scale, dump)...)
		if next.IsScalable() && refusesSize(reply) && scale*scaleStep > minScale && !c.t.Failed() {
			continue
		}
		isConsumed = next.Consumes() && !strings.HasPrefix(reply, "-OOM")
		c.awaitReplicas()
		cpu := time.Duration(0)
		for i, after := range c.cpuTimes() {
			cpu = max(cpu, after-before[i])
		}
		if next.IsScalable() {
			name += fmt.Sprintf(" at scale %.3f", scale)
		}
		c.t.Logf("%s: %.1f s, peaks %v MiB: %.70q", name, cpu.Seconds(), c.measure(), reply)
		if cpu > maxCommandCPU {
			c.t.Errorf("%s took %v of CPU time", name, cpu)
		}
		break
	}
	if (isConsumed || isLast) && !c.t.Failed() {
		c.running.Store(new("the restart after " + name))
		c.restart()
	}
	switch {
	case c.t.Failed(), isLast:
	case isConsumed:
		c.writeData()
	default:
		c.must("DEL", "d")
	}
}

// refusesSize reports whether a reply may be different for a smaller request.
func refusesSize(reply string) bool {
	prefixes := []string{
		"-OOM", "-EXECABORT", "-ERR Protocol error", "-ERR the request", "-ERR the reply", "-ERR the command would", "-ERR a blocking command",
		"-ERR '", "-ERR a connection can", closedReply,
	}
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(reply, prefix) })
}

// measure returns the peak resident memory of each node since the last call, in MiB.
func (c *fullCluster) measure() (peaks []int64) {
	for _, p := range c.pods {
		peak, _ := p.takePeak() // the exit of a node is reported anyway
		peaks = append(peaks, peak/mib)
	}
	return peaks
}

func (c *fullCluster) cpuTimes() (times []time.Duration) {
	for _, p := range c.pods {
		used, _ := p.cpuTime() // the exit of a node is reported anyway
		times = append(times, used)
	}
	return times
}

// restart kills all nodes, and waits until they have replayed their logs.
func (c *fullCluster) restart() {
	var releases []func() error
	for _, p := range c.pods {
		release, err := p.hold(syscall.SIGKILL)
		require.NoError(c.t, err)
		releases = append(releases, release)
	}
	for _, release := range releases {
		require.NoError(c.t, release())
	}
	c.awaitReplicas()
	c.t.Logf("restart: peaks %v MiB", c.measure())
}

// awaitReplicas waits until every replica has applied all writes so far.
func (c *fullCluster) awaitReplicas() {
	c.waitUntil("a write succeeds", func() bool { return c.send([]string{"DEL", "none"}) == "0" })
	var wanted uint64
	for pass := range 2 {
		for _, p := range c.pods {
			c.waitUntil(p.name+" has applied the log", func() bool {
				ctx, cancel := context.WithTimeout(c.t.Context(), commandTimeout)
				defer cancel()
				status, err := p.admin.Status(ctx)
				if err != nil || len(status.Replicas) == 0 {
					return false
				}
				applied := status.Replicas[0].AppliedIndex
				if pass == 0 {
					wanted = max(wanted, applied)
				}
				return applied >= wanted || pass == 0
			})
		}
	}
}

func (c *fullCluster) waitUntil(what string, isDone func() bool) {
	for deadline := time.Now().Add(commandTimeout); !c.t.Failed() && !isDone(); time.Sleep(20 * time.Millisecond) {
		require.False(c.t, time.Now().After(deadline), "after %s, timed out waiting until %s", *c.running.Load(), what)
	}
}

// must returns the reply to a command of the setup. It repeats one that was not executed.
func (c *fullCluster) must(command ...string) (reply string) {
	c.waitUntil(command[0]+" is executed", func() bool {
		reply = c.send(command)
		return !strings.HasPrefix(reply, "-CLUSTERDOWN") && !strings.HasPrefix(reply, "-OOM")
	})
	if c.t.Failed() {
		c.t.FailNow()
	}
	require.False(c.t, strings.HasPrefix(reply, "-") && !strings.HasPrefix(reply, "-UNKNOWNRESULT"), "%s: %.200s", command[0], reply)
	return reply
}

const closedReply = "-connection closed"

// send sends a pipeline on a new connection. It returns the first error after a minus sign, or else the last reply.
func (c *fullCluster) send(commands ...[]string) (last string) {
	conn, err := respclient.Dial(c.t.Context(), c.pods[c.turn%len(c.pods)].addrs.RESP)
	if err != nil {
		return closedReply
	}
	defer conn.Close()
	require.NoError(c.t, conn.SetDeadline(time.Now().Add(commandTimeout)))
	var request []byte
	for _, command := range commands {
		request = respclient.AppendCommand(request, command...)
	}
	go func() { _ = conn.Write(request) }() // a node may reply and close the connection before it has read everything
	for range commands {
		last, err = readReply(conn.Stream())
		if err != nil {
			return fmt.Sprint(closedReply, ": ", err)
		}
		if strings.HasPrefix(last, "-") {
			break
		}
	}
	return last
}

// readReply returns the text of a reply, with the sign of an error. Of an array, which respclient may refuse, it returns the header.
func readReply(in *bufio.Reader) (text string, err error) {
	for left, isFirst := 1, true; left > 0; left, isFirst = left-1, false {
		line, err := in.ReadString('\n')
		if err != nil {
			return "", err
		}
		line = strings.TrimSpace(line)
		n, _ := strconv.Atoi(line[1:]) // only a length matters
		switch {
		case line[0] == respclient.Array:
			left += max(n, 0)
		case line[0] == respclient.Bulk && n >= 0:
			content := make([]byte, n+len("\r\n"))
			if _, err := io.ReadFull(in, content); err != nil {
				return "", err
			}
			line = string(content[:n])
		case line[0] == respclient.Bulk:
			line = "nil"
		case line[0] != respclient.Failure:
			line = line[1:]
		}
		if isFirst {
			text = line
		}
	}
	return text, nil
}
