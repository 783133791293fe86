package compat

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/kvctl/nodemetrics"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/redistest"
)

// application is a program built on an unmodified Redis library and configured only with an address.
type application struct {
	name string
	// database is 1 for job queues, which should use a single-partition database, and 0 otherwise.
	database int
	// open starts the application. The URL includes the database, as in redis://HOST:PORT/1.
	open func(t *testing.T, url string) runningApplication
}

// runningApplication is a started application. Each round has a unique name and checks the library's guarantees: every
// accepted job runs, a lock has one holder at a time, a session can be read back. Failed operations are retried, as a
// real application would.
type runningApplication interface {
	round(name string) error
	close()
}

// applications lists the applications under test. Those not written in Go are in the applications directory.
var applications = []application{
	{"asynq", 1, openAsynq},
	{"go-redis/cache", 0, openGoCache},
	{"redis_rate", 0, openRedisRate},
	{"redsync", 0, openRedsync},
	{"BullMQ", 1, npm("bullmq.js")},
	{"Bee-Queue", 1, npm("bee-queue.js")},
	{"connect-redis", 0, npm("connect-redis.js")},
	{"rate-limiter-flexible", 0, npm("rate-limiter-flexible.js")},
	{"redlock", 0, npm("redlock.js")},
	{"Socket.IO", 0, npm("socket.io.js")},
	{"Celery", 1, debian("celery_tasks.py", "python3-celery")},
	{"RQ", 1, debian("rq_jobs.py", "python3-rq")},
	{"django-redis and others", 0, debian("caches.py", "python3-django-redis", "python3-flask-caching", "python3-limits")},
	{"Sidekiq", 1, debian("sidekiq_jobs.rb", "ruby-sidekiq")},
	{"PHP sessions", 0, debian("sessions.php", "php-redis")},
}

// scriptedApplication is an application in another language. It takes the address from REDIS_URL, reads the name of
// each round from standard input, and prints "ok" or "error TEXT" after the round.
type scriptedApplication struct{ *program }

func (s scriptedApplication) round(name string) error {
	_, err := s.call(name)
	return err
}

// debian runs a file from the applications directory that needs the given Debian packages.
func debian(file string, packages ...string) func(*testing.T, string) runningApplication {
	interpreter := map[string]string{".py": "/usr/bin/python3", ".rb": "ruby", ".php": "php"}[filepath.Ext(file)]
	return func(t *testing.T, url string) runningApplication {
		for _, p := range packages {
			needDebianPackage(t, p)
		}
		return startScripted(t, url, "applications", interpreter, file)
	}
}

// npm runs a file from the applications directory with the packages in js/package-lock.json.
func npm(file string) func(*testing.T, string) runningApplication {
	return func(t *testing.T, url string) runningApplication {
		// Imports resolve relative to the file. Each application gets its own copy of the directory, because others may
		// be reading theirs during startup.
		dir := filepath.Join(npmRoot(t), "applications", file)
		require.NoError(t, os.RemoveAll(dir))
		require.NoError(t, os.CopyFS(dir, os.DirFS("applications")))
		return startScripted(t, url, dir, "node", file)
	}
}

func startScripted(t *testing.T, url, dir, interpreter, file string) runningApplication {
	cmd := exec.Command(interpreter, file)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "REDIS_URL="+url, "PYTHONDONTWRITEBYTECODE=1")
	return scriptedApplication{startProgram(t, cmd)}
}

// applicationGroup runs all applications concurrently against one server.
type applicationGroup struct {
	workers map[string]runningApplication
	failed  map[string]error
	rounds  int
}

func startApplications(t *testing.T, address string, applications []application) *applicationGroup {
	c := &applicationGroup{workers: map[string]runningApplication{}, failed: map[string]error{}}
	for _, a := range applications {
		t.Run("open "+a.name, func(t *testing.T) {
			c.workers[a.name] = a.open(t, fmt.Sprintf("redis://%s/%d", address, a.database))
		})
	}
	return c
}

// runRounds makes every application run rounds until stop is closed. Each runs at least one.
func (g *applicationGroup) runRounds(stop <-chan struct{}) {
	var all sync.WaitGroup
	var mu sync.Mutex
	for name, w := range g.workers {
		all.Go(func() {
			for done := false; !done; {
				mu.Lock()
				g.rounds++
				round := fmt.Sprint("round", g.rounds)
				mu.Unlock()
				if err := w.round(round); err != nil {
					mu.Lock()
					g.failed[name] = fmt.Errorf("%s: %w", round, err)
					mu.Unlock()
					return
				}
				select {
				case <-stop:
					done = true
				default:
				}
			}
		})
	}
	all.Wait()
}

// closeAndCheck closes the applications and reports each result as a subtest.
func (g *applicationGroup) closeAndCheck(t *testing.T) {
	t.Logf("%d rounds", g.rounds)
	for _, name := range slices.Sorted(maps.Keys(g.workers)) {
		t.Run(name, func(t *testing.T) {
			g.workers[name].close()
			require.NoError(t, g.failed[name])
		})
	}
}

// singleRound is a closed channel, which makes runRounds stop after one round.
var singleRound = func() <-chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

func TestApplicationsRunOnRedis(t *testing.T) {
	c := startApplications(t, redistest.Start(t), applications)
	c.runRounds(singleRound)
	c.closeAndCheck(t)
}

func TestRedisApplicationsRunUnchanged(t *testing.T) {
	if nodes == nil {
		t.Skip("slow: starts real processes")
	}
	c := startApplications(t, plain.addresses()[0], applications)
	c.runRounds(singleRound)
	c.closeAndCheck(t)
}

// The scripts of job queues use many keys, which span partitions in database 0.
func TestJobQueuesRunOn16Partitions(t *testing.T) {
	needLong(t)
	queues := slices.DeleteFunc(slices.Clone(applications), func(a application) bool { return a.database == 0 })
	c := startApplications(t, startPartitioned(t, 16).address, inDatabase0(queues))
	c.runRounds(singleRound)
	c.closeAndCheck(t)
}

// With the rules in the manual, no command of these job queues spans partitions.
func TestJobQueuesStayInOnePartitionWithTheirRules(t *testing.T) {
	needLong(t)
	manual, err := os.ReadFile("../../docs/use/key-groups.md")
	require.NoError(t, err)
	var queues []application
	var rules []string
	for _, a := range applications {
		if row := regexp.MustCompile(`(?m)^\| ` + a.name + " \\| `([^`]+)` \\|").FindSubmatch(manual); row != nil {
			queues, rules = append(queues, a), append(rules, string(row[1]))
		}
	}
	require.Len(t, queues, 3)
	cluster := startDedicatedCluster(t, func(o *localcluster.Options) { o.Partitions, o.KeyGroups = 16, rules })
	c := startApplications(t, cluster.address, inDatabase0(queues))
	c.runRounds(singleRound)
	c.closeAndCheck(t)
	metrics, err := nodemetrics.Read(t.Context(), cluster.local.Status(t.Context()).Nodes[0].Metrics, respclient.Login{})
	require.NoError(t, err)
	require.Zero(t, metrics.Sum("ringkv_multi_slot_commands_total"))
	require.Zero(t, metrics.Sum("ringkv_cross_partition_transactions_total"))
}

func TestApplicationsRunOnOnePartition(t *testing.T) {
	needLong(t)
	c := startApplications(t, startPartitioned(t, 1).address, inDatabase0(slices.Clone(applications)))
	c.runRounds(singleRound)
	c.closeAndCheck(t)
}

func inDatabase0(applications []application) []application {
	for i := range applications {
		applications[i].database = 0
	}
	return applications
}

func needDebianPackage(t *testing.T, name string) {
	if exec.Command("dpkg", "--status", name).Run() != nil {
		skipMissing(t, "the Debian package %s is not installed", name)
	}
}
