//go:build linux

package chaos

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
)

var etcdBinary = flag.String("etcd", "", "the path of etcd, to measure the pauses of both stores")

const (
	members = 3
	// clientTimeout is when a client gives up on a write and sends the next.
	clientTimeout = 2 * time.Second
)

// store is a cluster of ringkv or etcd on the first three machines, which are numbered from 1.
type store struct {
	processes []*process
	leader    func() int
	write     func(ctx context.Context, member int) error
}

// pauseFaults are the rows of the table in docs/performance.md. They hit the leader and, for a link, one follower.
var pauseFaults = []struct {
	name   string
	inject func(c *chaos, s *store, leader, follower int) (end func())
}{
	{"The leader's disk hangs", func(c *chaos, _ *store, leader, _ int) func() {
		freeze := func(option string) {
			if err := command("fsfreeze", option, c.volumeOf(leader)); err != nil {
				c.problem("%v", err)
			}
		}
		freeze("--freeze")
		return func() { freeze("--unfreeze") }
	}},
	{"A follower gets no packets from the leader", func(c *chaos, _ *store, leader, follower int) func() {
		return c.network.dropFrom(follower, leader)
	}},
	{"It loses 40 % of them", func(c *chaos, _ *store, leader, follower int) func() {
		return c.network.dropSomeFrom(follower, leader, 0.4)
	}},
	{"The leader gets a twentieth of a CPU", func(c *chaos, s *store, leader, _ int) func() { return c.throttle(s.processes[leader-1]) }},
}

// TestPausesBesideEtcd is a measurement. It prints, for each fault, the longest pause of the luckiest and the unluckiest member's client.
func TestPausesBesideEtcd(t *testing.T) {
	if *budget == 0 || *etcdBinary == "" {
		t.Skip("a measurement: use make bench-pauses")
	}
	c := newChaos(t)
	c.volumes = volumeDir
	for member := 1; member <= members; member++ {
		volume := c.volumeOf(member)
		require.NoError(t, os.MkdirAll(volume, 0o755))
		require.NoError(t, command("mkfs.ext4", "-q", volume+".img", "2G"))
		require.NoError(t, command("mount", "-o", "loop", volume+".img", volume))
	}
	rows := make([]string, len(pauseFaults))
	for _, start := range []func(*testing.T, *chaos) *store{startRingkv, startEtcd} {
		s := start(t, c)
		for i, f := range pauseFaults {
			leader := s.awaitLeader(t)
			pauses := s.measurePauses(t.Context(), func() {
				defer f.inject(c, s, leader, leader%members+1)()
				time.Sleep(*budget)
			})
			rows[i] += fmt.Sprintf(" %.1f to %.1f s |", slices.Min(pauses).Seconds(), slices.Max(pauses).Seconds())
			time.Sleep(12 * time.Second) // until no stream is relayed
		}
		for _, p := range s.processes {
			require.NoError(t, p.close(syscall.SIGKILL))
		}
	}
	require.Empty(t, c.problems)
	fmt.Println("| Fault | ringkv | etcd |\n| --- | --- | --- |")
	for i, f := range pauseFaults {
		fmt.Println("|", f.name, "|"+rows[i])
	}
}

func (c *chaos) volumeOf(member int) string { return filepath.Join(c.dir, namespace(member), "volume") }

// awaitLeader returns the leader, once every member accepts writes.
func (s *store) awaitLeader(t *testing.T) int {
	for member := 1; member <= members; member++ {
		require.Eventually(t, func() bool { return s.write(t.Context(), member) == nil }, time.Minute, 100*time.Millisecond)
	}
	leader := s.leader()
	require.NotZero(t, leader)
	return leader
}

// measurePauses writes through each member while fault runs, and returns each one's longest time without a successful write.
func (s *store) measurePauses(ctx context.Context, fault func()) []time.Duration {
	pauses, isOver := make([]time.Duration, members), make(chan struct{})
	var clients sync.WaitGroup
	for i := range pauses {
		clients.Go(func() {
			for last := time.Now(); ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
				limited, cancel := context.WithTimeout(ctx, clientTimeout)
				err := s.write(limited, i+1)
				cancel()
				pauses[i] = max(pauses[i], time.Since(last))
				if err == nil {
					last = time.Now()
				}
				select {
				case <-isOver:
					return
				default:
				}
			}
		})
	}
	fault()
	close(isOver)
	clients.Wait()
	return pauses
}

func startRingkv(t *testing.T, c *chaos) *store {
	require.NoError(t, c.start(t.Context(), members, 1))
	s := &store{leader: func() int { return c.leaderOf(0, new(machine)).number }}
	var clients []*redis.Client
	for _, m := range c.currentMachines() {
		client := redis.NewClient(&redis.Options{Addr: m.addrs.RESP, MaxRetries: -1, ContextTimeoutEnabled: true})
		t.Cleanup(func() { client.Close() })
		s.processes, clients = append(s.processes, &m.process), append(clients, client)
	}
	s.write = func(ctx context.Context, member int) error {
		return clients[member-1].Set(ctx, "key", "value", 0).Err()
	}
	return s
}

func startEtcd(t *testing.T, c *chaos) *store {
	peerURL := func(member int) string { return "http://" + address(member) + ":2380" }
	var peers []string
	for member := 1; member <= members; member++ {
		peers = append(peers, namespace(member)+"="+peerURL(member))
	}
	s := &store{write: func(ctx context.Context, member int) error {
		return callEtcd(ctx, member, "kv/put", `{"key": "a2V5", "value": "dmFsdWU="}`, new(struct{}))
	}}
	for member := 1; member <= members; member++ {
		p := &process{
			name: "etcd", logFile: filepath.Join(c.dir, namespace(member), "etcd.log"),
			launch:           func(start func() error) error { return inNamespace(member, start) },
			onUnexpectedExit: func(how string) { c.problem("etcd exited: %s", how) },
			args: []string{
				*etcdBinary, "--name", namespace(member), "--data-dir", filepath.Join(c.volumeOf(member), "etcd"),
				"--listen-client-urls", etcdURL(member), "--advertise-client-urls", etcdURL(member), "--listen-peer-urls", peerURL(member),
				"--initial-advertise-peer-urls", peerURL(member), "--initial-cluster", strings.Join(peers, ","),
			},
		}
		require.NoError(t, p.run())
		s.processes = append(s.processes, p)
	}
	s.leader = func() int {
		for member := 1; member <= members; member++ {
			var status struct {
				Header struct {
					MemberID string `json:"member_id"`
				} `json:"header"`
				Leader string `json:"leader"`
			}
			require.NoError(t, callEtcd(t.Context(), member, "maintenance/status", "{}", &status))
			if status.Leader == status.Header.MemberID {
				return member
			}
		}
		return 0
	}
	return s
}

func etcdURL(member int) string { return "http://" + address(member) + ":2379" }

// callEtcd calls a member through its JSON gateway.
func callEtcd(ctx context.Context, member int, method, body string, reply any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, etcdURL(member)+"/v3/"+method, strings.NewReader(body))
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", method, response.Status)
	}
	return json.NewDecoder(response.Body).Decode(reply)
}
