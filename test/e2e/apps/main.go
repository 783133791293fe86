// Command apps runs three applications inside Kubernetes, which use go-redis with its default options as a plain, a Sentinel and a
// cluster client. Unlike the suite's own clients, they depend on the cluster's DNS.
//
//	apps SERVICE
//
// GET /report on port 8080 returns a JSON object with a report for each client.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	keys     = 64 // enough to use every partition
	interval = 10 * time.Millisecond
)

// report is what one application has seen since it started.
type report struct {
	Writes int
	// Lost counts the writes that found a value older than the last acknowledged one.
	Lost int
	// Pause is the longest time without an acknowledged write.
	Pause     time.Duration
	Errors    int
	LastError string
}

type application struct {
	client redis.UniversalClient

	mu        sync.Mutex
	seen      report
	lastWrite time.Time
}

// run increments the keys in turn. The client may repeat a command, so a counter can be higher than expected, but never lower.
func (a *application) run(name string) {
	var counters [keys]int64
	for i := 0; ; i = (i + 1) % keys {
		n, err := a.client.Incr(context.Background(), fmt.Sprint("apps:", name, ":", i)).Result()
		if err != nil {
			log.Printf("%s: %v", name, err)
		}
		a.record(n <= counters[i], err)
		counters[i] = max(counters[i], n)
		time.Sleep(interval)
	}
}

func (a *application) record(lost bool, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil {
		a.seen.Errors, a.seen.LastError = a.seen.Errors+1, err.Error()
		return
	}
	if lost {
		a.seen.Lost++
	}
	a.seen.Writes++
	a.seen.Pause, a.lastWrite = max(a.seen.Pause, time.Since(a.lastWrite)), time.Now()
}

func (a *application) report() report {
	a.mu.Lock()
	defer a.mu.Unlock()
	r := a.seen
	r.Pause = max(r.Pause, time.Since(a.lastWrite))
	return r
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: apps SERVICE")
	}
	plain, cluster := os.Args[1]+":6379", os.Args[1]+":6380"
	applications := map[string]*application{
		"plain":    {client: redis.NewClient(&redis.Options{Addr: plain})},
		"sentinel": {client: redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: []string{plain}})},
		"cluster":  {client: redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{cluster}})},
	}
	for name, a := range applications {
		a.lastWrite = time.Now()
		go a.run(name)
	}
	http.HandleFunc("GET /report", func(w http.ResponseWriter, _ *http.Request) {
		reports := map[string]report{}
		for name, a := range applications {
			reports[name] = a.report()
		}
		if err := json.NewEncoder(w).Encode(reports); err != nil {
			log.Print(err)
		}
	})
	log.Fatal((&http.Server{Addr: ":8080", ReadHeaderTimeout: time.Minute}).ListenAndServe())
}
