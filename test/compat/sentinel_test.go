package compat

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// sentinelConfig is what an application's Sentinel settings consist of. Programs receive it as JSON.
type sentinelConfig struct {
	Sentinels        []hostPort `json:"sentinels"`
	Name             string     `json:"name"`
	Password         string     `json:"password"`
	SentinelPassword string     `json:"sentinelPassword,omitempty"`
	CA               string     `json:"ca,omitempty"` // a file; enables TLS
}

type hostPort struct {
	Host string `json:"host"`
	Port int    `json:"port"`
}

func (c sentinelConfig) String() string {
	b, _ := json.Marshal(c) // cannot fail
	return string(b)
}

func (c sentinelConfig) addresses() (all []string) {
	for _, s := range c.Sentinels {
		all = append(all, net.JoinHostPort(s.Host, strconv.Itoa(s.Port)))
	}
	return all
}

func (c sentinelConfig) tlsConfig() *tls.Config {
	if c.CA == "" {
		return nil
	}
	return &tls.Config{RootCAs: authority.Pool()}
}

// roundTrip writes a unique value and reads it back, or runs some jobs.
type roundTrip func(value string) error

func roundTripOf(t *testing.T, c client) roundTrip {
	t.Cleanup(c.close)
	key := newPrefix()
	return func(value string) error {
		if err := c.set(key, value); err != nil {
			return err
		}
		return expectValue(value)(c.get(key))
	}
}

func expectValue(want string) func(string, error) error {
	return func(got string, err error) error {
		if err == nil && got != want {
			return fmt.Errorf("read %q after writing %q", got, want)
		}
		return err
	}
}

// sentinelClients connects each library through Sentinel. label identifies the configuration.
var sentinelClients = map[string]func(t *testing.T, label string, c sentinelConfig) roundTrip{
	"go-redis": func(t *testing.T, _ string, c sentinelConfig) roundTrip {
		r, key := redis.NewFailoverClient(&redis.FailoverOptions{
			SentinelAddrs: c.addresses(), MasterName: c.Name, Password: c.Password, SentinelPassword: c.SentinelPassword, TLSConfig: c.tlsConfig(),
		}), newPrefix()
		t.Cleanup(func() { r.Close() })
		return func(value string) error {
			return cmp.Or(r.Set(t.Context(), key, value, 0).Err(), expectValue(value)(r.Get(t.Context(), key).Result()))
		}
	},
	"rueidis": func(t *testing.T, _ string, c sentinelConfig) roundTrip {
		r, err := rueidis.NewClient(rueidis.ClientOption{
			InitAddress: c.addresses(), Password: c.Password, TLSConfig: c.tlsConfig(),
			Sentinel: rueidis.SentinelOption{MasterSet: c.Name, Password: c.SentinelPassword, TLSConfig: c.tlsConfig()},
		})
		require.NoError(t, err)
		t.Cleanup(r.Close)
		key := newPrefix()
		return func(value string) error {
			ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
			defer cancel()
			return cmp.Or(r.Do(ctx, r.B().Set().Key(key).Value(value).Build()).Error(),
				expectValue(value)(r.Do(ctx, r.B().Get().Key(key).Build()).ToString()))
		}
	},
	"ioredis": func(t *testing.T, label string, c sentinelConfig) roundTrip {
		return roundTripOf(t, node("sentinel.js", "ioredis-via-"+label)(t, nil, c.String()))
	},
	"node-redis": func(t *testing.T, label string, c sentinelConfig) roundTrip {
		return roundTripOf(t, node("sentinel.js", "node-redis-via-"+label)(t, nil, c.String()))
	},
	"redis-py": func(t *testing.T, _ string, c sentinelConfig) roundTrip {
		needDebianPackage(t, "python3-redis")
		return roundTripOf(t, openProgram(t, exec.Command("/usr/bin/python3", "clients/sentinel.py", c.String())))
	},
	"Sidekiq": func(t *testing.T, label string, c sentinelConfig) roundTrip {
		needDebianPackage(t, "ruby-sidekiq")
		// A database per configuration, so that each Sidekiq server runs only its own client's jobs.
		url := fmt.Sprintf("redis://%s/%d", c.Name, slices.Index(sentinelLabels, label))
		if c.CA != "" {
			url = strings.Replace(url, "redis", "rediss", 1)
		}
		cmd := exec.Command("ruby", "applications/sidekiq_jobs.rb")
		cmd.Env = append(os.Environ(), "REDIS_URL="+url, "SENTINEL_CONFIG="+c.String())
		p := startProgram(t, cmd)
		t.Cleanup(p.close)
		return scriptedApplication{p}.round
	},
}

var sentinelLabels = []string{"standard-port", "sentinel-port", "tls"}

// startSentinelCluster starts a cluster with all kinds of Sentinel port, in which a killed node stays down.
func startSentinelCluster(t *testing.T) (*localcluster.Cluster, []localcluster.Node) {
	port, err := localcluster.FreePort(3)
	require.NoError(t, err)
	c, err := localcluster.Open(localcluster.Options{
		Dir: t.TempDir(), Binary: kvnodePath, Port: port, Nodes: 3, Partitions: 4, RestartDelay: time.Hour,
		NodeFlags: []string{
			"--tls-cert-file", files.Cert, "--tls-key-file", files.Key, "--resp-tls-port", "0", "--cluster-tls-port", "0", "--https-port", "0",
			"--sentinel-port", "0", "--sentinel-masters", "shop",
		},
	})
	require.NoError(t, err)
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- c.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		require.NoError(t, errors.Join(<-ended, c.Close()))
	})
	waitCtx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	status, err := c.WaitFor(waitCtx, (*localcluster.Status).Ready)
	require.NoError(t, err)
	return c, status.Nodes
}

// All clients connect, the node that they were told to use is killed for good, and all must recover on their own.
func TestSentinelClientsFailOver(t *testing.T) {
	if nodes == nil {
		t.Skip("slow: starts real processes")
	}
	const password = "the-password"
	cluster, members := startSentinelCluster(t)
	admin := redis.NewClient(&redis.Options{Addr: members[0].RESP, Username: "default", Password: password}) // any password works so far
	defer admin.Close()
	require.Eventually(t, func() bool {
		return admin.Do(t.Context(), "ACL", "SETUSER", "default", ">"+password).Err() == nil
	}, waitTimeout, 50*time.Millisecond)

	configs := map[string]*sentinelConfig{"standard-port": {SentinelPassword: password}, "sentinel-port": {}}
	configs["tls"] = &sentinelConfig{SentinelPassword: password, CA: files.ClientCA}
	for _, n := range members {
		for label, address := range map[string]string{"standard-port": n.RESP, "tls": n.RESPTLS, "sentinel-port": n.Sentinel} {
			a, c := netip.MustParseAddrPort(address), configs[label]
			c.Name, c.Password, c.Sentinels = "shop", password, append(c.Sentinels, hostPort{a.Addr().String(), int(a.Port())})
		}
	}
	clients := map[string]roundTrip{}
	for library, open := range sentinelClients {
		for _, label := range sentinelLabels {
			config := *configs[label]
			if library != "redis-py" { // only it looks for its name in SENTINEL MASTERS
				config.Name = "unlisted"
			}
			clients[library+" via "+label] = open(t, label, config)
		}
	}
	// Predis 1 sends no password to Sentinel.
	needDebianPackage(t, "php-predis")
	clients["Predis"] = roundTripOf(t, openProgram(t, exec.Command("php", "clients/sentinel.php", configs["sentinel-port"].String())))
	for name, roundTrip := range clients {
		require.NoError(t, roundTrip("before"), name)
	}

	master, err := admin.Do(t.Context(), "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "shop").StringSlice()
	require.NoError(t, err)
	i := slices.IndexFunc(members, func(n localcluster.Node) bool { return n.RESP == net.JoinHostPort(master[0], master[1]) })
	require.NoError(t, cluster.Kill(members[i].Name))
	for name, roundTrip := range clients {
		require.EventuallyWithT(t, func(t *assert.CollectT) { assert.NoError(t, roundTrip("after")) }, waitTimeout, 50*time.Millisecond, name)
	}
}
