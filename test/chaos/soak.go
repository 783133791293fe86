//go:build linux

package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket/buckettest"
	"github.com/ringkv/ringkv/test/catalog"
)

// The catalog has 60 MB, so every node has cold values. Its documents are replaced about every 15 minutes.
const (
	soakMemoryLimit = "32Mi"
	catalogSize     = 15_000
	catalogPadding  = 4000
)

// soak adds backups, a standby, tiering and a search index to a run, and samples the resource usage of both clusters.
type soak struct {
	run         *chaos
	credentials string
	catalog     *catalog.Catalog
	standby     *standby
	written     int // documents at the end of the last round

	primaryBucket, standbyBucket *bucketEndpoint
	primaryUsage, standbyUsage   []usage // one sample per round
}

func newSoak(t testing.TB, run *chaos) *soak {
	store, host := buckettest.New(t), "127.0.0.1"
	if run.network != nil {
		host = bridgeAddress
	}
	s := &soak{
		run: run, credentials: store.Options.Credentials, catalog: &catalog.Catalog{Size: catalogSize, Padding: catalogPadding},
		primaryBucket: newBucketEndpoint(t, store, host), standbyBucket: newBucketEndpoint(t, store, host),
	}
	t.Cleanup(func() {
		s.catalog.Close()
		if s.standby != nil {
			assert.NoError(t, s.standby.stop())
		}
	})
	return s
}

func (s *soak) nodeFlags() []string {
	return []string{"--memory-limit", soakMemoryLimit, "--tiering", "--backup-credentials", s.credentials}
}

func (s *soak) coordinatorFlags() []string {
	return []string{"--backup", s.primaryBucket.location, "--backup-log", "5s", "--backup-schedule", "*/5 * * * *"}
}

// endpoint returns the primary's or the standby's way to the bucket.
func (s *soak) endpoint(n int) *bucketEndpoint {
	return []*bucketEndpoint{s.primaryBucket, s.standbyBucket}[n%2]
}

func (s *soak) kvctl() string { return filepath.Join(s.run.binaries, "kvctl") }

// start fills the catalog, and starts a standby that streams from the first node and falls back to the bucket.
func (s *soak) start(ctx context.Context) (err error) {
	s.catalog.Connect(redis.Options{
		ReadTimeout: 10 * time.Second, ConnMaxLifetime: 10 * time.Second,
		Dialer: func(ctx context.Context, network, _ string) (net.Conn, error) {
			all := s.run.addresses()
			return (&net.Dialer{Timeout: time.Second}).DialContext(ctx, network, all[rand.IntN(len(all))].RESP)
		},
	})
	if err := s.catalog.Create(ctx); err != nil {
		return fmt.Errorf("create the index: %w", err)
	}
	if err := s.catalog.Fill(ctx); err != nil {
		return fmt.Errorf("fill the catalog: %w", err)
	}
	s.written, _ = s.catalog.Progress()
	s.run.logf("the catalog has %d documents", s.written)
	s.standby, err = startStandby(s.kvctl(), filepath.Join(s.run.dir, "standby"), s.run.problem,
		"--memory-limit", soakMemoryLimit, "--tiering",
		"--follow", "http://"+s.run.addresses()[0].HTTP, "--follow", s.standbyBucket.location, "--follow-credentials", s.credentials)
	if err != nil {
		return err
	}
	return s.standby.awaitCaughtUp()
}

func (s *soak) runCatalog(ctx context.Context) {
	if err := s.catalog.Run(ctx, rand.New(rand.NewPCG(s.run.seed, 0))); err != nil {
		s.run.problem("%v", err)
	}
}

// endRound waits for the standby and the catalog, and takes a sample of both clusters. The primary must be healthy.
func (s *soak) endRound(ctx context.Context) error {
	if err := errors.Join(s.run.load.PruneRetired(ctx), s.standby.awaitCaughtUp(), s.awaitSearches()); err != nil {
		return err
	}
	primary, err := s.measurePrimary(ctx)
	if err != nil {
		return err
	}
	standby, err := s.standby.measure(ctx)
	if err != nil {
		return err
	}
	if primary.cold == 0 || standby.cold == 0 {
		return errors.New("a cluster has no cold values")
	}
	primary.at, primary.requests = s.run.now(), s.primaryBucket.requestsPerMinute()
	standby.at, standby.requests = s.run.now(), s.standbyBucket.requestsPerMinute()
	s.primaryUsage, s.standbyUsage = append(s.primaryUsage, primary), append(s.standbyUsage, standby)
	return nil
}

// awaitSearches waits until the catalog has advanced since the last round.
func (s *soak) awaitSearches() error {
	for deadline := time.Now().Add(recoveryTimeout); ; time.Sleep(200 * time.Millisecond) {
		written, lastErr := s.catalog.Progress()
		if written > s.written {
			s.written = written
			return nil
		}
		if time.Now().After(deadline) {
			return errors.Join(errors.New("the catalog makes no progress"), lastErr)
		}
	}
}

// measurePrimary sums the resource usage of the initial nodes.
func (s *soak) measurePrimary(ctx context.Context) (u usage, err error) {
	for _, m := range s.run.currentMachines() {
		if m.number > nodes {
			continue
		}
		disk, err := m.diskUsed()
		if err != nil {
			return u, err
		}
		if err := u.addNode(ctx, m.addrs.Metrics, disk); err != nil {
			return u, err
		}
	}
	return u, nil
}

// finish verifies the standby and the latest backup, and checks that no usage keeps growing. It returns its part of the report.
func (s *soak) finish() string {
	s.run.logf("verifying the standby and the latest backup")
	err := errors.Join(s.standby.command("verify"), command(s.kvctl(), "--dir", filepath.Join(s.run.dir, "coordinator"), "backup", "verify"))
	if err != nil {
		s.run.problem("%v", err)
	}
	if len(s.primaryUsage) == 0 {
		s.run.problem("no round was completed")
		return ""
	}
	var report strings.Builder
	fmt.Fprintf(&report, "%d documents were written and found.\n", s.written)
	for _, cluster := range []struct {
		name    string
		samples []usage
	}{{"Primary", s.primaryUsage}, {"Standby", s.standbyUsage}} {
		table, problems := checkGrowth(cluster.samples)
		fmt.Fprintf(&report, "\n### %s\n\n%s", cluster.name, table)
		for _, p := range problems {
			s.run.problem("%s: %s", cluster.name, p)
		}
	}
	return report.String()
}
