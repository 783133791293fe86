//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/internal/units"
)

// large is the group of single collections with millions of elements.
const large = "large"

// Placeholders in the commands of a largeKind, in addition to those of a typedCommand.
const (
	keyWord   = "KEY"
	indexWord = "INDEX" // a random index, excluding the last nine
	endWord   = "END"   // INDEX plus nine
	otherWord = "OTHER" // an element that is not in the collection
	nearWord  = "NEAR"  // a score close to the others of its command, which fills a sorted set faster
)

// expandLargeWord expands a placeholder for element i of n. Elements are 16 bytes long.
func expandLargeWord(word, key string, i, n int) string {
	switch word {
	case keyWord:
		return key
	case elementWord:
		return fmt.Sprintf("%016d", i)
	case otherWord:
		return fmt.Sprintf("%016d", n+i)
	case newWord:
		return fmt.Sprintf("%016x", rand.Uint64())
	case scoreWord:
		return strconv.Itoa(100_000 + rand.IntN(900_000))
	case nearWord:
		groups := n/elementsPerCommand + 1
		return strconv.Itoa(100_000 + (i/elementsPerCommand*7919%groups*900_000+rand.IntN(900_000))/groups)
	case indexWord:
		return strconv.Itoa(min(i, n-10))
	case endWord:
		return strconv.Itoa(min(i, n-10) + 9)
	}
	return word
}

// largeKind is a data type. It is measured with one large collection and one of smallSize elements.
type largeKind struct {
	name         string
	add          string   // the command that adds elements
	elementWords []string // the arguments for one element
	// workloads are command sequences that leave the collection's size unchanged.
	workloads []string
}

const smallSize = 10_000

var largeKinds = []largeKind{
	{
		"hash", "HSET", []string{elementWord, newWord}, []string{
			"HGET KEY ELEMENT", "HSET KEY ELEMENT NEW", "HSET KEY OTHER NEW; HDEL KEY OTHER",
		},
	},
	{
		"list", "RPUSH", []string{elementWord}, []string{
			"LINDEX KEY INDEX", "LSET KEY INDEX NEW", "LRANGE KEY INDEX END", "LRANGE KEY 0 9", "LPUSH KEY NEW; LPOP KEY", "RPUSH KEY NEW; RPOP KEY",
		},
	},
	{"set", "SADD", []string{elementWord}, []string{"SISMEMBER KEY ELEMENT", "SADD KEY OTHER; SREM KEY OTHER"}},
	{
		"sorted set", "ZADD", []string{nearWord, elementWord}, []string{
			"ZADD KEY SCORE ELEMENT", "ZRANK KEY ELEMENT", "ZRANGE KEY INDEX END", "ZINCRBY KEY 1 ELEMENT", "ZADD KEY SCORE OTHER; ZREM KEY OTHER",
		},
	},
}

// workloadTitle returns the name of a workload in the report.
func workloadTitle(work string) string {
	var names []string
	for command := range strings.SplitSeq(work, "; ") {
		name, _, _ := strings.Cut(command, " ")
		names = append(names, name)
	}
	title := strings.Join(names, " and ")
	switch {
	case strings.Contains(work, endWord):
		title += " of 10"
	case strings.Contains(work, " 0 9"):
		title += " of the first 10"
	}
	return title
}

// appendLine appends the commands in line, expanded for element i of a collection of n elements.
func appendLine(dst []byte, line, key string, i, n int) []byte {
	for command := range strings.SplitSeq(line, "; ") {
		words := strings.Fields(command)
		for at := range words {
			words[at] = expandLargeWord(words[at], key, i, n)
		}
		dst = respclient.AppendCommand(dst, words...)
	}
	return dst
}

// measureLarge measures the CPU time of commands on a collection of ten million elements, compared with one of ten
// thousand and with Redis, and the memory of such a collection.
func measureLarge(ctx context.Context, r *run) error {
	c := newSampleSet(large)
	for _, k := range largeKinds {
		if r.collection != "" && r.collection != k.name {
			continue
		}
		if err := r.measureLargeKind(ctx, c, &k); err != nil {
			return fmt.Errorf("%s: %w", k.name, err)
		}
	}
	return nil
}

// measureLargeKind runs both systems throughout, and measures them in turn.
func (r *run) measureLargeKind(ctx context.Context, c *sampleSet, k *largeKind) error {
	ours, err := r.startRingkv(ctx, 1, 1, 0)
	if err != nil {
		return err
	}
	defer ours.stop()
	redis, err := r.startRedisWithoutRewrite(ctx)
	if err != nil {
		return err
	}
	defer redis.stop()
	systems := []largeSystem{{ringkv, ours}, {redisAlways, redis}}
	var filling errgroup.Group // concurrently, since nothing is measured yet
	for _, s := range systems {
		filling.Go(func() error {
			if err := k.fill(ctx, s, large, r.maxKeys); err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			fmt.Printf("%7s%s is full\n", "", s.name)
			return nil
		})
	}
	if err := filling.Wait(); err != nil {
		return err
	}
	return r.compareLarge(ctx, c, k, systems)
}

// largeSystem is a store that has a large collection.
type largeSystem struct {
	name string
	server
}

// compareLarge measures the memory of the systems, and then the CPU time of each workload.
func (r *run) compareLarge(ctx context.Context, c *sampleSet, k *largeKind, systems []largeSystem) error {
	memory := fmt.Sprintf("memory of a process with one %s of %s", k.name, millions(r.maxKeys))
	for _, s := range systems {
		if err := awaitQuiescence(ctx, s); err != nil {
			return err
		}
		bytes, err := bytesPerKey(s, 1)
		if err != nil {
			return err
		}
		c.record(s.name, memory, megabytes, bytes/1e6)
		if err := k.fill(ctx, s, "small", smallSize); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	for _, work := range k.workloads {
		title := fmt.Sprintf("%s, %s of %s", workloadTitle(work), k.name, millions(r.maxKeys))
		growth := title + ", beside one of " + units.Count(smallSize)
		title += cpuSuffix
		for round := range r.rounds {
			for _, s := range systems { // exclude snapshots that earlier writes triggered
				if err := awaitQuiescence(ctx, s); err != nil {
					return err
				}
			}
			var parts []func() error
			for _, s := range systems {
				parts = append(parts, func() error {
					few, err1 := r.cpuPerCommand(ctx, s, work, "small", smallSize)
					many, err2 := r.cpuPerCommand(ctx, s, work, large, r.maxKeys)
					if err := errors.Join(err1, err2); err != nil {
						return fmt.Errorf("%s, %s: %w", s.name, work, err)
					}
					c.record(s.name, title, microseconds, many)
					c.record(s.name, growth, times, many/few)
					return nil
				})
			}
			if err := runRotated(round, parts...); err != nil {
				return err
			}
		}
		c.addRow(r.results, comparison{Work: title, Unit: microseconds, Peer: redisAlways}, title)
		c.addRow(r.results, comparison{Work: growth, Unit: times, Peer: redisAlways}, growth)
	}
	c.addRow(r.results, comparison{Work: memory, Unit: megabytes, Peer: redisAlways}, memory)
	return nil
}

const (
	megabytes = "MB"
	times     = "times"
)

func millions(n int) string { return fmt.Sprintf("%g M", float64(n)/1e6) }

// startRedisWithoutRewrite starts a server without AOF rewrites, whose forked process would distort the results.
func (r *run) startRedisWithoutRewrite(ctx context.Context) (*redisServer, error) {
	s, err := r.startEmptyRedis(ctx, "always")
	if err != nil {
		return nil, err
	}
	if err := send(ctx, s, "CONFIG", "SET", "auto-aof-rewrite-percentage", "0"); err != nil {
		s.stop()
		return nil, err
	}
	return s, nil
}

// awaitQuiescence waits up to a minute for a store to finish background work, such as snapshots.
func awaitQuiescence(ctx context.Context, s server) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		before, err1 := totalCPUTime(s)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Second):
		}
		after, err2 := totalCPUTime(s)
		if err := errors.Join(err1, err2); err != nil || after-before < 50*time.Millisecond {
			return err
		}
	}
}

// Parameters for filling a collection.
const (
	largeFillConnections = 2
	elementsPerCommand   = 1000
	fillPipeline         = 8 // commands per round trip
	progressInterval     = 5 * time.Second
	replyTimeout         = time.Minute
)

// fill adds n elements to a collection, and prints its progress.
func (k *largeKind) fill(ctx context.Context, s server, key string, n int) error {
	var added atomic.Int64
	progress := time.NewTicker(progressInterval)
	defer progress.Stop()
	done, reporterDone := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(reporterDone)
		for {
			select {
			case <-progress.C:
				fmt.Printf("%7s%s of %s in the %s\n", "", units.Count(added.Load()), units.Count(n), k.name)
			case <-done:
				return
			}
		}
	}()
	err := runConcurrently(ctx, s, largeFillConnections, func(part int, conn *respclient.Conn) error {
		out, commands := []byte(nil), 0
		for from, end := n*part/largeFillConnections, n*(part+1)/largeFillConnections; from < end; from += elementsPerCommand {
			to := min(from+elementsPerCommand, end)
			words := []string{k.add, key}
			for i := from; i < to; i++ {
				for _, word := range k.elementWords {
					words = append(words, expandLargeWord(word, key, i, n))
				}
			}
			out, commands = respclient.AppendCommand(out, words...), commands+1
			if commands < fillPipeline && to < end {
				continue
			}
			if err := exchange(conn, out, commands); err != nil {
				return err
			}
			added.Add(int64(commands * elementsPerCommand))
			out, commands = out[:0], 0
		}
		return ctx.Err()
	})
	close(done)
	<-reporterDone
	return err
}

// Commands are timed in pipelines that are built in advance.
const (
	timingConnections      = 50
	timingPipeline         = 16
	pipelinesPerConnection = 80
)

// cpuPerCommand returns the process's CPU time per command, in microseconds, for random elements. Other load on the
// machine affects CPU time less than throughput.
func (r *run) cpuPerCommand(ctx context.Context, s server, line, key string, n int) (float64, error) {
	commands := 1 + strings.Count(line, ";")
	prepared := make([][]byte, timingConnections*pipelinesPerConnection)
	for i := range prepared {
		for range timingPipeline / commands {
			prepared[i] = appendLine(prepared[i], line, key, rand.IntN(n), n)
		}
	}
	var answered atomic.Int64
	before, err := totalCPUTime(s)
	if err != nil {
		return 0, err
	}
	startTime := time.Now()
	err = runConcurrently(ctx, s, timingConnections, func(part int, conn *respclient.Conn) error {
		for i := 0; time.Since(startTime) < r.time/2; i++ {
			if err := exchange(conn, prepared[part*pipelinesPerConnection+i%pipelinesPerConnection], timingPipeline); err != nil {
				return err
			}
			answered.Add(timingPipeline)
		}
		return ctx.Err()
	})
	after, err2 := totalCPUTime(s)
	return float64((after - before).Microseconds()) / float64(answered.Load()), errors.Join(err, err2)
}

// runConcurrently calls f concurrently on several connections, and returns the first error.
func runConcurrently(ctx context.Context, s server, connections int, f func(part int, conn *respclient.Conn) error) error {
	var all errgroup.Group
	for part := range connections {
		all.Go(func() error {
			conn, err := respclient.Dial(ctx, s.addresses()[0])
			if err != nil {
				return err
			}
			defer conn.Close()
			return f(part, conn)
		})
	}
	return all.Wait()
}

// exchange sends commands and reads their replies. It fails on an error reply or an empty result.
func exchange(conn *respclient.Conn, commands []byte, answers int) error {
	if err := conn.SetDeadline(time.Now().Add(replyTimeout)); err != nil {
		return err
	}
	if err := conn.Write(commands); err != nil {
		return err
	}
	var reply respclient.Reply
	for range answers {
		if err := conn.Read(&reply); err != nil {
			return err
		}
		if err := reply.Err(); err != nil {
			return err
		}
		if reply.Null || reply.Kind == respclient.Array && len(reply.Elements) == 0 {
			return errors.New("a command found nothing")
		}
	}
	return nil
}
